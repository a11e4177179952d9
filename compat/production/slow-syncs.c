// A library for LD_PRELOAD that delays each sync. slow-disk.ts controls it through the file that SLOW_SYNCS_FILE names.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// A waiting sync reads the delay again after this time, so that a stall can end.
enum { look_every_us = 5000 };

static volatile struct {
  int32_t delay_ms;
  int32_t delayed_syncs;
} *control;

__attribute__((constructor)) static void map_control(void) {
  int fd = open(getenv("SLOW_SYNCS_FILE"), O_RDWR);
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (control == MAP_FAILED) abort();
  close(fd);
}

static double now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static int delayed(long call, int fd) {
  if (control->delay_ms > 0) __sync_fetch_and_add(&control->delayed_syncs, 1);
  for (double began_ms = now_ms(); now_ms() < began_ms + control->delay_ms;) usleep(look_every_us);
  return syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }
int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }
int syncfs(int fd) { return delayed(SYS_syncfs, fd); }

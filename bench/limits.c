/*
 * Measures what the kernel alone can do with sockets and files. These are the limits of the benchmark's figures.
 *
 *   limits write BYTES              one process writes from memory to a loopback socket, another only reads
 *   limits sendfile BYTES FILE ADDRESS [COMMAND...]
 *                                   sends the file repeatedly from ADDRESS; COMMAND runs the reader on another host
 *   limits buffered BYTES FILE...   one process for each file appends and syncs
 *   limits direct BYTES FILE...     the same with O_DIRECT, if the file system has it
 *   limits relay ROUNDS FILE        a record goes to another process, which appends it, syncs and sends it back
 *   limits serve READERS FILE       stores the records of many connections, and sends them to the first READERS ones
 *
 * Prints seconds, and the CPU seconds of the sender or of the writers. `relay` prints a line for each round: the ms of
 * the whole round and of the sync. `serve` prints its port, and ends with the first closed connection.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { chunk_bytes = 1 << 20, append_bytes = 8 << 20, page_bytes = 4096, record_bytes = 170, command_words_max = 16 };

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec / 1e9;
}

static double cpu(int who) {
  struct rusage u;
  getrusage(who, &u);
  return u.ru_utime.tv_sec + u.ru_stime.tv_sec + (u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static void fail(const char *what) {
  perror(what);
  exit(1);
}

static void read_only(int in, char *buffer, size_t chunk) {
  while (read(in, buffer, chunk) > 0) {
  }
}

static char *filled(size_t bytes) {
  /* O_DIRECT is much faster from large pages. */
  const size_t large_page_bytes = 2 << 20, rounded = (bytes / large_page_bytes + 1) * large_page_bytes;
  char *buffer = aligned_alloc(large_page_bytes, rounded);
  if (!buffer) fail("memory");
  madvise(buffer, rounded, MADV_HUGEPAGE);
  return memset(buffer, 1, bytes);
}

static void wait_for_children(void) {
  for (int status; wait(&status) > 0;)
    if (status != 0) exit(1);
}

/* Listens on a free port of `host`, which it writes to `address`. */
static int listen_at(const char *host, struct sockaddr_in *address) {
  *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(host)};
  socklen_t length = sizeof *address;
  int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (bind(listener, (struct sockaddr *)address, length) < 0 || listen(listener, SOMAXCONN) < 0) fail("listen");
  getsockname(listener, (struct sockaddr *)address, &length);
  /* `accept` fails after this time if the reader does not start. */
  setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 30}, sizeof(struct timeval));
  return listener;
}

static int connect_to(const struct sockaddr_in *address) {
  int connection = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(connection, (const struct sockaddr *)address, sizeof *address) < 0) fail("connect");
  return connection;
}

/* Replaces this process with `command`, followed by `program read HOST PORT`. */
static void read_elsewhere(char **command, char *program, char *host, int port_number) {
  char port[8], *words[command_words_max + 5] = {0};
  snprintf(port, sizeof port, "%d", port_number);
  int count = 0;
  for (; command[count] && count < command_words_max; count++) words[count] = command[count];
  memcpy(words + count, (char *[]){program, "read", host, port}, 4 * sizeof *words);
  execvp(words[0], words);
  fail(words[0]);
}

/* Without `path` it sends from memory. */
static void transfer(long long total, char *path, char *host, char **command, char *program) {
  struct stat s = {0};
  int file = path ? open(path, O_RDONLY) : -1;
  if (path && (file < 0 || fstat(file, &s) < 0 || s.st_size == 0)) fail(path);
  struct sockaddr_in address;
  int listener = listen_at(host, &address);
  /* As Ottla does within a host. */
  if (!command || !*command) setsockopt(listener, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
  char *buffer = filled(chunk_bytes);
  if (fork() == 0) {
    if (command && *command) read_elsewhere(command, program, host, ntohs(address.sin_port));
    read_only(connect_to(&address), buffer, chunk_bytes);
    _exit(0);
  }
  int out = accept(listener, 0, 0);
  if (out < 0) fail("accept");
  double started = now(), used = cpu(RUSAGE_SELF);
  for (long long left = total; left > 0;) {
    size_t want = left < chunk_bytes ? (size_t)left : chunk_bytes;
    off_t at = path ? (total - left) % s.st_size : 0;
    ssize_t sent = path ? sendfile(out, file, &at, want) : write(out, buffer, want);
    if (sent <= 0) fail("send");
    left -= sent;
  }
  used = cpu(RUSAGE_SELF) - used;
  close(out);
  wait_for_children();
  printf("%.6f %.6f\n", now() - started, used);
}

static void append(long long total, char **paths, int count, int flags) {
  char *buffer = filled(append_bytes);
  double started = now();
  for (int index = 0; index < count; index++) {
    int file = open(paths[index], O_CREAT | O_TRUNC | O_WRONLY, 0600);
    if (file < 0 || (fcntl(file, F_SETFL, flags) < 0 && errno != EINVAL)) fail(paths[index]);
    if (fork() != 0) continue;
    for (long long left = total / count / page_bytes * page_bytes; left > 0; left -= append_bytes) {
      ssize_t want = left < append_bytes ? left : append_bytes;
      if (write(file, buffer, want) != want || fdatasync(file) < 0) fail(paths[index]);
    }
    _exit(0);
  }
  wait_for_children();
  printf("%.6f %.6f\n", now() - started, cpu(RUSAGE_CHILDREN));
}

/* The response begins with the seconds that the sync took. */
static void relay(long long rounds, const char *path) {
  struct sockaddr_in address;
  int listener = listen_at("127.0.0.1", &address);
  char record[record_bytes] = {0};
  double sync_seconds;
  if (fork() == 0) {
    int peer = connect_to(&address), file = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0600);
    while (recv(peer, record, record_bytes, MSG_WAITALL) == record_bytes) {
      if (write(file, record, record_bytes) != record_bytes) fail(path);
      double before = now();
      if (fdatasync(file) < 0) fail(path);
      sync_seconds = now() - before;
      memcpy(record, &sync_seconds, sizeof sync_seconds);
      if (write(peer, record, record_bytes) != record_bytes) fail("send");
    }
    _exit(0);
  }
  int peer = accept(listener, 0, 0);
  for (long long round = 0; round < rounds; round++) {
    /* The same pause as between the records of the row `latency`. */
    usleep(1000);
    double started = now();
    if (write(peer, record, record_bytes) != record_bytes) fail("send");
    if (recv(peer, record, record_bytes, MSG_WAITALL) != record_bytes) fail("receive");
    double seconds = now() - started;
    memcpy(&sync_seconds, record, sizeof sync_seconds);
    printf("%.4f %.4f\n", seconds * 1000, sync_seconds * 1000);
  }
  close(peer);
  wait_for_children();
}

enum { connections_max = 256, request_bytes = 232, answer_bytes = 60, requests_max = 256 };

static void write_all(int out, const char *bytes, size_t count) {
  if (write(out, bytes, count) != (ssize_t)count) fail("write");
}

/* Each round reads what has arrived, appends and syncs it, and then answers. Frames begin with their size. */
static void serve(int readers, const char *path) {
  static char answers[requests_max * answer_bytes], round[4 + connections_max * requests_max * request_bytes];
  for (int index = 0; index < requests_max; index++) answers[index * answer_bytes + 3] = answer_bytes - 4;
  struct sockaddr_in address;
  int listener = listen_at("127.0.0.1", &address), file = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_DSYNC, 0600);
  int poll = epoll_create1(0), all[connections_max], count = 0, requests[connections_max];
  epoll_ctl(poll, EPOLL_CTL_ADD, listener, &(struct epoll_event){EPOLLIN, {.fd = listener}});
  printf("%d\n", ntohs(address.sin_port));
  fflush(stdout);
  for (struct epoll_event events[connections_max];;) {
    int ready = epoll_wait(poll, events, connections_max, -1);
    uint32_t have = 0;
    for (int index = 0; index < ready; index++) {
      int from = events[index].data.fd;
      requests[index] = 0;
      if (from == listener) {
        if (count == connections_max || (all[count] = accept(listener, 0, 0)) < 0) fail("accept");
        setsockopt(all[count], IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        epoll_ctl(poll, EPOLL_CTL_ADD, all[count], &(struct epoll_event){EPOLLIN, {.fd = all[count]}});
        count++;
        continue;
      }
      ssize_t got = read(from, round + 4 + have, requests_max * request_bytes), rest = -got % request_bytes;
      if (got <= 0) return;
      if (rest != 0) got += recv(from, round + 4 + have + got, request_bytes + rest, MSG_WAITALL);
      requests[index] = got / request_bytes;
      have += got;
    }
    if (have == 0) continue;
    write_all(file, round + 4, have);
    memcpy(round, &(uint32_t){htonl(have)}, 4);
    for (int index = 0; index < readers; index++) write_all(all[index], round, 4 + have);
    for (int index = 0; index < ready; index++)
      if (requests[index] > 0) write_all(events[index].data.fd, answers, requests[index] * answer_bytes);
  }
}

int main(int argc, char **argv) {
  if (argc < 3) return 2;
  const char *mode = argv[1];
  long long amount = atoll(argv[2]);
  if (strcmp(mode, "write") == 0) transfer(amount, 0, "127.0.0.1", 0, 0);
  else if (strcmp(mode, "sendfile") == 0 && argc >= 5) transfer(amount, argv[3], argv[4], argv + 5, argv[0]);
  else if (strcmp(mode, "buffered") == 0 && argc >= 4) append(amount, argv + 3, argc - 3, 0);
  else if (strcmp(mode, "direct") == 0 && argc >= 4) append(amount, argv + 3, argc - 3, O_DIRECT);
  else if (strcmp(mode, "relay") == 0 && argc == 4) relay(amount, argv[3]);
  else if (strcmp(mode, "serve") == 0 && argc == 4) serve(amount, argv[3]);
  else if (strcmp(mode, "read") == 0 && argc == 4) {
    struct sockaddr_in sender = {AF_INET, htons(atoi(argv[3])), {inet_addr(argv[2])}, {0}};
    char *buffer = filled(chunk_bytes);
    read_only(connect_to(&sender), buffer, chunk_bytes);
  } else return 2;
  return 0;
}

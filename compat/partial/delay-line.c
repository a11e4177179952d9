// Creates the network device "delay", and sends each of its packets on through eth0 after argv[1] milliseconds.
// It does the work of netem, which many kernels lack. It prints a line when the device exists.
#define _GNU_SOURCE
#include <fcntl.h>
#include <net/if.h>
#include <linux/if_tun.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { packets_max = 8192, packet_bytes_max = 1500 };

static struct packet {
  double due_ms;
  ssize_t length;
  union {
    struct iphdr header;
    char bytes[packet_bytes_max];
  };
} queue[packets_max];

static double now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

int main(int count, char **words) {
  if (count != 2) return 2;
  struct ifreq device = {.ifr_name = "delay", .ifr_flags = IFF_TUN | IFF_NO_PI};
  int in = open("/dev/net/tun", O_RDWR | O_NONBLOCK), out = socket(AF_INET, SOCK_RAW, IPPROTO_RAW);
  if (ioctl(in, TUNSETIFF, &device) || setsockopt(out, SOL_SOCKET, SO_BINDTODEVICE, "eth0", sizeof "eth0")) {
    perror("delay-line");
    return 1;
  }
  puts("ready");
  fflush(stdout);
  for (unsigned long first = 0, end = 0;;) {
    for (struct packet *p; end - first < packets_max; end++) {
      p = &queue[end % packets_max];
      if ((p->length = read(in, p->bytes, packet_bytes_max)) <= 0) break;
      p->due_ms = now_ms() + atoi(words[1]);
    }
    for (struct packet *p; first < end && (p = &queue[first % packets_max])->due_ms <= now_ms(); first++) {
      struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = {p->header.daddr}};
      if (p->header.version == 4) sendto(out, p->bytes, p->length, 0, (struct sockaddr *)&to, sizeof to);
    }
    int wait_ms = first == end ? -1 : abs((int)(queue[first % packets_max].due_ms - now_ms())) + 1;
    poll(&(struct pollfd){.fd = in, .events = end - first < packets_max ? POLLIN : 0}, 1, wait_ms);
  }
}

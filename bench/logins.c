/*
 * Opens connections with a full TLS handshake, logs in with SCRAM-SHA-512 and closes them, as fast as the broker allows.
 *
 * Usage: logins PORT USER SALTED_PASSWORD_IN_HEX MILLISECONDS. Prints the number of logins. It is written in C and does
 * not verify the broker, because a client in Node.js needs more CPU time than the broker and would limit the rate.
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { connections_at_once = 8, key_bytes = 64, frame_bytes = 1024, sasl_handshake = 17, sasl_authenticate = 36 };

static SSL_CTX *context;
static struct sockaddr_in address;
static const char *user;
static unsigned char client_key[key_bytes], stored_key[key_bytes];
static atomic_int logins;

static void expect(int condition, const char *step) {
  if (condition) return;
  fprintf(stderr, "logins: %s has failed\n", step);
  _exit(1);
}

static void read_all(SSL *ssl, void *target, int length) {
  for (int at = 0, count; at < length; at += count)
    expect((count = SSL_read(ssl, (char *)target + at, length - at)) > 0, "read");
}

/* Sends version 1 of a request whose only field is `text`. Returns the response behind its error code, in `frame`. */
static unsigned char *call(SSL *ssl, int api, const char *text, unsigned char *frame) {
  int start = api == sasl_handshake ? 16 : 18, length = strlen(text);
  uint32_t size = htonl(start + length - 4);
  memset(frame, 0, start);
  memcpy(frame, &size, 4);
  frame[5] = api;
  frame[7] = 1;
  frame[start - 2] = length >> 8;
  frame[start - 1] = length;
  memcpy(frame + start, text, length);
  expect(SSL_write(ssl, frame, start + length) > 0, "write");
  read_all(ssl, &size, 4);
  expect(ntohl(size) < frame_bytes, "read");
  read_all(ssl, frame, ntohl(size));
  expect(frame[4] == 0 && frame[5] == 0, "login");
  return frame + 6;
}

static void log_in(SSL *ssl) {
  unsigned char frame[frame_bytes], proof[key_bytes], encoded[2 * key_bytes];
  char first[128], final[256], text[frame_bytes / 2];
  call(ssl, sasl_handshake, "SCRAM-SHA-512", frame);
  snprintf(first, sizeof first, "n,,n=%s,r=%lx", user, random());
  /* Skips the empty error message and the length. The session lifetime behind the text starts with a zero byte. */
  char *challenge = (char *)call(ssl, sasl_authenticate, first, frame) + 6;
  snprintf(final, sizeof final, "c=biws,%.*s", (int)strcspn(challenge, ","), challenge);
  snprintf(text, sizeof text, "%s,%s,%s", first + 3, challenge, final);
  HMAC(EVP_sha512(), stored_key, key_bytes, (unsigned char *)text, strlen(text), proof, NULL);
  for (int index = 0; index < key_bytes; index++) proof[index] ^= client_key[index];
  EVP_EncodeBlock(encoded, proof, key_bytes);
  snprintf(text, sizeof text, "%s,p=%s", final, encoded);
  call(ssl, sasl_authenticate, text, frame);
}

static void *connect_repeatedly(void *unused) {
  for (;; logins++) {
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    expect(connect(fd, (struct sockaddr *)&address, sizeof address) == 0, "connect");
    SSL *ssl = SSL_new(context);
    SSL_set_fd(ssl, fd);
    expect(SSL_connect(ssl) == 1, "handshake");
    log_in(ssl);
    SSL_shutdown(ssl);
    SSL_free(ssl);
    close(fd);
  }
}

int main(int count, char **arguments) {
  expect(count == 5 && strlen(arguments[3]) == 2 * key_bytes, "reading the arguments");
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(atoi(arguments[1]));
  user = arguments[2];
  unsigned char *salted_password = OPENSSL_hexstr2buf(arguments[3], NULL);
  HMAC(EVP_sha512(), salted_password, key_bytes, (unsigned char *)"Client Key", 10, client_key, NULL);
  SHA512(client_key, key_bytes, stored_key);
  context = SSL_CTX_new(TLS_client_method());
  /* Java and OpenSSL prefer X25519, but the configuration of a machine can prefer a much slower curve. */
  SSL_CTX_set1_groups_list(context, "X25519:P-256");
  SSL_CTX_set_read_ahead(context, 1);
  pthread_t thread;
  for (int index = 0; index < connections_at_once; index++) pthread_create(&thread, NULL, connect_repeatedly, NULL);
  usleep(atoi(arguments[4]) * 1000);
  dprintf(STDOUT_FILENO, "%d", logins);
  _exit(0);
}

/*
 * Sends keyed records of 1 KB with librdkafka, and measures the time from the planned send to the consumer.
 *
 *   latency BOOTSTRAP TOPIC PARTITIONS GROUPS LINGER_MS UNREAD_RECORDS_MAX
 *
 * The producer is idempotent, so it has acks=all, and it compresses with lz4. With 0 groups, one consumer without a
 * group reads. Otherwise each group has one member. `clients.ts` describes the input and the output.
 */
#include <pthread.h>
#include <rdkafka.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { readers_max = 16, partitions_max = 1000, value_bytes = 1000, different_values = 4096 };
enum { patience_seconds = 60, look_every_us = 1000, probe_every_us = 200000 };

struct reader {
  rd_kafka_queue_t *queue;
  /* The partitions from which a probe has arrived, and their number. A probe is a record without a key. */
  char has_probe[partitions_max];
  atomic_long probed;
  /* The records of the current run. */
  atomic_long received;
};

static const char *bootstrap, *topic;
static int partitions, reader_count;
static long unread_max;
static struct reader readers[readers_max];
static rd_kafka_topic_t *output;
static char values[different_values][value_bytes];
/* The current run. The key of a record is its index, and only a run with a rate has latencies. */
static long rate, planned;
static double start, *latencies;

static void expect(int holds, const char *problem) {
  if (holds) return;
  fprintf(stderr, "latency: %s\n", problem);
  _exit(1);
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static int ascending(const void *a, const void *b) {
  return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

/* Items of orders in JSON. */
static void make_values(void) {
  const char *item = "{\"sku\":\"S%d\",\"name\":\"steel lamp\",\"quantity\":%d,\"price\":%d},";
  for (int index = 0; index < different_values; index++) {
    char text[2 * value_bytes];
    for (int length = 0; length < value_bytes;)
      length += sprintf(text + length, item, rand() % 100000, rand() % 9, rand() % 20000);
    memcpy(values[index], text, value_bytes);
  }
}

/* `settings` has names and values in turn, and ends with 0. */
static rd_kafka_t *open_client(rd_kafka_type_t type, const char **settings) {
  char error[256] = "";
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  expect(!rd_kafka_conf_set(conf, "bootstrap.servers", bootstrap, error, sizeof error), error);
  expect(!rd_kafka_conf_set(conf, "socket.nagle.disable", "true", error, sizeof error), error);
  for (; *settings; settings += 2)
    expect(!rd_kafka_conf_set(conf, settings[0], settings[1], error, sizeof error), error);
  rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof error);
  expect(client != 0, error);
  return client;
}

static rd_kafka_queue_t *open_consumer(void) {
  rd_kafka_t *consumer = open_client(RD_KAFKA_CONSUMER, (const char *[]){0});
  rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
  rd_kafka_topic_t *input = rd_kafka_topic_new(consumer, topic, 0);
  for (int partition = 0; partition < partitions; partition++)
    expect(!rd_kafka_consume_start_queue(input, partition, RD_KAFKA_OFFSET_END, queue), "cannot consume");
  return queue;
}

static rd_kafka_queue_t *open_group(int index) {
  char group[64];
  snprintf(group, sizeof group, "readers-%d-%d", getpid(), index);
  rd_kafka_t *consumer = open_client(RD_KAFKA_CONSUMER, (const char *[]){"group.id", group, 0});
  rd_kafka_poll_set_consumer(consumer);
  rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
  expect(!rd_kafka_subscribe(consumer, topics), "cannot subscribe");
  return rd_kafka_queue_get_consumer(consumer);
}

static void take(struct reader *reader, const rd_kafka_message_t *message) {
  long index;
  if (message->err) fprintf(stderr, "latency: %s\n", rd_kafka_message_errstr(message));
  else if (message->key_len != sizeof index) {
    reader->probed += !reader->has_probe[message->partition];
    reader->has_probe[message->partition] = 1;
  } else {
    memcpy(&index, message->key, sizeof index);
    if (reader == readers && index < planned) latencies[index] = now() - start - (double)index / rate;
    reader->received++;
  }
}

static void *read_records(void *own) {
  struct reader *reader = own;
  for (;;) {
    rd_kafka_message_t *message = rd_kafka_consume_queue(reader->queue, 1000);
    if (!message) continue;
    take(reader, message);
    rd_kafka_message_destroy(message);
  }
  return 0;
}

/* Readers begin at the end of each partition, so they would miss a record that is sent before they have found it. */
static void await_readers(void) {
  double deadline = now() + patience_seconds;
  for (int index = 0; index < reader_count; index++)
    while (readers[index].probed < partitions) {
      expect(now() < deadline, "a reader gets no records");
      for (int partition = 0; partition < partitions; partition++)
        rd_kafka_produce(output, partition, 0, values[0], 1, 0, 0, 0);
      usleep(probe_every_us);
    }
}

static void await_records(long count) {
  for (int index = 0; index < reader_count; index++) {
    if (readers[index].received >= count) continue;
    for (double deadline = now() + patience_seconds; readers[index].received < count; usleep(look_every_us))
      expect(now() < deadline, "records do not arrive");
  }
}

static void send_record(long index) {
  char *value = values[index % different_values];
  int failed = rd_kafka_produce(output, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_BLOCK, value, value_bytes, &index,
                                sizeof index, 0);
  if (failed) expect(0, rd_kafka_err2str(rd_kafka_last_error()));
}

static void run_at_rate(double seconds) {
  planned = rate * seconds + 0.5;
  expect(planned > 0 && (latencies = calloc(planned, sizeof *latencies)), "the run is too short or too long");
  for (long index = 0; index < planned; index++) {
    double early = start + (double)index / rate - now();
    if (early > 0) usleep(early * 1e6);
    send_record(index);
  }
  await_records(planned);
  double elapsed = now() - start;
  qsort(latencies, planned, sizeof *latencies, ascending);
  printf("{\"records\":%ld,\"seconds\":%.6f,\"p50Ms\":%.3f,\"p99Ms\":%.3f}\n", planned, elapsed,
         latencies[planned / 2] * 1e3, latencies[planned * 99 / 100] * 1e3);
  planned = 0;
  free(latencies);
}

static void run_at_highest_rate(double seconds) {
  long sent = 0;
  for (; now() - start < seconds; sent++) {
    await_records(sent + 1 - unread_max);
    send_record(sent);
  }
  await_records(sent);
  printf("{\"records\":%ld,\"seconds\":%.6f}\n", sent, now() - start);
}

int main(int argc, char **argv) {
  expect(argc == 7, "usage: latency BOOTSTRAP TOPIC PARTITIONS GROUPS LINGER_MS UNREAD_RECORDS_MAX");
  bootstrap = argv[1];
  topic = argv[2];
  partitions = atoi(argv[3]);
  int groups = atoi(argv[4]);
  unread_max = atol(argv[6]);
  expect(partitions <= partitions_max && groups <= readers_max, "too many partitions or groups");
  make_values();
  const char *settings[] = {"enable.idempotence", "true", "compression.type", "lz4", "linger.ms", argv[5], 0};
  output = rd_kafka_topic_new(open_client(RD_KAFKA_PRODUCER, settings), topic, 0);
  reader_count = groups > 0 ? groups : 1;
  for (int index = 0; index < reader_count; index++) {
    pthread_t thread;
    readers[index].queue = groups > 0 ? open_group(index) : open_consumer();
    expect(pthread_create(&thread, 0, read_records, &readers[index]) == 0, "cannot start a thread");
  }
  await_readers();
  setvbuf(stdout, 0, _IOLBF, 0);
  puts("ready");
  for (double seconds; scanf("%ld %lf", &rate, &seconds) == 2;) {
    for (int index = 0; index < reader_count; index++) readers[index].received = 0;
    start = now();
    if (rate > 0) run_at_rate(seconds);
    else run_at_highest_rate(seconds);
  }
  /* The threads of the readers and of librdkafka still run. */
  _exit(0);
}

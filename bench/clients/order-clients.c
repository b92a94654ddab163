/*
 * order-clients LOAD ORDERS TOPIC SECONDS MAX_RECORDS [PROPERTY=VALUE ...]
 *
 * Runs a load with librdkafka until it reaches either limit, and prints one line of JSON. Its own
 * start is left out of the time. The loads are:
 *
 * produce  sends the lines "key<TAB>value" of ORDERS over and over.
 * follow   does the same beside a consumer, which must get every record once and in order.
 * replay   only consumes, from the beginning of the topic.
 *
 * The latency is that of a Produce request, or of a Fetch request in a replay, from being written
 * to the socket until its response is read. That of a record would mostly be its wait in the
 * producer's queue, which these loads keep full.
 */
#define _GNU_SOURCE
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PRODUCE_API_KEY 0
#define FETCH_API_KEY 1
#define MAX_ORDERS (1 << 20)
/* Later requests are counted, but not timed. */
#define MAX_TIMED_REQUESTS (1 << 23)
#define TIMEOUT_MS 60000
#define RECORDS_PER_POLL 256
/* The producer waits while the consumer lacks this many records. Its own queue holds half. */
#define MAX_LAG 200000

static struct order {
  char *key, *value;
  size_t key_size, value_size;
} orders[MAX_ORDERS];

/* Written by librdkafka's threads, of which there is one per broker. */
static int64_t latencies_us[MAX_TIMED_REQUESTS];
static atomic_long requests, request_bytes;
static int timed_api_key = PRODUCE_API_KEY;

static long sent, sent_bytes;
static atomic_long consumed, consumed_bytes;
/* The offset that the consumer expects next in each partition. */
static rd_kafka_topic_partition_list_t *positions;

static void fail(const char *what, const char *why) {
  fprintf(stderr, "%s: %s\n", what, why);
  exit(1);
}

static void check(const char *what, rd_kafka_resp_err_t error) {
  if (error) fail(what, rd_kafka_err2str(error));
}

static double seconds_of(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static double now_seconds(void) { return seconds_of(CLOCK_MONOTONIC); }

static long read_orders(const char *path) {
  FILE *file = fopen(path, "r");
  if (!file) fail(path, "cannot be opened");
  char *text = NULL;
  size_t capacity = 0;
  if (getdelim(&text, &capacity, '\0', file) <= 0) fail(path, "is empty");
  fclose(file);
  long count = 0;
  for (char *tab, *end; count < MAX_ORDERS && (tab = strchr(text, '\t')); text = end + 1) {
    if (!(end = strchr(tab, '\n'))) fail(path, "does not end with a line feed");
    orders[count++] = (struct order){text, tab + 1, tab - text, end - tab - 1};
  }
  if (count == 0) fail(path, "has no keys");
  return count;
}

static void on_delivery(rd_kafka_t *producer, const rd_kafka_message_t *message, void *opaque) {
  check("delivery", message->err);
}

static rd_kafka_resp_err_t on_request(rd_kafka_t *client, int socket, const char *broker,
                                      int32_t broker_id, int16_t api_key, int16_t version,
                                      int32_t correlation_id, size_t size, void *opaque) {
  if (api_key == timed_api_key) request_bytes += size;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_response(rd_kafka_t *client, int socket, const char *broker,
                                       int32_t broker_id, int16_t api_key, int16_t version,
                                       int32_t correlation_id, size_t size, int64_t latency_us,
                                       rd_kafka_resp_err_t error, void *opaque) {
  if (api_key != timed_api_key || error) return RD_KAFKA_RESP_ERR_NO_ERROR;
  long index = requests++;
  if (index < MAX_TIMED_REQUESTS) latencies_us[index] = latency_us;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *client, const rd_kafka_conf_t *conf, void *opaque,
                                  char *error, size_t error_size) {
  check("interceptor", rd_kafka_interceptor_add_on_request_sent(client, "size", on_request, NULL));
  return rd_kafka_interceptor_add_on_response_received(client, "latency", on_response, NULL);
}

static void configure(rd_kafka_conf_t *conf, char **properties) {
  char error[512];
  for (; *properties; properties++) {
    char *value = strdupa(*properties), *name = strsep(&value, "=");
    if (rd_kafka_conf_set(conf, name, value, error, sizeof error)) fail(name, error);
  }
}

static rd_kafka_t *new_client(rd_kafka_type_t type, char **properties) {
  char error[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  /* A consumer whose queue is full would stop fetching for a second. */
  configure(conf, (char *[]){"queued.min.messages=10000000", "queued.max.messages.kbytes=2000000",
                             "auto.offset.reset=error", "log_level=3", NULL});
  configure(conf, properties);
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  check("interceptor", rd_kafka_conf_interceptor_add_on_new(conf, "requests", on_new, NULL));
  rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof error);
  if (!client) fail("client", error);
  return client;
}

/* Returns the topic with its metadata, for which the client would otherwise wait a second. */
static rd_kafka_topic_t *open_topic(rd_kafka_t *client, const char *name, int *partitions) {
  rd_kafka_topic_t *topic = rd_kafka_topic_new(client, name, NULL);
  if (!topic) check("topic", rd_kafka_last_error());
  const struct rd_kafka_metadata *metadata;
  check("metadata", rd_kafka_metadata(client, 0, topic, &metadata, TIMEOUT_MS));
  check(name, metadata->topics[0].err);
  if (partitions) *partitions = metadata->topics[0].partition_cnt;
  return topic;
}

static void on_record(rd_kafka_message_t *record, void *opaque) {
  if (record->err) fail("consumer", rd_kafka_message_errstr(record));
  if (record->offset != positions->elems[record->partition].offset++) {
    fail("consumer", "an offset was skipped or repeated");
  }
  consumed_bytes += record->key_len + record->len;
  consumed++;
}

static void *consume(void *queue) {
  for (;;) rd_kafka_consume_callback_queue(queue, 100, on_record, NULL);
  return NULL;
}

static void start_consumer(const char *name, int64_t from, char **properties) {
  int count;
  rd_kafka_t *consumer = new_client(RD_KAFKA_CONSUMER, properties);
  rd_kafka_topic_t *topic = open_topic(consumer, name, &count);
  positions = rd_kafka_topic_partition_list_new(count);
  for (int at = 0; at < count; at++) {
    rd_kafka_topic_partition_list_add(positions, name, at)->offset = from;
  }
  check("offsets", rd_kafka_offsets_for_times(consumer, positions, TIMEOUT_MS));
  rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
  for (int at = 0; at < count; at++) {
    check("offset", positions->elems[at].err);
    if (rd_kafka_consume_start_queue(topic, at, positions->elems[at].offset, queue)) {
      check("consume", rd_kafka_last_error());
    }
  }
  pthread_t thread;
  if (pthread_create(&thread, NULL, consume, queue)) fail("consumer", "has no thread");
}

/* Returns 0 if the deadline comes first. */
static int consumed_by(long count, double deadline) {
  while (consumed < count && now_seconds() < deadline) {
    nanosleep(&(struct timespec){0, 1000000}, NULL);
  }
  return consumed >= count;
}

static void await_consumer(long count) {
  if (!consumed_by(count, now_seconds() + TIMEOUT_MS / 1e3)) fail("consumer", "lacks records");
}

static void send_order(rd_kafka_t *producer, rd_kafka_topic_t *topic, const struct order *order) {
  while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, order->value, order->value_size,
                          order->key, order->key_size, NULL)) {
    if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
      check("produce", rd_kafka_last_error());
    }
    rd_kafka_poll(producer, 1);
  }
  sent++;
  sent_bytes += order->key_size + order->value_size;
}

static int ascending(const void *a, const void *b) {
  int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;
  return (left > right) - (left < right);
}

static void report(long records, long bytes, double start, double cpu_start) {
  double seconds = now_seconds() - start, cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID) - cpu_start;
  long timed = requests < MAX_TIMED_REQUESTS ? requests : MAX_TIMED_REQUESTS;
  qsort(latencies_us, timed, sizeof *latencies_us, ascending);
  printf("{\"records\":%ld,\"bytes\":%ld,\"seconds\":%f,\"cpuSeconds\":%f,\"p50Ms\":%f,"
         "\"p99Ms\":%f,\"p999Ms\":%f,\"requests\":%ld,\"requestBytes\":%ld}\n",
         records, bytes, seconds, cpu, latencies_us[timed / 2] / 1e3,
         latencies_us[timed * 99 / 100] / 1e3, latencies_us[timed * 999 / 1000] / 1e3,
         (long)requests, (long)request_bytes);
}

static void replay(const char *name, double seconds, long max_records, char **properties) {
  timed_api_key = FETCH_API_KEY;
  start_consumer(name, RD_KAFKA_OFFSET_BEGINNING, properties);
  double start = now_seconds(), cpu_start = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  consumed_by(max_records, start + seconds);
  report(consumed, consumed_bytes, start, cpu_start);
}

int main(int argc, char **argv) {
  if (argc < 6) fail("usage", "LOAD ORDERS TOPIC SECONDS MAX_RECORDS [PROPERTY=VALUE ...]");
  char *name = argv[3], **properties = argv + 6;
  double seconds = atof(argv[4]);
  long max_records = atol(argv[5]);
  if (!strcmp(argv[1], "replay")) {
    replay(name, seconds, max_records, properties);
    return 0;
  }
  int is_followed = !strcmp(argv[1], "follow");
  rd_kafka_t *producer = new_client(RD_KAFKA_PRODUCER, properties);
  rd_kafka_topic_t *topic = open_topic(producer, name, NULL);
  if (is_followed) start_consumer(name, RD_KAFKA_OFFSET_END, properties);
  long order_count = read_orders(argv[2]);

  /* One record that is not measured waits for the producer id and the first fetch. */
  send_order(producer, topic, &orders[0]);
  check("first record", rd_kafka_flush(producer, TIMEOUT_MS));
  if (is_followed) await_consumer(1);
  requests = request_bytes = sent = sent_bytes = consumed = consumed_bytes = 0;

  double start = now_seconds(), cpu_start = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  do {
    for (int count = 0; count < RECORDS_PER_POLL; count++) {
      send_order(producer, topic, &orders[sent % order_count]);
    }
    rd_kafka_poll(producer, 0);
    if (is_followed) await_consumer(sent - MAX_LAG);
  } while (sent < max_records && now_seconds() < start + seconds);
  check("flush", rd_kafka_flush(producer, TIMEOUT_MS));
  if (is_followed) {
    await_consumer(sent);
    if (consumed != sent || consumed_bytes != sent_bytes) fail("consumer", "got other records");
  }
  report(sent, sent_bytes, start, cpu_start);
  return 0;
}

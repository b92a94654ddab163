/*
 * order-producer ORDERS TOPIC SECONDS MAX_RECORDS [PROPERTY=VALUE ...]
 *
 * Sends the lines "key<TAB>value" of ORDERS over and over with librdkafka, as `kcat -P -K '\t' -l`
 * would send them once, and prints one line of JSON. Unlike kcat, it leaves its own start out of
 * the time, and reports latency.
 *
 * The latency is that of a Produce request, from being written to the socket until its response is
 * read. That of a record would mostly be its wait in the client's queue, which this load keeps
 * full.
 */
#define _GNU_SOURCE
#include <librdkafka/rdkafka.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PRODUCE_API_KEY 0
#define MAX_ORDERS (1 << 20)
/* Later requests are counted, but not timed. */
#define MAX_TIMED_REQUESTS (1 << 23)
#define TIMEOUT_MS 60000
#define RECORDS_PER_POLL 256

static struct order {
  char *key, *value;
  size_t key_size, value_size;
} orders[MAX_ORDERS];

/* Written by librdkafka's threads, of which there is one per broker. */
static int64_t latencies_us[MAX_TIMED_REQUESTS];
static atomic_long requests, request_bytes;

static void fail(const char *what, const char *why) {
  fprintf(stderr, "%s: %s\n", what, why);
  exit(1);
}

static void check(const char *what, rd_kafka_resp_err_t error) {
  if (error) fail(what, rd_kafka_err2str(error));
}

static double now_seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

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

static rd_kafka_resp_err_t on_request(rd_kafka_t *producer, int socket, const char *broker,
                                      int32_t broker_id, int16_t api_key, int16_t version,
                                      int32_t correlation_id, size_t size, void *opaque) {
  if (api_key == PRODUCE_API_KEY) request_bytes += size;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_response(rd_kafka_t *producer, int socket, const char *broker,
                                       int32_t broker_id, int16_t api_key, int16_t version,
                                       int32_t correlation_id, size_t size, int64_t latency_us,
                                       rd_kafka_resp_err_t error, void *opaque) {
  if (api_key != PRODUCE_API_KEY || error) return RD_KAFKA_RESP_ERR_NO_ERROR;
  long index = requests++;
  if (index < MAX_TIMED_REQUESTS) latencies_us[index] = latency_us;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *producer, const rd_kafka_conf_t *conf, void *opaque,
                                  char *error, size_t error_size) {
  check("interceptor",
        rd_kafka_interceptor_add_on_request_sent(producer, "size", on_request, NULL));
  return rd_kafka_interceptor_add_on_response_received(producer, "latency", on_response, NULL);
}

static rd_kafka_t *new_producer(char **properties) {
  char error[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  for (; *properties; properties++) {
    char *value = *properties, *name = strsep(&value, "=");
    if (rd_kafka_conf_set(conf, name, value, error, sizeof error)) fail(name, error);
  }
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  check("interceptor", rd_kafka_conf_interceptor_add_on_new(conf, "requests", on_new, NULL));
  rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (!producer) fail("producer", error);
  return producer;
}

static void send_order(rd_kafka_t *producer, rd_kafka_topic_t *topic, const struct order *order) {
  while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, order->value, order->value_size,
                          order->key, order->key_size, NULL)) {
    if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
      check("produce", rd_kafka_last_error());
    }
    rd_kafka_poll(producer, 1);
  }
}

static int ascending(const void *a, const void *b) {
  int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;
  return (left > right) - (left < right);
}

int main(int argc, char **argv) {
  if (argc < 5) fail("usage", "ORDERS TOPIC SECONDS MAX_RECORDS [PROPERTY=VALUE ...]");
  long order_count = read_orders(argv[1]), max_records = atol(argv[4]);
  rd_kafka_t *producer = new_producer(argv + 5);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, argv[2], NULL);
  if (!topic) check("topic", rd_kafka_last_error());

  /* One record that is not measured waits for the metadata and the producer id. */
  send_order(producer, topic, &orders[0]);
  check("first record", rd_kafka_flush(producer, TIMEOUT_MS));
  requests = request_bytes = 0;

  double start = now_seconds(), end = start + atof(argv[3]);
  long records = 0, bytes = 0;
  do {
    for (int sent = 0; sent < RECORDS_PER_POLL; sent++) {
      const struct order *order = &orders[records++ % order_count];
      send_order(producer, topic, order);
      bytes += order->key_size + order->value_size;
    }
    rd_kafka_poll(producer, 0);
  } while (records < max_records && now_seconds() < end);
  check("flush", rd_kafka_flush(producer, TIMEOUT_MS));
  double seconds = now_seconds() - start;

  long timed = requests < MAX_TIMED_REQUESTS ? requests : MAX_TIMED_REQUESTS;
  qsort(latencies_us, timed, sizeof *latencies_us, ascending);
  printf("{\"records\":%ld,\"unmeasuredRecords\":1,\"bytes\":%ld,\"seconds\":%f,\"p50Ms\":%f,"
         "\"p99Ms\":%f,\"requests\":%ld,\"requestBytes\":%ld}\n",
         records, bytes, seconds, latencies_us[timed / 2] / 1e3,
         latencies_us[timed * 99 / 100] / 1e3, (long)requests, (long)request_bytes);
  return 0;
}

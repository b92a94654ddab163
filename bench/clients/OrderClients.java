import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * java OrderClients.java ORDERS
 *
 * Runs loads with Kafka's Java clients, all in one JVM, so that its start and its compiler stay out
 * of the figures. Reads lines "LOAD ADDRESS TOPIC SECONDS MAX_RECORDS" or "leave-groups", and
 * answers each with a line of JSON. Any failure ends the process.
 *
 * Latency counts from the call of send(): for "produce" until the acknowledgement, for "group" and
 * "round-trips" until a consumer has the record. The first two send as fast as they can, so their
 * latency includes the wait in the producer's buffer.
 *
 * "kilobytes" is "produce" with records of 1 KB and without keys, as Kafka's tool
 * ProducerPerformance sends them. "paced" sends 5,000 of those a second, and counts latency from
 * the time at which a record was due.
 */
public class OrderClients {
  static final Duration TIMEOUT = Duration.ofSeconds(60);
  static final int GROUP_MEMBERS = 2;
  static final int KILOBYTE = 1024;
  static final long PACE_NANOS = 1_000_000_000 / 5_000;
  /** What a Produce request with a single record has besides its key and value. */
  static final int REQUEST_OVERHEAD_BYTES = 130;

  record Order(byte[] key, byte[] value) {}

  static final List<Order> orders = new ArrayList<>();
  static final List<Order> kilobytes = new ArrayList<>();
  /** By address. A group lasts as long as its topic, since a new one waits 3 s for members. */
  static final Map<String, Group> groups = new HashMap<>();

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    for (String line : Files.readAllLines(Path.of(arguments[0]))) {
      String[] parts = line.split("\t");
      orders.add(new Order(utf8(parts[0]), utf8(parts[1])));
    }
    for (Order order : orders.subList(0, 1000)) {
      kilobytes.add(new Order(null, Arrays.copyOf(order.value, KILOBYTE)));
    }
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      System.out.println(answer(line.split(" ")));
    }
    System.exit(0);
  }

  static String answer(String[] words) throws Exception {
    if (words[0].equals("leave-groups")) {
      for (Group group : groups.values()) group.leave();
      groups.clear();
      return "{}";
    }
    Turn turn =
        new Turn(words[1], words[2], Double.parseDouble(words[3]), Integer.parseInt(words[4]));
    return switch (words[0]) {
      case "produce" -> produce(turn, orders, 0);
      case "kilobytes" -> produce(turn, kilobytes, 0);
      case "paced" -> produce(turn, kilobytes, PACE_NANOS);
      case "group" -> produceToGroup(turn);
      case "round-trips" -> roundTrips(turn);
      default -> throw new IllegalArgumentException("unknown load " + words[0]);
    };
  }

  static String produce(Turn turn, List<Order> source, long paceNanos) throws Exception {
    try (var producer = producer(turn.address, Map.of())) {
      turn.start(producer);
      while (turn.continues()) {
        long sentAt = paceNanos > 0 ? turn.awaitDue(paceNanos) : System.nanoTime();
        producer.send(turn.next(source), (metadata, error) -> {
          if (error != null) fail(error);
          turn.complete((System.nanoTime() - sentAt) / 1e6);
        });
      }
      producer.flush();
      double bytes = metric(producer, "producer-topic-metrics", "byte-total");
      return turn.result(String.format(
          Locale.ROOT,
          ",\"batches\":%.0f,\"requests\":%.0f,\"requestBytes\":%.0f",
          bytes / metric(producer, "producer-metrics", "batch-size-avg"),
          metric(producer, "producer-metrics", "request-total"),
          bytes));
    }
  }

  static double metric(KafkaProducer<byte[], byte[]> producer, String group, String name) {
    return (double) producer.metrics().values().stream()
        .filter(metric -> metric.metricName().group().equals(group))
        .filter(metric -> metric.metricName().name().equals(name))
        .findAny().orElseThrow().metricValue();
  }

  static String produceToGroup(Turn turn) throws Exception {
    if (!groups.containsKey(turn.address)) groups.put(turn.address, new Group(turn));
    Group group = groups.get(turn.address);
    try (var producer = producer(turn.address, Map.of())) {
      group.turn = turn;
      turn.start(producer);
      turn.awaitCompleted(1);
      turn.restart();
      while (turn.continues()) {
        producer.send(turn.next(orders), (metadata, error) -> {
          if (error != null) fail(error);
        });
      }
      producer.flush();
      turn.awaitCompleted(turn.records);
      return turn.result("");
    }
  }

  /** Has the loop and the client settings of Kafka's tool EndToEndLatency. */
  static String roundTrips(Turn turn) throws Exception {
    try (var producer = producer(turn.address, Map.of("linger.ms", "0"));
        var consumer = consumer(turn.address, Map.of("fetch.max.wait.ms", "0"))) {
      TopicPartition partition = new TopicPartition(turn.topic, 0);
      consumer.assign(List.of(partition));
      consumer.seekToEnd(List.of(partition));
      consumer.position(partition);
      turn.start(producer);
      consumer.poll(TIMEOUT);
      turn.restart();
      while (turn.continues()) {
        var record = turn.next(orders);
        long sentAt = System.nanoTime();
        producer.send(record).get();
        var received = consumer.poll(TIMEOUT);
        turn.complete((System.nanoTime() - sentAt) / 1e6);
        if (received.count() != 1
            || !Arrays.equals(received.iterator().next().value(), record.value())) {
          throw new IllegalStateException("the consumer did not get exactly the record sent");
        }
      }
      long requestBytes = turn.bytes + (long) REQUEST_OVERHEAD_BYTES * turn.records;
      return turn.result(",\"requests\":" + turn.records + ",\"requestBytes\":" + requestBytes);
    }
  }

  /** One load on one broker. */
  static class Turn {
    final String address;
    final String topic;
    final double seconds;
    final float[] latenciesMs;
    final AtomicInteger claimed = new AtomicInteger();
    /** Follows `claimed` once the latency is stored. */
    final AtomicInteger completed = new AtomicInteger();
    int records;
    long bytes;
    long startedAt;
    final double cpuSecondsBefore = cpuSeconds();

    Turn(String address, String topic, double seconds, int maxRecords) {
      this.address = address;
      this.topic = topic;
      this.seconds = seconds;
      this.latenciesMs = new float[maxRecords];
    }

    /** One record that is not measured waits for the metadata and the producer id. */
    void start(KafkaProducer<byte[], byte[]> producer) throws Exception {
      Order order = orders.get(0);
      producer.send(new ProducerRecord<>(topic, order.key, order.value)).get();
      startedAt = System.nanoTime();
    }

    /** Called when a consumer has that record. */
    void restart() {
      claimed.set(0);
      completed.set(0);
      startedAt = System.nanoTime();
    }

    boolean continues() {
      return records == 0 || (records < latenciesMs.length && elapsedSeconds() < seconds);
    }

    /** Waits until the next record is due, and returns that time. */
    long awaitDue(long paceNanos) throws InterruptedException {
      long dueAt = startedAt + records * paceNanos;
      while (System.nanoTime() < dueAt) Thread.sleep(1);
      return dueAt;
    }

    ProducerRecord<byte[], byte[]> next(List<Order> source) {
      Order order = source.get(records++ % source.size());
      bytes += (order.key == null ? 0 : order.key.length) + order.value.length;
      return new ProducerRecord<>(topic, order.key, order.value);
    }

    void complete(double latencyMs) {
      latenciesMs[claimed.getAndIncrement()] = (float) latencyMs;
      completed.incrementAndGet();
    }

    void awaitCompleted(int count) throws InterruptedException {
      long deadline = System.nanoTime() + TIMEOUT.toNanos();
      while (completed.get() < count && System.nanoTime() < deadline) Thread.sleep(1);
      requireCompleted(count);
    }

    void requireCompleted(int count) {
      if (completed.get() != count) {
        throw new IllegalStateException(completed + " of " + count + " records arrived");
      }
    }

    double elapsedSeconds() {
      return (System.nanoTime() - startedAt) / 1e9;
    }

    String result(String furtherFields) {
      double elapsed = elapsedSeconds();
      double cpu = cpuSeconds() - cpuSecondsBefore;
      requireCompleted(records);
      Arrays.sort(latenciesMs, 0, records);
      return String.format(
          Locale.ROOT,
          "{\"records\":%d,\"bytes\":%d,\"seconds\":%f,\"cpuSeconds\":%f,"
              + "\"p50Ms\":%f,\"p99Ms\":%f,\"p999Ms\":%f%s}",
          records, bytes, elapsed, cpu,
          latenciesMs[records / 2], latenciesMs[(int) (records * 0.99)],
          latenciesMs[(int) (records * 0.999)], furtherFields);
    }
  }

  /** Consumers of an empty topic. Latency is by record timestamps, so in whole milliseconds. */
  static class Group {
    final List<Thread> members = new ArrayList<>();
    final CountDownLatch assigned = new CountDownLatch(GROUP_MEMBERS);
    volatile Turn turn;
    volatile boolean leaves;

    Group(Turn first) throws InterruptedException {
      turn = first;
      for (int index = 0; index < GROUP_MEMBERS; index++) members.add(new Thread(this::consume));
      members.forEach(Thread::start);
      if (!assigned.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
        throw new IllegalStateException("not every member got partitions");
      }
    }

    void consume() {
      try (var consumer = consumer(turn.address, Map.of("group.id", turn.topic))) {
        consumer.subscribe(List.of(turn.topic));
        while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(100));
        // The default is to start at the end, which must be found before the first record is sent.
        consumer.assignment().forEach(consumer::position);
        assigned.countDown();
        while (!leaves) {
          var received = consumer.poll(Duration.ofMillis(200));
          long now = System.currentTimeMillis();
          for (ConsumerRecord<byte[], byte[]> record : received) {
            turn.complete(now - record.timestamp());
          }
        }
      }
    }

    void leave() throws InterruptedException {
      leaves = true;
      for (Thread member : members) member.join();
    }
  }

  /** acks=all and idempotence are the defaults. */
  static KafkaProducer<byte[], byte[]> producer(String address, Map<String, String> settings) {
    var serializer = new ByteArraySerializer();
    return new KafkaProducer<>(properties(address, settings), serializer, serializer);
  }

  static KafkaConsumer<byte[], byte[]> consumer(String address, Map<String, String> settings) {
    var deserializer = new ByteArrayDeserializer();
    return new KafkaConsumer<>(properties(address, settings), deserializer, deserializer);
  }

  static Map<String, Object> properties(String address, Map<String, String> settings) {
    Map<String, Object> all = new HashMap<>(settings);
    all.put("bootstrap.servers", address);
    return all;
  }

  static double cpuSeconds() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis() / 1e3;
  }

  static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }
}

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * An idempotent producer writes numbers to three partitions until a line arrives on standard input, while brokers fail and a
 * consumer group in one of the racks reads the numbers. Afterwards, every partition must contain each number once and in order.
 * Prints "acknowledged N" regularly, and finally "done FOLLOWERS", the highest number of partitions that were read from a
 * follower at the same time, or an error.
 */
public final class Failover {
  private static final int PARTITIONS = 3;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final long TIMEOUT_MS = 60_000;

  public static void main(String[] arguments) throws Exception {
    String bootstrap = arguments[0];
    String topic = arguments[1];
    AtomicBoolean ended = new AtomicBoolean();
    Thread ending =
        new Thread(
            () -> {
              try {
                System.in.read();
              } catch (java.io.IOException gone) {
                System.exit(1);
              }
              ended.set(true);
            });
    ending.setDaemon(true);
    ending.start();
    Reader reader = new Reader(bootstrap, topic);
    reader.start();
    int count = write(bootstrap, topic, ended);
    verify(bootstrap, topic, count);
    reader.expect(count);
    System.out.println("done " + reader.followers);
    System.exit(0);
  }

  /** Returns how many numbers each partition got; all of them were acknowledged. */
  private static int write(String bootstrap, String topic, AtomicBoolean ended) throws Exception {
    Map<String, Object> config =
        Map.of(
            "bootstrap.servers", bootstrap,
            "enable.idempotence", true,
            "delivery.timeout.ms", 120_000,
            "request.timeout.ms", 10_000,
            "linger.ms", 1);
    AtomicInteger acknowledged = new AtomicInteger();
    int number = 0;
    try (KafkaProducer<Integer, Integer> producer =
        new KafkaProducer<>(config, new IntegerSerializer(), new IntegerSerializer())) {
      for (; !ended.get(); number++) {
        for (int partition = 0; partition < PARTITIONS; partition++) {
          producer.send(
              new ProducerRecord<>(topic, partition, null, number),
              (metadata, error) -> {
                if (error != null) fail("a record was not acknowledged: " + error);
                if (acknowledged.incrementAndGet() % 100 == 0) {
                  System.out.println("acknowledged " + acknowledged);
                }
              });
        }
        Thread.sleep(2);
      }
      producer.flush();
    }
    if (acknowledged.get() != number * PARTITIONS) fail("some sends were never answered");
    return number;
  }

  private static void verify(String bootstrap, String topic, int count) {
    List<TopicPartition> partitions =
        IntStream.range(0, PARTITIONS).mapToObj(at -> new TopicPartition(topic, at)).toList();
    try (KafkaConsumer<Integer, Integer> consumer = consumer(Map.of("bootstrap.servers", bootstrap))) {
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      int[] next = new int[PARTITIONS];
      long deadline = System.currentTimeMillis() + TIMEOUT_MS;
      while (IntStream.of(next).anyMatch(number -> number < count)) {
        if (System.currentTimeMillis() > deadline) fail("records are missing: " + List.of(next[0], next[1], next[2]));
        consumer
            .poll(POLL)
            .forEach(
                record -> {
                  int expected = next[record.partition()]++;
                  if (record.value() != expected) {
                    fail(record.value() + " where " + expected + " was to come, at " + record);
                  }
                });
      }
    }
  }

  private static KafkaConsumer<Integer, Integer> consumer(Map<String, Object> config) {
    return new KafkaConsumer<>(config, new IntegerDeserializer(), new IntegerDeserializer());
  }

  private static void fail(String reason) {
    System.out.println(reason);
    System.exit(1);
  }

  /** A group member in the rack of one broker. */
  private static final class Reader extends Thread {
    final List<Set<Integer>> seen = new ArrayList<>();
    volatile long followers;
    private final Map<String, Object> config;
    private final String topic;

    Reader(String bootstrap, String topic) {
      this.topic = topic;
      this.config =
          Map.of(
              "bootstrap.servers", bootstrap,
              "group.id", topic + "-readers",
              "auto.offset.reset", "earliest",
              "client.rack", "rack-2");
      for (int at = 0; at < PARTITIONS; at++) seen.add(ConcurrentHashMap.newKeySet());
      setDaemon(true);
    }

    @Override
    public void run() {
      try (KafkaConsumer<Integer, Integer> consumer = consumer(config)) {
        consumer.subscribe(List.of(topic));
        while (true) {
          consumer.poll(POLL).forEach(record -> seen.get(record.partition()).add(record.value()));
          long now =
              consumer.metrics().entrySet().stream()
                  .filter(metric -> metric.getKey().name().equals("preferred-read-replica"))
                  .filter(metric -> ((Number) metric.getValue().metricValue()).intValue() >= 0)
                  .count();
          followers = Math.max(followers, now);
        }
      }
    }

    void expect(int count) throws InterruptedException {
      long deadline = System.currentTimeMillis() + TIMEOUT_MS;
      while (seen.stream().anyMatch(numbers -> numbers.size() < count)) {
        if (System.currentTimeMillis() > deadline) fail("the group has not read everything");
        Thread.sleep(20);
      }
    }
  }
}

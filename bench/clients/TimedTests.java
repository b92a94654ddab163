import java.time.Duration;
import java.util.*;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The tests of ../test-times.ts for Java. Each argument is a setting, as KEY=VALUE. */
public class TimedTests {
  static final Map<String, Object> SETTINGS = new HashMap<>();
  static final List<String> VALUES = IntStream.range(0, 10).mapToObj(at -> "order " + at).toList();
  static final Duration POLL = Duration.ofMillis(10);

  public static void main(String[] arguments) throws Exception {
    for (var setting : arguments) SETTINGS.put(setting.split("=")[0], setting.split("=")[1]);
    SETTINGS.put("bootstrap.servers", Objects.requireNonNull(System.getenv("KAFKA_BROKERS")));
    time(TimedTests::testRoundTrip);
    time(TimedTests::testTransaction);
    time(TimedTests::testRebalance);
  }

  static void time(Consumer<String> test) throws Exception {
    var topic = UUID.randomUUID().toString();
    long start = System.nanoTime();
    try (var admin = Admin.create(SETTINGS)) {
      admin.createTopics(List.of(new NewTopic(topic, 2, (short) 1))).all().get();
      test.accept(topic);
      admin.deleteTopics(List.of(topic)).all().get();
    }
    System.out.println((System.nanoTime() - start) / 1e6);
  }

  static void testRoundTrip(String topic) {
    try (var producer = createProducer(null)) {
      for (var value : VALUES) producer.send(new ProducerRecord<>(topic, 0, null, value));
    }
    expectValues(topic);
  }

  static void testTransaction(String topic) {
    try (var producer = createProducer(topic)) {
      producer.initTransactions();
      producer.beginTransaction();
      for (var value : VALUES) producer.send(new ProducerRecord<>(topic, 0, null, value));
      producer.flush();
      producer.commitTransaction();
    }
    expectValues(topic);
  }

  static void testRebalance(String topic) {
    try (var first = subscribe(topic)) {
      while (first.assignment().size() != 2) first.poll(POLL);
      try (var second = subscribe(topic)) {
        while (first.assignment().size() != 1 || second.assignment().size() != 1) {
          first.poll(POLL);
          second.poll(POLL);
        }
        if (first.assignment().equals(second.assignment())) {
          throw new AssertionError("both members have " + first.assignment());
        }
      }
    }
  }

  static void expectValues(String topic) {
    var values = new ArrayList<String>();
    try (var consumer = subscribe(topic)) {
      while (values.size() < VALUES.size()) {
        for (var record : consumer.poll(POLL)) values.add(record.value());
      }
    }
    if (!values.equals(VALUES)) throw new AssertionError("the consumer got " + values);
  }

  static KafkaProducer<String, String> createProducer(String transactionalId) {
    var settings = new HashMap<>(SETTINGS);
    if (transactionalId != null) settings.put("transactional.id", transactionalId);
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  static KafkaConsumer<String, String> subscribe(String topic) {
    var settings = new HashMap<>(SETTINGS);
    settings.put("group.id", topic);
    settings.put("auto.offset.reset", "earliest");
    settings.put("isolation.level", "read_committed");
    var strings = new StringDeserializer();
    var consumer = new KafkaConsumer<>(settings, strings, strings);
    consumer.subscribe(List.of(topic));
    return consumer;
  }
}

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Survivors BOOTSTRAP TOPIC USER PASSWORD: clients that outlive their cluster. Carries out a
 * command for each line of standard input, and answers with a line that begins with "ok" or
 * "failed".
 *
 * <pre>
 * commit|abort VALUE   a transaction with the value in each partition, by a new producer
 * send VALUE           the value to each partition, by one idempotent producer
 * read GROUP VALUE     reads until each partition has given the value, and commits
 * leave GROUP          closes the consumer of the group, so that the next one is new
 * </pre>
 */
public final class Survivors {
  private static final int PARTITIONS = 3;
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private static final Map<String, Object> common = new HashMap<>();
  private static final Map<String, KafkaConsumer<String, String>> consumers = new HashMap<>();
  private static KafkaProducer<String, String> idempotent;
  private static String topic;

  public static void main(String[] arguments) throws Exception {
    topic = arguments[1];
    common.put("bootstrap.servers", arguments[0]);
    common.put("security.protocol", "SASL_PLAINTEXT");
    common.put("sasl.mechanism", "SCRAM-SHA-512");
    common.put(
        "sasl.jaas.config",
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";"
            .formatted(arguments[2], arguments[3]));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      try {
        System.out.println("ok " + String.join(" ", carryOut(line.split(" "))));
      } catch (Exception error) {
        error.printStackTrace();
        System.out.println("failed " + error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  private static List<String> carryOut(String[] words) throws Exception {
    switch (words[0]) {
      case "read":
        return read(consumers.computeIfAbsent(words[1], Survivors::consumer), words[2]);
      case "leave":
        consumers.remove(words[1]).close();
        break;
      case "send":
        if (idempotent == null) idempotent = producer(Map.of());
        send(idempotent, words[1]);
        break;
      default:
        try (KafkaProducer<String, String> producer = producer(Map.of("transactional.id", "shop"))) {
          producer.initTransactions();
          producer.beginTransaction();
          send(producer, words[1]);
          if (words[0].equals("commit")) producer.commitTransaction();
          else producer.abortTransaction();
        }
    }
    return List.of();
  }

  private static Map<String, Object> with(Map<String, Object> own) {
    Map<String, Object> all = new HashMap<>(common);
    all.putAll(own);
    return all;
  }

  private static KafkaProducer<String, String> producer(Map<String, Object> own) {
    return new KafkaProducer<>(with(own), new StringSerializer(), new StringSerializer());
  }

  private static KafkaConsumer<String, String> consumer(String group) {
    Map<String, Object> own = Map.of(
        "group.id", group,
        "group.protocol", group.equals("live") ? "classic" : "consumer",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", "false",
        "isolation.level", "read_committed");
    KafkaConsumer<String, String> consumer =
        new KafkaConsumer<>(with(own), new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    return consumer;
  }

  private static void send(KafkaProducer<String, String> producer, String value) throws Exception {
    for (int partition = 0; partition < PARTITIONS; partition++) {
      producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
    }
  }

  /** Returns PARTITION:VALUE for each record. */
  private static List<String> read(KafkaConsumer<String, String> consumer, String last) {
    List<String> found = new ArrayList<>();
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (found.stream().filter(each -> each.endsWith(":" + last)).distinct().count() < PARTITIONS) {
      if (System.nanoTime() > deadline) throw new IllegalStateException("only " + found);
      consumer.poll(Duration.ofMillis(100)).forEach(record -> found.add(record.partition() + ":" + record.value()));
    }
    try {
      consumer.commitSync();
    } catch (CommitFailedException unknownMember) {
      // A restored group has no members. The next poll joins it again.
    }
    return found;
  }
}

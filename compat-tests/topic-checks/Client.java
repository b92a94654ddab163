import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Takes the steps of topic-checks.ts from standard input, and answers each with a line. */
public final class Client {
  private static String bootstrap;
  private static KafkaProducer<byte[], byte[]> producer;
  private static final List<Future<RecordMetadata>> sent = new ArrayList<>();

  public static void main(String[] arguments) throws Exception {
    bootstrap = arguments[0];
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      int number = Integer.parseInt(words[2]);
      String answer =
          switch (words[0]) {
            case "send" -> send(words[1], number);
            case "read" -> read(words[1], number);
            case "transact" -> transact(words[1], number);
            default -> schemas(words[1], number);
          };
      System.out.println("= " + answer);
    }
  }

  private static KafkaProducer<byte[], byte[]> producer(Map<String, Object> own) {
    var settings = new HashMap<String, Object>(own);
    settings.put("bootstrap.servers", bootstrap);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private static void sendAll(String topic, int count) {
    sent.clear();
    for (int index = 0; index < count; index++) {
      sent.add(producer.send(new ProducerRecord<>(topic, "%-1000d".formatted(index).getBytes())));
    }
  }

  private static String send(String topic, int count) {
    producer = producer(Map.of("batch.size", 4096));
    sendAll(topic, count);
    return "sending";
  }

  private static String transact(String topic, int count) {
    producer = producer(Map.of("batch.size", 4096, "transactional.id", topic));
    producer.initTransactions();
    producer.beginTransaction();
    sendAll(topic, count);
    producer.commitTransaction();
    return "committed";
  }

  private static String read(String topic, int count) throws Exception {
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", topic,
            "group.protocol", "consumer",
            "isolation.level", "read_committed",
            "auto.offset.reset", "earliest");
    var numbers = new ArrayList<String>();
    var bytes = new ByteArrayDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
      consumer.subscribe(List.of(topic));
      while (numbers.size() < count) {
        var records = consumer.poll(Duration.ofMillis(100));
        for (var record : records) numbers.add(new String(record.value()).trim());
        if (!records.isEmpty()) consumer.commitSync();
      }
    }
    for (var each : sent) each.get();
    producer.close();
    return String.join(",", numbers);
  }

  /** Confluent's serializers are not on Maven Central. The schema has one string. */
  private static String schemas(String topic, int id) throws Exception {
    var answers = new ArrayList<String>();
    try (var own = producer(Map.of("linger.ms", 60_000, "compression.type", "zstd"))) {
      for (int[] lengths : new int[][] {{1}, {1, 5}, {1}}) {
        sent.clear();
        for (int length : lengths) {
          var value = ByteBuffer.allocate(7).put((byte) 0).putInt(id);
          value.put((byte) (2 * length)).put((byte) 'a');
          sent.add(own.send(new ProducerRecord<>(topic, value.array())));
        }
        own.flush();
        for (var each : sent) {
          try {
            answers.add("offset " + each.get().offset());
          } catch (ExecutionException error) {
            answers.add(error.getCause().toString());
          }
        }
      }
    }
    return String.join("|", answers);
  }
}

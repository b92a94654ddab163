import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * LiveReader BOOTSTRAP PARTITIONS TOPIC...: reads with read_committed until its parent ends. Prints
 * "record TOPIC PARTITION OFFSET VALUE" and "position TOPIC PARTITION OFFSET".
 */
public final class LiveReader {
  public static void main(String[] arguments) {
    List<TopicPartition> partitions = new ArrayList<>();
    for (String topic : List.of(arguments).subList(2, arguments.length)) {
      for (int index = 0; index < Integer.parseInt(arguments[1]); index++) {
        partitions.add(new TopicPartition(topic, index));
      }
    }
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", arguments[0],
        "isolation.level", "read_committed",
        "auto.offset.reset", "earliest",
        // The writers create the topics.
        "allow.auto.create.topics", "false",
        // Only this timeout ends a request to a suspended node.
        "request.timeout.ms", "5000");
    ProcessHandle suite = ProcessHandle.current().parent().orElseThrow();
    var strings = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, strings, strings)) {
      consumer.assign(partitions);
      while (suite.isAlive()) {
        var records = consumer.poll(Duration.ofSeconds(1));
        records.forEach(record -> System.out.printf("record %s %d %d %s%n",
            record.topic(), record.partition(), record.offset(), record.value()));
        records.nextOffsets().forEach((partition, next) -> System.out.printf("position %s %d %d%n",
            partition.topic(), partition.partition(), next.offset()));
      }
    }
  }
}

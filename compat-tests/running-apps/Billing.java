import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** The service of this suite. Its argument is `group`, `transactions`, `seek` or `assigned`. */
public class Billing {
  public static void main(String[] args) throws Exception {
    boolean transacts = args[0].equals("transactions");
    var settings = new HashMap<String, Object>();
    settings.put("bootstrap.servers", Objects.requireNonNull(System.getenv("KAFKA_BROKERS")));
    if (!args[0].equals("assigned")) settings.put("group.id", "billing");
    if (transacts) settings.putAll(Map.of("transactional.id", "billing", "enable.auto.commit", false));
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    if (transacts) producer.initTransactions();
    var seeking = new ConsumerRebalanceListener() {
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        consumer.seekToEnd(partitions);
      }
    };
    var orders = new TopicPartition("orders", 0);
    switch (args[0]) {
      case "assigned" -> consumer.assign(List.of(orders));
      case "seek" -> consumer.subscribe(List.of("orders"), seeking);
      default -> consumer.subscribe(List.of("orders"));
    }
    int failures = 0;
    while (true) {
      var records = consumer.poll(Duration.ofSeconds(1));
      for (var record : records) {
        // A record that fails is read again three times, as Spring's error handler would have it.
        if (record.value().startsWith("poison") && ++failures % 4 != 0) {
          Thread.sleep(300);
          consumer.seek(orders, record.offset());
          break;
        }
        if (record.value().startsWith("poison") || record.value().startsWith("free")) continue;
        if (transacts) producer.beginTransaction();
        producer.send(new ProducerRecord<>("invoices", record.value()));
        if (transacts) producer.commitTransaction();
        if (transacts) producer.beginTransaction();
        Thread.sleep(400);
        producer.send(new ProducerRecord<>("mails", record.value()));
        if (transacts) producer.commitTransaction();
      }
      if (transacts && !records.isEmpty()) {
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
      }
    }
  }
}

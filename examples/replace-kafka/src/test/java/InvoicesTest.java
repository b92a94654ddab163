import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class InvoicesTest {
  final String brokers = System.getenv("KAFKA_BROKERS");
  final String topic = "invoices-" + UUID.randomUUID();

  @Test
  @Timeout(60)
  void aGroupSeesOnlyCommittedInvoices() throws Exception {
    Map<String, Object> writing = Map.of("bootstrap.servers", brokers, "transactional.id", topic);
    var out = new StringSerializer();
    try (var producer = new KafkaProducer<>(writing, out, out)) {
      producer.initTransactions();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(topic, "alice", "draft")).get();
      producer.abortTransaction();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(topic, "alice", "final"));
      producer.commitTransaction();
    }

    Map<String, Object> reading = Map.of(
        "bootstrap.servers", brokers,
        "group.id", topic,
        "auto.offset.reset", "earliest",
        "isolation.level", "read_committed");
    var in = new StringDeserializer();
    var invoices = new ArrayList<String>();
    try (var consumer = new KafkaConsumer<>(reading, in, in)) {
      consumer.subscribe(List.of(topic));
      while (invoices.isEmpty()) {
        consumer.poll(Duration.ofMillis(100)).forEach(record -> invoices.add(record.value()));
      }
    }
    assertEquals(List.of("final"), invoices);
  }
}

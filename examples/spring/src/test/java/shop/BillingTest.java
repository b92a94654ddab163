package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;

@SpringBootTest
@EmbeddedKafka(topics = {"orders", "invoices"})
class BillingTest {
  @Autowired EmbeddedKafkaBroker broker;
  @Autowired KafkaTemplate<String, String> kafka;
  @Autowired Billing billing;

  @Test
  void sendsAnInvoice() {
    Map<String, Object> settings = Map.of("bootstrap.servers", broker.getBrokersAsString(),
        "group.id", "test", "auto.offset.reset", "earliest");
    var text = new StringDeserializer();
    try (var invoices = new KafkaConsumer<>(settings, text, text)) {
      broker.consumeFromAnEmbeddedTopic(invoices, "invoices");
      kafka.send("orders", "order-1", "12");
      assertEquals("Please pay 12", KafkaTestUtils.getRecords(invoices).iterator().next().value());
    }
    assertEquals(12, billing.revenue());
  }
}

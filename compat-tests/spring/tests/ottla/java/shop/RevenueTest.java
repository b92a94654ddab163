package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.context.EmbeddedKafka;
import ottla.test.OttlaBroker;

@SpringBootTest
@EmbeddedKafka(topics = {"orders", "invoices"}, partitions = 1)
class RevenueTest {
  @Autowired OttlaBroker ottla;
  @Autowired KafkaTemplate<String, String> kafka;
  @Autowired Billing billing;

  @Test
  void countsAnOrderOnce() {
    kafka.send("orders", "order-1", "12").join();
    ottla.caughtUp("billing", Duration.ofSeconds(60));
    assertEquals(12, billing.revenue());
  }
}

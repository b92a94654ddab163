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
@EmbeddedKafka(topics = {"orders", "invoices"})
class GiftTest {
  @Autowired OttlaBroker ottla;
  @Autowired KafkaTemplate<String, String> kafka;

  @Test
  void billsNoGift() {
    ottla.clearRecords(Duration.ofSeconds(30)); // Tests with the same context share its broker.
    ottla.waitForConsumer("orders", Duration.ofSeconds(30));
    kafka.send("orders", "gift-1", "0").join();
    ottla.waitForIdle(Duration.ofSeconds(30));
    assertEquals("[]", ottla.get("/topics/invoices/records").strip());
  }
}

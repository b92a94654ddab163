package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import ottla.test.OttlaBroker;
import ottla.test.spring.OttlaKafkaBroker;

/** The port is below those that the system hands out. */
@EmbeddedKafka(topics = "parcels", ports = 29476)
class PlainClassTest {
  @Test
  void hasItsPortAndTopic(EmbeddedKafkaBroker broker) throws Exception {
    assertEquals("127.0.0.1:29476", broker.getBrokersAsString());
    assertEquals("127.0.0.1:29476", System.getProperty("spring.kafka.bootstrap-servers"));
    assertEquals(2, new Cluster(broker.getBrokersAsString()).partitions("parcels").size());
  }

  @Nested
  class ASecondBroker {
    @Test
    void takesAFreePortIfItsOwnIsInUse(EmbeddedKafkaBroker first) {
      OttlaKafkaBroker second = new OttlaKafkaBroker(1, 1).kafkaPorts(29476);
      second.afterPropertiesSet();
      assertNotEquals(first.getBrokersAsString(), second.getBrokersAsString());
      second.destroy();
    }
  }

  @Test
  void addsTopics(EmbeddedKafkaBroker broker) throws Exception {
    broker.addTopics(new NewTopic("wide", 7, (short) 1));
    assertEquals(7, new Cluster(broker.getBrokersAsString()).partitions("wide").size());
    Map<String, Exception> results = broker.addTopicsWithResults("wide", "new");
    assertInstanceOf(TopicExistsException.class, results.get("wide").getCause());
    assertNull(results.get("new"));
    assertTrue(broker.getTopics().contains("new"));
  }

  @Test
  void consumesFromTheEnd(EmbeddedKafkaBroker broker, OttlaBroker ottla) {
    ottla.post("/topics/parcels/records", "{\"records\": [{\"value\": \"old\"}]}");
    Map<String, Object> settings = Map.of("bootstrap.servers", broker.getBrokersAsString(),
        "group.id", "late comers", "auto.offset.reset", "earliest");
    var text = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, text, text)) {
      broker.consumeFromAnEmbeddedTopic(consumer, true, "parcels");
      ottla.post("/topics/parcels/records", "{\"records\": [{\"value\": \"new\"}]}");
      assertEquals("new", KafkaTestUtils.getSingleRecord(consumer, "parcels").value());
      consumer.commitSync();
      ottla.caughtUp("late comers", Duration.ofSeconds(30));
    }
  }
}

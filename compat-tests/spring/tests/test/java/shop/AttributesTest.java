package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Set;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** The constructor needs the context before any of Spring's listeners has run. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SpringBootTest(
    properties = {"topic=orders", "limit=7000", "spring.kafka.bootstrap-servers=${shop.brokers}"})
@EmbeddedKafka(
    count = 3,
    partitions = 5,
    topics = "${topic}",
    bootstrapServersProperty = "shop.brokers",
    brokerPropertiesLocation = "classpath:broker.properties",
    brokerProperties = {"log.retention.ms=2000000", "log.dir=kafka", "auto.offset.reset=latest"})
class AttributesTest {
  private final String address;
  private final Cluster cluster;

  AttributesTest(@Autowired EmbeddedKafkaBroker broker) {
    address = broker.getBrokersAsString();
    cluster = new Cluster(address);
  }

  @Test
  void hasTheNodesAndTopics() throws Exception {
    assertEquals(3, address.split(",").length);
    assertEquals(Set.of("orders"), cluster.topics());
    assertEquals(5, cluster.partitions("orders").size());
    assertEquals(3, cluster.partitions("orders").get(0).replicas().size());
  }

  @Test
  void hasTheProperties() throws Exception {
    assertEquals("5", cluster.config("num.partitions"));
    assertEquals("7000", cluster.config("message.max.bytes"));
    assertEquals("2000000", cluster.config("log.retention.ms"));
  }

  @Nested
  class TheApplication {
    @Test
    void findsThisBrokerEverywhere(@Autowired Environment environment) {
      assertEquals(address, environment.getProperty("shop.brokers"));
      assertEquals(address, environment.getProperty("spring.embedded.kafka.brokers"));
      assertEquals(address, environment.getProperty("kafka.bootstrap-servers"));
    }
  }
}

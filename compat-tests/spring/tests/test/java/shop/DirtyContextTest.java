package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Without Spring Boot. Each test has a new broker, which needs the port of the one before. */
@SpringJUnitConfig
@DirtiesContext(classMode = DirtiesContext.ClassMode.BEFORE_EACH_TEST_METHOD)
@EmbeddedKafka(brokerProperties = {"listeners=PLAINTEXT://localhost:${free}", "port=${free}"})
class DirtyContextTest {
  @Configuration
  static class Empty {}

  @Autowired EmbeddedKafkaBroker broker;

  @BeforeAll
  static void choosePort() throws IOException {
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      System.setProperty("free", String.valueOf(free.getLocalPort()));
    }
  }

  @RepeatedTest(2)
  void startsEmptyOnItsPort() throws Exception {
    assertEquals(System.getProperty("free"), broker.getBrokersAsString().split(":")[1]);
    assertEquals(Set.of(), new Cluster(broker.getBrokersAsString()).topics());
    broker.addTopics("left-behind");
  }
}

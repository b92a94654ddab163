package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import java.util.Set;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.TestExecutionListeners;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.test.context.support.DependencyInjectionTestExecutionListener;
import ottla.test.OttlaBroker;

/** Each context is taken before Ottla's listener runs. Its topic keeps it from being shared. */
class EarlyContextTest {
  static class Empty {}

  static void assertOnOttla(ApplicationContext context, String topic) throws Exception {
    String address = context.getBean(OttlaBroker.class).bootstrapServers();
    assertEquals(address, context.getBean(EmbeddedKafkaBroker.class).getBrokersAsString());
    assertEquals(address, context.getEnvironment().getProperty("spring.kafka.bootstrap-servers"));
    assertEquals(Set.of(topic), new Cluster(address).topics());
  }

  @Nested
  @SpringJUnitConfig(Empty.class)
  @EmbeddedKafka(topics = "extension")
  class ByAnExtension {
    static ApplicationContext taken;

    @RegisterExtension
    static final BeforeAllCallback take = it -> taken = SpringExtension.getApplicationContext(it);

    @Test
    void isOnOttla(ApplicationContext context) throws Exception {
      assertSame(taken, context);
      assertOnOttla(taken, "extension");
    }
  }

  @Nested
  @SpringJUnitConfig(Empty.class)
  @EmbeddedKafka(topics = "listener")
  @TestExecutionListeners(DependencyInjectionTestExecutionListener.class)
  class ByTheOnlyListener {
    @Test
    void isOnOttla(ApplicationContext context) throws Exception {
      assertOnOttla(context, "listener");
    }
  }

  @SpringJUnitConfig(Empty.class)
  @EmbeddedKafka(topics = "runner")
  static class ByAnotherRunner {}

  @Test
  void replacesAKafkaThatHasStarted() throws Exception {
    var manager = new TestContextManager(ByAnotherRunner.class);
    assertOnOttla(manager.getTestContext().getApplicationContext(), "runner");
  }

  @SpringJUnitConfig(Empty.class)
  @EmbeddedKafka(topics = "usual")
  static class InTheUsualOrder {}

  /** JUnit 4, TestNG and Spock call the listeners in this way. */
  @Test
  void startsNoKafkaIfTheListenersComeFirst() throws Exception {
    var manager = new TestContextManager(InTheUsualOrder.class);
    manager.prepareTestInstance(new InTheUsualOrder());
    assertOnOttla(manager.getTestContext().getApplicationContext(), "usual");
  }
}

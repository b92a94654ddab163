package ottla.test.spring;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Decides whether Ottla serves {@code @EmbeddedKafka}. This class loads without Spring. */
final class Switch {
  /** The address of the broker that {@code ottla run} itself has started, or null. */
  static final String ADDRESS_OF_RUN = addressOfRun();

  private static final Class<?> BROKER_TYPE = brokerType();
  private static final Set<String> SAID = ConcurrentHashMap.newKeySet();
  private static final PrintStream RAW_ERR =
      new PrintStream(new FileOutputStream(FileDescriptor.err), true);

  private Switch() {}

  /**
   * Reports whether the suite has spring-kafka-test and runs under Ottla. That is also true without
   * an admin port, so that the tests fail with a remedy, and do not pass on Kafka.
   */
  static boolean isOn() {
    if (BROKER_TYPE == null) return false;
    String url = System.getenv("OTTLA_ADMIN_URL");
    if (ADDRESS_OF_RUN != null || (url != null && !url.isEmpty())) return true;
    say("@EmbeddedKafka starts Apache Kafka, since these tests do not run under `ottla run`");
    return false;
  }

  static void requireKnownSpring() {
    if (BROKER_TYPE.isInterface()) return;
    String reason = "Ottla serves @EmbeddedKafka only with spring-kafka 3.1 or"
        + " later (Spring Boot 3.2). Upgrade, or run these tests without `ottla run`.";
    say(reason);
    throw new IllegalStateException(reason);
  }

  /** Prints a line once. It bypasses the suite's logging, which is often switched off. */
  static void say(String text) {
    // Gradle hides what goes to System.err, and Maven's Surefire 2 hides what bypasses it.
    boolean isGradle = System.getProperty("org.gradle.test.worker") != null;
    if (SAID.add(text)) (isGradle ? RAW_ERR : System.err).println("ottla: " + text);
  }

  /** Recognizes {@code ottla run} by its three variables, which all have the same value. */
  private static String addressOfRun() {
    String address = System.getenv("KAFKA_BROKERS");
    boolean isOfRun = address != null
        && address.equals(System.getenv("BOOTSTRAP_SERVERS"))
        && address.equals(System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
    return isOfRun ? address : null;
  }

  private static Class<?> brokerType() {
    try {
      String name = "org.springframework.kafka.test.EmbeddedKafkaBroker";
      return Class.forName(name, false, Switch.class.getClassLoader());
    } catch (ClassNotFoundException | NoClassDefFoundError absent) {
      return null;
    }
  }
}

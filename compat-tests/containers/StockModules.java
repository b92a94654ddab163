// Runs the unmodified Kafka modules of Testcontainers for Java with the name of our image: each starts a broker, writes a record
// and reads it. The class Manual has the code of docs/containers.md; manual.ts writes it.
import io.strimzi.test.container.StrimziKafkaCluster;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.lifecycle.Startable;
import org.testcontainers.redpanda.RedpandaContainer;
import org.testcontainers.utility.DockerImageName;

public class StockModules {
  interface Module {
    Startable start() throws Exception;
  }

  @SuppressWarnings("deprecation")
  static final List<Class<?>> CLASSES =
      List.of(KafkaContainer.class, ConfluentKafkaContainer.class, org.testcontainers.containers.KafkaContainer.class);

  static int failures = 0;

  public static void main(String[] arguments) {
    String image = arguments[0];
    String olderImage = arguments[1];
    System.out.println("{\"client\":\"Testcontainers for Java\",\"version\":\"1.21.4\"}");
    for (Class<?> type : CLASSES) {
      check(type.getName() + " as in the manual", () -> {
        GenericContainer<?> kafka = ofManual(type);
        kafka.start();
        writeAndRead(serversOf(kafka));
        return kafka;
      });
      check(type.getName() + " fails on a fault, as in the manual", () -> withCheck(ofManual(type)));
    }
    check("org.testcontainers.containers.KafkaContainer with KRaft", () -> older(as(image, "confluentinc/cp-kafka"), true));
    check("org.testcontainers.containers.KafkaContainer with ZooKeeper", () -> older(as(olderImage, "confluentinc/cp-kafka"), false));
    check("org.testcontainers.redpanda.RedpandaContainer", () -> {
      RedpandaContainer redpanda = new RedpandaContainer(as(image, "docker.redpanda.com/redpandadata/redpanda"));
      redpanda.start();
      writeAndRead(redpanda.getBootstrapServers());
      return redpanda;
    });
    check("StrimziKafkaCluster with one node", () -> strimzi(1));
    check("StrimziKafkaCluster with three nodes", () -> strimzi(3));
    System.exit(failures);
  }

  static GenericContainer<?> ofManual(Class<?> type) {
    return Manual.containers().stream().filter(type::isInstance).findFirst().orElseThrow();
  }

  /** The three classes have this method, but no common type with it. */
  static String serversOf(GenericContainer<?> kafka) throws Exception {
    return (String) kafka.getClass().getMethod("getBootstrapServers").invoke(kafka);
  }

  static GenericContainer<?> withCheck(GenericContainer<?> kafka) throws Exception {
    Manual.startWithCheck(kafka);
    // This fault is in no log, because only the end of a run shows it.
    expectFault(kafka, "no-client");
    writeAndRead(serversOf(kafka));
    Manual.failOnFault(kafka);
    write(serversOf(kafka), "0");
    expectFault(kafka, "acks-zero");
    return kafka;
  }

  static void expectFault(GenericContainer<?> kafka, String kind) throws Exception {
    try {
      Manual.failOnFault(kafka);
    } catch (AssertionError error) {
      if (error.getMessage().contains(kind)) return;
      throw error;
    }
    throw new IllegalStateException("the suite has passed despite " + kind);
  }

  /** The image is named by the manual's system property. */
  static Startable strimzi(int nodes) throws Exception {
    StrimziKafkaCluster cluster = new StrimziKafkaCluster.StrimziKafkaClusterBuilder().withNumberOfBrokers(nodes).build();
    cluster.start();
    writeAndRead(cluster.getBootstrapServers());
    return cluster;
  }

  @SuppressWarnings("deprecation")
  static GenericContainer<?> older(DockerImageName image, boolean withKraft) throws Exception {
    org.testcontainers.containers.KafkaContainer kafka = new org.testcontainers.containers.KafkaContainer(image);
    if (withKraft) kafka.withKraft();
    kafka.start();
    writeAndRead(kafka.getBootstrapServers());
    return kafka;
  }

  static DockerImageName as(String image, String other) {
    return DockerImageName.parse(image).asCompatibleSubstituteFor(other);
  }

  static void write(String servers, String acks) throws Exception {
    Map<String, Object> producing = Map.of("bootstrap.servers", servers, "acks", acks);
    try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "hello")).get();
    }
  }

  static void writeAndRead(String servers) throws Exception {
    write(servers, "all");
    Map<String, Object> consuming =
        Map.of("bootstrap.servers", servers, "group.id", "billing", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
      while (System.nanoTime() < deadline) {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
          if (record.value().equals("hello")) return;
        }
      }
    }
    throw new IllegalStateException("the record never came");
  }

  static void check(String name, Module module) {
    long start = System.nanoTime();
    String message = null;
    try {
      module.start().stop();
    } catch (Throwable error) {
      message = error.toString().replaceAll("[\"\\\\\\p{Cntrl}]+", " ");
      failures++;
    }
    long milliseconds = (System.nanoTime() - start) / 1_000_000;
    System.out.printf(
        "{\"area\":\"network\",\"test\":\"Java: %s\",\"passed\":%b,\"milliseconds\":%d%s}%n",
        name, message == null, milliseconds, message == null ? "" : ",\"message\":\"" + message + "\"");
  }
}

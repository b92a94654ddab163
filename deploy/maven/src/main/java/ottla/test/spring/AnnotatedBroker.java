package ottla.test.spring;

import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Properties;
import java.util.function.UnaryOperator;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.io.ResourceLoader;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Starts the broker that an {@code @EmbeddedKafka} describes. */
final class AnnotatedBroker {
  private AnnotatedBroker() {}

  /** {@code resolve} fills in placeholders such as ${orders.topic}. */
  static OttlaKafkaBroker start(
      EmbeddedKafka kafka, UnaryOperator<String> resolve, ResourceLoader resources) {
    // Spring 4 has dropped the attributes for ZooKeeper, so they are read by name.
    Map<String, Object> attributes = AnnotationUtils.getAnnotationAttributes(kafka);
    if (!attributes.getOrDefault("zookeeperPort", 0).equals(0)) {
      BrokerStart.warn("zookeeperPort", "Ottla has no ZooKeeper");
    }
    if (kafka.controlledShutdown()) {
      BrokerStart.warn("controlledShutdown", "Ottla stops all nodes at once");
    }
    String[] topics = Arrays.stream(kafka.topics()).map(resolve).toArray(String[]::new);
    OttlaKafkaBroker broker = new OttlaKafkaBroker(kafka.count(), kafka.partitions(), topics)
        .kraft(attributes.getOrDefault("kraft", true).equals(true))
        .brokerProperties(propertiesOf(kafka, resolve, resources));
    broker.adminTimeout(kafka.adminTimeout());
    if (!Arrays.equals(kafka.ports(), new int[] {0})) broker.kafkaPorts(kafka.ports());
    if (!kafka.bootstrapServersProperty().isBlank()) {
      broker.brokerListProperty(kafka.bootstrapServersProperty());
    }
    broker.afterPropertiesSet();
    return broker;
  }

  /** Returns the properties of the file, overridden by those in the annotation. */
  private static Map<String, String> propertiesOf(
      EmbeddedKafka kafka, UnaryOperator<String> resolve, ResourceLoader resources) {
    Properties ofFile = new Properties();
    Properties inline = new Properties();
    String location = resolve.apply(kafka.brokerPropertiesLocation());
    try {
      for (String line : kafka.brokerProperties()) {
        inline.load(new StringReader(resolve.apply(line)));
      }
      if (!location.isBlank()) {
        try (InputStream in = resources.getResource(location).getInputStream()) {
          ofFile.load(in);
        }
      }
    } catch (IOException error) {
      throw new UncheckedIOException("cannot read brokerPropertiesLocation " + location, error);
    }
    Map<String, String> all = new LinkedHashMap<>();
    ofFile.forEach((key, value) -> all.put((String) key, resolve.apply((String) value)));
    inline.forEach((key, value) -> all.put((String) key, (String) value));
    return all;
  }
}

package ottla.test.spring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import ottla.test.OttlaBroker;

/**
 * Spring's embedded broker, served by Ottla. A suite that constructs EmbeddedKafkaKraftBroker
 * itself can construct this class with the same arguments.
 */
public final class OttlaKafkaBroker implements EmbeddedKafkaBroker {
  private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration POLL = Duration.ofMillis(100);

  private final int count;
  private final int partitions;
  private final Set<String> topics = new LinkedHashSet<>();
  private final Map<String, String> properties = new LinkedHashMap<>();
  private int[] ports;
  private String addressProperty =
      System.getProperty(BROKER_LIST_PROPERTY, "spring.kafka.bootstrap-servers");
  private int adminSeconds = DEFAULT_ADMIN_TIMEOUT;
  private boolean isKraft = true;
  private volatile OttlaBroker broker;

  public OttlaKafkaBroker(int count, int partitions, String... topics) {
    this.count = count;
    this.partitions = partitions;
    this.ports = new int[count];
    if (topics != null) this.topics.addAll(Arrays.asList(topics));
  }

  /** Returns the controls that Spring's interface lacks. */
  public OttlaBroker ottla() {
    if (broker == null) throw new IllegalStateException(BROKER_NEEDED);
    return broker;
  }

  /** Chooses which of Spring's two brokers to follow where they differ. */
  OttlaKafkaBroker kraft(boolean isKraft) {
    this.isKraft = isKraft;
    return this;
  }

  @Override
  public OttlaKafkaBroker kafkaPorts(int... ports) {
    if (ports.length != count) {
      throw new IllegalArgumentException(
          "ports " + Arrays.toString(ports) + " needs one port for each of " + count + " nodes");
    }
    this.ports = ports.clone();
    return this;
  }

  @Override
  public OttlaKafkaBroker brokerProperties(Map<String, String> properties) {
    this.properties.putAll(properties);
    return this;
  }

  @Override
  public OttlaKafkaBroker brokerListProperty(String name) {
    addressProperty = name;
    return this;
  }

  /** Sets how many seconds adding a topic may take. The interface of 3.1.0 lacks this method. */
  public EmbeddedKafkaBroker adminTimeout(int seconds) {
    adminSeconds = seconds;
    return this;
  }

  @Override
  public synchronized void afterPropertiesSet() {
    if (broker != null) return;
    broker = new BrokerStart(count, partitions, topics, properties, isKraft).on(ports);
    for (String name : addressProperties()) System.setProperty(name, getBrokersAsString());
    Switch.say("Ottla serves the embedded Kafka at " + getBrokersAsString());
  }

  @Override
  public synchronized void destroy() {
    if (broker == null) return;
    // Spring's KRaft broker leaves its address behind, and later contexts may still resolve it.
    if (!isKraft) {
      for (String name : addressProperties()) {
        System.getProperties().remove(name, getBrokersAsString());
      }
    }
    broker.close();
  }

  private List<String> addressProperties() {
    return List.of(addressProperty, SPRING_EMBEDDED_KAFKA_BROKERS);
  }

  @Override
  public String getBrokersAsString() {
    return ottla().bootstrapServers();
  }

  @Override
  public synchronized Set<String> getTopics() {
    return new HashSet<>(topics);
  }

  @Override
  public int getPartitionsPerTopic() {
    return partitions;
  }

  @Override
  public void addTopics(String... names) {
    throwFirst(addTopicsWithResults(names));
  }

  @Override
  public void addTopics(NewTopic... added) {
    throwFirst(addTopicsWithResults(added));
  }

  private static void throwFirst(Map<String, Exception> results) {
    for (Exception error : results.values()) {
      if (error != null) throw new KafkaException(error);
    }
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(String... names) {
    return create(Arrays.stream(names).distinct()
        .map(name -> new NewTopic(name, partitions, (short) count)).toList());
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... added) {
    for (NewTopic topic : added) {
      if (getTopics().contains(topic.name())) {
        throw new IllegalArgumentException("topic already exists: " + topic);
      }
      if (topic.replicationFactor() > count) {
        throw new IllegalArgumentException(count + " nodes cannot hold the replicas of " + topic);
      }
    }
    return create(List.of(added));
  }

  /** Returns the error of each topic, or null for one that was created. */
  private synchronized Map<String, Exception> create(List<NewTopic> added) {
    Map<String, Exception> results = new HashMap<>();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", getBrokersAsString()))) {
      admin.createTopics(added).values().forEach((name, end) -> results.put(name, errorOf(end)));
    }
    topics.addAll(results.keySet());
    return results;
  }

  private Exception errorOf(KafkaFuture<Void> end) {
    try {
      end.get(adminSeconds, TimeUnit.SECONDS);
      return null;
    } catch (ExecutionException | TimeoutException error) {
      return error;
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      return error;
    }
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
    consumeFromAllEmbeddedTopics(consumer, false);
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, getTopics().toArray(String[]::new));
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
    consumeFromEmbeddedTopics(consumer, false, topic);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
    consumeFromEmbeddedTopics(consumer, false, names);
  }

  @Override
  public void consumeFromEmbeddedTopics(
      Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
    List<String> unknown = new ArrayList<>(List.of(names));
    unknown.removeAll(getTopics());
    if (!unknown.isEmpty()) {
      throw new IllegalStateException("topic(s):'" + unknown + "' are not in embedded topic list");
    }
    Collection<TopicPartition> assigned = join(consumer, List.of(names));
    if (seekToEnd) {
      consumer.seekToEnd(assigned);
      // A seek is lazy, and would skip the records that the test sends next.
      assigned.forEach(consumer::position);
    } else {
      consumer.seekToBeginning(assigned);
    }
  }

  /** Subscribes, and polls until the group has given the consumer its partitions. */
  private static Collection<TopicPartition> join(Consumer<?, ?> consumer, List<String> names) {
    AtomicReference<Collection<TopicPartition>> assigned = new AtomicReference<>();
    consumer.subscribe(names, new ConsumerRebalanceListener() {
      @Override
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        assigned.set(partitions);
      }

      @Override
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        assigned.set(null);
      }
    });
    long deadline = System.nanoTime() + ASSIGNMENT_TIMEOUT.toNanos();
    while (assigned.get() == null) {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException("the consumer was assigned no partitions of " + names);
      }
      consumer.poll(POLL);
    }
    return assigned.get();
  }
}

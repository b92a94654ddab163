package ottla.test.spring;

import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import ottla.test.OttlaBroker;

/** Starts a broker from settings that were written for Kafka, and names each that does not hold. */
final class BrokerStart {
  private static final List<String> FOLDERS = List.of("log.dir", "log.dirs", "metadata.log.dir");
  private static final List<String> ADDRESSES =
      List.of("port", "listeners", "advertised.listeners");

  private final int count;
  private final List<?> topics;
  private final Map<String, String> properties;
  private final boolean isKraft;

  BrokerStart(int count, int partitions, Collection<String> names, Map<String, String> given,
      boolean isKraft) {
    this.count = count;
    this.isKraft = isKraft;
    topics = names.stream()
        .map(name -> Map.of("name", name, "partitions", partitions, "replicationFactor", count))
        .toList();
    properties = new LinkedHashMap<>(given);
    properties.putIfAbsent("num.partitions", String.valueOf(partitions));
    for (String key : FOLDERS) leaveAside(key, "Ottla keeps the records in memory");
    leaveAside("controller.quorum.voters", "Ottla chooses its controllers");
  }

  OttlaBroker on(int[] ports) {
    choose(ports);
    while (true) {
      try {
        return OttlaBroker.start(
            Map.of("brokers", count, "topics", topics, "properties", properties));
      } catch (IllegalStateException refusal) {
        if (!yieldTo(refusal.getMessage())) {
          throw new IllegalStateException(
              "Ottla cannot start the embedded Kafka: " + refusal.getMessage(), refusal);
        }
      }
    }
  }

  private void choose(int[] ports) {
    if (count > 1) {
      for (String key : ADDRESSES) leaveAside(key, "the nodes of a cluster need different ports");
    }
    if (Arrays.stream(ports).allMatch(port -> port == 0)) return;
    String named = "ports " + Arrays.toString(ports);
    if (properties.containsKey("listeners")) {
      warn(named, "the broker property listeners sets the port");
    } else if (IntStream.range(0, count).allMatch(node -> ports[node] == ports[0] + node)) {
      properties.put("port", String.valueOf(ports[0]));
    } else {
      warn(named, "the ports of a cluster must be consecutive, so it takes free ones");
    }
  }

  /** Leaves aside what Ottla has refused if Kafka would have started. Reports whether it did. */
  private boolean yieldTo(String refusal) {
    // Spring's KRaft broker ignores fixed ports, so several contexts of a suite may name the same.
    if (isKraft && refusal.endsWith("the port is in use")) {
      return ADDRESSES.stream().filter(key -> leaveAside(key, refusal)).toList().size() > 0;
    }
    for (String key : properties.keySet()) {
      if (refusal.contains(": " + key + " is not a broker configuration")) {
        return leaveAside(key, "it is not a broker configuration, and Kafka ignores it too");
      }
    }
    return false;
  }

  private boolean leaveAside(String key, String reason) {
    String value = properties.remove(key);
    if (value != null) warn("the broker property " + key, reason);
    return value != null;
  }

  static void warn(String what, String reason) {
    Switch.say("warning: the embedded Kafka ignores " + what + ": " + reason);
  }
}

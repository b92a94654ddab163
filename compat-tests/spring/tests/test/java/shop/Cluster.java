package shop;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.config.ConfigResource;

/** What Kafka's admin client sees at an address. */
record Cluster(String address) {
  private Admin admin() {
    return Admin.create(Map.of("bootstrap.servers", address));
  }

  Set<String> topics() throws Exception {
    try (Admin admin = admin()) {
      return admin.listTopics().names().get();
    }
  }

  List<TopicPartitionInfo> partitions(String topic) throws Exception {
    try (Admin admin = admin()) {
      return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    }
  }

  String config(String key) throws Exception {
    try (Admin admin = admin()) {
      String id = admin.describeCluster().nodes().get().iterator().next().idString();
      ConfigResource node = new ConfigResource(ConfigResource.Type.BROKER, id);
      return admin.describeConfigs(List.of(node)).all().get().get(node).get(key).value();
    }
  }
}

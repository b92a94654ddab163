import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * A service creates a topic for a new tenant and describes it at once, when the broker that it asks
 * may not know the topic yet. After https://github.com/linkedin/kafka-monitor/issues/390
 */
final class FreshTopic {
    static TopicDescription addTenant(Admin admin, String tenant, boolean mended) throws Exception {
        var topic = "events-" + tenant;
        var wanted = new NewTopic(topic, Optional.of(3), Optional.empty());
        admin.createTopics(List.of(wanted)).all().get();
        for (int attempt = 1; ; attempt++) {
            try {
                return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
            } catch (ExecutionException error) {
                boolean isLate = error.getCause() instanceof UnknownTopicOrPartitionException;
                if (!mended || !isLate || attempt == 100) throw error;
                Thread.sleep(100);
            }
        }
    }

    static void test(Test test) throws Exception {
        var topic = addTenant(test.admin(), "bakery", test.mended);
        Test.assertEquals("partitions", 3, topic.partitions().size());
    }
}

import java.util.*;
import org.apache.kafka.clients.admin.*;

/**
 * A service creates its topic with `message.format.version`, which Kafka 4 has removed.
 * After https://github.com/apache/kafka/pull/21053
 */
final class RemovedConfig {
    static Config createJournal(Admin admin, boolean mended) throws Exception {
        var configs = new HashMap<>(Map.of("retention.ms", "86400000"));
        if (!mended) configs.put("message.format.version", "2.8");
        var topic = new NewTopic("journal", Optional.of(1), Optional.empty()).configs(configs);
        return admin.createTopics(List.of(topic)).config("journal").get();
    }

    static void test(Test test) throws Exception {
        var config = createJournal(test.admin(), test.mended);
        Test.assertEquals("retention", "86400000", config.get("retention.ms").value());
    }
}

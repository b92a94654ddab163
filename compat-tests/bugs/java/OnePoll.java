import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.TopicPartition;

/**
 * A service loads its price list from a topic with a single poll, which may return any part of it.
 * After https://github.com/oharastream/ohara/issues/4292
 */
final class OnePoll {
    static Map<String, String> loadPrices(Test test) {
        var consumer = test.consumer(Map.of());
        var partitions = consumer.partitionsFor("prices").stream()
            .map(each -> new TopicPartition(each.topic(), each.partition())).toList();
        consumer.assign(partitions);
        var ends = new HashMap<>(consumer.endOffsets(partitions));
        var prices = new HashMap<String, String>();
        do {
            for (var record : consumer.poll(Duration.ofSeconds(10))) {
                prices.put(record.key(), record.value());
            }
            ends.entrySet().removeIf(end -> consumer.position(end.getKey()) >= end.getValue());
        } while (test.mended && !ends.isEmpty());
        return prices;
    }

    static void test(Test test) throws Exception {
        test.send("prices", Test.names("article", 20)).get();
        Test.assertEquals("prices loaded of 20", 20, loadPrices(test).size());
    }
}

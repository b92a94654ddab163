import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;

/**
 * An archiver stores batches together with their offsets, and goes on from there after a rebalance.
 * It keeps the batch that it had begun, and so stores those records twice.
 * After https://github.com/akka/alpakka-kafka/issues/1038
 */
final class StaleBuffer implements ConsumerRebalanceListener {
    final List<String> archive = new ArrayList<>();
    private final Map<TopicPartition, OffsetAndMetadata> archived = new HashMap<>();
    private final List<ConsumerRecord<String, String>> batch = new ArrayList<>();
    private final KafkaConsumer<String, String> consumer;
    private final boolean mended;

    StaleBuffer(Test test) {
        mended = test.mended;
        consumer = test.consumer(Map.of("group.id", "archiver", "enable.auto.commit", false));
        consumer.subscribe(List.of("readings"), this);
    }

    void poll() {
        for (var record : consumer.poll(Test.POLL)) {
            batch.add(record);
            if (batch.size() == 10) store();
        }
    }

    private void store() {
        for (var record : batch) {
            archive.add(record.value());
            var partition = new TopicPartition(record.topic(), record.partition());
            archived.put(partition, new OffsetAndMetadata(record.offset() + 1));
        }
        batch.clear();
        // The commit only serves those who watch the lag.
        consumer.commitAsync(Map.copyOf(archived), null);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        if (mended) batch.clear();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        var start = new OffsetAndMetadata(0);
        for (var each : partitions) consumer.seek(each, archived.getOrDefault(each, start));
    }

    static void test(Test test) throws Exception {
        var archiver = new StaleBuffer(test);
        test.send("readings", Test.names("reading", 50));
        var archive = archiver.archive;
        Test.until("all is archived", () -> archive.size() >= 50, archiver::poll);
        Test.assertEquals("archived twice", 0, archive.size() - Set.copyOf(archive).size());
    }
}

import java.util.*;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.common.errors.RebalanceInProgressException;

/**
 * An indexer dies of the exception that `commitSync` throws when the group has rebalanced.
 * After https://github.com/line/decaton/issues/201
 */
final class FailedCommit {
    static Test.Step startIndexer(Test test, Set<String> index) {
        var consumer = test.consumer(Map.of("group.id", "indexer", "enable.auto.commit", false));
        consumer.subscribe(List.of("pages"));
        return () -> {
            var records = consumer.poll(Test.POLL);
            for (var record : records) index.add(record.value());
            try {
                if (!records.isEmpty()) consumer.commitSync();
            } catch (CommitFailedException | RebalanceInProgressException error) {
                // The next poll joins the group again, and indexing a page twice does no harm.
                if (!test.mended) throw error;
            }
        };
    }

    static void test(Test test) throws Exception {
        var index = new HashSet<String>();
        var pages = Test.names("page", 30);
        test.send("pages", pages);
        Test.until("all is indexed", () -> index.containsAll(pages), startIndexer(test, index));
    }
}

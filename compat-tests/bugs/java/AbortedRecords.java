import java.util.*;
import org.apache.kafka.clients.producer.*;

/**
 * The checkout aborts an order whose card is declined, but the warehouse reads with the default
 * isolation level, and ships it. After https://github.com/spring-projects/spring-kafka/issues/2196
 */
final class AbortedRecords {
    static void checkOut(Producer<String, String> producer, String order, boolean isPaid) {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", order, order));
        producer.flush();
        if (isPaid) producer.commitTransaction();
        else producer.abortTransaction();
    }

    static Test.Step startWarehouse(Test test, Set<String> shipped) {
        var settings = new HashMap<String, Object>(Map.of("group.id", "warehouse"));
        if (test.mended) settings.put("isolation.level", "read_committed");
        var consumer = test.consumer(settings);
        consumer.subscribe(List.of("orders"));
        return () -> consumer.poll(Test.POLL).forEach(record -> shipped.add(record.key()));
    }

    static void test(Test test) throws Exception {
        var producer = test.producer(Map.of("transactional.id", "checkout"));
        producer.initTransactions();
        checkOut(producer, "lamp", true);
        checkOut(producer, "sofa", false);
        checkOut(producer, "desk", true);
        var shipped = new HashSet<String>();
        var paid = Set.of("lamp", "desk");
        var warehouse = startWarehouse(test, shipped);
        Test.until("paid orders are shipped", () -> shipped.containsAll(paid), warehouse);
    }
}

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** One run of a test. Its clients have the stock settings, but consumers start at offset 0. */
final class Test implements AutoCloseable {
    interface Step { void take() throws Exception; }

    static final Duration POLL = Duration.ofMillis(100);

    final boolean mended;
    private final Map<String, Object> common;
    private final Deque<AutoCloseable> opened = new ArrayDeque<>();

    Test(String brokers, boolean mended) {
        this.common = Map.of("bootstrap.servers", brokers);
        this.mended = mended;
    }

    Admin admin() {
        return closedLater(Admin.create(common));
    }

    Producer<String, String> producer(Map<String, Object> settings) {
        var text = new StringSerializer();
        return closedLater(new KafkaProducer<>(with(settings), text, text));
    }

    KafkaConsumer<String, String> consumer(Map<String, Object> settings) {
        var all = with(settings);
        all.put("auto.offset.reset", "earliest");
        var text = new StringDeserializer();
        return closedLater(new KafkaConsumer<>(all, text, text));
    }

    /** Sends a record for each name in the background, one after the other. */
    Future<Void> send(String topic, List<String> names) {
        var producer = producer(Map.of());
        var sending = new FutureTask<Void>(() -> {
            for (var name : names) {
                producer.send(new ProducerRecord<>(topic, name, name)).get();
                Thread.sleep(20);
            }
            return null;
        });
        new Thread(sending).start();
        opened.push(sending::get);
        return sending;
    }

    /** Repeats a step of the service until the condition holds. */
    static void until(String what, Callable<Boolean> condition, Step step) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
        while (!condition.call()) {
            if (System.nanoTime() > deadline) throw new AssertionError("not within 30 s: " + what);
            step.take();
        }
    }

    static void assertEquals(String what, Object expected, Object actual) {
        if (!expected.equals(actual)) throw new AssertionError(what + ": " + actual);
    }

    static List<String> names(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(index -> prefix + "-" + index).toList();
    }

    @Override
    public void close() throws Exception {
        for (var each : opened) each.close();
    }

    private <T extends AutoCloseable> T closedLater(T client) {
        opened.push(client);
        return client;
    }

    private Map<String, Object> with(Map<String, Object> settings) {
        var all = new HashMap<>(common);
        all.putAll(settings);
        return all;
    }
}

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * An application that is moved to another cluster: an idempotent producer that keeps running, a
 * transactional one, and a group of two consumers. It takes one step for each line of its input,
 * and prints that line when the step is done.
 */
public class Shop {
  static final Properties COMMON = new Properties();
  static final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
  static final Queue<String> consumed = new ConcurrentLinkedQueue<>();
  static final Queue<Throwable> failures = new ConcurrentLinkedQueue<>();
  static final AtomicInteger sequence = new AtomicInteger();

  /** Threads that repeat something until they are closed. */
  static class Running {
    volatile boolean isOn = true;
    final List<Thread> threads = new ArrayList<>();

    void start(Callable<?> work) {
      Thread thread = new Thread(() -> {
        try {
          work.call();
        } catch (Throwable error) {
          failures.add(error);
        }
      });
      threads.add(thread);
      thread.start();
    }

    void close() throws InterruptedException {
      isOn = false;
      for (Thread thread : threads) thread.join();
    }
  }

  public static void main(String[] arguments) throws Exception {
    try (Reader file = new FileReader(arguments[0])) {
      COMMON.load(file);
    }
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    Producer<String, String> orders = producer(Map.of("compression.type", "lz4"));
    Running producers = null;
    Running consumers = null;
    for (String step; (step = input.readLine()) != null; ) {
      switch (step.split(" ")[0]) {
        case "start" -> {
          producers = produce(orders);
          consumers = consume();
          goOn();
        }
        case "go-on" -> goOn();
        case "stop-consumers" -> {
          consumers.close();
          int backlog = acknowledged.size() + 500;
          await(() -> acknowledged.size() > backlog);
        }
        case "pause-producers" -> producers.close();
        case "verify" -> {
          producers.close();
          await(() -> new HashSet<>(consumed).containsAll(acknowledged));
          consumers.close();
          if (consumed.size() != acknowledged.size()) {
            throw new AssertionError(consumed.size() + " read of " + acknowledged.size());
          }
        }
        default -> throw new IllegalArgumentException(step);
      }
      await(() -> true);
      System.out.println(step + " done " + acknowledged.size() + " " + consumed.size());
    }
    System.exit(0);
  }

  static void goOn() throws Exception {
    int target = Math.max(acknowledged.size(), consumed.size()) + 2_000;
    await(() -> consumed.size() > target);
  }

  static void await(Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(120);
    do {
      if (!failures.isEmpty() || System.nanoTime() > deadline) {
        System.err.println(consumed.size() + " read of " + acknowledged.size());
        failures.forEach(Throwable::printStackTrace);
        System.exit(1);
      }
      Thread.sleep(20);
    } while (!condition.call());
  }

  static Properties properties(Map<String, String> own) {
    Properties all = new Properties();
    all.putAll(COMMON);
    all.putAll(own);
    return all;
  }

  static Producer<String, String> producer(Map<String, String> own) {
    return new KafkaProducer<>(properties(own), new StringSerializer(), new StringSerializer());
  }

  static Running produce(Producer<String, String> orders) {
    Running running = new Running();
    running.start(() -> {
      while (running.isOn) {
        for (int count = 0; count < 20; count++) {
          String value = "order-" + sequence.incrementAndGet();
          orders.send(new ProducerRecord<>("orders", value, value), (stored, error) -> {
            if (error == null) acknowledged.add(value);
            else failures.add(error);
          });
        }
        orders.flush();
        Thread.sleep(10);
      }
      return null;
    });
    running.start(() -> {
      try (Producer<String, String> payments = producer(Map.of("transactional.id", "shop"))) {
        payments.initTransactions();
        for (int turn = 0; running.isOn || turn < 3; turn++) {
          String value = "payment-" + sequence.incrementAndGet();
          payments.beginTransaction();
          payments.send(new ProducerRecord<>("payments", value, value)).get();
          if (turn % 3 == 1) payments.abortTransaction();
          else {
            payments.commitTransaction();
            acknowledged.add(value);
          }
          Thread.sleep(20);
        }
      }
      return null;
    });
    return running;
  }

  static Running consume() {
    Running running = new Running();
    Properties properties = properties(Map.of(
        "group.id", "shop",
        "group.protocol", "consumer",
        "isolation.level", "read_committed",
        "enable.auto.commit", "false",
        "auto.offset.reset", "earliest"));
    for (int member = 0; member < 2; member++) {
      running.start(() -> {
        try (Consumer<String, String> consumer =
            new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
          consumer.subscribe(List.of("orders", "payments"));
          while (running.isOn) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
            for (ConsumerRecord<String, String> record : records) consumed.add(record.value());
            if (!records.isEmpty()) consumer.commitSync(records.nextOffsets());
          }
        }
        return null;
      });
    }
    return running;
  }
}

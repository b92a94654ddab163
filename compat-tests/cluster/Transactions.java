import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Transactions BOOTSTRAP TOPIC REQUEST_TIMEOUT_MS: writes transactions to three partitions while
 * brokers fail. A number on standard input says after how many commits in all it waits for the next
 * line. After the line "end", it stops writing and checks the committed records. Prints
 * "committed VALUE" or "aborted VALUE" for each transaction with a known outcome, "read VALUE
 * PARTITION" for each record of the final read, and results in the format of all suites.
 */
public final class Transactions {
  private static final int PARTITIONS = 3;
  private static final Duration PATIENCE = Duration.ofSeconds(120);

  private static String bootstrap;
  private static String requestTimeoutMs;
  private static Admin admin;
  private static int commitsWanted = Integer.MAX_VALUE;

  public static void main(String[] arguments) throws Exception {
    bootstrap = arguments[0];
    requestTimeoutMs = arguments[2];
    admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    check("Java: the admin client lists and aborts transactions of all brokers", Transactions::administer);
    check("Java: while brokers die, no transaction is lost, duplicated or left open", () -> write(arguments[1]));
    System.exit(0);
  }

  private interface Body {
    void run() throws Exception;
  }

  private static void check(String test, Body body) {
    String message = null;
    long start = System.nanoTime();
    try {
      body.run();
    } catch (Throwable error) {
      message = error.toString();
      error.printStackTrace();
    }
    long milliseconds = (System.nanoTime() - start) / 1_000_000;
    System.out.printf(
        "{\"area\":\"transactions\",\"test\":\"%s\",\"passed\":%b,\"milliseconds\":%d%s}%n",
        test,
        message == null,
        milliseconds,
        message == null ? "" : ",\"message\":\"" + message.replaceAll("[\"\\\\\\p{Cntrl}]", " ") + "\"");
  }

  private static void equal(Object expected, Object actual) {
    if (!expected.equals(actual)) throw new AssertionError("expected " + expected + ", got " + actual);
  }

  private static void createTopic(String topic) throws Exception {
    admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 3))).all().get();
  }

  private static KafkaProducer<String, String> producer(String transactionalId) {
    KafkaProducer<String, String> producer = new KafkaProducer<>(
        Map.of(
            "bootstrap.servers", bootstrap,
            "transactional.id", transactionalId,
            "transaction.timeout.ms", "60000",
            // Spent once or twice on the suspended node: as a leader, and as the coordinator.
            "request.timeout.ms", requestTimeoutMs,
            "max.block.ms", "120000"),
        new StringSerializer(),
        new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  private static void sendToAll(KafkaProducer<String, String> producer, String topic, String value) {
    for (int partition = 0; partition < PARTITIONS; partition++) {
      producer.send(new ProducerRecord<>(topic, partition, null, value));
    }
  }

  private static void administer() throws Exception {
    String topic = "administered";
    createTopic(topic);
    try (KafkaProducer<String, String> producer = producer("administered-id")) {
      producer.beginTransaction();
      sendToAll(producer, topic, "open");
      producer.flush();
      equal(true, admin.listTransactions().all().get().stream()
          .anyMatch(listed -> listed.transactionalId().equals("administered-id")));
      equal(TransactionState.ONGOING,
          admin.describeTransactions(List.of("administered-id")).description("administered-id").get().state());
      for (int index = 0; index < PARTITIONS; index++) {
        TopicPartition partition = new TopicPartition(topic, index);
        List<ProducerState> active =
            admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers();
        equal(1, active.size());
        ProducerState state = active.get(0);
        equal(0L, state.currentTransactionStartOffset().getAsLong());
        equal(0L, stableEnd(partition));
        admin.abortTransaction(new AbortTransactionSpec(
            partition, state.producerId(), (short) state.producerEpoch(), state.coordinatorEpoch().orElse(0)))
            .all().get();
        equal(2L, stableEnd(partition));
      }
    }
  }

  private static long stableEnd(TopicPartition partition) throws Exception {
    var options = new org.apache.kafka.clients.admin.ListOffsetsOptions(IsolationLevel.READ_COMMITTED);
    return admin.listOffsets(Map.of(partition, OffsetSpec.latest()), options)
        .partitionResult(partition).get().offset();
  }

  private static void write(String topic) throws Exception {
    createTopic(topic);
    TreeSet<String> committed = new TreeSet<>();
    TreeSet<String> aborted = new TreeSet<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    KafkaProducer<String, String> producer = producer("java-writer");
    for (int number = 0; mayGoOn(input, committed.size()); number++) {
      String value = "v" + number;
      boolean wanted = number % 5 != 4;
      Boolean isCommitted = null;
      try {
        isCommitted = transact(producer, topic, value, wanted);
      } catch (KafkaException error) {
        System.err.println(value + ": " + error);
        producer.close(Duration.ZERO);
        producer = producer("java-writer");
      }
      if (isCommitted == null) continue;
      (isCommitted ? committed : aborted).add(value);
      System.out.println((isCommitted ? "committed " : "aborted ") + value);
    }
    while (!Boolean.TRUE.equals(transact(producer, topic, "end", true))) {}
    producer.close();
    verify(topic, committed, aborted);
  }

  /** Waits until more commits are wanted. Returns false after the line "end". */
  private static boolean mayGoOn(BufferedReader input, int commits) throws IOException {
    while (input.ready() || commits >= commitsWanted) {
      String line = input.readLine();
      if (line == null || line.equals("end")) return false;
      commitsWanted = Integer.parseInt(line);
    }
    return true;
  }

  /** Runs a transaction and returns whether it was committed. Throws if the outcome is unknown. */
  private static boolean transact(
      KafkaProducer<String, String> producer, String topic, String value, boolean wanted) {
    boolean commitWasAsked = false;
    producer.beginTransaction();
    try {
      sendToAll(producer, topic, value);
      // Without it, the client may send an aborted record with the next transaction, in the same batch.
      producer.flush();
      if (wanted) {
        commitWasAsked = true;
        untilAnswered(producer::commitTransaction);
        return true;
      }
    } catch (KafkaException error) {
      System.err.println(value + " is aborted: " + error + ", " + error.getCause());
      untilAnswered(producer::abortTransaction);
      if (commitWasAsked) throw error;
      return false;
    }
    untilAnswered(producer::abortTransaction);
    return false;
  }

  private static void untilAnswered(Runnable end) {
    for (;;) {
      try {
        end.run();
        return;
      } catch (TimeoutException error) {
        System.err.println("again: " + error);
      }
    }
  }

  private static void verify(String topic, TreeSet<String> committed, TreeSet<String> aborted)
      throws ExecutionException {
    List<Map<String, Integer>> read = new ArrayList<>();
    for (int index = 0; index < PARTITIONS; index++) read.add(readUntilEnd(new TopicPartition(topic, index)));
    for (Map<String, Integer> values : read) {
      equal(read.get(0), values);
      for (String value : committed) equal(value + " once", value + (values.get(value) == Integer.valueOf(1) ? " once" : " " + values.get(value)));
      for (String value : aborted) equal(false, values.containsKey(value));
      for (var entry : values.entrySet()) equal(entry.getKey() + " 1", entry.getKey() + " " + entry.getValue());
    }
    System.err.println(committed.size() + " committed, " + aborted.size() + " aborted");
  }

  /** Returns how often each value was read, up to the last transaction, which is readable only if no earlier one is open. */
  private static Map<String, Integer> readUntilEnd(TopicPartition partition) {
    Map<String, Integer> values = new TreeMap<>();
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed");
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      while (!values.containsKey("end")) {
        if (System.nanoTime() > deadline) throw new AssertionError(partition + " is held back by an open transaction");
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          values.merge(record.value(), 1, Integer::sum);
          System.out.println("read " + record.value() + " " + partition.partition());
        }
      }
    }
    return values;
  }
}

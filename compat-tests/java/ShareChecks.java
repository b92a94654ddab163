import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ShareGroupDescription;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Checks of share groups (KIP-932) with the Java clients. With the arguments `hold TOPIC GROUP`, the program acquires records and
 * waits to be killed, to simulate a member that crashes.
 */
public final class ShareChecks {
  private static final String BOOTSTRAP = System.getenv("BOOTSTRAP");
  private static final long TIMEOUT_MS = 60_000;
  private static final BufferedReader ANSWERS =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
  private static Admin admin;

  public static void main(String[] arguments) throws Exception {
    if (arguments.length == 3) {
      hold(arguments[1], arguments[2]);
      return;
    }
    print("{\"client\":\"Java share consumer\",\"version\":" + quoted(Checks.clientVersion()) + "}");
    admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP));
    acknowledging();
    if (System.getenv("BROKER_IS_OTTLA") != null) waiting();
    members();
    administration();
    if (System.getenv("BROKER_IS_FOREIGN") == null) restart();
    admin.close();
  }

  /** Ottla's own settings, which need nothing of the client. */
  private static void waiting() {
    check("consume", "ottla-deliver-at delays a record, and no later one", () -> {
      String topic = produced(1, 0);
      ConfigEntry allowed = new ConfigEntry("ottla.delivery.max.delay.ms", "7200000");
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic),
          List.of(new AlterConfigOp(allowed, AlterConfigOp.OpType.SET)))).all().get();
      try (Member member = new Member(topic, fromStart());
          var producer = new KafkaProducer<>(
              Map.<String, Object>of("bootstrap.servers", BOOTSTRAP), new StringSerializer(), new StringSerializer())) {
        producer.send(new ProducerRecord<>(topic, "first")).get();
        member.take(1);
        producer.send(delayed(topic, "in an hour", 3_600_000));
        producer.send(new ProducerRecord<>(topic, "now"));
        producer.send(delayed(topic, "soon", 500)).get();
        equal(List.of("now", "soon"), member.take(2).stream().map(ConsumerRecord::value).toList());
      }
    });

    check("consume", "a released record stays away during the group's pause, and returns after it", () -> {
      equal(List.of(1L, 1), nextAfterRelease("600000", 1));
      equal(List.of(0L, 2), nextAfterRelease("200", 0));
    });
  }

  private static ProducerRecord<String, String> delayed(String topic, String value, long delayMs) {
    ProducerRecord<String, String> record = new ProducerRecord<>(topic, value);
    String due = Long.toString(System.currentTimeMillis() + delayMs);
    record.headers().add("ottla-deliver-at", due.getBytes(StandardCharsets.UTF_8));
    return record;
  }

  /** Releases a topic's only record and produces more. Returns the offset and delivery count of the next to arrive. */
  private static List<Number> nextAfterRelease(String backoffMs, int moreRecords) throws Exception {
    String topic = produced(1, 1);
    String group = fromStart("ottla.share.retry.backoff.ms", backoffMs);
    try (Member member = new Member(topic, group, "share.acknowledgement.mode", "explicit")) {
      member.consumer.acknowledge(member.take(1).get(0), AcknowledgeType.RELEASE);
      member.consumer.commitSync();
      produce(topic, moreRecords);
      ConsumerRecord<String, String> next = member.take(1).get(0);
      return List.of(next.offset(), next.deliveryCount().get().intValue());
    }
  }

  private static void acknowledging() {
    check("consume", "each poll acknowledges the records of the previous one", () -> {
      String topic = produced(1, 300);
      String group = fromStart();
      try (Member member = new Member(topic, group)) {
        equal(300, member.take(300).size());
        member.consumer.commitSync();
      }
      until(() -> lagOf(group, topic) == 0L);
    });

    check("consume", "released records are redelivered with a delivery count, rejected ones are not", () -> {
      String topic = produced(1, 3);
      String group = fromStart();
      try (Member member = new Member(topic, group, "share.acknowledgement.mode", "explicit")) {
        for (ConsumerRecord<String, String> record : member.take(3)) {
          equal(Optional.of((short) 1), record.deliveryCount());
          member.consumer.acknowledge(record, answerTo(record));
        }
        member.consumer.commitSync();
        ConsumerRecord<String, String> again = member.take(1).get(0);
        equal("v1", again.value());
        equal(Optional.of((short) 2), again.deliveryCount());
        member.consumer.acknowledge(again);
        member.consumer.commitSync();
      }
      until(() -> lagOf(group, topic) == 0L);
    });

    check("consume", "a record is archived after the maximum number of deliveries", () -> {
      String topic = produced(1, 2);
      String group = fromStart("share.delivery.count.limit", "2");
      Map<String, Integer> deliveries = new TreeMap<>();
      try (Member member = new Member(topic, group, "share.acknowledgement.mode", "explicit")) {
        until(() -> {
          for (ConsumerRecord<String, String> record : member.consumer.poll(Duration.ofMillis(200))) {
            deliveries.merge(record.value(), 1, Integer::sum);
            boolean isBad = record.value().equals("v0");
            member.consumer.acknowledge(record, isBad ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
          }
          member.consumer.commitSync();
          return !deliveries.isEmpty() && lagOf(group, topic) == 0L;
        });
      }
      equal(Map.of("v0", 2, "v1", 1), deliveries);
    });

    check("consume", "a record whose acquisition lock expires goes to another member", () -> {
      String topic = produced(1, 1);
      String group = fromStart("share.record.lock.duration.ms", "15000");
      String[] explicit = {"share.acknowledgement.mode", "explicit"};
      try (Member slow = new Member(topic, group, explicit); Member other = new Member(topic, group, explicit)) {
        ConsumerRecord<String, String> held = slow.take(1).get(0);
        ConsumerRecord<String, String> again = other.take(1).get(0);
        equal(Optional.of((short) 2), again.deliveryCount());
        slow.consumer.acknowledge(held);
        Optional<KafkaException> refusal = slow.consumer.commitSync().values().iterator().next();
        yes(refusal.orElse(null) instanceof InvalidRecordStateException, "late: " + refusal);
        other.consumer.acknowledge(again);
        equal(Optional.empty(), other.consumer.commitSync().values().iterator().next());
      }
    });

    check("consume", "a member can renew the acquisition lock of a record", () -> {
      String topic = produced(1, 1);
      String group = fromStart("share.record.lock.duration.ms", "15000");
      String[] explicit = {"share.acknowledgement.mode", "explicit"};
      try (Member member = new Member(topic, group, explicit)) {
        ConsumerRecord<String, String> record = member.take(1).get(0);
        long end = System.currentTimeMillis() + 20_000;
        while (System.currentTimeMillis() < end) {
          member.consumer.acknowledge(record, AcknowledgeType.RENEW);
          equal(Optional.empty(), member.consumer.commitSync().values().iterator().next());
          for (ConsumerRecord<String, String> kept : member.consumer.poll(Duration.ofMillis(500))) record = kept;
        }
        equal(Optional.of((short) 1), record.deliveryCount());
        member.consumer.acknowledge(record);
        equal(Optional.empty(), member.consumer.commitSync().values().iterator().next());
      }
      until(() -> lagOf(group, topic) == 0L);
    });

    check("transactions", "read_committed groups get no aborted records", () -> {
      String topic = produced(1, 0);
      String group = fromStart("share.isolation.level", "read_committed");
      Map<String, Object> options = Map.of("bootstrap.servers", BOOTSTRAP, "transactional.id", fresh("id"));
      try (var producer = new KafkaProducer<>(options, new StringSerializer(), new StringSerializer())) {
        producer.initTransactions();
        for (int number = 0; number < 4; number++) {
          producer.beginTransaction();
          producer.send(new ProducerRecord<>(topic, 0, null, "v" + number)).get();
          if (number % 2 == 0) producer.abortTransaction();
          else producer.commitTransaction();
        }
      }
      try (Member member = new Member(topic, group)) {
        equal(List.of("v1", "v3"), member.take(2).stream().map(ConsumerRecord::value).toList());
        member.consumer.commitSync();
        until(() -> {
          member.consumer.poll(Duration.ofMillis(200));
          return lagOf(group, topic) == 0L;
        });
      }
    });
  }

  private static void members() {
    check("groups", "members share a partition, and each record goes to one of them", () -> {
      String topic = produced(1, 0);
      String group = fromStart("share.partition.max.record.locks", "500");
      List<Member> members = new ArrayList<>();
      for (int number = 0; number < 3; number++) members.add(new Member(topic, group, "max.poll.records", "10"));
      for (Member member : members) member.join();
      // Members acquire whole batches; small batches leave some for each of them.
      produce(topic, 1_000, "batch.size", "200");
      Set<String> seen = new HashSet<>();
      for (Member member : members) {
        for (ConsumerRecord<String, String> record : member.take(1)) {
          yes(seen.add(record.value()), record.value() + " came twice");
        }
      }
      until(() -> {
        for (Member member : members) {
          for (ConsumerRecord<String, String> record : member.consumer.poll(Duration.ofMillis(50))) {
            yes(seen.add(record.value()), record.value() + " came twice");
          }
        }
        return seen.size() == 1_000;
      });
      for (Member member : members) member.close();
    });

    check("groups", "records acquired by a crashed member go to the others", () -> {
      String topic = produced(1, 5);
      String group = fromStart();
      Process crashing = new ProcessBuilder(
          ProcessHandle.current().info().command().orElse("java"), "-Xmx128m", "-cp",
          System.getProperty("java.class.path"), "ShareChecks", "hold", topic, group)
          .redirectError(ProcessBuilder.Redirect.DISCARD).start();
      try (Member member = new Member(topic, group); var output = crashing.inputReader()) {
        equal("5", output.readLine());
        crashing.destroyForcibly().waitFor();
        equal(5, member.take(5).size());
        member.consumer.commitSync();
      }
      until(() -> lagOf(group, topic) == 0L);
    });

    check("groups", "a share group starts at the end by default", () -> {
      String topic = produced(1, 5);
      try (Member member = new Member(topic, fresh("group"))) {
        until(() -> {
          produce(topic, 1);
          return !member.rest().isEmpty();
        });
        yes(member.seen.stream().noneMatch(offset -> offset < 5), "old records: " + member.seen);
      }
    });
  }

  private static void administration() {
    check("admin", "groups are listed, described, moved and deleted", () -> {
      String topic = produced(2, 6);
      String group = fromStart();
      try (Member member = new Member(topic, group)) {
        member.take(6);
        ShareGroupDescription description = admin.describeShareGroups(List.of(group)).all().get().get(group);
        equal("Stable", description.groupState().toString());
        equal(2, description.members().iterator().next().assignment().topicPartitions().size());
        GroupListing listing = admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream()
            .filter(one -> one.groupId().equals(group)).findFirst().orElseThrow();
        equal(Optional.of(GroupType.SHARE), listing.type());
        refuses(GroupNotEmptyException.class,
            () -> admin.alterShareGroupOffsets(group, Map.of(new TopicPartition(topic, 0), 0L)).all().get());
        refuses(GroupNotEmptyException.class, () -> admin.deleteShareGroups(List.of(group)).all().get());
      }
      until(() -> admin.describeShareGroups(List.of(group)).all().get().get(group).members().isEmpty());
      Map<TopicPartition, Long> starts = new TreeMap<>((one, other) -> one.partition() - other.partition());
      for (int partition = 0; partition < 2; partition++) starts.put(new TopicPartition(topic, partition), 1L);
      admin.alterShareGroupOffsets(group, starts).all().get();
      equal(1L, startOf(group, topic));
      equal(4, drained(topic, group).size());
      until(() -> admin.describeShareGroups(List.of(group)).all().get().get(group).members().isEmpty());
      admin.deleteShareGroupOffsets(group, Set.of(topic)).all().get();
      equal(6, drained(topic, group).size());
      until(() -> admin.describeShareGroups(List.of(group)).all().get().get(group).members().isEmpty());
      admin.deleteShareGroups(List.of(group)).all().get();
      yes(admin.listGroups().all().get().stream().noneMatch(one -> one.groupId().equals(group)), "still listed");
    });
  }

  private static void restart() {
    for (String how : List.of("stop", "kill")) {
      check("restart", "acknowledged records are not redelivered after " + how, () -> {
        String topic = produced(1, 20);
        String group = fromStart();
        Set<String> done = new HashSet<>();
        try (Member member = new Member(topic, group, "share.acknowledgement.mode", "explicit")) {
          List<ConsumerRecord<String, String>> records = member.take(20);
          for (ConsumerRecord<String, String> record : records) {
            if (record.offset() % 2 == 0) done.add(record.value());
            member.consumer.acknowledge(record, record.offset() % 2 == 0 ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
          }
          equal(Optional.empty(), member.consumer.commitSync().values().iterator().next());
          print("{\"broker\":\"" + how + "\"}");
          equal("done", ANSWERS.readLine());
          for (ConsumerRecord<String, String> record : member.take(10)) {
            yes(!done.contains(record.value()), record.value() + " was acknowledged");
            member.consumer.acknowledge(record);
          }
          member.consumer.commitSync();
        }
        until(() -> lagOf(group, topic) == 0L);
      });
    }
  }

  // ---- what the checks need

  private static AcknowledgeType answerTo(ConsumerRecord<String, String> record) {
    if (record.value().equals("v0")) return AcknowledgeType.ACCEPT;
    return record.value().equals("v1") ? AcknowledgeType.RELEASE : AcknowledgeType.REJECT;
  }

  /** Acquires all five records, prints that, and acknowledges none. */
  private static void hold(String topic, String group) throws Exception {
    Member member = new Member(topic, group, "share.acknowledgement.mode", "explicit");
    print(String.valueOf(member.take(5).size()));
    Thread.sleep(TIMEOUT_MS);
  }

  private static final class Member implements AutoCloseable {
    final KafkaShareConsumer<String, String> consumer;
    final List<Long> seen = new ArrayList<>();
    private final String group;

    Member(String topic, String group, String... more) {
      Map<String, Object> options = new HashMap<>(Map.of("bootstrap.servers", BOOTSTRAP, "group.id", group));
      for (int index = 0; index < more.length; index += 2) options.put(more[index], more[index + 1]);
      this.group = group;
      consumer = new KafkaShareConsumer<>(options, new StringDeserializer(), new StringDeserializer());
      consumer.subscribe(List.of(topic));
    }

    /**
     * Polls until that many records have arrived, in one long poll. If a short poll starts while records arrive, the client
     * fetches again, and acquires records that are then unavailable to other members.
     */
    List<ConsumerRecord<String, String>> take(int count) throws Exception {
      List<ConsumerRecord<String, String>> records = new ArrayList<>();
      until(() -> {
        consumer.poll(Duration.ofMillis(TIMEOUT_MS)).forEach(records::add);
        return records.size() >= count;
      });
      return records;
    }

    /** Returns the records that are immediately available. */
    List<ConsumerRecord<String, String>> rest() {
      List<ConsumerRecord<String, String>> records = new ArrayList<>();
      consumer.poll(Duration.ofMillis(200)).forEach(records::add);
      for (ConsumerRecord<String, String> record : records) seen.add(record.offset());
      return records;
    }

    void join() throws Exception {
      int before = members();
      until(() -> {
        consumer.poll(Duration.ofMillis(50));
        return members() > before;
      });
    }

    private int members() throws Exception {
      try {
        return (int) admin.describeShareGroups(List.of(group)).all().get().get(group).members().stream()
            .filter(member -> !member.assignment().topicPartitions().isEmpty()).count();
      } catch (ExecutionException notYet) {
        return 0;
      }
    }

    @Override public void close() {
      consumer.close();
    }
  }

  /** Returns what a new member of the group receives until no more records are available. */
  private static List<String> drained(String topic, String group) throws Exception {
    List<String> values = new ArrayList<>();
    try (Member member = new Member(topic, group)) {
      until(() -> {
        member.rest().forEach(record -> values.add(record.value()));
        return lagOf(group, topic) == 0L;
      });
    }
    return values;
  }

  private static String produced(int partitions, int count) throws Exception {
    String topic = fresh("share");
    admin.createTopics(List.of(new NewTopic(topic, Optional.of(partitions), Optional.empty()))).all().get();
    for (int partition = 0; partition < partitions; partition++) {
      TopicPartition one = new TopicPartition(topic, partition);
      until(() -> {
        try {
          return admin.listOffsets(Map.of(one, OffsetSpec.latest())).all().get() != null;
        } catch (ExecutionException notYet) {
          return false;
        }
      });
    }
    produce(topic, count);
    return topic;
  }

  private static void produce(String topic, int count, String... more) throws Exception {
    Map<String, Object> options = new HashMap<>(Map.of("bootstrap.servers", BOOTSTRAP));
    for (int index = 0; index < more.length; index += 2) options.put(more[index], more[index + 1]);
    int partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size();
    try (var producer = new KafkaProducer<>(options, new StringSerializer(), new StringSerializer())) {
      for (int number = 0; number < count; number++) {
        producer.send(new ProducerRecord<>(topic, number % partitions, null, "v" + number));
      }
    }
  }

  private static String fromStart(String... more) throws Exception {
    String group = fresh("group");
    List<AlterConfigOp> operations = new ArrayList<>();
    operations.add(new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET));
    for (int index = 0; index < more.length; index += 2) {
      operations.add(new AlterConfigOp(new ConfigEntry(more[index], more[index + 1]), AlterConfigOp.OpType.SET));
    }
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), operations)).all().get();
    return group;
  }

  private static long startOf(String group, String topic) throws Exception {
    return admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(group).get()
        .get(new TopicPartition(topic, 0)).startOffset();
  }

  private static long lagOf(String group, String topic) throws Exception {
    long lag = 0;
    var offsets = admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(group).get();
    for (var entry : offsets.entrySet()) {
      if (!entry.getKey().topic().equals(topic)) continue;
      if (entry.getValue() == null) return -1;
      lag += entry.getValue().lag().orElse(1_000L);
    }
    return offsets.isEmpty() ? -1 : lag;
  }

  private static void refuses(Class<? extends Throwable> expected, Callable<?> run) throws Exception {
    try {
      run.call();
    } catch (ExecutionException refusal) {
      yes(expected.isInstance(refusal.getCause()), "refused with " + refusal.getCause());
      return;
    }
    throw new AssertionError("was not refused with " + expected.getSimpleName());
  }

  private static void until(Callable<Boolean> isDone) throws Exception {
    long end = System.currentTimeMillis() + TIMEOUT_MS;
    while (!isDone.call()) {
      if (System.currentTimeMillis() > end) throw new AssertionError("still not so after a minute");
    }
  }

  private static String fresh(String what) {
    return what + "-" + UUID.randomUUID().toString().substring(0, 8);
  }

  private static void yes(boolean isSo, String otherwise) {
    if (!isSo) throw new AssertionError(otherwise);
  }

  private static void equal(Object expected, Object actual) {
    yes(expected.equals(actual), "expected " + expected + ", got " + actual);
  }

  private interface Body {
    void run() throws Exception;
  }

  private static void check(String area, String name, Body body) {
    long start = System.nanoTime();
    String message = null;
    try {
      body.run();
    } catch (Throwable error) {
      java.io.StringWriter trace = new java.io.StringWriter();
      error.printStackTrace(new java.io.PrintWriter(trace));
      message = trace.toString();
    }
    print("{\"area\":" + quoted(area) + ",\"test\":" + quoted(name) + ",\"passed\":" + (message == null)
        + ",\"milliseconds\":" + (System.nanoTime() - start) / 1_000_000
        + (message == null ? "" : ",\"message\":" + quoted(message)) + "}");
  }

  private static void print(String line) {
    System.out.println(line);
    System.out.flush();
  }

  private static String quoted(String text) {
    StringBuilder quoted = new StringBuilder("\"");
    IntStream stream = text.chars();
    stream.forEach(unit -> {
      if (unit == '"' || unit == '\\') quoted.append('\\').append((char) unit);
      else if (unit < 32) quoted.append(String.format("\\u%04x", unit));
      else quoted.append((char) unit);
    });
    return quoted.append('"').toString();
  }
}

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Makes calls on tiered topics, and prints each answer as SUBJECT, QUESTION and ANSWER with tabs in
 * between. It expects nothing: the answers of two brokers are compared.
 */
public class Answers {
  /** Ten of them fill a segment. */
  static final int VALUE_BYTES = 100_000;
  static final int RECORDS = 35;
  static final int SEALED = 30;
  static final String SMALL_LOCAL = "local.retention.bytes=1";
  static final String TIERED = "remote.storage.enable=true segment.bytes=1048576 ";

  static String address;
  static long firstMs;
  static Admin admin;

  interface Step {
    void run(Topic topic) throws Exception;
  }

  public static void main(String[] words) throws Exception {
    address = words[0];
    firstMs = Long.parseLong(words[1]);
    admin = Admin.create(Map.of("bootstrap.servers", address));
    Map<String, Step> subjects = Map.of(
        "new-configs", Answers::newConfigs,
        "changed-configs", Answers::changedConfigs,
        "offsets", Answers::offsets,
        "deleted-records", Answers::deletedRecords,
        "retention", Answers::retention,
        "disabling", Answers::disabling,
        "transactions", Answers::transactions,
        "share-group", Answers::shareGroup);
    List<Callable<Void>> jobs = new ArrayList<>();
    subjects.forEach((name, step) -> jobs.add(() -> {
      step.run(new Topic(name));
      return null;
    }));
    int code = 0;
    for (Future<Void> job : Executors.newCachedThreadPool().invokeAll(jobs)) {
      try {
        job.get();
      } catch (ExecutionException error) {
        error.printStackTrace();
        code = 1;
      }
    }
    System.exit(code);
  }

  static void newConfigs(Topic topic) throws Exception {
    for (String configs : List.of(
        "", "cleanup.policy=compact", "cleanup.policy=compact,delete", "cleanup.policy=",
        "retention.ms=1000 local.retention.ms=1000", "retention.ms=1000 local.retention.ms=1001",
        "retention.ms=1000 local.retention.ms=-1", "retention.ms=-1 local.retention.ms=-1",
        "local.retention.ms=-3", "local.retention.ms=0", "local.retention.ms=700000000",
        "retention.bytes=10 local.retention.bytes=11", "retention.bytes=10 local.retention.bytes=-1",
        "local.retention.bytes=10", "remote.log.copy.disable=true",
        "remote.log.copy.disable=true local.retention.ms=5",
        "remote.log.copy.disable=true local.retention.bytes=5",
        "remote.log.copy.disable=true local.retention.ms=5 retention.ms=5",
        "remote.copy.lag.ms=10 local.retention.ms=5", "remote.copy.lag.ms=5 local.retention.ms=10",
        "remote.copy.lag.bytes=10 local.retention.bytes=5", "remote.copy.lag.ms=-1",
        "remote.storage.enable=false local.retention.ms=700000000")) {
      NewTopic wanted = topic.described(configs);
      var options = new CreateTopicsOptions().validateOnly(true);
      topic.say(configs, outcome(() -> admin.createTopics(List.of(wanted), options).all().get()));
    }
  }

  static void changedConfigs(Topic topic) throws Exception {
    topic.create("local.retention.ms=60000");
    topic.await("the topic", offsets -> true);
    var described = admin.describeConfigs(List.of(topic.resource())).all().get();
    for (ConfigEntry entry : described.get(topic.resource()).entries()) {
      if (!entry.name().matches("(remote|local)\\..*")) continue;
      topic.say(entry.name(), entry.value() + " " + entry.source());
    }
    for (String configs : List.of(
        "cleanup.policy=compact", "retention.ms=1000", "remote.storage.enable=false",
        "remote.log.copy.disable=true", "remote.log.copy.disable=true local.retention.ms=-2",
        "local.retention.ms=5", "remote.storage.enable=false remote.log.delete.on.disable=true",
        "cleanup.policy=compact remote.log.copy.disable=false", "remote.storage.enable=true")) {
      topic.say("set " + configs, outcome(() -> topic.alter(configs)));
    }
  }

  static void offsets(Topic topic) throws Exception {
    topic.create(SMALL_LOCAL);
    topic.say("when empty", topic.await("the topic", offsets -> true));
    topic.write(0, 5);
    topic.say("before a copy", topic.offsets());
    topic.write(5, RECORDS);
    topic.say("with sealed segments in the store", topic.awaitLocalStart(SEALED));
    for (int offset : List.of(0, 9, 10, 29, 30, RECORDS, RECORDS + 1)) {
      topic.say("read from " + offset, topic.read(offset, "read_uncommitted"));
    }
    for (int late : List.of(0, 1, 9_000, 9_001, 12_000, 29_001, 34_000, 34_001, 99_001)) {
      topic.say("at " + late + " ms", topic.find(OffsetSpec.forTimestamp(firstMs + late)));
    }
    new Topic("largest-time").say("with local segments", topic.find(OffsetSpec.maxTimestamp()));
    var directories = admin.describeLogDirs(List.of(1)).allDescriptions().get().get(1).values();
    for (LogDirDescription directory : directories) {
      topic.say("size on disk", directory.replicaInfos().get(topic.partition).size());
    }
    topic.alter("local.retention.ms=1");
    topic.say("with all in the store", topic.awaitLocalStart(RECORDS));
    topic.say("read of all", topic.read(0, "read_committed"));
    new Topic("largest-time").say("without any", topic.find(OffsetSpec.maxTimestamp()));
  }

  static void deletedRecords(Topic topic) throws Exception {
    topic.fill();
    for (int offset : List.of(15, 5, 32, 99)) {
      var request = Map.of(topic.partition, RecordsToDelete.beforeOffset(offset));
      var marks = admin.deleteRecords(request).lowWatermarks();
      topic.say("delete before " + offset, outcome(() -> marks.get(topic.partition).get().lowWatermark()));
      topic.say("start after " + offset, topic.find(OffsetSpec.earliest()));
      topic.say("local start after " + offset, topic.find(OffsetSpec.earliestLocal()));
      topic.say("first time after " + offset, topic.find(OffsetSpec.forTimestamp(firstMs)));
      topic.say("read from 14 after " + offset, topic.read(14, "read_uncommitted"));
      topic.say("read from 15 after " + offset, topic.read(15, "read_uncommitted"));
    }
  }

  static void retention(Topic topic) throws Exception {
    topic.fill();
    topic.alter("retention.bytes=2000000");
    topic.say("by size", topic.await("a later start", offsets -> offsets.get(0) >= 10));
    topic.say("read from 0", topic.read(0, "read_uncommitted"));
    topic.say("read from 10", topic.read(10, "read_uncommitted"));
    topic.alter("retention.ms=1");
    var offsets = topic.await("an empty log", found -> found.get(0) == RECORDS);
    topic.say("by time", offsets.subList(0, 2));
  }

  static void disabling(Topic topic) throws Exception {
    topic.fill();
    topic.alter("remote.log.copy.disable=true local.retention.bytes=-2");
    topic.say("without copying", topic.offsets());
    topic.say("read without copying", topic.read(0, "read_uncommitted"));
    topic.alter("remote.storage.enable=false remote.log.delete.on.disable=true");
    topic.say("after deletion", topic.await("no tier", offsets -> offsets.get(0) > 0 && offsets.get(2) < 0));
    topic.say("read from 0", topic.read(0, "read_uncommitted"));
    topic.say("read from 30", topic.read(SEALED, "read_uncommitted"));
    topic.alter("remote.storage.enable=true remote.log.copy.disable=false " + SMALL_LOCAL);
    topic.write(RECORDS, RECORDS + 10);
    topic.say("enabled again", topic.awaitLocalStart(SEALED + 10));
    topic.say("read when enabled again", topic.read(SEALED, "read_uncommitted"));
  }

  /** The second transaction is aborted two segments after its start, the last on the local disk. */
  static void transactions(Topic topic) throws Exception {
    topic.create(SMALL_LOCAL);
    try (var producer = producer(Map.of("transactional.id", "tiered"))) {
      producer.initTransactions();
      int[] ends = {0, 3, 22, 27, 33};
      for (int at = 1; at < ends.length; at++) {
        producer.beginTransaction();
        topic.write(producer, ends[at - 1], ends[at]);
        if (at % 2 == 0) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
    topic.write(33, RECORDS);
    topic.say("offsets", topic.awaitLocalStart(SEALED));
    for (int offset : List.of(0, 5, 12, 25, 31)) {
      topic.say("committed from " + offset, topic.read(offset, "read_committed"));
    }
    topic.say("uncommitted", topic.read(0, "read_uncommitted"));
  }

  static void shareGroup(Topic topic) throws Exception {
    topic.fill();
    var group = new ConfigResource(ConfigResource.Type.GROUP, "workers");
    admin.incrementalAlterConfigs(Map.of(group, sets("share.auto.offset.reset=earliest"))).all().get();
    Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", "workers");
    Set<Long> offsets = new TreeSet<>();
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of(topic.name));
      for (long end = deadline(); offsets.size() < RECORDS && System.nanoTime() < end; ) {
        for (var record : consumer.poll(Duration.ofMillis(200))) offsets.add(record.offset());
      }
    }
    topic.say("delivered", offsets);
  }

  static long deadline() {
    return System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
  }

  /** Returns the result, or the name of the broker's error. */
  static String outcome(Callable<Object> call) throws Exception {
    try {
      return Objects.toString(call.call(), "accepted");
    } catch (ExecutionException error) {
      return error.getCause().getClass().getSimpleName();
    }
  }

  static Map<String, String> parse(String configs) {
    Map<String, String> parsed = new LinkedHashMap<>();
    for (String each : configs.trim().split(" ")) parsed.put(each.split("=")[0], each.split("=", 2)[1]);
    return parsed;
  }

  static Collection<AlterConfigOp> sets(String configs) {
    return parse(configs).entrySet().stream()
        .map(each -> new ConfigEntry(each.getKey(), each.getValue()))
        .map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET))
        .toList();
  }

  static KafkaProducer<String, byte[]> producer(Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.putAll(Map.of("bootstrap.servers", address, "linger.ms", 0));
    return new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
  }

  static class Topic {
    final String name;
    final TopicPartition partition;

    Topic(String name) {
      this.name = name;
      partition = new TopicPartition(name, 0);
    }

    void say(String question, Object answer) {
      System.out.println(name + "\t" + question + "\t" + answer);
    }

    ConfigResource resource() {
      return new ConfigResource(ConfigResource.Type.TOPIC, name);
    }

    NewTopic described(String configs) {
      return new NewTopic(name, 1, (short) 1).configs(parse(TIERED + configs));
    }

    void create(String configs) throws Exception {
      admin.createTopics(List.of(described(configs))).all().get();
    }

    Void alter(String configs) throws Exception {
      return admin.incrementalAlterConfigs(Map.of(resource(), sets(configs))).all().get();
    }

    void fill() throws Exception {
      create(SMALL_LOCAL);
      write(0, RECORDS);
      awaitLocalStart(SEALED);
    }

    void write(int from, int to) throws Exception {
      try (var producer = producer(Map.of())) {
        write(producer, from, to);
      }
    }

    /** One record a second, except that the twelfth has the largest time. */
    void write(KafkaProducer<String, byte[]> producer, int from, int to) throws Exception {
      for (int number = from; number < to; number++) {
        long timeMs = firstMs + 1_000 * (number == 11 ? 99 : number);
        String key = String.format("%02d", number);
        producer.send(new ProducerRecord<>(name, 0, timeMs, key, new byte[VALUE_BYTES])).get();
      }
    }

    ListOffsetsResult.ListOffsetsResultInfo look(OffsetSpec spec) throws Exception {
      for (long end = deadline(); ; Thread.sleep(50)) {
        try {
          return admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get();
        } catch (ExecutionException error) {
          boolean mayPass = error.getCause() instanceof org.apache.kafka.common.errors.RetriableException;
          if (!mayPass || System.nanoTime() > end) throw error;
        }
      }
    }

    String find(OffsetSpec spec) throws Exception {
      var found = look(spec);
      long time = found.timestamp() < 0 ? -1 : found.timestamp() - firstMs;
      return found.offset() + " at " + time + " in epoch " + found.leaderEpoch().orElse(-1);
    }

    /** Earliest, earliest local, latest tiered, and next to upload. */
    List<Long> offsets() throws Exception {
      List<Long> offsets = new ArrayList<>();
      for (OffsetSpec spec : List.of(OffsetSpec.earliest(), OffsetSpec.earliestLocal(),
          OffsetSpec.latestTiered(), OffsetSpec.earliestPendingUpload())) {
        offsets.add(look(spec).offset());
      }
      return offsets;
    }

    List<Long> await(String what, Predicate<List<Long>> holds) throws Exception {
      for (long end = deadline(); System.nanoTime() < end; Thread.sleep(100)) {
        // They are asked one by one, so the first ones may have changed meanwhile.
        if (holds.test(offsets())) return offsets();
      }
      throw new TimeoutException(name + " waits for " + what + ", and has " + offsets());
    }

    List<Long> awaitLocalStart(long offset) throws Exception {
      return await("the local start " + offset, offsets -> offsets.get(1) >= offset);
    }

    /** Returns offsets and keys up to the end. */
    String read(long offset, String isolation) throws Exception {
      Map<String, Object> settings = Map.of("bootstrap.servers", address, "auto.offset.reset", "none",
          "isolation.level", isolation, "fetch.max.wait.ms", 100);
      long last = look(OffsetSpec.latest()).offset();
      StringBuilder read = new StringBuilder();
      try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer())) {
        consumer.assign(List.of(partition));
        consumer.seek(partition, offset);
        for (long end = deadline(); consumer.position(partition) != last; ) {
          if (System.nanoTime() > end) throw new TimeoutException(name + " is read up to " + read);
          for (var record : consumer.poll(Duration.ofMillis(100))) {
            read.append(record.offset()).append(':').append(record.key()).append(' ');
          }
        }
      } catch (OffsetOutOfRangeException error) {
        return read + "out of range";
      }
      return read + "end";
    }
  }
}

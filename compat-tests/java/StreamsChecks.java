import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.MissingSourceTopicException;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.tools.streams.StreamsGroupCommand;

/**
 * Checks of Kafka Streams with group.protocol=streams (KIP-1071), where the broker assigns the tasks and creates the internal
 * topics.
 */
public final class StreamsChecks {
  private static final String BOOTSTRAP = System.getenv("BOOTSTRAP");
  private static final long TIMEOUT_MS = 90_000;
  private static final int PARTITIONS = 4;
  private static final BufferedReader ANSWERS =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
  /** The original output, for results: the tools' output to System.out is captured. */
  private static final PrintStream RESULTS = System.out;
  private static Admin admin;

  public static void main(String[] arguments) throws Exception {
    print("{\"client\":\"Kafka Streams, streams groups\",\"version\":" + quoted(clientVersion()) + "}");
    admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP));
    counting();
    members();
    trouble();
    restart();
    System.exit(0);
  }

  /** Returns the version from the client's jar. The class that reports it is in different packages, depending on the version. */
  static String clientVersion() throws IOException {
    Properties facts = new Properties();
    try (InputStream file = Admin.class.getResourceAsStream("/kafka/kafka-version.properties")) {
      facts.load(file);
    }
    return facts.getProperty("version");
  }

  private static void counting() {
    check("groups", "the broker creates the internal topics of a word count", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        count.start();
        count.send("a rose is", "a rose is", "a rose");
        count.expect(Map.of("a", 3L, "rose", 3L, "is", 2L));
        Map<String, String> own = Map.of(count.id + "-counts-changelog", "compact", count.id + "-counts-repartition", "delete");
        var topics = admin.describeTopics(own.keySet()).allTopicNames().get();
        for (var topic : own.entrySet()) {
          equal(PARTITIONS, topics.get(topic.getKey()).partitions().size());
          var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic.getKey());
          equal(topic.getValue(), admin.describeConfigs(List.of(resource)).all().get().get(resource).get("cleanup.policy").value());
        }
      }
    });
    check("transactions", "counts exactly once", () -> {
      try (WordCount count = new WordCount("exactly_once_v2")) {
        count.start();
        for (int batch = 0; batch < 5; batch++) {
          count.send(Collections.nCopies(10, "to be or not to be").toArray(String[]::new));
        }
        count.expect(Map.of("to", 100L, "be", 100L, "or", 50L, "not", 50L));
      }
    });
  }

  private static void members() {
    check("groups", "two instances share the tasks, and the remaining one takes them over", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        count.start();
        count.stable(1);
        count.start();
        StreamsGroupDescription group = count.stable(2);
        List<Integer> tasks = group.members().stream()
            .map(member -> member.assignment().activeTasks().stream().mapToInt(ids -> ids.partitions().size()).sum()).toList();
        equal(List.of(PARTITIONS, PARTITIONS), tasks);
        count.send("first second", "second");
        count.expect(Map.of("first", 1L, "second", 2L));
        count.instances.remove(0).close();
        count.stable(1);
        count.send("second third");
        count.expect(Map.of("first", 1L, "second", 3L, "third", 1L));
      }
    });
    check("groups", "a static member that restarts keeps its tasks without a rebalance", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        count.isStatic = true;
        count.start();
        count.start();
        int epoch = count.stable(2).groupEpoch();
        count.instances.remove(1).close();
        count.start();
        equal(epoch, count.stable(2).groupEpoch());
        count.send("back");
        count.expect(Map.of("back", 1L));
      }
    });
    check("groups", "standby tasks replicate the state, and every instance knows where it is", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        var group = new ConfigResource(ConfigResource.Type.GROUP, count.id);
        count.isQueried = true;
        var standbys = new AlterConfigOp(new ConfigEntry("streams.num.standby.replicas", "1"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(group, List.of(standbys))).all().get();
        count.start();
        count.start();
        count.stable(2);
        count.send("here");
        count.expect(Map.of("here", 1L));
        for (KafkaStreams instance : count.instances) {
          until(() -> {
            KeyQueryMetadata where = instance.queryMetadataForKey("counts", "here", new StringSerializer());
            return where != null && where.activeHost().port() > 0 && where.standbyHosts().size() == 1;
          });
        }
      }
    });
    check("admin", "kafka-streams-groups.sh lists, describes and deletes", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        count.start();
        count.send("word");
        count.expect(Map.of("word", 1L));
        count.stable(1);
        contains(tool("--list"), count.id);
        contains(tool("--list", "--state"), "Stable");
        contains(tool("--describe", "--group", count.id), count.input);
        contains(tool("--describe", "--group", count.id, "--state", "--verbose"), "Stable");
        contains(tool("--describe", "--group", count.id, "--members", "--verbose"), "ACTIVE");
        for (KafkaStreams instance : count.instances) instance.close();
        count.instances.clear();
        until(() -> count.describe().groupState() == GroupState.EMPTY);
        admin.deleteStreamsGroups(List.of(count.id)).all().get();
        yes(!tool("--list").contains(count.id), "still listed");
      }
    });
  }

  private static void trouble() {
    check("groups", "an application without its source topic gets an error", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        admin.deleteTopics(List.of(count.input)).all().get();
        until(() -> !admin.listTopics().names().get().contains(count.input));
        count.start();
        until(() -> count.died.get() != null);
        yes(count.died.get() instanceof MissingSourceTopicException, "died of " + count.died.get());
      }
    });
    check("groups", "a member can shut down the whole application", () -> {
      try (WordCount count = new WordCount("at_least_once")) {
        count.onError = StreamThreadExceptionResponse.SHUTDOWN_APPLICATION;
        count.start();
        count.start();
        count.stable(2);
        count.send("boom");
        for (KafkaStreams instance : count.instances) until(() -> instance.state() == KafkaStreams.State.ERROR);
      }
    });
  }

  private static void restart() {
    for (String how : List.of("stop", "kill")) {
      check("restart", "counts exactly once through " + how, () -> {
        try (WordCount count = new WordCount("exactly_once_v2")) {
          count.start();
          count.send("before before");
          count.expect(Map.of("before", 2L));
          int epoch = count.stable(1).groupEpoch();
          print("{\"broker\":\"" + how + "\"}");
          equal("done", ANSWERS.readLine());
          count.send("before after");
          count.expect(Map.of("before", 3L, "after", 1L));
          equal(epoch, count.stable(1).groupEpoch());
        }
      });
    }
  }

  /** An application with any number of instances. */
  private static final class WordCount implements AutoCloseable {
    final String id = "count-" + UUID.randomUUID().toString().substring(0, 8);
    final String input = id + "-lines";
    final String output = id + "-output";
    final List<KafkaStreams> instances = new ArrayList<>();
    final AtomicReference<Throwable> died = new AtomicReference<>();
    StreamThreadExceptionResponse onError = StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    /** Kafka 4.3.1 fails for members that have an endpoint but no source topic. */
    boolean isQueried = false;
    boolean isStatic = false;
    private final String guarantee;
    private final Path folder = Files.createTempDirectory("streams-checks");

    WordCount(String guarantee) throws Exception {
      this.guarantee = guarantee;
      admin.createTopics(List.of(new NewTopic(input, PARTITIONS, (short) 1), new NewTopic(output, 1, (short) 1))).all().get();
      Map<TopicPartition, OffsetSpec> ends = new HashMap<>(Map.of(new TopicPartition(output, 0), OffsetSpec.latest()));
      for (int partition = 0; partition < PARTITIONS; partition++) {
        ends.put(new TopicPartition(input, partition), OffsetSpec.latest());
      }
      admin.listOffsets(ends).all().get();
    }

    void start() {
      Properties settings = new Properties();
      settings.putAll(Map.of(
          "application.id", id,
          "bootstrap.servers", BOOTSTRAP,
          "group.protocol", "streams",
          "processing.guarantee", guarantee,
          "commit.interval.ms", 100,
          "statestore.cache.max.bytes", 0,
          "default.key.serde", Serdes.StringSerde.class,
          "default.value.serde", Serdes.StringSerde.class,
          "state.dir", folder.resolve("instance-" + instances.size()).toString()));
      if (isStatic) settings.put("group.instance.id", "instance-" + instances.size());
      if (isQueried) settings.put("application.server", "localhost:" + (10_001 + instances.size()));
      StreamsBuilder builder = new StreamsBuilder();
      builder.<String, String>stream(input)
          .flatMapValues(line -> Arrays.asList(line.split(" ")))
          .peek((key, word) -> {
            if (word.equals("boom")) throw new IllegalStateException(word);
          })
          .groupBy((key, word) -> word, org.apache.kafka.streams.kstream.Grouped.as("counts"))
          .count(Materialized.as("counts"))
          .toStream()
          .to(output, Produced.with(Serdes.String(), Serdes.Long()));
      KafkaStreams streams = new KafkaStreams(builder.build(), settings);
      streams.setUncaughtExceptionHandler(error -> {
        Throwable cause = error.getCause() != null && !(error instanceof MissingSourceTopicException) ? error.getCause() : error;
        died.set(cause);
        return onError;
      });
      streams.start();
      instances.add(streams);
    }

    void send(String... lines) throws Exception {
      Map<String, Object> settings = Map.of("bootstrap.servers", BOOTSTRAP, "acks", "all");
      try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
        for (int line = 0; line < lines.length; line++) {
          producer.send(new ProducerRecord<>(input, line % PARTITIONS, null, lines[line]));
        }
      }
    }

    /** Checks the final count of each word; no count may be skipped or repeated. */
    void expect(Map<String, Long> expected) throws Exception {
      Map<String, Object> settings = Map.of("bootstrap.servers", BOOTSTRAP, "isolation.level", "read_committed");
      Map<String, Long> counted = new TreeMap<>();
      var partition = new TopicPartition(output, 0);
      try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new LongDeserializer())) {
        consumer.assign(List.of(partition));
        consumer.seekToBeginning(List.of(partition));
        until(() -> {
          for (ConsumerRecord<String, Long> record : consumer.poll(Duration.ofMillis(200))) {
            equal(counted.getOrDefault(record.key(), 0L) + 1, record.value());
            counted.put(record.key(), record.value());
          }
          yes(died.get() == null, "died of " + died.get());
          return counted.equals(expected);
        });
      } catch (AssertionError failure) {
        throw new AssertionError("counted " + counted + " in place of " + expected, failure);
      }
    }

    StreamsGroupDescription describe() throws Exception {
      return admin.describeStreamsGroups(List.of(id)).all().get().get(id);
    }

    /** Waits until that many members run the tasks assigned to them. */
    StreamsGroupDescription stable(int members) throws Exception {
      AtomicReference<StreamsGroupDescription> found = new AtomicReference<>();
      until(() -> {
        try {
          found.set(describe());
        } catch (java.util.concurrent.ExecutionException notYet) {
          return false;
        }
        return found.get().groupState() == GroupState.STABLE && found.get().members().size() == members
            && found.get().members().stream().noneMatch(member -> member.assignment().activeTasks().isEmpty());
      });
      return found.get();
    }

    @Override public void close() throws Exception {
      for (KafkaStreams instance : instances) instance.close(Duration.ofSeconds(30));
    }
  }

  private static String tool(String... options) throws Exception {
    List<String> all = new ArrayList<>(List.of("--bootstrap-server", BOOTSTRAP));
    all.addAll(List.of(options));
    // The tool exits the process at its end.
    Exit.setExitProcedure((code, message) -> {
      if (code != 0) throw new AssertionError("exit code " + code + ": " + message);
    });
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      StreamsGroupCommand.main(all.toArray(String[]::new));
    } finally {
      System.setOut(RESULTS);
    }
    return printed.toString(StandardCharsets.UTF_8);
  }

  private static void until(Callable<Boolean> isDone) throws Exception {
    long end = System.currentTimeMillis() + TIMEOUT_MS;
    while (!isDone.call()) {
      if (System.currentTimeMillis() > end) throw new AssertionError("still not so after " + TIMEOUT_MS + " ms");
      Thread.sleep(20);
    }
  }

  private static void contains(String text, String part) {
    yes(text.contains(part), "no " + part + " in " + text);
  }

  private static void equal(Object expected, Object actual) {
    yes(expected.equals(actual), "expected " + expected + ", got " + actual);
  }

  private static void yes(boolean isSo, String otherwise) {
    if (!isSo) throw new AssertionError(otherwise);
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
    RESULTS.println(line);
    RESULTS.flush();
  }

  private static String quoted(String text) {
    return "\"" + text.chars()
        .mapToObj(unit -> unit == '"' || unit == '\\' ? "\\" + (char) unit
            : unit < 32 ? String.format("\\u%04x", unit) : String.valueOf((char) unit))
        .collect(Collectors.joining()) + "\"";
  }
}

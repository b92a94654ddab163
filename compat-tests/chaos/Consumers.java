import java.io.*;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.processor.api.*;

/** The consumer that consumers.ts describes, with the Java client. */
public record Consumers(String id, String servers, String mode, String group, String topic, CompletableFuture<Void> stop) {
  static final Duration POLL = Duration.ofMillis(100);
  static final ByteArrayDeserializer BYTES = new ByteArrayDeserializer();

  public static void main(String[] arguments) throws Exception {
    var jobs = new HashMap<String, Consumers>();
    new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split(" ")).forEach(words -> {
      if (words[0].equals("stop")) {
        jobs.get(words[1]).stop.complete(null);
        return;
      }
      jobs.put(words[1], new Consumers(words[1], words[2], words[3], words[4], words[5], new CompletableFuture<>()));
      new Thread(jobs.get(words[1])::run).start();
    });
    System.exit(0);
  }

  void say(String text) {
    System.out.println(id + " " + text.replace('\n', ' '));
  }

  void sayAssigned(Collection<Integer> partitions) {
    say("assigned " + String.join(",", partitions.stream().map(String::valueOf).toList()));
  }

  void run() {
    try {
      switch (mode) {
        case "share" -> share();
        case "streams" -> streams();
        default -> consume();
      }
      say("stopped");
    } catch (Exception error) {
      say("error " + error);
    }
  }

  void consume() {
    var automatic = mode.equals("auto") || mode.equals("latest");
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", servers, "group.id", group,
        "auto.offset.reset", mode.equals("latest") ? "latest" : "earliest", "enable.auto.commit", automatic));
    switch (mode) {
      case "cooperative" -> config.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
      case "static" -> config.put("group.instance.id", "one");
      case "kip-848" -> config.put("group.protocol", "consumer");
      default -> {}
    }
    Map<String, Object> writing = Map.of("bootstrap.servers", servers, "transactional.id", group);
    var bytes = new ByteArraySerializer();
    var positions = new HashMap<TopicPartition, OffsetAndMetadata>();
    try (var producer = mode.equals("transaction") ? new KafkaProducer<>(writing, bytes, bytes) : null;
        var consumer = new KafkaConsumer<>(config, BYTES, BYTES)) {
      if (producer != null) producer.initTransactions();
      if (mode.equals("assign")) {
        consumer.assign(consumer.partitionsFor(topic).stream().map(each -> new TopicPartition(topic, each.partition())).toList());
      } else {
        consumer.subscribe(List.of(topic), listener(consumer, positions));
      }
      while (!stop.isDone()) {
        var records = consumer.poll(POLL);
        if (records.isEmpty()) continue;
        for (var record : records) say("record " + record.partition() + " " + record.offset());
        if (mode.equals("seek")) positions.putAll(records.nextOffsets());
        if (producer != null) {
          producer.beginTransaction();
          for (var record : records) producer.send(new ProducerRecord<>("out", record.key(), record.value()));
          producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
          producer.commitTransaction();
        } else if (!automatic && !mode.equals("never")) {
          consumer.commitSync();
        }
      }
    }
  }

  ConsumerRebalanceListener listener(Consumer<?, ?> consumer, Map<TopicPartition, OffsetAndMetadata> positions) {
    var held = new HashSet<Integer>();
    return new ConsumerRebalanceListener() {
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        for (var each : partitions) {
          held.add(each.partition());
          if (positions.containsKey(each)) consumer.seek(each, positions.get(each).offset());
        }
        sayAssigned(held);
      }

      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        for (var each : partitions) held.remove(each.partition());
        sayAssigned(held);
      }
    };
  }

  void share() throws Exception {
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
      var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest))).all().get();
    }
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", group);
    try (var consumer = new KafkaShareConsumer<>(config, BYTES, BYTES)) {
      consumer.subscribe(List.of(topic));
      while (!stop.isDone()) {
        for (var record : consumer.poll(POLL)) say("record " + record.partition() + " " + record.offset());
      }
    }
  }

  void streams() throws Exception {
    var builder = new StreamsBuilder();
    // Unlike `foreach`, a processor learns the offset of a record.
    builder.stream(topic).process(() -> new ContextualProcessor<Object, Object, Void, Void>() {
      public void process(org.apache.kafka.streams.processor.api.Record<Object, Object> record) {
        context().recordMetadata().ifPresent(at -> say("record " + at.partition() + " " + at.offset()));
      }
    });
    var folder = Files.createTempDirectory(group);
    var serde = Serdes.ByteArraySerde.class;
    var config = new StreamsConfig(Map.of("bootstrap.servers", servers, "application.id", group,
        "state.dir", folder.toString(), "default.key.serde", serde, "default.value.serde", serde));
    try (var streams = new KafkaStreams(builder.build(), config)) {
      streams.setUncaughtExceptionHandler(error -> {
        stop.completeExceptionally(error);
        return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
      });
      streams.setStateListener((state, before) -> {
        if (state != KafkaStreams.State.RUNNING) return;
        var tasks = streams.metadataForLocalThreads().stream().flatMap(thread -> thread.activeTasks().stream());
        sayAssigned(tasks.map(task -> task.taskId().partition()).toList());
      });
      streams.start();
      stop.get();
    } finally {
      org.apache.kafka.common.utils.Utils.delete(folder.toFile());
    }
  }
}

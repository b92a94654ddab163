import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/** The program that chaos.ts describes, with the Java client. */
public class Copier {
  static final int COUNT = 12;

  public static void main(String[] arguments) throws Exception {
    new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split(" ")).forEach(words -> new Thread(() -> {
      try {
        copy(words[2], words[3]);
        System.out.println(words[1] + " done");
      } catch (Exception error) {
        System.out.println(words[1] + " error " + error);
      }
    }).start());
  }

  static void copy(String servers, String mode) throws Exception {
    Map<String, Object> common = Map.of("bootstrap.servers", servers);
    try (var admin = Admin.create(common); var producer = producer(common)) {
      var topics = List.of("in", "out").stream();
      admin.createTopics(topics.map(name -> new NewTopic(name, Optional.of(3), Optional.empty())).toList()).all().get();
      for (int n = 0; n < COUNT; n++) producer.send(new ProducerRecord<>("in", "k" + n % 4, "" + n)).get();
    }
    if (mode.equals("share")) {
      share(common);
      return;
    }
    var writing = new HashMap<>(common);
    var reading = new HashMap<>(common);
    reading.putAll(Map.of("group.id", "copier", "auto.offset.reset", "earliest"));
    reading.put("enable.auto.commit", mode.equals("auto"));
    switch (mode) {
      case "cooperative" -> reading.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
      case "static" -> reading.put("group.instance.id", "one");
      case "kip-848" -> reading.put("group.protocol", "consumer");
      case "transaction" -> writing.put("transactional.id", "copier");
      default -> {}
    }
    var copied = new HashSet<String>();
    var text = new StringDeserializer();
    try (var producer = producer(writing); var consumer = new KafkaConsumer<>(reading, text, text)) {
      if (mode.equals("transaction")) producer.initTransactions();
      consumer.subscribe(List.of("in"));
      while (copied.size() < COUNT) {
        var records = consumer.poll(Duration.ofMillis(100));
        if (records.isEmpty()) continue;
        if (mode.equals("transaction")) {
          transact(producer, consumer, records, copied);
          continue;
        }
        for (var record : records) {
          if (copied.add(record.value())) producer.send(copyOf(record)).get();
        }
        try {
          if (!mode.equals("auto")) consumer.commitSync();
        } catch (CommitFailedException | RebalanceInProgressException rebalanced) {
          // The records come again.
        }
      }
    }
  }

  static void share(Map<String, Object> common) throws Exception {
    var reading = Map.of("bootstrap.servers", common.get("bootstrap.servers"), "group.id", "copier");
    var text = new StringDeserializer();
    try (var admin = Admin.create(common); var producer = producer(common);
        var consumer = new KafkaShareConsumer<>(reading, text, text)) {
      var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "copier"), List.of(earliest))).all().get();
      consumer.subscribe(List.of("in"));
      for (var copied = new HashSet<String>(); copied.size() < COUNT; consumer.commitSync()) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          if (copied.add(record.value())) producer.send(copyOf(record)).get();
        }
      }
    }
  }

  static void transact(Producer<String, String> producer, Consumer<String, String> consumer,
      ConsumerRecords<String, String> records, Set<String> copied) {
    producer.beginTransaction();
    try {
      for (var record : records) producer.send(copyOf(record));
      producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
      producer.commitTransaction();
      for (var record : records) copied.add(record.value());
    } catch (KafkaException failure) {
      producer.abortTransaction();
      for (var partition : records.partitions()) consumer.seek(partition, records.records(partition).get(0).offset());
    }
  }

  static ProducerRecord<String, String> copyOf(ConsumerRecord<String, String> record) {
    return new ProducerRecord<>("out", record.key(), record.value());
  }

  static Producer<String, String> producer(Map<String, Object> config) {
    return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
  }
}

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.CreateTopicsResult;
import org.apache.kafka.clients.admin.DescribeClusterResult;
import org.apache.kafka.clients.admin.DescribeConfigsOptions;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.MemberToRemove;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.RemoveMembersFromConsumerGroupOptions;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.NoOffsetForPartitionException;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.FencedInstanceIdException;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.InvalidRegularExpression;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.SecurityDisabledException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Checks of the Java clients. They are compiled against the latest clients and also run with old ones, so they directly call only
 * methods that all versions have.
 */
public final class Checks {
  private static final String BOOTSTRAP = System.getenv("BOOTSTRAP");
  private static final long TIMEOUT_MS = 60_000;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final BufferedReader ANSWERS =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
  /** Client properties for authentication; empty without security. */
  private static final Properties ACCESS = new Properties();
  private static final int NODES = Integer.parseInt(System.getenv().getOrDefault("NODES", "1"));
  private static Admin admin;

  public static void main(String[] args) throws Exception {
    print("{\"client\":\"Java client\",\"version\":" + quoted(clientVersion()) + "}");
    String access = System.getenv("CLIENT_PROPERTIES");
    if (access != null) ACCESS.load(Files.newBufferedReader(Path.of(access)));
    admin = Admin.create(properties());
    produce();
    compression();
    idempotence();
    transactions();
    consume();
    offsets();
    groups();
    // Earlier clients do not have the final consumer group protocol (KIP-848).
    boolean hasConsumerProtocol = clientVersion().startsWith("4.");
    if (hasConsumerProtocol) consumerProtocol();
    administration();
    if (System.getenv("BROKER_IS_FOREIGN") == null) restart(hasConsumerProtocol);
    admin.close();
  }

  /** Returns the version from the client's jar. The class that reports it is in different packages, depending on the version. */
  static String clientVersion() throws IOException {
    Properties facts = new Properties();
    try (InputStream file = Admin.class.getResourceAsStream("/kafka/kafka-version.properties")) {
      facts.load(file);
    }
    return facts.getProperty("version");
  }

  // ---- produce

  private static void produce() {
    check("produce", "key, value, headers and timestamp come back as sent", () -> {
      String topic = createTopic(1);
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        ProducerRecord<byte[], byte[]> record =
            new ProducerRecord<>(topic, 0, 1_700_000_000_000L, bytes("k"), bytes("v"));
        record.headers().add("h", new byte[] {0, -1}).add("h", bytes("again")).add("none", null);
        RecordMetadata answer = producer.send(record).get();
        equal(0L, answer.offset());
        producer.send(new ProducerRecord<>(topic, null, null)).get();
      }
      List<ConsumerRecord<byte[], byte[]>> records = readAll(topic, 2);
      ConsumerRecord<byte[], byte[]> first = records.get(0);
      equal("k", text(first.key()));
      equal("v", text(first.value()));
      equal(1_700_000_000_000L, first.timestamp());
      equal(3, first.headers().toArray().length);
      yes(Arrays.equals(new byte[] {0, -1}, first.headers().toArray()[0].value()), "header bytes");
      yes(first.headers().lastHeader("none").value() == null, "null header");
      yes(records.get(1).key() == null && records.get(1).value() == null, "null key and value");
    });

    for (String acks : List.of("0", "1", "all")) {
      check("produce", "acks=" + acks, () -> {
        String topic = createTopic(1);
        Map<String, String> plain = Map.of("acks", acks, "enable.idempotence", "false");
        try (KafkaProducer<byte[], byte[]> producer = producer(plain)) {
          for (int n = 0; n < 100; n++) producer.send(value(topic, "v" + n));
        }
        equal(numbered(100), values(readAll(topic, 100)));
      });
    }

    check("produce", "five batches in flight on one connection keep their order", () -> {
      String topic = createTopic(1);
      Map<String, String> tiny =
          Map.of("batch.size", "200", "linger.ms", "0", "enable.idempotence", "false");
      try (KafkaProducer<byte[], byte[]> producer = producer(tiny)) {
        for (int n = 0; n < 5_000; n++) producer.send(value(topic, "v" + n));
      }
      equal(numbered(5_000), values(readAll(topic, 5_000)));
    });

    check("produce", "eight threads of one producer", () -> {
      String topic = createTopic(4);
      Set<String> offsets = ConcurrentHashMap.newKeySet();
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        inParallel(8, thread -> {
          for (int n = 0; n < 500; n++) {
            RecordMetadata answer = producer.send(value(topic, thread + "-" + n)).get();
            offsets.add(answer.partition() + ":" + answer.offset());
          }
          return null;
        });
      }
      equal(4_000, offsets.size());
      equal(4_000, new HashSet<>(values(readAll(topic, 4_000))).size());
    });

    check("produce", "a record larger than max.message.bytes is refused, smaller ones are accepted", () -> {
      String topic = createTopic(1, Map.of("max.message.bytes", "10000"));
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        refused(RecordTooLargeException.class,
            () -> producer.send(new ProducerRecord<>(topic, new byte[20_000])).get());
        equal(0L, producer.send(value(topic, "small")).get().offset());
      }
    });

    check("produce", "a batch that is too large is split by the client and arrives whole", () -> {
      String topic = createTopic(1, Map.of("max.message.bytes", "10000"));
      Map<String, String> big =
          Map.of("batch.size", "200000", "linger.ms", "1000", "compression.type", "gzip");
      try (KafkaProducer<byte[], byte[]> producer = producer(big)) {
        byte[] random = new byte[4_000];
        new java.util.Random(7).nextBytes(random);
        for (int n = 0; n < 40; n++) producer.send(new ProducerRecord<>(topic, random));
      }
      equal(40, readAll(topic, 40).size());
    });

    check("produce", "an unknown topic is created, an invalid name is refused", () -> {
      String topic = fresh("automatic");
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        equal(0L, producer.send(value(topic, "first")).get().offset());
        refused(InvalidTopicException.class,
            () -> producer.send(value("no spaces", "x")).get());
      }
    });

    check("metadata", "partitionsFor returns leader, replicas and in-sync replicas", () -> {
      String topic = createTopic(3);
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        List<PartitionInfo> partitions = producer.partitionsFor(topic);
        equal(3, partitions.size());
        for (PartitionInfo partition : partitions) {
          yes(partition.leader() != null, "leader");
          equal(1, partition.inSyncReplicas().length);
        }
      }
    });

    check("produce", "with LogAppendTime, records have the time of the broker", () -> {
      String topic = createTopic(1, Map.of("message.timestamp.type", "LogAppendTime"));
      long before = System.currentTimeMillis();
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        RecordMetadata answer =
            producer.send(new ProducerRecord<>(topic, 0, 1L, null, bytes("v"))).get();
        yes(answer.timestamp() >= before, "answered " + answer.timestamp());
        equal(answer.timestamp(), readAll(topic, 1).get(0).timestamp());
      }
    });
  }

  private static void compression() {
    for (String codec : List.of("gzip", "snappy", "lz4", "zstd")) {
      check("compression", codec, () -> {
        String topic = createTopic(1);
        try (KafkaProducer<byte[], byte[]> producer =
            producer(Map.of("compression.type", codec, "linger.ms", "50"))) {
          for (int n = 0; n < 2_000; n++) producer.send(value(topic, "v" + n));
        }
        equal(numbered(2_000), values(readAll(topic, 2_000)));
      });
      check("compression", "the topic's compression.type=" + codec, () -> {
        String topic = createTopic(1, Map.of("compression.type", codec));
        try (KafkaProducer<byte[], byte[]> producer = producer(Map.of("linger.ms", "50"))) {
          for (int n = 0; n < 500; n++) producer.send(value(topic, "v" + n));
        }
        equal(numbered(500), values(readAll(topic, 500)));
      });
    }
  }

  private static void idempotence() {
    check("idempotence", "five batches in flight, every record once and in order", () -> {
      String topic = createTopic(2);
      Map<String, String> tiny =
          Map.of("enable.idempotence", "true", "batch.size", "500", "linger.ms", "0");
      try (KafkaProducer<byte[], byte[]> producer = producer(tiny)) {
        for (int n = 0; n < 10_000; n++) {
          producer.send(new ProducerRecord<>(topic, n % 2, null, bytes("v" + n)));
        }
      }
      List<ConsumerRecord<byte[], byte[]>> records = readAll(topic, 10_000);
      for (int partition : List.of(0, 1)) {
        List<String> expected = IntStream.range(0, 5_000)
            .mapToObj(n -> "v" + (2 * n + partition)).collect(Collectors.toList());
        equal(expected, records.stream().filter(r -> r.partition() == partition)
            .map(r -> text(r.value())).collect(Collectors.toList()));
      }
    });

    check("idempotence", "describeProducers shows the producer and its last sequence", () -> {
      String topic = createTopic(1);
      TopicPartition partition = new TopicPartition(topic, 0);
      try (KafkaProducer<byte[], byte[]> producer = producer(Map.of("linger.ms", "0"))) {
        for (int n = 0; n < 5; n++) producer.send(value(topic, "v" + n)).get();
        var producers = admin.describeProducers(List.of(partition)).partitionResult(partition).get()
            .activeProducers();
        equal(1, producers.size());
        equal(4, producers.get(0).lastSequence());
        equal(0, producers.get(0).producerEpoch());
      }
    });
  }

  // ---- consume

  private static void transactions() {
    Map<String, String> committedOnly = Map.of("isolation.level", "read_committed");

    check("transactions", "read_committed returns committed records and no aborted ones", () -> {
      String topic = createTopic(3);
      try (KafkaProducer<byte[], byte[]> producer = transactional(fresh("id"))) {
        for (int round = 0; round < 12; round++) {
          producer.beginTransaction();
          String kind = round % 3 == 1 ? "aborted" : "v";
          for (int n = 0; n < 10; n++) {
            producer.send(new ProducerRecord<>(topic, n % 3, null, bytes(kind + (round * 10 + n))));
          }
          // Without the flush, the client (up to at least 4.3.1) may end the transaction first and send these records with the
          // next one: its Sender checks for a pending end of the transaction before it checks for unsent records.
          producer.flush();
          if (round % 3 == 1) producer.abortTransaction();
          else producer.commitTransaction();
        }
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(committedOnly)) {
        consumer.assign(partitions(topic, 3));
        consumer.seekToBeginning(partitions(topic, 3));
        List<String> values = values(poll(consumer, 80));
        yes(values.stream().noneMatch(value -> value.startsWith("aborted")), "no aborted records");
        equal(80, new HashSet<>(values).size());
      }
    });

    check("transactions", "read_committed does not read past an open transaction", () -> {
      String topic = createTopic(1);
      TopicPartition partition = new TopicPartition(topic, 0);
      try (KafkaProducer<byte[], byte[]> producer = transactional(fresh("id"));
          KafkaProducer<byte[], byte[]> plain = producer();
          KafkaConsumer<byte[], byte[]> consumer = consumer(committedOnly)) {
        producer.beginTransaction();
        producer.send(value(topic, "open")).get();
        plain.send(value(topic, "plain")).get();
        equal(2L, offset(partition, OffsetSpec.latest()));
        equal(0L, consumer.endOffsets(List.of(partition)).get(partition));
        producer.commitTransaction();
        consumer.assign(List.of(partition));
        consumer.seekToBeginning(List.of(partition));
        equal(List.of("open", "plain"), values(poll(consumer, 2)));
      }
    });

    check("transactions", "consume, transform, produce: every record is copied once, also when a new producer takes over", () -> {
      String input = filledTopic(1, 200);
      String output = createTopic(1);
      String group = fresh("group");
      String id = fresh("id");
      Map<String, String> reading = new HashMap<>(committedOnly);
      reading.putAll(Map.of("group.id", group, "max.poll.records", "15", "enable.auto.commit", "false"));
      int copied = 0;
      for (int life = 0; copied < 200; life++) {
        try (KafkaProducer<byte[], byte[]> producer = transactional(id);
            KafkaConsumer<byte[], byte[]> consumer = consumer(reading)) {
          consumer.subscribe(List.of(input));
          for (int rounds = 0; copied < 200; ) {
            List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
            consumer.poll(POLL).forEach(records::add);
            if (records.isEmpty()) continue;
            producer.beginTransaction();
            for (ConsumerRecord<byte[], byte[]> record : records) {
              producer.send(new ProducerRecord<>(output, null, record.value()));
            }
            long next = records.get(records.size() - 1).offset() + 1;
            producer.sendOffsetsToTransaction(
                Map.of(new TopicPartition(input, 0), new OffsetAndMetadata(next)), consumer.groupMetadata());
            // Some producers stop in the middle of a transaction: the next one takes over and aborts it.
            if (life < 3 && ++rounds == 2) break;
            producer.commitTransaction();
            copied += records.size();
          }
        }
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(committedOnly)) {
        consumer.assign(partitions(output, 1));
        consumer.seekToBeginning(partitions(output, 1));
        equal(numbered(200), values(poll(consumer, 200)));
      }
    });

    check("transactions", "a producer is fenced when another takes over its transactional id", () -> {
      String topic = createTopic(1);
      String id = fresh("id");
      try (KafkaProducer<byte[], byte[]> zombie = transactional(id)) {
        zombie.beginTransaction();
        zombie.send(value(topic, "zombie")).get();
        try (KafkaProducer<byte[], byte[]> successor = transactional(id)) {
          refused(ProducerFencedException.class, () -> {
            zombie.commitTransaction();
            return null;
          });
          successor.beginTransaction();
          successor.send(value(topic, "successor")).get();
          successor.commitTransaction();
        }
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(committedOnly)) {
        consumer.assign(partitions(topic, 1));
        consumer.seekToBeginning(partitions(topic, 1));
        equal(List.of("successor"), values(poll(consumer, 1)));
      }
    });

    check("transactions", "describeTransactions and listTransactions show open transactions", () -> {
      String topic = createTopic(1);
      String id = fresh("id");
      try (KafkaProducer<byte[], byte[]> producer = transactional(id)) {
        producer.beginTransaction();
        producer.send(value(topic, "x")).get();
        TransactionDescription described = admin.describeTransactions(List.of(id)).description(id).get();
        equal(TransactionState.ONGOING, described.state());
        equal(Set.of(new TopicPartition(topic, 0)), described.topicPartitions());
        yes(admin.listTransactions().all().get().stream()
            .anyMatch(listing -> listing.transactionalId().equals(id)), "it is listed");
        producer.abortTransaction();
      }
    });
  }

  private static KafkaProducer<byte[], byte[]> transactional(String id) {
    KafkaProducer<byte[], byte[]> producer = producer(Map.of("transactional.id", id));
    producer.initTransactions();
    return producer;
  }

  private static void consume() {
    check("consume", "assign, seek, position, beginning and end", () -> {
      String topic = filledTopic(1, 10);
      TopicPartition partition = new TopicPartition(topic, 0);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of())) {
        consumer.assign(List.of(partition));
        consumer.seek(partition, 7);
        equal(List.of("v7", "v8", "v9"), values(poll(consumer, 3)));
        equal(10L, consumer.position(partition));
        consumer.seekToBeginning(List.of(partition));
        equal(0L, consumer.position(partition));
        consumer.seekToEnd(List.of(partition));
        equal(10L, consumer.position(partition));
        equal(Map.of(partition, 0L), consumer.beginningOffsets(List.of(partition)));
        equal(Map.of(partition, 10L), consumer.endOffsets(List.of(partition)));
      }
    });

    check("consume", "offsetsForTimes", () -> {
      String topic = createTopic(1);
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        for (int n = 0; n < 5; n++) {
          producer.send(new ProducerRecord<>(topic, 0, 1_000_000L + n * 10, null, bytes("v" + n)));
        }
      }
      TopicPartition partition = new TopicPartition(topic, 0);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of())) {
        var found = consumer.offsetsForTimes(Map.of(partition, 1_000_015L)).get(partition);
        equal(2L, found.offset());
        equal(1_000_020L, found.timestamp());
        yes(found.leaderEpoch().isPresent(), "leader epoch");
        yes(consumer.offsetsForTimes(Map.of(partition, 2_000_000L)).get(partition) == null, "later");
      }
    });

    check("consume", "pause and resume, max.poll.records", () -> {
      String topic = filledTopic(2, 20);
      TopicPartition paused = new TopicPartition(topic, 0);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("max.poll.records", "3"))) {
        consumer.assign(List.of(paused, new TopicPartition(topic, 1)));
        consumer.pause(List.of(paused));
        List<ConsumerRecord<byte[], byte[]>> records = poll(consumer, 10);
        yes(records.stream().allMatch(r -> r.partition() == 1), "only partition 1");
        consumer.resume(List.of(paused));
        yes(poll(consumer, 10).stream().allMatch(r -> r.partition() == 0), "then partition 0");
      }
    });

    check("consume", "a long poll returns as soon as a record arrives", () -> {
      String topic = createTopic(1);
      // The fetch may wait for longer than this check waits for the record.
      Map<String, String> patient = Map.of(
          "fetch.max.wait.ms", String.valueOf(2 * TIMEOUT_MS),
          "request.timeout.ms", String.valueOf(3 * TIMEOUT_MS));
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(patient);
          KafkaProducer<byte[], byte[]> producer = producer()) {
        consumer.assign(List.of(new TopicPartition(topic, 0)));
        consumer.poll(Duration.ofSeconds(1));
        producer.send(value(topic, "now")).get();
        poll(consumer, 1);
        // The client has started another long poll, and close() waits for its answer.
        producer.send(value(topic, "more")).get();
      }
    });

    check("consume", "small fetch sizes walk through many partitions by one fetch session", () -> {
      String topic = filledTopic(20, 4_000);
      Map<String, String> small =
          Map.of("max.partition.fetch.bytes", "2000", "fetch.max.bytes", "10000");
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(small)) {
        consumer.assign(partitions(topic, 20));
        Map<Integer, Long> next = new HashMap<>();
        for (ConsumerRecord<byte[], byte[]> record : poll(consumer, 4_000)) {
          equal(next.getOrDefault(record.partition(), 0L), record.offset());
          next.put(record.partition(), record.offset() + 1);
        }
      }
    });

    check("consume", "partitions enter and leave a fetch session", () -> {
      String topic = filledTopic(3, 30);
      List<TopicPartition> all = partitions(topic, 3);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("fetch.max.wait.ms", "100"))) {
        consumer.assign(all.subList(0, 1));
        poll(consumer, 10);
        consumer.assign(all);
        consumer.seekToBeginning(all);
        poll(consumer, 30);
        consumer.assign(all.subList(2, 3));
        consumer.seekToBeginning(all.subList(2, 3));
        yes(poll(consumer, 10).stream().allMatch(r -> r.partition() == 2), "only partition 2");
      }
    });

    check("consume", "a record above all fetch limits is delivered", () -> {
      String topic = createTopic(1);
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        producer.send(new ProducerRecord<>(topic, new byte[900_000])).get();
      }
      Map<String, String> small =
          Map.of("max.partition.fetch.bytes", "1000", "fetch.max.bytes", "1000");
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(small)) {
        consumer.assign(partitions(topic, 1));
        equal(900_000, poll(consumer, 1).get(0).value().length);
      }
    });

    check("consume", "auto.offset.reset: none, earliest and latest", () -> {
      String topic = filledTopic(1, 5);
      List<TopicPartition> only = partitions(topic, 1);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("auto.offset.reset", "none"))) {
        consumer.assign(only);
        refused(NoOffsetForPartitionException.class, () -> consumer.poll(Duration.ofSeconds(10)));
        consumer.seek(only.get(0), 1_000);
        refused(OffsetOutOfRangeException.class, () -> poll(consumer, 1));
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of())) {
        consumer.assign(only);
        consumer.seek(only.get(0), 1_000);
        equal(numbered(5), values(poll(consumer, 5)));
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("auto.offset.reset", "latest"))) {
        consumer.assign(only);
        equal(5L, consumer.position(only.get(0)));
      }
    });

    check("consume", "read_committed returns all non-transactional records", () -> {
      String topic = filledTopic(1, 50);
      try (KafkaConsumer<byte[], byte[]> consumer =
          consumer(Map.of("isolation.level", "read_committed"))) {
        consumer.assign(partitions(topic, 1));
        equal(numbered(50), values(poll(consumer, 50)));
        equal(50L, consumer.endOffsets(partitions(topic, 1)).values().iterator().next());
      }
    });

    check("consume", "a recreated topic is read from its beginning", () -> {
      String topic = filledTopic(1, 10);
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("metadata.max.age.ms", "500"))) {
        consumer.assign(partitions(topic, 1));
        poll(consumer, 10);
        admin.deleteTopics(List.of(topic)).all().get();
        until("the topic is gone", () -> !topics().contains(topic));
        createNamed(topic, 1, Map.of());
        try (KafkaProducer<byte[], byte[]> producer = producer()) {
          producer.send(value(topic, "reborn")).get();
        }
        equal(List.of("reborn"), values(poll(consumer, 1)));
      }
    });

    check("metadata", "listTopics and a pattern subscription", () -> {
      String prefix = fresh("pattern");
      createNamed(prefix + "-a", 1, Map.of());
      try (KafkaConsumer<byte[], byte[]> consumer =
          consumer(Map.of("group.id", fresh("group"), "metadata.max.age.ms", "300"))) {
        yes(consumer.listTopics().containsKey(prefix + "-a"), "listed");
        consumer.subscribe(Pattern.compile(prefix + "-.*"));
        until("one topic", () -> assigned(consumer) == 1);
        createNamed(prefix + "-b", 2, Map.of());
        until("both topics", () -> assigned(consumer) == 3);
      }
    });
  }

  private static void offsets() {
    check("offsets", "commitSync with metadata and leader epoch, committed", () -> {
      String topic = filledTopic(1, 10);
      String group = fresh("group");
      TopicPartition partition = new TopicPartition(topic, 0);
      OffsetAndMetadata commit = new OffsetAndMetadata(6, Optional.of(0), "by hand");
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("group.id", group))) {
        consumer.assign(List.of(partition));
        consumer.commitSync(Map.of(partition, commit));
        equal(commit, consumer.committed(Set.of(partition)).get(partition));
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("group.id", group))) {
        consumer.assign(List.of(partition));
        equal(List.of("v6", "v7", "v8", "v9"), values(poll(consumer, 4)));
      }
    });

    check("offsets", "commitAsync of many partitions and a group without commits", () -> {
      String topic = filledTopic(8, 80);
      String group = fresh("group");
      Map<TopicPartition, OffsetAndMetadata> commits = new HashMap<>();
      for (TopicPartition partition : partitions(topic, 8)) {
        commits.put(partition, new OffsetAndMetadata(partition.partition() + 1));
      }
      AtomicBoolean done = new AtomicBoolean();
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("group.id", group))) {
        consumer.assign(commits.keySet());
        yes(consumer.committed(commits.keySet()).values().stream().allMatch(v -> v == null), "none");
        consumer.commitAsync(commits, (offsets, error) -> done.set(error == null));
        until("the commit", () -> {
          consumer.poll(POLL);
          return done.get();
        });
      }
      Map<TopicPartition, OffsetAndMetadata> listed =
          admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
      equal(8, listed.size());
      for (var entry : listed.entrySet()) {
        equal(entry.getKey().partition() + 1L, entry.getValue().offset());
      }
    });

    check("offsets", "enable.auto.commit commits on close", () -> {
      String topic = filledTopic(1, 7);
      String group = fresh("group");
      try (KafkaConsumer<byte[], byte[]> consumer =
          consumer(Map.of("group.id", group, "enable.auto.commit", "true"))) {
        consumer.subscribe(List.of(topic));
        poll(consumer, 7);
      }
      TopicPartition partition = new TopicPartition(topic, 0);
      equal(7L, admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
          .get(partition).offset());
    });
  }

  // ---- groups

  private static final List<String> ASSIGNORS = List.of(
      "RangeAssignor", "RoundRobinAssignor", "StickyAssignor", "CooperativeStickyAssignor");

  private static void groups() {
    for (String assignor : ASSIGNORS) {
      check("groups", assignor + ": each partition has one owner while members join and leave", () -> {
        String topic = createTopic(6);
        String group = fresh("group");
        Map<String, String> config = Map.of("group.id", group, "partition.assignment.strategy",
            "org.apache.kafka.clients.consumer." + assignor);
        try (Member first = new Member(topic, config)) {
          shared(6, first);
          Member second = new Member(topic, config);
          shared(6, first, second);
          Member third = new Member(topic, config);
          shared(6, first, second, third);
          second.close();
          shared(6, first, third);
          third.close();
          shared(6, first);
        }
      });
    }

    check("groups", "no message is missed while members join and leave", () -> {
      String topic = createTopic(4);
      Map<String, String> config = Map.of("group.id", fresh("group"));
      Set<String> seen = ConcurrentHashMap.newKeySet();
      try (Traffic traffic = new Traffic(topic); Member first = new Member(topic, config, seen)) {
        Member second = new Member(topic, config, seen);
        shared(4, first, second);
        second.close();
        try (Member third = new Member(topic, config, seen)) {
          shared(4, first, third);
          int sent = traffic.stop();
          until("all " + sent + " values", () -> seen.containsAll(numbered(sent)));
        }
      }
    });

    check("groups", "a cooperative member keeps the partitions that do not move", () -> {
      String topic = createTopic(4);
      Map<String, String> config = Map.of("group.id", fresh("group"),
          "partition.assignment.strategy",
          "org.apache.kafka.clients.consumer.CooperativeStickyAssignor");
      try (Member first = new Member(topic, config)) {
        shared(4, first);
        try (Member second = new Member(topic, config)) {
          shared(4, first, second);
          equal(2, first.revoked.size());
        }
      }
    });

    check("groups", "a static member that restarts keeps its partitions without a rebalance", () -> {
      String topic = createTopic(4);
      String group = fresh("group");
      Map<String, String> one =
          Map.of("group.id", group, "group.instance.id", "one", "session.timeout.ms", "30000");
      Map<String, String> two =
          Map.of("group.id", group, "group.instance.id", "two", "session.timeout.ms", "30000");
      try (Member stays = new Member(topic, one)) {
        Member leaves = new Member(topic, two);
        shared(4, stays, leaves);
        Set<Integer> before = Set.copyOf(leaves.owned);
        int rebalances = stays.rebalances.get();
        leaves.close();
        try (Member again = new Member(topic, two)) {
          shared(4, stays, again);
          equal(before, Set.copyOf(again.owned));
          equal(rebalances, stays.rebalances.get());
        }
      }
    });

    check("groups", "a second member with the same instance id fences the first", () -> {
      String topic = createTopic(1);
      Map<String, String> config =
          Map.of("group.id", fresh("group"), "group.instance.id", "twin");
      try (KafkaConsumer<byte[], byte[]> first = consumer(config)) {
        first.subscribe(List.of(topic));
        until("an assignment", () -> assigned(first) == 1);
        try (Member second = new Member(topic, config)) {
          shared(1, second);
          refused(FencedInstanceIdException.class, () -> {
            until("the fence", () -> {
              first.poll(POLL);
              return false;
            });
            return null;
          });
        }
      }
    });

    check("groups", "a member that does not poll in time loses its partitions and cannot commit", () -> {
      String topic = filledTopic(2, 10);
      String group = fresh("group");
      Map<String, String> lazy = Map.of("group.id", group, "max.poll.interval.ms", "1500",
          "session.timeout.ms", "1000", "heartbeat.interval.ms", "300");
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(lazy)) {
        consumer.subscribe(List.of(topic));
        // On a busy machine, the consumer may have to rejoin before it can stop polling.
        until("records", () -> !consumer.poll(POLL).isEmpty());
        try (Member other = new Member(topic, Map.of("group.id", group))) {
          shared(2, other);
          refused(CommitFailedException.class, () -> {
            consumer.commitSync();
            return null;
          });
        }
      }
    });

    check("groups", "describe, list and remove members through the admin client", () -> {
      String topic = createTopic(2);
      String group = fresh("group");
      try (Member member = new Member(topic, Map.of("group.id", group, "client.id", "otter",
          "group.instance.id", "instance", "session.timeout.ms", "60000"))) {
        shared(2, member);
        ConsumerGroupDescription description = describe(group);
        equal("Stable", state(description));
        equal("range", description.partitionAssignor());
        var described = description.members().iterator().next();
        equal("otter", described.clientId());
        equal(Optional.of("instance"), described.groupInstanceId());
        equal(2, described.assignment().topicPartitions().size());
        yes(admin.listConsumerGroups().all().get().stream()
            .anyMatch(listing -> listing.groupId().equals(group)), "listed");
        refused(GroupNotEmptyException.class,
            () -> admin.deleteConsumerGroups(List.of(group)).all().get());
      }
      equal(1, describe(group).members().size());
      admin.removeMembersFromConsumerGroup(group, new RemoveMembersFromConsumerGroupOptions(
          Set.of(new MemberToRemove("instance")))).all().get();
      until("an empty group", () -> state(describe(group)).equals("Empty"));
    });
  }

  // ---- the consumer group protocol

  private static Map<String, String> consumerGroup(String... more) {
    Map<String, String> config = new HashMap<>();
    config.put("group.protocol", "consumer");
    config.put("group.id", fresh("group"));
    for (int index = 0; index < more.length; index += 2) config.put(more[index], more[index + 1]);
    return config;
  }

  private static void consumerProtocol() {
    for (String assignor : List.of("uniform", "range")) {
      check("consumer groups", assignor + ": each partition has one owner while members join and leave", () -> {
        String topic = createTopic(6);
        Map<String, String> config = consumerGroup("group.remote.assignor", assignor);
        try (Member first = new Member(topic, config)) {
          shared(6, first);
          Member second = new Member(topic, config);
          shared(6, first, second);
          Member third = new Member(topic, config);
          shared(6, first, second, third);
          second.close();
          shared(6, first, third);
          third.close();
          shared(6, first);
        }
      });
    }

    check("consumer groups", "a member keeps the partitions that do not move, and gets new ones", () -> {
      String topic = createTopic(4);
      Map<String, String> config = consumerGroup();
      try (Member first = new Member(topic, config)) {
        shared(4, first);
        try (Member second = new Member(topic, config)) {
          shared(4, first, second);
          equal(2, first.revoked.size());
          admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(6))).all().get();
          shared(6, first, second);
        }
      }
    });

    check("consumer groups", "a static member that restarts keeps its partitions", () -> {
      String topic = createTopic(4);
      Map<String, String> one = consumerGroup("group.instance.id", "one");
      Map<String, String> two = new HashMap<>(one);
      two.put("group.instance.id", "two");
      try (Member stays = new Member(topic, one)) {
        Member leaves = new Member(topic, two);
        shared(4, stays, leaves);
        Set<Integer> before = Set.copyOf(leaves.owned);
        int rebalances = stays.rebalances.get();
        leaves.close();
        try (Member again = new Member(topic, two)) {
          shared(4, stays, again);
          equal(before, Set.copyOf(again.owned));
          equal(rebalances, stays.rebalances.get());
        }
      }
    });

    check("consumer groups", "a pattern finds topics, also those that come later", () -> {
      String prefix = fresh("pattern");
      createNamed(prefix + "-a", 1, Map.of());
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(consumerGroup())) {
        consumer.subscribe(new SubscriptionPattern(prefix + ".*"));
        until("one topic", () -> assigned(consumer) == 1);
        createNamed(prefix + "-b", 2, Map.of());
        until("two topics", () -> assigned(consumer) == 3);
      }
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(consumerGroup())) {
        consumer.subscribe(new SubscriptionPattern("a(?=b)"));
        refused(InvalidRegularExpression.class, () -> {
          until("the refusal", () -> {
            consumer.poll(POLL);
            return false;
          });
          return null;
        });
      }
    });

    for (String assignor : List.of("RangeAssignor", "CooperativeStickyAssignor")) {
      check("consumer groups", assignor + ": a group switches to the new protocol and back without missing records",
          () -> changeProtocol(assignor));
    }

    check("consumer groups", "offsets are committed, and the admin client describes the group", () -> {
      String topic = filledTopic(2, 10);
      Map<String, String> config = consumerGroup("client.id", "otter");
      String group = config.get("group.id");
      try (KafkaConsumer<byte[], byte[]> consumer = consumer(config)) {
        consumer.subscribe(List.of(topic));
        poll(consumer, 10);
        consumer.commitSync();
        ConsumerGroupDescription description = describe(group);
        equal("Stable", state(description));
        equal("uniform", description.partitionAssignor());
        var described = description.members().iterator().next();
        equal("otter", described.clientId());
        equal(2, described.assignment().topicPartitions().size());
        refused(GroupNotEmptyException.class,
            () -> admin.deleteConsumerGroups(List.of(group)).all().get());
      }
      until("an empty group", () -> state(describe(group)).equals("Empty"));
      long committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
          .values().stream().mapToLong(OffsetAndMetadata::offset).sum();
      equal(10L, committed);
      admin.deleteConsumerGroups(List.of(group)).all().get();
    });
  }

  /** A rolling upgrade to the new protocol, followed by a rolling downgrade. */
  private static void changeProtocol(String assignor) throws Exception {
    String topic = createTopic(6);
    String group = fresh("group");
    Map<String, String> classic = Map.of("group.id", group, "partition.assignment.strategy",
        "org.apache.kafka.clients.consumer." + assignor);
    Map<String, String> modern = Map.of("group.id", group, "group.protocol", "consumer");
    Set<String> seen = ConcurrentHashMap.newKeySet();
    Member[] members = new Member[3];
    try (Traffic traffic = new Traffic(topic)) {
      for (int index = 0; index < members.length; index++) members[index] = new Member(topic, classic, seen);
      shared(6, members);
      for (Map<String, String> config : List.of(modern, classic)) {
        for (int index = 0; index < members.length; index++) {
          members[index].close();
          members[index] = new Member(topic, config, seen);
          shared(6, members);
          int soFar = traffic.sent.get();
          until("all " + soFar + " values so far", () -> seen.containsAll(numbered(soFar)));
        }
        equal(config == modern ? GroupType.CONSUMER : GroupType.CLASSIC, describe(group).type());
      }
      int sent = traffic.stop();
      until("all " + sent + " values", () -> seen.containsAll(numbered(sent)));
      // Waits before the members leave: a commit during a rebalance fails, and only the next one covers its records.
      until(sent + " committed", () -> sent == admin.listConsumerGroupOffsets(group)
          .partitionsToOffsetAndMetadata().get().values().stream().mapToLong(OffsetAndMetadata::offset).sum());
    } finally {
      for (Member member : members) if (member != null) member.close();
    }
  }

  // ---- admin

  private static void administration() {
    check("admin", "describeCluster: id, controller and nodes", () -> {
      DescribeClusterResult cluster = admin.describeCluster();
      equal(22, cluster.clusterId().get().length());
      Collection<Node> nodes = cluster.nodes().get();
      equal(NODES, nodes.size());
      Set<String> addresses =
          nodes.stream().map(node -> node.host() + ":" + node.port()).collect(Collectors.toSet());
      yes(addresses.contains(BOOTSTRAP), "no node at " + BOOTSTRAP);
      yes(nodes.contains(cluster.controller().get()), "the controller is no node");
    });

    check("admin", "createTopics returns id, size and configs, and fails for an existing topic", () -> {
      String topic = fresh("created");
      NewTopic wanted = new NewTopic(topic, Optional.of(3), Optional.empty())
          .configs(Map.of("retention.ms", "5000000"));
      CreateTopicsResult created = admin.createTopics(List.of(wanted));
      equal(3, created.numPartitions(topic).get());
      equal(1, created.replicationFactor(topic).get());
      equal("5000000", created.config(topic).get().get("retention.ms").value());
      until("the topic", () -> describeIfThere(topic) != null);
      TopicDescription description = describeTopic(topic);
      equal(created.topicId(topic).get(), description.topicId());
      equal(3, description.partitions().size());
      refused(TopicExistsException.class, () -> admin.createTopics(List.of(wanted)).all().get());
    });

    check("admin", "createTopics refuses invalid requests, and can only validate", () -> {
      refused(InvalidReplicationFactorException.class,
          () -> admin.createTopics(List.of(new NewTopic(fresh("x"), 1, (short) 9))).all().get());
      refused(InvalidPartitionsException.class,
          () -> admin.createTopics(List.of(new NewTopic(fresh("x"), 0, (short) 1))).all().get());
      refused(InvalidTopicException.class,
          () -> admin.createTopics(List.of(new NewTopic("a/b", 1, (short) 1))).all().get());
      refused(InvalidConfigurationException.class, () -> admin.createTopics(List.of(
          new NewTopic(fresh("x"), 1, (short) 1).configs(Map.of("what.ever", "1")))).all().get());
      String topic = fresh("validated");
      admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1)),
          new CreateTopicsOptions().validateOnly(true)).all().get();
      yes(!topics().contains(topic), "validateOnly created it");
    });

    check("admin", "describeTopics fails for an unknown topic, listTopics includes internal ones", () -> {
      refused(UnknownTopicOrPartitionException.class, () -> describeTopic(fresh("absent")));
      Set<String> all =
          admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
      yes(all.contains("__consumer_offsets"), "internal topics");
      yes(!topics().contains("__consumer_offsets"), "internal topics are hidden by default");
      yes(describeTopic("__consumer_offsets").isInternal(), "described as internal");
    });

    check("admin", "createPartitions and deleteTopics", () -> {
      String topic = createTopic(1);
      admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(3))).all().get();
      until("three partitions", () -> describeTopic(topic).partitions().size() == 3);
      refused(InvalidPartitionsException.class,
          () -> admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2))).all().get());
      admin.deleteTopics(List.of(topic)).all().get();
      until("the topic is gone", () -> !topics().contains(topic));
      refused(UnknownTopicOrPartitionException.class,
          () -> admin.deleteTopics(List.of(topic)).all().get());
    });

    check("admin", "a hundred topics of several partitions are described at once", () -> {
      String prefix = fresh("many");
      List<NewTopic> wanted = IntStream.range(0, 100)
          .mapToObj(n -> new NewTopic(prefix + n, 3, (short) 1)).collect(Collectors.toList());
      admin.createTopics(wanted).all().get();
      Set<String> names = wanted.stream().map(NewTopic::name).collect(Collectors.toSet());
      until("the topics", () -> topics().containsAll(names));
      equal(100, describeTopics(names).size());
      admin.deleteTopics(names).all().get();
    });

    check("admin", "incrementalAlterConfigs: set, delete, append, subtract", () -> {
      String topic = createTopic(1);
      alter(topic, "retention.ms", "1234567", AlterConfigOp.OpType.SET);
      alter(topic, "cleanup.policy", "compact", AlterConfigOp.OpType.APPEND);
      until("the new value", () -> "1234567".equals(config(topic, "retention.ms").value()));
      equal(ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG, config(topic, "retention.ms").source());
      until("both policies", () -> Set.of("delete", "compact")
          .equals(Set.of(config(topic, "cleanup.policy").value().split(","))));
      alter(topic, "cleanup.policy", "delete", AlterConfigOp.OpType.SUBTRACT);
      until("one policy", () -> "compact".equals(config(topic, "cleanup.policy").value()));
      alter(topic, "retention.ms", "", AlterConfigOp.OpType.DELETE);
      until("the default", () -> "604800000".equals(config(topic, "retention.ms").value()));
      equal(ConfigEntry.ConfigSource.DEFAULT_CONFIG, config(topic, "retention.ms").source());
      refused(InvalidConfigurationException.class, () -> {
        alter(topic, "retention.ms", "soon", AlterConfigOp.OpType.SET);
        return null;
      });
    });

    check("admin", "describeConfigs: types, documentation and synonyms", () -> {
      String topic = createTopic(1, Map.of("max.message.bytes", "5000"));
      ConfigEntry entry = config(topic, "max.message.bytes");
      equal(ConfigEntry.ConfigType.INT, entry.type());
      yes(entry.documentation() != null && entry.documentation().length() > 10, "documentation");
      equal("max.message.bytes", entry.synonyms().get(0).name());
      equal("message.max.bytes", entry.synonyms().get(entry.synonyms().size() - 1).name());
      equal(ConfigEntry.ConfigType.LIST, config(topic, "cleanup.policy").type());
      equal(ConfigEntry.ConfigType.LONG, config(topic, "retention.ms").type());
      equal(ConfigEntry.ConfigType.BOOLEAN, config(topic, "preallocate").type());
    });

    check("admin", "topics use broker-wide defaults", () -> {
      ConfigResource all = new ConfigResource(ConfigResource.Type.BROKER, "");
      ConfigEntry entry = new ConfigEntry("log.segment.bytes", "88888888");
      admin.incrementalAlterConfigs(Map.of(all,
          List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
      String topic = createTopic(1);
      until("the setting", () -> config(topic, "segment.bytes").value().equals("88888888"));
      equal(ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG,
          config(topic, "segment.bytes").source());
      admin.incrementalAlterConfigs(Map.of(all,
          List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.DELETE)))).all().get();
      until("the default", () -> config(topic, "segment.bytes").value().equals("1073741824"));
    });

    check("admin", "listOffsets: earliest, latest, by time, of the newest timestamp", () -> {
      String topic = createTopic(1);
      TopicPartition partition = new TopicPartition(topic, 0);
      try (KafkaProducer<byte[], byte[]> producer = producer()) {
        for (long time : new long[] {500, 900, 700}) {
          producer.send(new ProducerRecord<>(topic, 0, time, null, bytes("v"))).get();
        }
      }
      equal(0L, offset(partition, OffsetSpec.earliest()));
      equal(3L, offset(partition, OffsetSpec.latest()));
      equal(1L, offset(partition, OffsetSpec.forTimestamp(600)));
      equal(-1L, offset(partition, OffsetSpec.forTimestamp(1_000)));
      equal(1L, offset(partition, OffsetSpec.maxTimestamp()));
    });

    check("admin", "deleteRecords returns the low watermark", () -> {
      String topic = filledTopic(1, 10);
      TopicPartition partition = new TopicPartition(topic, 0);
      equal(4L, admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(4)))
          .lowWatermarks().get(partition).get().lowWatermark());
      equal(4L, offset(partition, OffsetSpec.earliest()));
      equal(10L, admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(-1)))
          .lowWatermarks().get(partition).get().lowWatermark());
    });

    check("admin", "describeLogDirs returns every replica with its size", () -> {
      String topic = filledTopic(2, 100);
      List<Integer> nodes = admin.describeCluster().nodes().get().stream().map(Node::id).toList();
      long size = admin.describeLogDirs(nodes).allDescriptions().get().values().stream()
          .flatMap(directories -> directories.values().stream())
          .flatMap(directory -> directory.replicaInfos().entrySet().stream())
          .filter(entry -> entry.getKey().topic().equals(topic))
          .mapToLong(entry -> entry.getValue().size()).sum();
      yes(size > 1_000, "size " + size);
    });

    check("admin", "group offsets are altered, deleted, and groups deleted", () -> {
      String topic = filledTopic(2, 10);
      String group = fresh("group");
      List<TopicPartition> both = partitions(topic, 2);
      admin.alterConsumerGroupOffsets(group, Map.of(both.get(0), new OffsetAndMetadata(3),
          both.get(1), new OffsetAndMetadata(4))).all().get();
      admin.deleteConsumerGroupOffsets(group, Set.of(both.get(1))).all().get();
      Map<TopicPartition, OffsetAndMetadata> left =
          admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
      equal(Set.of(both.get(0)), left.keySet());
      equal(3L, left.get(both.get(0)).offset());
      admin.deleteConsumerGroups(List.of(group)).all().get();
      refused(GroupIdNotFoundException.class,
          () -> admin.deleteConsumerGroups(List.of(group)).all().get());
    });

    check("admin", "ACL requests fail without an authorizer; no reassignments are listed", () -> {
      Callable<?> describe = () -> admin.describeAcls(AclBindingFilter.ANY).values().get();
      if (ACCESS.isEmpty()) refused(SecurityDisabledException.class, describe);
      else describe.call();
      equal(Map.of(), admin.listPartitionReassignments().reassignments().get());
    });

    check("metadata", "describeFeatures returns the features", () ->
        yes(admin.describeFeatures().featureMetadata().get() != null, "features"));
  }

  // ---- restart

  private static void restart(boolean hasConsumerProtocol) {
    for (String how : List.of("stop", "kill")) {
      restart(how, "a group", Map.of());
      if (hasConsumerProtocol) {
        restart(how, "a consumer protocol group", Map.of("group.protocol", "consumer"));
      }
    }
  }

  private static void restart(String how, String kind, Map<String, String> config) {
    check("restart", "an idempotent producer and " + kind + " across " + how, () -> {
      String topic = createTopic(2);
      Map<String, String> group = new HashMap<>(config);
      group.put("group.id", fresh("group"));
      Set<String> seen = ConcurrentHashMap.newKeySet();
      int sent;
      try (Traffic traffic = new Traffic(topic); Member member = new Member(topic, group, seen)) {
        until("traffic", () -> seen.size() > 200);
        print("{\"broker\":\"" + how + "\"}");
        equal("done", ANSWERS.readLine());
        int before = traffic.sent.get();
        until("traffic again", () -> traffic.sent.get() > before + 200);
        sent = traffic.stop();
        until("everything is read", () -> seen.containsAll(numbered(traffic.sent.get())));
      }
      List<String> written = values(readAll(topic, sent));
      equal(sent, written.size());
      equal(sent, new HashSet<>(written).size());
    });
  }

  /** Sends v0, v1, v2 and so on, each after the previous one was acknowledged, until it is stopped. */
  private static final class Traffic implements AutoCloseable {
    final AtomicInteger sent = new AtomicInteger();
    private final AtomicBoolean going = new AtomicBoolean(true);
    private final ExecutorService executor = Executors.newSingleThreadExecutor();
    private final Future<?> loop;

    Traffic(String topic) {
      loop = executor.submit(() -> {
        try (KafkaProducer<byte[], byte[]> producer = producer()) {
          while (going.get()) producer.send(value(topic, "v" + sent.getAndIncrement())).get();
        }
        return null;
      });
    }

    /** Returns the number of records sent. */
    int stop() throws Exception {
      going.set(false);
      loop.get();
      return sent.get();
    }

    @Override
    public void close() {
      going.set(false);
      executor.shutdown();
    }
  }

  /** A member that polls in its own thread. */
  private static final class Member implements AutoCloseable, ConsumerRebalanceListener {
    final Set<Integer> owned = ConcurrentHashMap.newKeySet();
    final Set<Integer> revoked = ConcurrentHashMap.newKeySet();
    final AtomicInteger rebalances = new AtomicInteger();
    private final AtomicBoolean going = new AtomicBoolean(true);
    private final ExecutorService executor = Executors.newSingleThreadExecutor();
    private final Future<?> loop;

    Member(String topic, Map<String, String> config) {
      this(topic, config, new HashSet<>());
    }

    Member(String topic, Map<String, String> config, Set<String> seen) {
      loop = executor.submit(() -> {
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(config)) {
          consumer.subscribe(List.of(topic), this);
          while (going.get()) {
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
              seen.add(text(record.value()));
            }
            consumer.commitAsync();
          }
        }
        return null;
      });
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      rebalances.incrementAndGet();
      partitions.forEach(partition -> owned.add(partition.partition()));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      partitions.forEach(partition -> {
        owned.remove(partition.partition());
        revoked.add(partition.partition());
      });
    }

    @Override
    public void close() throws Exception {
      going.set(false);
      try {
        loop.get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
      } finally {
        executor.shutdown();
      }
    }
  }

  private static void shared(int partitions, Member... members) throws Exception {
    until(members.length + " members share " + partitions + " partitions", () -> {
      List<Integer> owned = new ArrayList<>();
      for (Member member : members) {
        if (member.owned.isEmpty()) return false;
        owned.addAll(member.owned);
      }
      return owned.size() == partitions && new HashSet<>(owned).size() == partitions;
    });
  }

  // ---- clients

  private static Properties properties() {
    Properties properties = new Properties();
    properties.putAll(ACCESS);
    properties.put("bootstrap.servers", BOOTSTRAP);
    properties.put("reconnect.backoff.max.ms", "500");
    return properties;
  }

  private static KafkaProducer<byte[], byte[]> producer() {
    return producer(Map.of());
  }

  private static KafkaProducer<byte[], byte[]> producer(Map<String, String> config) {
    Properties properties = properties();
    properties.putAll(config);
    return new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private static KafkaConsumer<byte[], byte[]> consumer(Map<String, String> config) {
    Properties properties = properties();
    properties.put("auto.offset.reset", "earliest");
    properties.put("enable.auto.commit", "false");
    // With the consumer protocol, the broker determines these.
    if (!config.containsKey("group.protocol")) {
      properties.put("heartbeat.interval.ms", "300");
      properties.put("session.timeout.ms", "20000");
    }
    properties.putAll(config);
    return new KafkaConsumer<>(
        properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  private static String createTopic(int partitions) throws Exception {
    return createTopic(partitions, Map.of());
  }

  private static String createTopic(int partitions, Map<String, String> config) throws Exception {
    return createNamed(fresh("java"), partitions, config);
  }

  private static String createNamed(String topic, int partitions, Map<String, String> config)
      throws Exception {
    // Otherwise retention would delete records with old timestamps 30 seconds after a broker's start.
    Map<String, String> configs = new HashMap<>(Map.of("retention.ms", "-1"));
    configs.putAll(config);
    admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1).configs(configs))).all()
        .get();
    until("leaders of " + topic, () -> {
      TopicDescription description = describeIfThere(topic);
      return description != null
          && description.partitions().stream().allMatch(p -> p.leader() != null);
    });
    // A topic in the metadata is not necessarily writable yet. If the first of several batches of an idempotent producer is
    // rejected, the producer waits two minutes for the order to be restored. A leader that answers ListOffsets is ready.
    Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
    for (TopicPartition partition : partitions(topic, partitions)) {
      ends.put(partition, OffsetSpec.latest());
    }
    admin.listOffsets(ends).all().get();
    return topic;
  }

  /** Returns null if the broker does not know the new topic yet. */
  private static TopicDescription describeIfThere(String topic) throws Exception {
    try {
      return describeTopic(topic);
    } catch (ExecutionException error) {
      if (error.getCause() instanceof UnknownTopicOrPartitionException) return null;
      throw error;
    }
  }

  /** Creates a topic with the records v0, v1, ..., distributed over the partitions in turn. */
  private static String filledTopic(int partitions, int records) throws Exception {
    String topic = createTopic(partitions);
    try (KafkaProducer<byte[], byte[]> producer = producer()) {
      List<Future<RecordMetadata>> answers = new ArrayList<>();
      for (int n = 0; n < records; n++) {
        answers.add(
            producer.send(new ProducerRecord<>(topic, n % partitions, null, bytes("v" + n))));
      }
      for (Future<RecordMetadata> answer : answers) answer.get();
    }
    return topic;
  }

  private static List<TopicPartition> partitions(String topic, int count) {
    return IntStream.range(0, count).mapToObj(n -> new TopicPartition(topic, n))
        .collect(Collectors.toList());
  }

  private static List<ConsumerRecord<byte[], byte[]>> poll(
      KafkaConsumer<byte[], byte[]> consumer, int count) throws Exception {
    List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
    until(count + " records", () -> {
      consumer.poll(POLL).forEach(records::add);
      return records.size() >= count;
    });
    // The excess records help to find the cause.
    if (records.size() > count) throw new AssertionError("expected " + count + ", not " + located(records));
    return records;
  }

  private static List<String> located(List<ConsumerRecord<byte[], byte[]>> records) {
    return records.stream()
        .map(record -> record.partition() + "@" + record.offset() + "=" + text(record.value()))
        .collect(Collectors.toList());
  }

  private static List<ConsumerRecord<byte[], byte[]>> readAll(String topic, int count)
      throws Exception {
    try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of())) {
      consumer.assign(partitions(topic, consumer.partitionsFor(topic).size()));
      return poll(consumer, count);
    }
  }

  private static int assigned(KafkaConsumer<byte[], byte[]> consumer) {
    consumer.poll(POLL);
    return consumer.assignment().size();
  }

  private static Set<String> topics() throws Exception {
    return admin.listTopics().names().get();
  }

  private static TopicDescription describeTopic(String topic) throws Exception {
    return describeTopics(Set.of(topic)).get(topic);
  }

  /** The old name of the method was removed in 4.0, the new one added in 3.1. */
  @SuppressWarnings("unchecked")
  private static Map<String, TopicDescription> describeTopics(Set<String> topics) throws Exception {
    Object result = admin.describeTopics(topics);
    Set<String> methods = Arrays.stream(result.getClass().getMethods())
        .map(method -> method.getName()).collect(Collectors.toSet());
    String name = methods.contains("allTopicNames") ? "allTopicNames" : "all";
    Future<?> future = (Future<?>) result.getClass().getMethod(name).invoke(result);
    return (Map<String, TopicDescription>) future.get();
  }

  private static ConsumerGroupDescription describe(String group) throws Exception {
    return admin.describeConsumerGroups(List.of(group)).all().get().get(group);
  }

  /** 4.0 replaced state() with groupState(), which 3.0 does not have. */
  private static String state(ConsumerGroupDescription description) throws Exception {
    Set<String> methods = Arrays.stream(description.getClass().getMethods())
        .map(method -> method.getName()).collect(Collectors.toSet());
    String name = methods.contains("groupState") ? "groupState" : "state";
    return description.getClass().getMethod(name).invoke(description).toString();
  }

  private static ConfigEntry config(String topic, String name) throws Exception {
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    Config config = admin.describeConfigs(List.of(resource),
        new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true)).all().get()
        .get(resource);
    return config.get(name);
  }

  private static void alter(String topic, String name, String value, AlterConfigOp.OpType type)
      throws Exception {
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    AlterConfigOp change = new AlterConfigOp(new ConfigEntry(name, value), type);
    admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
  }

  private static long offset(TopicPartition partition, OffsetSpec spec) throws Exception {
    return admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset();
  }

  // ---- checks

  private interface Body {
    void run() throws Exception;
  }

  private interface Condition {
    boolean holds() throws Exception;
  }

  private interface PerThread {
    Void run(int thread) throws Exception;
  }

  private static void inParallel(int threads, PerThread work) throws Exception {
    ExecutorService executor = Executors.newFixedThreadPool(threads);
    List<Callable<Void>> calls = IntStream.range(0, threads)
        .mapToObj(thread -> (Callable<Void>) () -> work.run(thread)).collect(Collectors.toList());
    try {
      for (Future<Void> future : executor.invokeAll(calls)) future.get();
    } finally {
      executor.shutdown();
    }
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
    print("{\"area\":" + quoted(area) + ",\"test\":" + quoted(name) + ",\"passed\":"
        + (message == null) + ",\"milliseconds\":" + (System.nanoTime() - start) / 1_000_000
        + (message == null ? "" : ",\"message\":" + quoted(message)) + "}");
  }

  private static void until(String what, Condition condition) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MS);
    while (!condition.holds()) {
      if (System.nanoTime() > deadline) throw new AssertionError("never came: " + what);
      Thread.sleep(20);
    }
  }

  private static void equal(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + shortened(expected) + ", not " + shortened(actual));
    }
  }

  private static void yes(boolean holds, String what) {
    if (!holds) throw new AssertionError(what);
  }

  private static void refused(Class<? extends Throwable> reason, Callable<?> call) {
    try {
      call.call();
    } catch (Throwable error) {
      Throwable cause = error instanceof ExecutionException ? error.getCause() : error;
      if (reason.isInstance(cause)) return;
      throw new AssertionError("expected " + reason.getSimpleName() + ", not " + cause, cause);
    }
    throw new AssertionError("expected " + reason.getSimpleName() + ", but it was accepted");
  }

  private static String shortened(Object value) {
    String text = String.valueOf(value);
    return text.length() <= 300 ? text : text.substring(0, 300) + "...";
  }

  private static String fresh(String what) {
    return what + "-" + UUID.randomUUID().toString().substring(0, 8);
  }

  private static List<String> numbered(int count) {
    return IntStream.range(0, count).mapToObj(n -> "v" + n).collect(Collectors.toList());
  }

  private static List<String> values(List<ConsumerRecord<byte[], byte[]>> records) {
    return records.stream().map(record -> text(record.value())).collect(Collectors.toList());
  }

  private static ProducerRecord<byte[], byte[]> value(String topic, String value) {
    return new ProducerRecord<>(topic, bytes(value));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }

  private static synchronized void print(String line) {
    System.out.println(line);
  }

  private static String quoted(String text) {
    StringBuilder quoted = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') quoted.append('\\').append(c);
      else if (c < ' ') quoted.append(String.format("\\u%04x", (int) c));
      else quoted.append(c);
    }
    return quoted.append('"').toString();
  }

  private Checks() {}
}

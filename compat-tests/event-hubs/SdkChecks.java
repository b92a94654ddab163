import com.azure.core.amqp.*;
import com.azure.core.amqp.exception.*;
import com.azure.core.util.BinaryData;
import com.azure.messaging.eventhubs.*;
import com.azure.messaging.eventhubs.models.*;
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.*;
import java.util.*;
import java.util.function.Consumer;
import javax.net.ssl.*;
import org.apache.qpid.proton.amqp.Binary;
import reactor.core.publisher.*;

/** Azure's SDK for Java, on the nodes and hubs that sdks.ts describes. */
public class SdkChecks {
  static final String PLAIN = System.getenv("PLAIN"), SECURED = System.getenv("SECURED");
  static final Duration PATIENCE = Duration.ofMinutes(1);
  static final Instant KAFKA_TIME = Instant.ofEpochSecond(1_600_000_000);
  static final EventPosition EARLIEST = EventPosition.earliest();
  static final SendOptions TO_FIRST = new SendOptions().setPartitionId("0");
  static int usedHubs = 0;

  /** Gives its body an empty hub. */
  static void check(String area, String test, Consumer<String> body) {
    long start = System.nanoTime();
    var line = new HashMap<String, Object>(Map.of("area", area, "test", test, "passed", true));
    try {
      body.accept("hub-" + usedHubs++);
    } catch (RuntimeException | AssertionError error) {
      error.printStackTrace();
      line.putAll(Map.of("passed", false, "message", error.toString()));
    }
    line.put("milliseconds", (System.nanoTime() - start) / 1_000_000);
    System.out.println(BinaryData.fromObject(line));
  }

  static void equal(Object expected, Object actual) {
    if (Objects.deepEquals(expected, actual)) return;
    throw new AssertionError("expected %.300s, not %.300s".formatted(expected, actual));
  }

  static void failsWith(AmqpErrorCondition condition, Mono<?> call) {
    var error = call.materialize().block(PATIENCE).getThrowable();
    equal(condition, error instanceof AmqpException refusal ? refusal.getErrorCondition() : error);
  }

  static EventHubClientBuilder client(String hub) {
    // A retry outlasts its check, so a refusal passes only if the SDK takes it as final.
    var hour = Duration.ofHours(1);
    return new EventHubClientBuilder().connectionString(PLAIN, hub).consumerGroup("$Default")
        .retryOptions(new AmqpRetryOptions().setDelay(hour).setMaxDelay(hour));
  }

  static Mono<Void> sending(EventHubClientBuilder client, SendOptions to, EventData... events) {
    return Mono.using(client::buildAsyncProducerClient, producer -> producer.send(List.of(events), to));
  }

  static void send(EventHubClientBuilder client, SendOptions to, EventData... events) {
    sending(client, to, events).block(PATIENCE);
  }

  static Flux<EventData> reader(EventHubClientBuilder client, String partition, EventPosition start, Long level) {
    var options = new ReceiveOptions().setOwnerLevel(level);
    return Flux.using(client::buildAsyncConsumerClient,
        consumer -> consumer.receiveFromPartition(partition, start, options).map(PartitionEvent::getData));
  }

  static <T> List<T> take(Flux<T> events, int count) {
    var found = events.take(count).collectList().block(PATIENCE);
    equal(count, found.size());
    return found;
  }

  static EventData eventWith(Map<String, Object> properties) {
    var event = new EventData("");
    event.getProperties().putAll(properties);
    return event;
  }

  static Map<String, Object> numbers(int n) {
    return Map.of("n", n, "third", n / 3.0);
  }

  /** The SDK has no option for this, and uses the default context of the JVM. */
  static void trust(String file) throws Exception {
    var store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    try (var input = new FileInputStream(file)) {
      store.setCertificateEntry("ottla", CertificateFactory.getInstance("X.509").generateCertificate(input));
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    SSLContext.setDefault(context);
  }

  static void checkTransport(String name, AmqpTransportType transport) {
    check("network", "an event of 900 KB over " + name, hub -> {
      var client = client(hub).connectionString(SECURED, hub).transportType(transport);
      var large = new byte[900_000];
      new Random(1).nextBytes(large);
      send(client, TO_FIRST, new EventData(large));
      equal(large, reader(client, "0", EARLIEST, null).blockFirst(PATIENCE).getBody());
    });
  }

  public static void main(String[] words) throws Exception {
    System.out.println(BinaryData.fromObject(Map.of("client", "azure-messaging-eventhubs", "version", words[0])));

    check("metadata", "properties of a hub and of its partitions", hub -> {
      try (var empty = client(hub).buildProducerClient(); var filled = client("from-kafka").buildProducerClient()) {
        equal(hub, empty.getEventHubProperties().getName());
        equal(List.of("0", "1", "2", "3"), empty.getPartitionIds().stream().toList());
        var found = empty.getPartitionProperties("3");
        equal(List.of(true, -1L), List.of(found.isEmpty(), found.getLastEnqueuedSequenceNumber()));
        found = filled.getPartitionProperties("0");
        equal(List.of(false, 0L, 2L, "2", KAFKA_TIME.plusSeconds(2)),
            List.of(found.isEmpty(), found.getBeginningSequenceNumber(), found.getLastEnqueuedSequenceNumber(),
                found.getLastEnqueuedOffset(), found.getLastEnqueuedTime()));
      }
    });

    check("produce", "events, batches and the buffered producer agree on the partition of a key", hub -> {
      var keys = List.of("alice", "Bob", "device-42", "twelve-bytes", "long".repeat(9), "a", "b", "c");
      try (var consumer = client(hub).buildAsyncConsumerClient();
          var buffered = new EventHubBufferedProducerClientBuilder().connectionString(PLAIN, hub)
              .maxWaitTime(Duration.ofSeconds(1)).onSendBatchSucceeded(sent -> {})
              .onSendBatchFailed(failed -> failed.getThrowable().printStackTrace()).buildClient()) {
        for (var key : keys) {
          var byKey = new SendOptions().setPartitionKey(key);
          send(client(hub), byKey, new EventData(key));
          send(client(hub), byKey, new EventData(key), new EventData(key));
        }
        // Events with different keys share a batch here.
        for (var key : keys) buffered.enqueueEvent(new EventData(key), new SendOptions().setPartitionKey(key));
        var found = new HashMap<String, Integer>();
        for (var event : take(consumer.receive(true), 4 * keys.size())) {
          var key = event.getData().getBodyAsString();
          equal(key, event.getData().getPartitionKey());
          found.merge(event.getPartitionContext().getPartitionId() + key, 1, Integer::sum);
        }
        equal(Collections.nCopies(keys.size(), 4), List.copyOf(found.values()));
      }
    });

    check("produce", "a batch that is filled to its limit with more than 5,000 events", hub -> {
      try (var producer = client(hub).buildProducerClient()) {
        var batch = producer.createBatch(new CreateBatchOptions().setPartitionId("2"));
        int count = 0;
        while (batch.tryAdd(eventWith(numbers(count)))) count++;
        equal(true, count > 5000);
        producer.send(batch);
        var events = take(reader(client(hub), "2", EARLIEST, null), count);
        for (int n = 0; n < count; n++) {
          equal((long) n, events.get(n).getSequenceNumber());
          equal(numbers(n), events.get(n).getProperties());
        }
      }
    });

    check("consume", "properties keep their types", hub -> {
      var properties = new HashMap<String, Object>();
      for (var value : List.of(true, "12", 'c', (byte) -1, (short) 2, 3, Long.MIN_VALUE, 0.1f, 1.0,
          new Date(1234), UUID.randomUUID())) {
        properties.put(value.getClass().getName(), value);
      }
      send(client(hub), TO_FIRST, eventWith(properties).setMessageId("m").setCorrelationId("c").setContentType("a/b"));
      var found = reader(client(hub), "0", EARLIEST, null).blockFirst(PATIENCE);
      equal(properties, found.getProperties());
      equal(List.of("m", "c", "a/b"), List.of(found.getMessageId(), found.getCorrelationId(), found.getContentType()));
    });

    check("consume", "records of a Kafka producer, and the last enqueued event", hub -> {
      try (var consumer = client("from-kafka").buildAsyncConsumerClient()) {
        var tracking = new ReceiveOptions().setTrackLastEnqueuedEventProperties(true);
        var received = take(consumer.receiveFromPartition("0", EARLIEST, tracking), 3);
        var events = received.stream().map(PartitionEvent::getData).toList();
        byte[] binary = {-1, 0};
        equal(new byte[][] {"no key".getBytes(), {}, binary}, events.stream().map(EventData::getBody).toArray());
        equal(Arrays.asList(null, "no value"), events.stream().limit(2).map(EventData::getPartitionKey).toList());
        equal(Map.of("text", "gr\u00fcn", "binary", new Binary(binary)), events.get(0).getProperties());
        var last = received.get(0).getLastEnqueuedEventProperties();
        equal(List.of(2L, KAFKA_TIME.plusSeconds(2)), Arrays.asList(last.getSequenceNumber(), last.getEnqueuedTime()));
      }
    });

    check("offsets", "a reader starts at an offset, a sequence number, a time or the end", hub -> {
      for (var start : List.of(EventPosition.fromOffsetString("0"), EventPosition.fromSequenceNumber(0),
          EventPosition.fromSequenceNumber(1, true), EventPosition.fromEnqueuedTime(KAFKA_TIME))) {
        equal("1", reader(client("from-kafka"), "0", start, null).blockFirst(PATIENCE).getOffsetString());
      }
      send(client(hub), TO_FIRST, new EventData("old"));
      var first = reader(client(hub), "0", EventPosition.latest(), null).next().timeout(PATIENCE).toFuture();
      while (!first.isDone()) send(client(hub), TO_FIRST, new EventData("new"));
      equal("new", first.join().getBodyAsString());
    });

    check("groups", "a higher owner level takes the partition", hub -> {
      send(client(hub), TO_FIRST, new EventData("v0"));
      var first = reader(client(hub), "0", EARLIEST, 1L).cache();
      var second = reader(client(hub), "0", EARLIEST, 2L).cache();
      take(first, 1);
      take(second, 1);
      failsWith(AmqpErrorCondition.LINK_STOLEN, first.then());
      failsWith(AmqpErrorCondition.LINK_STOLEN, reader(client(hub), "0", EARLIEST, 1L).next());
      failsWith(AmqpErrorCondition.LINK_STOLEN, reader(client(hub), "0", EARLIEST, null).next());
      send(client(hub), TO_FIRST, new EventData("v1"));
      equal("v1", take(second, 2).get(1).getBodyAsString());
    });

    check("metadata", "an unknown hub, an unknown partition and a wrong key", hub -> {
      failsWith(AmqpErrorCondition.NOT_FOUND, client("unknown").buildAsyncProducerClient().getEventHubProperties());
      failsWith(AmqpErrorCondition.NOT_FOUND, sending(client("unknown"), TO_FIRST, new EventData("v")));
      failsWith(AmqpErrorCondition.ARGUMENT_OUT_OF_RANGE_ERROR, reader(client(hub), "4", EARLIEST, null).next());
      var wrong = client(hub).connectionString(PLAIN.replace("SAS_KEY_VALUE", "wrong"), hub);
      failsWith(AmqpErrorCondition.UNAUTHORIZED_ACCESS, sending(wrong, TO_FIRST, new EventData("v")));
    });

    trust(System.getenv("CERTIFICATE"));
    checkTransport("TLS with a user", AmqpTransportType.AMQP);
    // This SDK has no WebSocket without TLS.
    checkTransport("WebSocket and TLS", AmqpTransportType.AMQP_WEB_SOCKETS);
    System.exit(0);
  }
}

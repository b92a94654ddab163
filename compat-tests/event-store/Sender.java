import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends the writes on standard input with the Java client. senders.ts has the format. */
public class Sender {
  static final Map<String, KafkaProducer<String, String>> producers = new ConcurrentHashMap<>();
  static String address;

  public static void main(String[] words) throws Exception {
    address = words[0];
    var threads = Executors.newCachedThreadPool();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] fields = line.split("\t");
      threads.execute(() -> System.out.println(fields[0] + "\t" + outcome(fields)));
    }
    System.exit(0);
  }

  static String outcome(String[] fields) {
    String name = fields[1];
    Integer partition = fields[3].equals("-1") ? null : Integer.valueOf(fields[3]);
    String key = fields[4].isEmpty() ? null : fields[4];
    var record = new ProducerRecord<>(fields[2], partition, key, fields[6]);
    record.headers().add("ottla-expected-offset", fields[5].getBytes());
    try {
      return send(name, producers.computeIfAbsent(name, Sender::open), record);
    } catch (Exception error) {
      var broken = isTransactional(name) ? producers.remove(name) : null;
      if (broken != null) broken.close(java.time.Duration.ZERO);
      return "unknown\t" + error;
    }
  }

  static String send(
      String name, KafkaProducer<String, String> producer, ProducerRecord<String, String> record)
      throws Exception {
    if (isTransactional(name)) producer.beginTransaction();
    long offset;
    try {
      offset = producer.send(record).get().offset();
    } catch (ExecutionException failure) {
      if (!isRefusal(failure.getCause())) throw failure;
      if (isTransactional(name)) producer.abortTransaction();
      return "refused\t" + failure.getCause();
    }
    if (name.contains("abort")) {
      producer.abortTransaction();
      return "aborted\t" + offset;
    }
    if (name.contains("commit")) producer.commitTransaction();
    return "stored\t" + offset;
  }

  /** The other records of a refused batch get a plain KafkaException. */
  static boolean isRefusal(Throwable error) {
    return error instanceof InvalidRecordException
        || error.getClass() == KafkaException.class && error.getMessage().contains("invalid records");
  }

  static boolean isTransactional(String name) {
    return name.contains("commit") || name.contains("abort");
  }

  static KafkaProducer<String, String> open(String name) {
    var settings = new HashMap<String, Object>();
    settings.put("bootstrap.servers", address);
    settings.put("client.id", name);
    settings.put("enable.idempotence", !name.contains("plain"));
    settings.put("retry.backoff.ms", 20);
    settings.put("reconnect.backoff.ms", 10);
    settings.put("reconnect.backoff.max.ms", 200);
    if (isTransactional(name)) settings.put("transactional.id", name);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    if (isTransactional(name)) producer.initTransactions();
    return producer;
  }
}

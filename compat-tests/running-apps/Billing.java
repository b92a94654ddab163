import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The service of this suite. With an argument, it works in transactions that have this id. */
public class Billing {
  public static void main(String[] args) throws Exception {
    boolean transacts = args.length > 0;
    var settings = new HashMap<String, Object>();
    settings.put("bootstrap.servers", Objects.requireNonNull(System.getenv("KAFKA_BROKERS")));
    settings.put("group.id", "billing");
    if (transacts) settings.putAll(Map.of("transactional.id", args[0], "enable.auto.commit", false));
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    if (transacts) producer.initTransactions();
    consumer.subscribe(List.of("orders"));
    while (true) {
      var records = consumer.poll(Duration.ofSeconds(1));
      for (var record : records) {
        if (transacts) producer.beginTransaction();
        producer.send(new ProducerRecord<>("invoices", record.value()));
        if (transacts) producer.commitTransaction();
        if (transacts) producer.beginTransaction();
        Thread.sleep(400);
        producer.send(new ProducerRecord<>("mails", record.value()));
        if (transacts) producer.commitTransaction();
      }
      if (transacts && !records.isEmpty()) {
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
      }
    }
  }
}

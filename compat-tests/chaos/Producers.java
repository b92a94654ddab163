import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The producer that producers.ts describes, with the Java client. It runs one job. */
void main() throws Exception {
  var words = IO.readln().split(" ");
  var stop = CompletableFuture.supplyAsync(IO::readln);
  var text = new StringSerializer();
  try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", words[2]), text, text)) {
    for (var next = 0; !stop.isDone(); ) {
      var number = next++;
      var start = System.nanoTime();
      producer.send(new ProducerRecord<>(words[5], "" + number % 12, "" + number), (_, error) -> {
        var outcome = number + " " + (System.nanoTime() - start) / 1_000_000;
        IO.println(words[1] + (error == null ? " written " + outcome : " failed " + outcome + " " + error));
      });
      if (next % 6 == 0) Thread.sleep(250);
    }
  }
  IO.println(words[1] + " stopped");
}

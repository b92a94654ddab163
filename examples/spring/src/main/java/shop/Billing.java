package shop;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.stereotype.Component;

/** Books each order, and sends its invoice. An order has its id as key, and its price as value. */
@Component
public class Billing {
  private final KafkaTemplate<String, String> kafka;
  private final Map<String, Integer> prices = new ConcurrentHashMap<>();

  Billing(KafkaTemplate<String, String> kafka) {
    this.kafka = kafka;
  }

  @KafkaListener(topics = "orders", groupId = "billing")
  void bill(ConsumerRecord<String, String> order) {
    // Kafka may deliver an order twice, so its price is stored by its id and not added to a sum.
    prices.put(order.key(), Integer.parseInt(order.value()));
    if (order.value().equals("0")) return; // A gift gets no invoice.
    kafka.send("invoices", order.key(), "Please pay " + order.value()).join();
  }

  public int revenue() {
    return prices.values().stream().mapToInt(Integer::intValue).sum();
  }
}

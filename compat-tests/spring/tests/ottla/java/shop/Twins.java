package shop;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.EventListener;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.context.TestPropertySource;

/** The guide's test for no record, on applications with a bug. Each of these must fail. */
class Twins {
  static Executor after(int milliseconds) {
    return CompletableFuture.delayedExecutor(milliseconds, TimeUnit.MILLISECONDS);
  }

  @Import(Unawaited.Bug.class)
  static class Unawaited extends GiftTest {
    static class Bug {
      @Autowired KafkaTemplate<String, String> kafka;

      @KafkaListener(topics = "orders", groupId = "wrong")
      void bill(String price) {
        after(300).execute(() -> kafka.send("invoices", "unawaited"));
      }
    }
  }

  @Import(Crash.Bug.class)
  static class Crash extends GiftTest {
    static class Bug {
      @KafkaListener(topics = "orders", groupId = "wrong")
      void bill(String price) {
        throw new NoClassDefFoundError("this stops the container");
      }
    }
  }

  @Import(SlowStart.Bug.class)
  @TestPropertySource(properties = "spring.kafka.listener.auto-startup=false")
  static class SlowStart extends GiftTest {
    static class Bug {
      @Autowired KafkaTemplate<String, String> kafka;
      @Autowired KafkaListenerEndpointRegistry listeners;

      @EventListener(ApplicationReadyEvent.class)
      void start() {
        after(4_000).execute(() -> listeners.getListenerContainer("wrong").start());
      }

      @KafkaListener(topics = "orders", id = "wrong")
      void bill(String price) {
        kafka.send("invoices", "slow start");
      }
    }
  }
}

package shop;

import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Each class that extends this one must fail before its test runs. */
abstract class Refused {
  @Test
  void doesNotRun() {
    fail("the class was not refused");
  }
}

@EmbeddedKafka
class RefusedStaticAccess extends Refused {
  final Object broker = EmbeddedKafkaCondition.getBroker();
}

@EmbeddedKafka(brokerProperties = "num.partitions=many")
class RefusedValue extends Refused {}

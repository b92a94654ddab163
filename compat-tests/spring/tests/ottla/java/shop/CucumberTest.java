package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.cucumber.core.cli.Main;
import io.cucumber.java.en.Then;
import io.cucumber.java.en.When;
import io.cucumber.spring.CucumberContextConfiguration;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import ottla.test.OttlaBroker;

/** Cucumber's own runner works with every version of JUnit. */
class CucumberTest {
  @Test
  void passesItsScenarios() {
    assertEquals(0, Main.run("--glue", "shop", "classpath:shop/billing.feature"));
  }

  @CucumberContextConfiguration
  @SpringBootTest
  @EmbeddedKafka(topics = {"orders", "invoices"}, partitions = 3)
  @DirtiesContext
  public static class Steps {
    @Autowired OttlaBroker ottla;
    @Autowired KafkaTemplate<String, String> kafka;
    @Autowired Billing billing;

    @When("an order of {word} arrives")
    public void order(String price) {
      kafka.send("orders", "order-" + price, price).join();
      ottla.caughtUp("billing", Duration.ofSeconds(60));
    }

    @Then("the revenue is {int}")
    public void revenue(int expected) {
      assertEquals(expected, billing.revenue());
    }
  }
}

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.extension.RegisterExtension;
import ottla.test.OttlaBroker;
import ottla.test.OttlaExtension;

class ExtensionTest {
  @Nested
  class ForTheClass {
    @RegisterExtension
    static final OttlaExtension kafka =
        new OttlaExtension().brokers(2).topic("orders", 3).property("message.max.bytes", "9000");

    static final List<OttlaBroker> seen = new ArrayList<>();

    @RepeatedTest(2)
    void sharesOneCluster(OttlaBroker broker) throws Exception {
      seen.add(broker);
      assertEquals(seen.get(0), kafka.broker());
      Cluster cluster = new Cluster(broker.bootstrapServers());
      assertEquals(2, cluster.address().split(",").length);
      assertEquals(3, cluster.partitions("orders").size());
      assertEquals("9000", cluster.config("message.max.bytes"));
    }
  }

  @Nested
  class ForEachTest {
    @RegisterExtension final OttlaExtension kafka = new OttlaExtension().topic("orders", 1);

    static OttlaBroker previous;

    @RepeatedTest(2)
    void stopsThePreviousBroker(OttlaBroker broker) {
      assertEquals("[]", broker.get("/topics/orders/records").trim());
      broker.post("/topics/orders/records", "{\"records\": [{\"value\": \"tea\"}]}");
      if (previous != null) {
        Exception gone = assertThrows(IllegalStateException.class, () -> previous.get("/nodes"));
        assertTrue(gone.getMessage().startsWith("there is no broker"), gone.getMessage());
      }
      previous = broker;
    }
  }
}

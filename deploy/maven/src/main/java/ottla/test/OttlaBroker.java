package ottla.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/** A broker or cluster that Ottla's admin port has added, with its own topics and groups. */
public final class OttlaBroker implements AutoCloseable {
  private final String path;
  private final String bootstrapServers;
  private final AtomicBoolean isClosed = new AtomicBoolean();

  private OttlaBroker(String answer) {
    path = "/brokers/" + Json.field(answer, "id").orElseThrow();
    bootstrapServers = Json.field(answer, "bootstrapServers").orElseThrow();
  }

  /**
   * Starts a broker from the fields of {@code POST /v1/test/brokers}, such as {@code topics},
   * {@code properties} and {@code brokers}. Throws IllegalStateException if Ottla refuses them.
   */
  public static OttlaBroker start(Map<String, ?> fields) {
    return new OttlaBroker(AdminPort.request("POST", "/brokers", Json.of(fields)));
  }

  /** Returns HOST:PORT of each node, with commas between them. */
  public String bootstrapServers() {
    return bootstrapServers;
  }

  /** Waits until the group has no lag. Throws IllegalStateException if that takes too long. */
  public void caughtUp(String group, Duration timeout) {
    String name = URLEncoder.encode(group, UTF_8).replace("+", "%20");
    post("/groups/" + name + "/caught-up", limitOf(timeout));
  }

  /** Waits until a new record in the topic would be read. Throws as {@link #caughtUp} does. */
  public void waitForConsumer(String topic, Duration timeout) {
    post("/topics/" + URLEncoder.encode(topic, UTF_8) + "/consumers/wait", limitOf(timeout));
  }

  /**
   * Waits until the application has finished, and has been quiet for two seconds. Throws as {@link
   * #caughtUp} does, also if a consumer has gone without finishing a record.
   */
  public void waitForIdle(Duration timeout) {
    post("/idle/wait", limitOf(timeout));
  }

  /** Lets the consumers finish, and removes all records. Throws as {@link #caughtUp} does. */
  public void clearRecords(Duration timeout) {
    AdminPort.request("DELETE", path + "/records", limitOf(timeout));
  }

  private static String limitOf(Duration timeout) {
    return Json.of(Map.of("timeoutMs", timeout.toMillis()));
  }

  /** Sends a request of the admin port for this broker, such as {@code /faults}. Returns JSON. */
  public String post(String route, String json) {
    return AdminPort.request("POST", path + route, json);
  }

  /** Asks the admin port about this broker, as with {@code /topics/orders/records}. */
  public String get(String route) {
    return AdminPort.request("GET", path + route, "");
  }

  /** Stops the broker. Its findings still count for the run. */
  @Override
  public void close() {
    if (isClosed.compareAndSet(false, true)) AdminPort.request("DELETE", path, "");
  }
}

package ottla.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/** A broker or cluster that Ottla's admin port has added, with its own topics and groups. */
public final class OttlaBroker implements AutoCloseable {
  private final String path;
  private final String bootstrapServers;
  private final String answer;
  private final AtomicBoolean isClosed = new AtomicBoolean();

  private OttlaBroker(String answer) {
    this.answer = answer;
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

  /** Returns the URL of this broker's own Schema Registry. It has one if the run has one. */
  public Optional<String> schemaRegistryUrl() {
    return Json.field(answer, "schemaRegistryUrl");
  }

  /** Returns the PEM certificate that clients must trust, if the broker has TLS. */
  public Optional<String> ca() {
    return Json.field(answer, "ca");
  }

  /** Waits until the group has no lag. Throws IllegalStateException if that takes too long. */
  public void caughtUp(String group, Duration timeout) {
    post("/groups/" + encoded(group) + "/caught-up", bodyOf(timeout, Map.of()));
  }

  /** Waits for a state of the group, such as Stable. Throws as {@link #caughtUp} does. */
  public void waitForGroup(String group, String state, Duration timeout) {
    post("/groups/" + encoded(group) + "/wait", bodyOf(timeout, Map.of("state", state)));
  }

  /** Waits until a new record in the topic would be read. Throws as {@link #caughtUp} does. */
  public void waitForConsumer(String topic, Duration timeout) {
    waitForConsumer(topic, timeout, Map.of());
  }

  /** The same with options: {@code partition}, {@code ignore} and {@code waitForFetch}. */
  public void waitForConsumer(String topic, Duration timeout, Map<String, ?> options) {
    post("/topics/" + encoded(topic) + "/consumers/wait", bodyOf(timeout, options));
  }

  /**
   * Waits until the application has finished, and has been quiet for two seconds. Throws as {@link
   * #caughtUp} does, also if a consumer has gone without finishing a record.
   */
  public void waitForIdle(Duration timeout) {
    waitForIdle(timeout, Map.of());
  }

  /**
   * The same with options: {@code quietMs}, {@code topics}, {@code ignore} and {@code
   * waitForCommits}.
   */
  public void waitForIdle(Duration timeout, Map<String, ?> options) {
    post("/idle/wait", bodyOf(timeout, options));
  }

  /** Lets the consumers finish, and removes all records. Throws as {@link #caughtUp} does. */
  public void clearRecords(Duration timeout) {
    clearRecords(timeout, Map.of());
  }

  /** The same with the options of {@link #waitForIdle(Duration, Map)}, and {@code keep}. */
  public void clearRecords(Duration timeout, Map<String, ?> options) {
    AdminPort.request("DELETE", path + "/records", bodyOf(timeout, options));
  }

  /** Adds a fault rule with the fields of {@code POST /v1/test/faults}, and returns its number. */
  public int addFault(Map<String, ?> rule) {
    return Integer.parseInt(post("/faults", Json.of(rule)).replaceAll("\\D", ""));
  }

  /** Waits until the rule of this number has fired. Throws as {@link #caughtUp} does. */
  public void waitForFault(int rule, Duration timeout) {
    post("/faults/" + rule + "/wait", bodyOf(timeout, Map.of()));
  }

  /** Removes all fault rules. */
  public void clearFaults() {
    AdminPort.request("DELETE", path + "/faults", "");
  }

  private static String encoded(String name) {
    return URLEncoder.encode(name, UTF_8).replace("+", "%20");
  }

  private static String bodyOf(Duration timeout, Map<String, ?> options) {
    Map<String, Object> body = new HashMap<>(options);
    body.putIfAbsent("timeoutMs", timeout.toMillis());
    return Json.of(body);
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

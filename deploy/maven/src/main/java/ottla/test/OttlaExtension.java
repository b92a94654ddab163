package ottla.test;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Gives JUnit tests a broker, as a parameter of type {@link OttlaBroker} or from {@link #broker}.
 * On a class or in a static field, the extension starts one broker for the class. In a field of the
 * instance, it starts one for each test.
 */
public final class OttlaExtension implements
    BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback, ParameterResolver {
  /** A broker, and the class or test at whose end it stops. */
  private record Started(OttlaBroker broker, String owner) {}

  private final List<Object> topics = new ArrayList<>();
  private final Map<String, String> properties = new LinkedHashMap<>();
  private final List<Object> users = new ArrayList<>();
  private final Map<String, Object> fields =
      new LinkedHashMap<>(Map.of("topics", topics, "properties", properties));
  private volatile OttlaBroker latest;

  public OttlaExtension topic(String name, int partitions) {
    topics.add(Map.of("name", name, "partitions", partitions));
    return this;
  }

  /** Sets a key of the broker's configuration. */
  public OttlaExtension property(String key, String value) {
    properties.put(key, value);
    return this;
  }

  /** Asks for a cluster of so many nodes. */
  public OttlaExtension brokers(int count) {
    fields.put("brokers", count);
    return this;
  }

  /** Asks for a Schema Registry, even if the run has none. */
  public OttlaExtension schemaRegistry() {
    fields.put("schemaRegistry", true);
    return this;
  }

  /** Adds a user. Clients must then log in with SASL. */
  public OttlaExtension user(String username, String password) {
    users.add(Map.of("username", username, "password", password));
    fields.put("users", users);
    return this;
  }

  /** Encrypts connections. Clients must trust {@link OttlaBroker#ca}. */
  public OttlaExtension tls() {
    fields.put("tls", true);
    return this;
  }

  public OttlaBroker broker() {
    OttlaBroker broker = latest;
    if (broker != null) return broker;
    throw new IllegalStateException("the broker runs only while JUnit runs the class or test");
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    brokerOf(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    brokerOf(context);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    stop(context);
  }

  @Override
  public void afterAll(ExtensionContext context) {
    stop(context);
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == OttlaBroker.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return brokerOf(context);
  }

  /** Returns the broker of this context or of one around it, and starts one if there is none. */
  private OttlaBroker brokerOf(ExtensionContext context) {
    Started started = store(context).get(Started.class, Started.class);
    if (started != null) return started.broker();
    OttlaBroker broker = OttlaBroker.start(fields);
    store(context).put(Started.class, new Started(broker, context.getUniqueId()));
    latest = broker;
    return broker;
  }

  private void stop(ExtensionContext context) {
    Started started = store(context).get(Started.class, Started.class);
    if (started == null || !started.owner().equals(context.getUniqueId())) return;
    if (latest == started.broker()) latest = null;
    started.broker().close();
  }

  private ExtensionContext.Store store(ExtensionContext context) {
    return context.getStore(Namespace.create(this));
  }
}

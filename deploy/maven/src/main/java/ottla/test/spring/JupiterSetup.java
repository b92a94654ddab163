package ottla.test.spring;

import java.util.List;
import java.util.ServiceLoader;
import org.junit.jupiter.api.extension.Extension;
import org.junit.platform.engine.ConfigurationParameters;
import org.junit.platform.launcher.LauncherDiscoveryListener;
import org.junit.platform.launcher.LauncherDiscoveryRequest;

/** Makes JUnit load {@link JupiterExtension}, and skip Spring's condition that starts Kafka. */
public final class JupiterSetup implements LauncherDiscoveryListener {
  private static final String DETECT = "junit.jupiter.extensions.autodetection.enabled";
  private static final String INCLUDE = "junit.jupiter.extensions.autodetection.include";
  private static final String DEACTIVATE = "junit.jupiter.conditions.deactivate";
  private static final String CONDITION =
      "org.springframework.kafka.test.condition.EmbeddedKafkaCondition";
  private static final String EXTENSION = "ottla.test.spring.JupiterExtension";

  @Override
  public void launcherDiscoveryStarted(LauncherDiscoveryRequest request) {
    if (!Switch.isOn()) return;
    ConfigurationParameters parameters = request.getConfigurationParameters();
    if (!parameters.getBoolean(DETECT).orElse(false)) {
      set(parameters, DETECT, "true");
      set(parameters, INCLUDE, EXTENSION);
      warnOfOtherExtensions();
    } else if (parameters.get(INCLUDE).isPresent()) {
      add(parameters, INCLUDE, EXTENSION);
    }
    add(parameters, DEACTIVATE, CONDITION);
  }

  private static void add(ConfigurationParameters parameters, String key, String item) {
    String items = parameters.get(key).orElse("");
    if (items.equals("*") || items.contains(item)) return;
    set(parameters, key, items.isBlank() ? item : items + "," + item);
  }

  /** Sets a system property, which overrides junit-platform.properties but not the build. */
  private static void set(ConfigurationParameters parameters, String key, String value) {
    System.setProperty(key, value);
    if (parameters.get(key).orElse("").equals(value)) return;
    throw new IllegalStateException("Ottla cannot serve @EmbeddedKafka while the build sets " + key
        + ". Move it to junit-platform.properties.");
  }

  /** JUnit before 5.12 cannot be told to detect only one extension. */
  private static void warnOfOtherExtensions() {
    String version = String.valueOf(Extension.class.getPackage().getImplementationVersion());
    if (!version.matches("5\\.(\\d|10|11)\\..*")) return;
    List<String> others = ServiceLoader.load(Extension.class).stream()
        .map(provider -> provider.type().getName())
        .filter(name -> !name.equals(EXTENSION))
        .toList();
    if (!others.isEmpty()) Switch.say("warning: JUnit " + version + " now also loads " + others);
  }
}

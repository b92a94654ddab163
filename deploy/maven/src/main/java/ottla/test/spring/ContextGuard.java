package ottla.test.spring;

import java.util.List;
import java.util.Set;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/** Fails a context that Spring loads before {@link Contexts} does, since it would run on Kafka. */
public record ContextGuard() implements ContextCustomizerFactory, ContextCustomizer {
  @Override
  public ContextCustomizer createContextCustomizer(
      Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    return Switch.isOn() && Contexts.annotationOf(testClass) != null ? this : null;
  }

  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    Switch.requireKnownSpring();
    Class<?> testClass = configuration.getTestClass();
    Set<ContextCustomizer> again = Contexts.configurationOf(testClass).getContextCustomizers();
    List<String> unequal = configuration.getContextCustomizers().stream()
        .filter(each -> !again.contains(each))
        .map(each -> each.getClass().getName())
        .toList();
    String reason = unequal.isEmpty()
        ? "its context was loaded before Ottla's listener ran. If the class has"
            + " @TestExecutionListeners, set mergeMode = MERGE_WITH_DEFAULTS."
        : "Spring cannot cache its context. Give equals and hashCode to " + unequal + ".";
    throw new IllegalStateException(
        "Ottla cannot serve the @EmbeddedKafka of " + testClass.getName() + ": " + reason);
  }
}

package ottla.test.spring;

import static org.springframework.core.env.StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;

import java.util.HashMap;
import java.util.Map;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.MergedContextConfiguration;
import ottla.test.OttlaBroker;

/** Starts the broker of a context, and offers it as an EmbeddedKafkaBroker and an OttlaBroker. */
record BrokerCustomizer(EmbeddedKafka kafka) implements ContextCustomizer {
  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    ConfigurableEnvironment environment = context.getEnvironment();
    OttlaKafkaBroker broker =
        AnnotatedBroker.start(kafka, environment::resolvePlaceholders, context);
    redirectVariables(environment.getPropertySources(), broker.ottla());
    ((BeanDefinitionRegistry) context.getBeanFactory()).registerBeanDefinition(
        EmbeddedKafkaBroker.BEAN_NAME,
        new RootBeanDefinition(EmbeddedKafkaBroker.class, () -> broker));
    context.getBeanFactory().registerSingleton("ottlaBroker", broker.ottla());
  }

  /**
   * Gives the variables of {@code ottla run} the addresses of this broker and its registry.
   * KAFKA_BOOTSTRAP_SERVERS overrides a property kafka.bootstrap-servers, and would lead the
   * application to another broker.
   */
  private static void redirectVariables(MutablePropertySources sources, OttlaBroker broker) {
    String system = SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
    if (!sources.contains(system)) return;
    Map<String, Object> variables = new HashMap<>();
    System.getenv().forEach((name, value) -> {
      if (value.equals(Switch.ADDRESS_OF_RUN)) variables.put(name, broker.bootstrapServers());
      if (value.equals(System.getenv("SCHEMA_REGISTRY_URL")) || name.equals("SCHEMA_REGISTRY_URLS")) {
        broker.schemaRegistryUrl().ifPresent(url -> variables.put(name, url));
      }
    });
    // Spring Boot maps the names of variables to properties only in a source with this suffix.
    sources.addBefore(system, new SystemEnvironmentPropertySource("ottla-" + system, variables));
  }
}

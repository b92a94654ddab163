package ottla.test.spring;

import static org.springframework.kafka.test.EmbeddedKafkaBroker.BEAN_NAME;

import java.util.List;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/** Keeps a context from running on Kafka when it is taken before {@link ContextListener} runs. */
public record ContextGuard() implements ContextCustomizerFactory, ContextCustomizer {
  @Override
  public ContextCustomizer createContextCustomizer(
      Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    if (!Switch.isOn() || Contexts.annotationOf(testClass) == null) return null;
    // Cucumber takes the context right after this call, and offers no hook in between.
    if (isCalledByCucumber()) Contexts.load(testClass);
    return this;
  }

  /** {@link Contexts} calls this factory again while it loads, and that call does not count. */
  private static boolean isCalledByCucumber() {
    return StackWalker.getInstance().walk(frames -> frames
        .map(StackWalker.StackFrame::getClassName)
        .takeWhile(name -> !name.equals(Contexts.class.getName()))
        .anyMatch(name -> name.startsWith("io.cucumber.spring.")));
  }

  /** Is called only for a context that {@link Contexts} has not loaded, which starts Kafka. */
  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    Switch.requireKnownSpring();
    Class<?> testClass = configuration.getTestClass();
    BeanDefinitionRegistryPostProcessor replace = beans -> {
      var kafka = (AbstractBeanDefinition) beans.getBeanDefinition(BEAN_NAME);
      ((EmbeddedKafkaBroker) kafka.getInstanceSupplier().get()).destroy();
      beans.removeBeanDefinition(BEAN_NAME);
      Switch.say("warning: Spring has started Kafka for " + testClass.getName()
          + " before Ottla could step in. That costs time, but Ottla now replaces it.");
      new BrokerCustomizer(Contexts.annotationOf(testClass))
          .customizeContext(context, configuration);
    };
    // The order of the class path decides whether Spring's customizer has run yet.
    var beans = (BeanDefinitionRegistry) context.getBeanFactory();
    if (beans.containsBeanDefinition(BEAN_NAME)) replace.postProcessBeanDefinitionRegistry(beans);
    else context.addBeanFactoryPostProcessor(replace);
  }
}

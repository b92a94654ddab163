package ottla.test.spring;

import java.util.LinkedHashSet;
import java.util.Set;
import org.springframework.context.ApplicationContext;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.BootstrapUtils;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.cache.DefaultCacheAwareContextLoaderDelegate;
import org.springframework.test.context.support.DefaultBootstrapContext;
import org.springframework.test.context.web.WebMergedContextConfiguration;

/**
 * Loads a test's context with Ottla in place of Kafka. Spring has no way to remove the customizer
 * that starts Kafka. So this class loads the context first, without that customizer, and leaves it
 * in Spring's shared cache under the unchanged configuration, where Spring then finds it.
 */
final class Contexts extends DefaultCacheAwareContextLoaderDelegate {
  /** Has null for a class whose context Spring cannot cache, since a customizer lacks equals. */
  private static final ClassValue<MergedContextConfiguration> CONFIGURATIONS = new ClassValue<>() {
    @Override
    protected MergedContextConfiguration computeValue(Class<?> testClass) {
      var bootstrapper = BootstrapUtils.resolveTestContextBootstrapper(testClass);
      MergedContextConfiguration first = bootstrapper.buildMergedContextConfiguration();
      return first.equals(bootstrapper.buildMergedContextConfiguration()) ? first : null;
    }
  };

  /** Returns the annotation that applies to the class, or null. */
  static EmbeddedKafka annotationOf(Class<?> testClass) {
    return TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedKafka.class);
  }

  /** Returns a manager that loads the context through this class, whenever it is asked for it. */
  static TestContextManager managerOf(Class<?> testClass) {
    var bootstrapper = BootstrapUtils.resolveTestContextBootstrapper(testClass);
    bootstrapper.setBootstrapContext(new DefaultBootstrapContext(testClass, new Contexts()));
    return new TestContextManager(bootstrapper);
  }

  /** Loads the context of a class with {@code @EmbeddedKafka}, unless the cache has it. */
  static void load(Class<?> testClass) {
    if (annotationOf(testClass) == null) return;
    Switch.requireKnownSpring();
    Contexts contexts = new Contexts();
    MergedContextConfiguration configuration = CONFIGURATIONS.get(testClass);
    if (configuration == null) return;
    if (!contexts.isContextLoaded(configuration)) contexts.loadContext(configuration);
  }

  @Override
  protected ApplicationContext loadContextInternal(MergedContextConfiguration given)
      throws Exception {
    Set<ContextCustomizer> customizers = new LinkedHashSet<>();
    for (ContextCustomizer each : given.getContextCustomizers()) {
      if (each.getClass().getPackageName().equals(EmbeddedKafka.class.getPackageName())) {
        customizers.add(new BrokerCustomizer(annotationOf(given.getTestClass())));
      } else if (!(each instanceof ContextGuard)) {
        customizers.add(each);
      }
    }
    return super.loadContextInternal(copy(given, customizers));
  }

  private MergedContextConfiguration copy(
      MergedContextConfiguration given, Set<ContextCustomizer> customizers) throws Exception {
    MergedContextConfiguration copy = new MergedContextConfiguration(given.getTestClass(),
        given.getLocations(), given.getClasses(), given.getContextInitializerClasses(),
        given.getActiveProfiles(), given.getPropertySourceDescriptors(),
        given.getPropertySourceProperties(), customizers, given.getContextLoader(), this,
        given.getParent());
    if (given.getClass() == MergedContextConfiguration.class) return copy;
    if (given instanceof WebMergedContextConfiguration web) {
      return new WebMergedContextConfiguration(copy, web.getResourceBasePath());
    }
    // Spring Boot's class for reactive applications has this public constructor.
    return given.getClass().getConstructor(MergedContextConfiguration.class).newInstance(copy);
  }
}

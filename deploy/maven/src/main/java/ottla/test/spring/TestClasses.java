package ottla.test.spring;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.springframework.core.annotation.AnnotatedElementUtils.findAllMergedAnnotations;
import static org.springframework.core.annotation.AnnotatedElementUtils.findMergedAnnotation;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store.CloseableResource;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.util.ClassUtils;
import ottla.test.OttlaBroker;

/** Serves {@code @EmbeddedKafka} where JUnit acts before Spring's test context, or without it. */
final class TestClasses {
  private static final Namespace NAMESPACE = Namespace.create(TestClasses.class);

  /** The broker of a class and its nested classes. JUnit closes it by one of the interfaces. */
  private record Started(OttlaKafkaBroker broker) implements CloseableResource, AutoCloseable {
    @Override
    public void close() {
      broker.destroy();
    }
  }

  private TestClasses() {}

  /** Starts the broker of an annotated class that has no Spring context. */
  static void start(ExtensionContext context) {
    Class<?> testClass = context.getRequiredTestClass();
    EmbeddedKafka kafka = findMergedAnnotation(testClass, EmbeddedKafka.class);
    if (kafka == null || hasSpring(testClass) || startedIn(context) != null) return;
    Switch.requireKnownSpring();
    refuseStaticAccess(testClass);
    OttlaKafkaBroker broker =
        AnnotatedBroker.start(kafka, UnaryOperator.identity(), new DefaultResourceLoader());
    context.getStore(NAMESPACE).put(Started.class, new Started(broker));
  }

  /** Returns the class's broker as the given type, or null. */
  static Object argumentFor(Class<?> type, ExtensionContext context) {
    Started started = startedIn(context);
    if (started == null) return null;
    if (type == OttlaBroker.class) return started.broker().ottla();
    boolean isBroker = type == EmbeddedKafkaBroker.class || type == OttlaKafkaBroker.class;
    return isBroker ? started.broker() : null;
  }

  /** Puts Ottla's manager where SpringExtension looks for one, and so all who ask it. */
  static void manageContext(ExtensionContext context) {
    Class<?> testClass = context.getRequiredTestClass();
    if (!hasSpring(testClass) || Contexts.annotationOf(testClass) == null) return;
    Switch.requireKnownSpring();
    context.getRoot().getStore(Namespace.create(SpringExtension.class))
        .getOrComputeIfAbsent(testClass, Contexts::managerOf);
  }

  private static Started startedIn(ExtensionContext context) {
    return context.getStore(NAMESPACE).get(Started.class, Started.class);
  }

  private static boolean hasSpring(Class<?> testClass) {
    if (ClassUtils.isInnerClass(testClass) && hasSpring(testClass.getEnclosingClass())) return true;
    return findAllMergedAnnotations(testClass, ExtendWith.class).stream()
        .flatMap(extensions -> Arrays.stream(extensions.value()))
        .anyMatch(SpringExtension.class::isAssignableFrom);
  }

  /** Only Spring can set what EmbeddedKafkaCondition.getBroker() returns, so it would be null. */
  private static void refuseStaticAccess(Class<?> testClass) {
    for (Class<?> each = testClass; each != Object.class; each = each.getSuperclass()) {
      String file = "/" + each.getName().replace('.', '/') + ".class";
      try (InputStream in = each.getResourceAsStream(file)) {
        String code = in == null ? "" : new String(in.readAllBytes(), ISO_8859_1);
        if (!code.contains("kafka/test/condition/EmbeddedKafkaCondition")) continue;
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
      throw new IllegalStateException("Ottla cannot serve EmbeddedKafkaCondition.getBroker() in "
          + each.getName() + ". Take a parameter of type EmbeddedKafkaBroker instead.");
    }
  }
}

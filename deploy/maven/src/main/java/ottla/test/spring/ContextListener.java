package ottla.test.spring;

import static org.springframework.core.annotation.AnnotatedElementUtils.findMergedRepeatableAnnotations;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.jdbc.Sql;
import org.springframework.test.context.support.AbstractTestExecutionListener;

/** Loads the context just before the first of Spring's own listeners would. */
public class ContextListener extends AbstractTestExecutionListener {
  /** Spring's listener for servlets has the order 1000. */
  @Override
  public int getOrder() {
    return 999;
  }

  @Override
  public void prepareTestInstance(TestContext test) {
    if (Switch.isOn()) Contexts.load(test.getTestClass());
  }

  @Override
  public void beforeTestMethod(TestContext test) {
    prepareTestInstance(test);
  }

  /** Loads the context again when {@code @DirtiesContext} has closed it, at the order 1500. */
  public static final class AfterDirtying extends ContextListener {
    @Override
    public int getOrder() {
      return 1501;
    }

    /** Only {@code @Sql} needs the context before the {@code @BeforeAll} methods have run. */
    @Override
    public void beforeTestClass(TestContext test) {
      if (!Switch.isOn()) return;
      for (Sql sql : findMergedRepeatableAnnotations(test.getTestClass(), Sql.class)) {
        if (sql.executionPhase().name().equals("BEFORE_TEST_CLASS")) prepareTestInstance(test);
      }
    }
  }
}

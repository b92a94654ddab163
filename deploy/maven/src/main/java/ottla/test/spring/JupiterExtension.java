package ottla.test.spring;

import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Passes JUnit's calls to {@link TestClasses}. This class loads without Spring. */
public final class JupiterExtension implements ExecutionCondition, ParameterResolver {
  /** Like Spring's, the broker starts in a condition, which runs before any code of the class. */
  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    if (Switch.isOn() && context.getTestMethod().isEmpty()) {
      TestClasses.start(context);
      TestClasses.manageContext(context);
    }
    return ConditionEvaluationResult.enabled("Ottla disables no test");
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return Switch.isOn() && resolveParameter(parameter, context) != null;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return TestClasses.argumentFor(parameter.getParameter().getType(), context);
  }
}

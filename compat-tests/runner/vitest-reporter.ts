import type { Reporter, TestCase, TestModule } from 'vitest/node'
import { print } from './check.ts'

/** The stack of a timeout lacks the message, since Vitest takes it before the test starts. */
function describe({ message, stack = '' }: { message: string; stack?: string }): string {
  return stack.includes(message) ? stack : `${message}\n${stack}`
}

/**
 * Prints vitest's results in the format of all suites. The area is the name of the first
 * `describe`.
 */
export default class LinesReporter implements Reporter {
  onInit(): void {
    print({ client: 'kafkajs', version: `2.2.4 (Node ${process.versions.node.split('.')[0]})` })
  }

  onTestCaseResult(testCase: TestCase): void {
    const { state, errors } = testCase.result()
    const suite = testCase.parent.type === 'suite' ? testCase.parent.name : testCase.module.moduleId
    const message = errors?.map(describe).join('\n')
    print({
      area: suite.split(':')[0] ?? suite,
      test: testCase.name,
      passed: state === 'passed',
      milliseconds: Math.round(testCase.diagnostic()?.duration ?? 0),
      ...(message !== undefined && { message }),
    })
  }

  /** Reports files that fail to load, since they have no test cases. */
  onTestModuleEnd(module: TestModule): void {
    for (const error of module.errors()) {
      const test = `${module.moduleId.split('/').at(-1)} loads`
      print({ area: 'network', test, passed: false, message: describe(error) })
    }
  }
}

import type { TestCase } from 'vitest/node'
import { print } from './check.ts'
import LinesReporter from './vitest-reporter.ts'

/** Prints the results of the tests in `test/`, some of which are only for other platforms. */
export default class TestsReporter extends LinesReporter {
  override onInit(): void {
    const seed = process.env['OTTLA_TEST_SEED']
    print({ client: 'Vitest', version: seed === undefined ? '' : `with OTTLA_TEST_SEED=${seed}` })
  }

  override onTestCaseResult(testCase: TestCase): void {
    if (testCase.result().state !== 'skipped') super.onTestCaseResult(testCase)
  }
}

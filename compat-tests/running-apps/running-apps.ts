// Runs the guides as a table, on the packed package: each client in each situation, with shuffled
// tests on a service that keeps running. The argument is `defaults` for the first column and the
// examples for pytest and Go, `table` for the other columns, or `spark` for the row of Spark.
import { doesNotMatch, match } from 'node:assert/strict'
import { chmodSync, cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pack } from '../../test/package/pack.ts'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { compatFolder, kafkaVersion } from '../runner/toolchains.ts'
import { cellsOf, TESTS } from './cells.ts'
import { pytestPython, sparkVersion } from './toolchain.ts'

const [, , part = 'defaults'] = process.argv
/** The tests mostly wait for commits, so several run side by side. */
const LANES = part === 'spark' ? 1 : 4

const client = part === 'spark' ? 'pytest with Spark' : 'pytest and go test, with nine clients'
print({ client, version: part === 'spark' ? sparkVersion : kafkaVersion })
const top = mkdtempSync(join(tmpdir(), 'ottla-running-apps-'))
process.on('exit', () => rmSync(top, { recursive: true }))
await run('tar', ['-xzf', await pack(top), '-C', top])
chmodSync(join(top, 'package/dist/main.js'), 0o755)
symlinkSync('package/dist/main.js', join(top, 'ottla'))
const own = (name: string) => join(import.meta.dirname, name)
const example = (name: string) => join(compatFolder, '../examples', name)
cpSync(example('pytest'), join(top, 'pytest'), { recursive: true })
cpSync(own('test_isolation.py'), join(top, 'pytest/test_isolation.py'))

/** Returns a check that runs a test runner. On a failure, its output has the seed of the order. */
function testRun(
  title: string,
  [program = '', ...words]: string[],
  passed: RegExp,
  cell: object = {},
) {
  const folder = program === 'go' ? example('go-test') : join(top, 'pytest')
  const environment = { PATH: `${top}:${process.env['PATH']}`, CELL: JSON.stringify(cell) }
  return () =>
    check('groups', title, async () => {
      const options = { folder, environment, isGroup: true }
      const { stdout, stderr } = await new Command(program, words, options).finish(400_000)
      match(`${stdout}${stderr}`, passed, `${stdout}${stderr}`)
      doesNotMatch(stderr, /OttlaWarning/)
    })
}

const pytest = [pytestPython(), '-m', 'pytest', '-s', '--tb=short']
const goTest = ['go', 'test', '-count=1', '-shuffle=on']
const THREE = /= 3 passed(, \d+ warnings?)? in/
const examples = [
  testRun('the example for Go', goTest, /^ok\s+billing/m),
  testRun('one test of the example for Go', [...goTest, '-run=NotBilled'], /^ok\s+billing\s+\S+$/m),
  testRun('the example for pytest', [...pytest, 'test_billing.py'], THREE),
  testRun('the example for pytest, with two workers', [...pytest, '-n2', 'test_billing.py'], THREE),
  testRun(
    'one test of the example for pytest',
    [...pytest, 'test_billing.py::test_an_order_is_billed'],
    /= 1 passed(, \d+ warnings?)? in/,
  ),
]
const cells = cellsOf(part).map((cell) => {
  const workers = cell.column === 'parallel workers' ? ['-n2'] : []
  // The wrong application must have failed in the test that is meant to find it.
  const passed = /= \d passed(, \d deselected)?, 1 xfailed(, \d+ warnings?)? in/
  const words = [...pytest, ...workers, '-k', TESTS[cell.column], 'test_isolation.py']
  return testRun(`${cell.row}: ${cell.column}`, words, passed, cell)
})
const checks = [...cells, ...(part === 'defaults' ? examples : [])].values()
await Promise.all(
  Array.from({ length: LANES }, async () => {
    for (const next of checks) await next()
  }),
)

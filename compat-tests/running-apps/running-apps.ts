// Runs the guides as a table, on the packed package: each client in each situation, with shuffled
// tests on a service that keeps running. The argument is `defaults` for the first column and the
// examples for pytest and Go, `table` for the other columns, or `spark` for the row of Spark.
import { doesNotMatch, match, ok } from 'node:assert/strict'
import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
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
  folder = program === 'go' ? example('go-test') : join(top, 'pytest'),
) {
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

/** Returns a check that the guide's test for no record fails, once an example has got a bug. */
function twin(bug: string, source: string, failure: RegExp, ...edits: [string, string][]) {
  const isGo = source.endsWith('.go')
  const folder = mkdtempSync(join(top, 'twin-'))
  cpSync(example(isGo ? 'go-test' : 'pytest'), folder, { recursive: true })
  let code = readFileSync(join(folder, source), 'utf8')
  for (const [right, wrong] of edits) {
    ok(code.includes(right), right)
    code = code.replace(right, wrong)
  }
  writeFileSync(join(folder, source), code)
  const words = isGo ? [...goTest, '-run=NotBilled'] : [...pytest, '-k', 'not_billed']
  return testRun(`no record: ${source} fails with ${bug}`, words, failure, {}, folder)
}

const REJECTS = 'producer.send("rejected", record.value)'
const LATER = '__import__("threading").Timer(0.3, producer.send, ["invoices", b"gift"]).start()'
const SLEEPS: [string, string] = ['brokers =', '__import__("time").sleep(4)\nbrokers =']
const BILLED = /E +AssertionError: assert \[\{.*= 1 failed/s
const BILLS: [string, string] = ['"rejected"', '"invoices"']
const TIME: [string, string] = ['"strings"', '"strings"; "time"']
const HANDLES = 'if err := client.ProduceSync'
const GO_LATER = `time.AfterFunc(3e8, func() { client.Produce(ctx, answerTo(record.Value), nil) })
  continue; ${HANDLES}`
const GOT = /FAIL: TestAnEmptyOrderIsNotBilled.*got \[\{/s
examples.push(
  twin('a send that is not awaited', 'billing.py', BILLED, [REJECTS, LATER]),
  twin('a crash', 'billing.py', /no consumer fetches.*= 1 failed/s, [REJECTS, 'order["giver"]']),
  twin('a slow start', 'billing.py', BILLED, BILLS, SLEEPS),
  twin('a send that is not awaited', 'billing.go', GOT, BILLS, TIME, [HANDLES, GO_LATER]),
  twin('a crash', 'billing.go', /group billing has gone/, [HANDLES, `return nil; ${HANDLES}`]),
  twin('a slow start', 'billing.go', GOT, BILLS, TIME, ['seeds :=', 'time.Sleep(4e9); seeds :=']),
)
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

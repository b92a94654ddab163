// Runs shuffled tests on services that keep running, and the examples for pytest and Go, on the
// packed package.
import { doesNotMatch, match } from 'node:assert/strict'
import { chmodSync, cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pack } from '../../test/package/pack.ts'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import {
  clientJars,
  compatFolder,
  goProgram,
  kafkaVersion,
  SHORT_LIVED_JVM,
} from '../runner/toolchains.ts'
import { pytestPython } from './toolchain.ts'

/** The tests mostly wait for commits, so several run side by side. */
const LANES = 3

print({ client: 'pytest and go test, with eight clients', version: kafkaVersion })
const top = mkdtempSync(join(tmpdir(), 'ottla-running-apps-'))
process.on('exit', () => rmSync(top, { recursive: true }))
await run('tar', ['-xzf', await pack(top), '-C', top])
chmodSync(join(top, 'package/dist/main.js'), 0o755)
symlinkSync('package/dist/main.js', join(top, 'ottla'))
const own = (name: string) => join(import.meta.dirname, name)
const example = (name: string) => join(compatFolder, '../examples', name)
cpSync(example('pytest'), join(top, 'pytest'), { recursive: true })
cpSync(own('test_isolation.py'), join(top, 'pytest/test_isolation.py'))

const [python, go] = [pytestPython(), goProgram('billing')]
const java = [
  'java',
  ...SHORT_LIVED_JVM,
  '-cp',
  join(clientJars(kafkaVersion), '*'),
  own('Billing.java'),
]
const SERVICES = {
  kafkajs: [process.execPath, own('billing.js')],
  'kafka-python': [python, own('billing.py'), 'kafka-python'],
  'kafka-python in a group': [python, own('billing.py'), 'kafka-python', 'billing'],
  aiokafka: [python, own('billing.py'), 'aiokafka'],
  'aiokafka in a group': [python, own('billing.py'), 'aiokafka', 'billing'],
  'confluent-kafka': [python, own('billing.py'), 'confluent-kafka', 'billing'],
  'franz-go': [go, 'franz-go'],
  'franz-go in a group': [go, 'franz-go', 'billing'],
  sarama: [go, 'sarama'],
  'sarama in a group': [go, 'sarama', 'billing'],
  'kafka-go in a group': [go, 'kafka-go', 'billing'],
  Java: java,
  'Java with transactions': [...java, 'billing'],
}

/** Returns a check that runs a test runner. On a failure, its output has the seed of the order. */
function testRun(
  title: string,
  [program = '', ...words]: string[],
  passed: RegExp,
  service: string[] = [],
) {
  const folder = program === 'go' ? example('go-test') : join(top, 'pytest')
  const environment = { PATH: `${top}:${process.env['PATH']}`, SERVICE: JSON.stringify(service) }
  return () =>
    check('groups', title, async () => {
      const options = { folder, environment, isGroup: true }
      const { stdout, stderr } = await new Command(program, words, options).finish(240_000)
      match(`${stdout}${stderr}`, passed, `${stdout}${stderr}`)
      doesNotMatch(stderr, /OttlaWarning/)
    })
}

const pytest = [python, '-m', 'pytest', '-s', '--tb=short']
const goTest = ['go', 'test', '-count=1', '-shuffle=on']
const THREE = /= 3 passed(, \d+ warnings?)? in/
const checks = [
  ...Object.entries(SERVICES).map(([name, service]) =>
    testRun(`three shuffled tests on ${name}`, [...pytest, 'test_isolation.py'], THREE, service),
  ),
  testRun('the example for Go', goTest, /^ok\s+billing/m),
  testRun('one test of the example for Go', [...goTest, '-run=Rejected'], /^ok\s+billing\s+\S+$/m),
  testRun('the example for pytest', [...pytest, 'test_billing.py'], THREE),
  testRun('the example for pytest, with two workers', [...pytest, '-n2', 'test_billing.py'], THREE),
  testRun(
    'one test of the example for pytest',
    [...pytest, 'test_billing.py::test_an_order_is_billed'],
    /= 1 passed(, \d+ warnings?)? in/,
  ),
].values()
await Promise.all(
  Array.from({ length: LANES }, async () => {
    for (const next of checks) await next()
  }),
)

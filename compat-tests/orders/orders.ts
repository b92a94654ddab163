// Installs the packed package into a copy of examples/orders, as its README says, and runs it.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { check, print } from '../runner/check.ts'
import { installedExample } from '../runner/installed-example.ts'

interface Report {
  readonly testResults: readonly {
    readonly assertionResults: readonly {
      readonly fullName: string
      readonly status: string
      readonly duration: number
      readonly failureMessages: readonly string[]
    }[]
  }[]
}

const { inFolder, jsonIn } = await installedExample('orders')
print({
  client: 'examples/orders on kafkajs',
  version: jsonIn('node_modules/kafkajs/package.json').version,
})

const reporters = ['--reporter=default', '--reporter=json', '--outputFile=report.json']
const tested = spawnSync('npm', ['test', '--', ...reporters], inFolder)
process.stderr.write(tested.stdout + tested.stderr)
const report: Report = jsonIn('report.json')
const results = report.testResults.flatMap(({ assertionResults }) => assertionResults)
for (const { fullName: test, status, duration, failureMessages } of results) {
  const outcome = { passed: status === 'passed', milliseconds: Math.round(duration) }
  print({ area: 'groups', test, ...outcome, message: failureMessages.join('\n') })
}

await check('groups', 'npm test ends without errors', async () => {
  ok(results.length > 0)
  equal(tested.status, 0)
})

await check('groups', 'npm start prints a mail for each order', async () => {
  const output = execFileSync('npm', ['start', '--silent'], { ...inFolder, timeout: 60_000 })
  deepEqual(output.trim().split('\n'), [
    'alice: Order 1 is on its way.',
    'bob: Order 2 could not be paid.',
    'carol: Order 3 is sold out.',
  ])
})

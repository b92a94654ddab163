// Runs the manual's recipes for Node on applications with bugs, where they must fail. Those for
// pytest, Go and Spring have their twins in the suites running-apps and spring of compat-tests.
import { mkdirSync, readFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { expect, it } from 'vitest'
import { Project, TIMEOUT_MS } from '../package/project.ts'
import { codeBlocks, readPage } from './markdown.ts'

function blocksOf(page: string, sign: RegExp): string[] {
  const blocks = codeBlocks(readPage(`docs/${page}.md`)).map(({ lines }) => lines.join('\n'))
  return blocks.filter((code) => sign.test(code))
}

const [ownBroker = '', sharedBroker = ''] = blocksOf('testing', /^test\(/m)
const [hooks, ...noRecord] = blocksOf('guides/isolating-tests', /^(beforeAll|test)\(/m)
const IMPORTS = `import { matchers } from 'ottla/matchers'
  import { startBilling } from './billing.mjs'
  expect.extend(matchers)`
const RECIPES = [
  ownBroker,
  sharedBroker,
  ...noRecord.map((test) => [IMPORTS, hooks, test].join('\n')),
]

const application = (handler: string, start = 'await start()') => `
  import { Kafka } from 'kafkajs'
  export async function startBilling(brokers) {
    const kafka = new Kafka({ brokers, logLevel: 0, connectionTimeout: 30_000 })
    const [consumer, producer] = [kafka.consumer({ groupId: 'billing' }), kafka.producer()]
    const bill = (value) => producer.send({ topic: 'invoices', messages: [{ value }] })
    const start = async () => {
      await producer.connect()
      await consumer.subscribe({ topic: 'orders' })
      await consumer.run({ async eachMessage({ message: { value } }) { ${handler} } })
    }
    ${start}
    return () => consumer.disconnect().then(() => producer.disconnect())
  }`

const [PASSES, MISSING, BILLED] = [/^$/, /0 of 1 records/, /to deeply equal \[\]|has such a record/]
/** Each application, and how the two recipes that expect a record and the two others must end. */
const TWINS = {
  right: [application(`if (!value.includes('isGift')) await bill(value)`), PASSES, PASSES],
  unawaited: [application('setTimeout(bill, 300, value)'), PASSES, BILLED],
  crash: [application('value.giver.name'), MISSING, /group billing has gone without finishing/],
  'slow-start': [application('await bill(value)', 'setTimeout(start, 3_000)'), PASSES, BILLED],
} as const

const project = new Project([], ['kafkajs', 'vitest'])

it('each recipe fails on just the bugs that it is for', { timeout: 2 * TIMEOUT_MS }, async () => {
  expect([blocksOf('testing', /^test\(/m).length, noRecord.length]).toEqual([2, 2])
  const expected: Record<string, unknown> = {}
  for (const [name, [code, withRecord, withNone]] of Object.entries(TWINS)) {
    mkdirSync(project.path(name))
    project.write(`${name}/billing.mjs`, code)
    for (const [index, recipe] of RECIPES.entries()) {
      project.write(`${name}/${index}.test.mjs`, recipe)
      expected[`${name}/${index}.test.mjs`] = expect.stringMatching(
        index < 2 ? withRecord : withNone,
      )
    }
  }
  const options = '--globals --testTimeout 60000 --maxWorkers 4 --reporter json --outputFile out'
  const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', ...options.split(' ')]
  const { code } = await project.start('run', '--admin-port', '0', '--', ...vitest).end()
  const { testResults } = JSON.parse(readFileSync(project.path('out'), 'utf8'))
  const failures = testResults.map(({ name, message, assertionResults: [test] }) => [
    `${basename(dirname(name))}/${basename(name)}`,
    test?.status === 'passed' ? message : `${test?.status}: ${message}${test?.failureMessages}`,
  ])
  expect([code, Object.fromEntries(failures)]).toEqual([1, expected])
})

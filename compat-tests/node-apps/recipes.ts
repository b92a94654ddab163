// Runs each recipe for tests in Node with three clients, and its twins, which must fail.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readPage } from '../../test/docs/markdown.ts'
import { stepsOf } from '../../test/docs/steps.ts'
import { check, print } from '../runner/check.ts'
import { jestFor, ottlaRun, project, runTests, vitest } from './project.ts'
import { confluentVersion } from './toolchain.ts'

const APPS = ['kafkajs', 'confluent', 'platformatic', 'platformatic-commits']
const NO_INVOICE = /no record|0 of 1/
const INVOICE = /to deeply equal \[\]|toEqual/
const UNFINISHED = /has not finished.*group billing/s

/** The tests of `project/recipes.test.cjs` that must fail, and why. All others must pass. */
const TWINS: Readonly<Record<string, RegExp>> = {
  'toReceiveRecord, if it bills nothing: tea': NO_INVOICE,
  'toReceiveRecord, if it reads another topic: tea': /nothing shows that a record in orders/,
  'waitForRecords, if it bills nothing: tea': NO_INVOICE,
  'toHaveCaughtUp, if it hangs: tea': /group billing has not caught up/,
  'toHaveCaughtUp, if it throws: tea': /group billing has not caught up/,
  'waitForIdle, if it bills gifts: gift': INVOICE,
  'waitForIdle, if it bills gifts late: gift': INVOICE,
  'waitForIdle, if it hangs: gift': UNFINISHED,
  'waitForIdle, if it throws: gift': UNFINISHED,
  'quietMs, if it bills gifts late: gift': INVOICE,
  'not.toReceiveRecord, if it bills gifts: gift': /gift/,
  'not.toReceiveRecord, if it bills gifts late: gift': /gift/,
  'not.toReceiveRecord, if it hangs: gift': UNFINISHED,
  'clearRecords, if it bills only tea: rum': NO_INVOICE,
  'reset, if it bills only tea: rum': NO_INVOICE,
}

/** These twins pass if the client commits on receipt, as docs/testing.md says. */
const UNSEEN_WITH_AUTOCOMMIT = [
  'toHaveCaughtUp, if it hangs: tea',
  'toHaveCaughtUp, if it throws: tea',
  'waitForIdle, if it bills gifts late: gift',
  'waitForIdle, if it hangs: gift',
  'not.toReceiveRecord, if it bills gifts late: gift',
  'not.toReceiveRecord, if it hangs: gift',
]

print({ client: "kafkajs, Platformatic's client, Confluent's client", version: confluentVersion })

/** Returns a new folder of the project, where the runners find no global setup. */
function folderFor(name: string): string {
  const folder = join(project, name)
  mkdirSync(folder)
  writeFileSync(join(folder, 'package.json'), '{ "jest": { "transform": {} } }')
  writeFileSync(join(folder, 'vitest.config.mjs'), 'export default {}')
  return folder
}

const recipes = folderFor('recipes')
for (const file of ['apps.cjs', 'recipes.test.cjs']) {
  copyFileSync(join(project, file), join(recipes, file))
}
const LIMIT = '--testTimeout=30000'
const runsOf = (app: string) => ({
  Vitest: [...vitest, '--globals', LIMIT, '--hookTimeout=30000'],
  'Jest under ottla run': [...ottlaRun('--admin-port 0'), ...jestFor(app), LIMIT],
})

async function checkRecipes(app: string, how: string, words: string[]): Promise<void> {
  await check('groups', `${app}, ${how}: all twins run, and fail the command`, async () => {
    const { code, tests } = await runTests(words, app, recipes)
    for (const { fullName, status, failureMessages } of tests) {
      const isUnseen = app === 'platformatic' && UNSEEN_WITH_AUTOCOMMIT.includes(fullName)
      const reason = isUnseen ? undefined : TWINS[fullName]
      const message = failureMessages.join('\n')
      await check(
        'groups',
        `${app}, ${how}: ${fullName} ${reason ? 'fails' : 'passes'}`,
        async () => {
          equal(status, reason ? 'failed' : 'passed', message || `it has ${status}`)
          if (reason) match(message, reason)
        },
      )
    }
    const isMissing = (twin: string) => !tests.some(({ fullName }) => fullName === twin)
    deepEqual(Object.keys(TWINS).filter(isMissing), [])
    equal(code, 1)
  })
}

const planted = folderFor('planted')
for (const file of ['apps.cjs', 'planted.test.cjs']) {
  copyFileSync(join(project, file), join(planted, file))
}

/** With a commit on receipt, no request shows that these handlers still work. */
const UNSEEN_PLANTED = /if it (bills after (3\.5|8|20) s|hangs|shuts down)/

async function checkPlanted(app: string): Promise<void> {
  await check('groups', `${app}: a slow, stuck or crashing handler fails its test`, async () => {
    const words = [...vitest, '--globals', '--testTimeout=90000', '--hookTimeout=60000']
    const { tests } = await runTests([...words, '--maxConcurrency=11'], app, planted)
    equal(tests.length, 22)
    const wrong = tests.flatMap(({ fullName, status, failureMessages: [message = ''] }) => {
      const isUnseen = app === 'platformatic' && UNSEEN_PLANTED.test(fullName)
      const isAsExpected =
        isUnseen || fullName.endsWith('is right')
          ? status === 'passed'
          : [UNFINISHED, INVOICE, /has such a record/].some((it) => it.test(message))
      return isAsExpected ? [] : `${fullName} has ${status}: ${message}`
    })
    deepEqual(wrong, [])
  })
}

const steps = stepsOf(readPage('docs/testing.md'), () => [])
function fileOfPage(name: string): string {
  const step = steps.find((it) => 'file' in it && it.file === name)
  ok(step && 'file' in step, `docs/testing.md has no ${name}`)
  return step.content
}

/** Runs the two tests of docs/testing.md on one of its applications, and on one that sends nothing. */
async function checkPage(app: string, file: string): Promise<void> {
  const folder = folderFor(`page-${app}`)
  for (const test of ['billing.test.mjs', 'shared.test.mjs']) {
    writeFileSync(join(folder, test), fileOfPage(test))
  }
  const right = fileOfPage(file)
  const twin = right.replace('producer.send(', 'Promise.resolve(')
  for (const [source, verdict] of [
    [right, 'passed'],
    [twin, 'failed'],
  ] as const) {
    await check('groups', `the tests of docs/testing.md with ${file} have ${verdict}`, async () => {
      notEqual(twin, right)
      writeFileSync(join(folder, 'billing.mjs'), source)
      const words = [...ottlaRun('--admin-port 0'), ...vitest, LIMIT]
      const { tests } = await runTests(words, app, folder)
      const messages = tests.flatMap(({ failureMessages }) => failureMessages)
      deepEqual(
        tests.map(({ status }) => status),
        [verdict, verdict],
        messages.join('\n'),
      )
      for (const message of messages) match(message, /invoices/)
    })
  }
}

// The tests mostly wait, so they run side by side.
await Promise.all(APPS.map(checkPlanted))
await Promise.all(
  APPS.flatMap((app) =>
    Object.entries(runsOf(app)).map(([how, words]) => checkRecipes(app, how, words)),
  ),
)
await Promise.all([
  checkPage('kafkajs', 'billing.mjs'),
  checkPage('confluent', 'billing-confluent.mjs'),
  checkPage('platformatic', 'billing-platformatic.mjs'),
])

// Runs the patterns of docs/testing.md with stock applications, on the packed package.
import { equal, ok } from 'node:assert/strict'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readPage, section } from '../../test/docs/markdown.ts'
import { stepsOf, USUAL_ADDRESS } from '../../test/docs/steps.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { jestFor, ottlaRun, project, runTests, vitest } from './project.ts'
import { confluentVersion, nestVersion } from './toolchain.ts'

print({
  client: `kafkajs, NestJS ${nestVersion}, Platformatic's client, Confluent's client`,
  version: confluentVersion,
})

// With one file, Jest runs the tests in the process of the global setup.
const runsOf = (app: string) => ({
  'Vitest, own broker': [...vitest, 'own.vitest'],
  'Vitest, global setup': [...vitest, 'shared.vitest'],
  'Jest, own broker': [...jestFor(app), 'own.jest'],
  'Jest, global setup': [...jestFor(app), 'shared.jest'],
  'Vitest under ottla run': [
    ...ottlaRun('--dev --admin-port 0 --topic orders --topic invoices'),
    ...[...vitest, 'shared.vitest'],
  ],
})

/** Runs a test runner, and prints each of its tests as a check. */
async function checkTests(title: string, words: string[], app: string, folder = project) {
  await check('groups', `${title} ends without an error or a warning`, async () => {
    const { code, stderr, tests } = await runTests(words, app, folder)
    for (const { fullName, status, failureMessages } of tests) {
      const outcome = { passed: status === 'passed', message: failureMessages.join('\n') }
      print({ area: 'groups', test: `${title}: ${fullName}`, ...outcome })
    }
    equal(code, 0)
    equal(/OttlaWarning.*/.exec(stderr)?.[0], undefined)
  })
}

// The tests mostly wait for heartbeats and commits, so the applications run side by side.
await Promise.all(
  ['kafkajs', 'nestjs', 'confluent', 'platformatic-commits'].map(async (app) => {
    for (const [how, words] of Object.entries(runsOf(app))) {
      await checkTests(`${app}, ${how}`, words, app)
    }
  }),
)

const example = join(project, 'example')
const filter = (path: string) => !path.endsWith('node_modules')
cpSync(join(compatFolder, '../examples/nestjs'), example, { recursive: true, filter })
await checkTests('the NestJS example', vitest, 'nestjs', example)

for (const client of ["Confluent's client", "Platformatic's client"]) {
  await check('groups', `${client} works as docs/clients.md shows it`, async () => {
    const [source, start] = stepsOf(section(readPage('docs/clients.md'), `Node with ${client}`))
    ok(source && 'file' in source && start && 'command' in start)
    const content = source.content.replace(`'${USUAL_ADDRESS}'`, 'process.env.KAFKA_BROKERS')
    ok(!content.includes(USUAL_ADDRESS))
    writeFileSync(join(project, source.file), content)
    const words = [...ottlaRun('--topic greetings'), source.file]
    equal((await run(process.execPath, words, { folder: project })).stdout.toString(), start.output)
  })
}

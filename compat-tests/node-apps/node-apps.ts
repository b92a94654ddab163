// Runs the patterns of docs/testing.md with stock applications, on the packed package.
import { equal, ok } from 'node:assert/strict'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readPage, section } from '../../test/docs/markdown.ts'
import { stepsOf, USUAL_ADDRESS } from '../../test/docs/steps.ts'
import { pack } from '../../test/package/pack.ts'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { confluentVersion, nestVersion, nodeAppModules } from './toolchain.ts'

const RUN_MS = 480_000

print({ client: `kafkajs, NestJS ${nestVersion}, Confluent's client`, version: confluentVersion })
const top = mkdtempSync(join(tmpdir(), 'ottla-node-apps-'))
process.on('exit', () => rmSync(top, { recursive: true }))
const [modules, project] = [nodeAppModules(), join(top, 'project')]
const installed = join(project, 'node_modules/ottla')
symlinkSync(modules, join(top, 'node_modules'))
mkdirSync(installed, { recursive: true })
await run('tar', ['-xzf', await pack(top), '--strip-components=1', '-C', installed])
cpSync(join(import.meta.dirname, 'project'), project, { recursive: true })
writeFileSync(join(project, 'package.json'), '{}')

const vitest = [join(modules, 'vitest/vitest.mjs'), 'run', '--reporter=default', '--reporter=json']
// With one file, Jest runs the tests in the process of the global setup.
const jest = [join(modules, 'jest/bin/jest.js'), '--json']
const ottlaRun = (options: string) => [
  ...[join(installed, 'dist/main.js'), 'run', ...options.split(' '), '--', process.execPath],
]
const RUNS = {
  'Vitest, own broker': [...vitest, 'own.vitest'],
  'Vitest, global setup': [...vitest, 'shared.vitest'],
  'Jest, own broker': [...jest, 'own.jest'],
  'Jest, global setup': [...jest, 'shared.jest'],
  'Vitest under ottla run': [
    ...ottlaRun('--dev --admin-port 0 --topic orders --topic invoices'),
    ...[...vitest, 'shared.vitest'],
  ],
}

/** Runs a test runner, and prints each of its tests as a check. */
async function runTests(title: string, words: string[], app: string, folder = project) {
  await check('groups', `${title} ends without an error or a warning`, async () => {
    const report = join(top, `${title}.json`)
    const options = { folder, environment: { APP: app }, isGroup: true }
    const command = new Command(process.execPath, [...words, `--outputFile=${report}`], options)
    const { code, stderr } = await command.finish(RUN_MS)
    if (code !== 0) process.stderr.write(stderr)
    for (const file of JSON.parse(readFileSync(report, 'utf8')).testResults) {
      for (const { fullName, status, failureMessages } of file.assertionResults) {
        const outcome = { passed: status === 'passed', message: failureMessages.join('\n') }
        print({ area: 'groups', test: `${title}: ${fullName}`, ...outcome })
      }
    }
    equal(code, 0)
    equal(/OttlaWarning.*/.exec(stderr)?.[0], undefined)
  })
}

// The tests mostly wait for heartbeats and commits, so the applications run side by side.
await Promise.all(
  ['kafkajs', 'nestjs', 'confluent'].map(async (app) => {
    for (const [how, words] of Object.entries(RUNS)) await runTests(`${app}, ${how}`, words, app)
  }),
)

const example = join(project, 'example')
const filter = (path: string) => !path.endsWith('node_modules')
cpSync(join(compatFolder, '../examples/nestjs'), example, { recursive: true, filter })
await runTests('the NestJS example', vitest, 'nestjs', example)

await check('groups', "Confluent's client works as docs/clients.md shows it", async () => {
  const [source, start] = stepsOf(
    section(readPage('docs/clients.md'), "Node with Confluent's client"),
  )
  ok(source && 'file' in source && start && 'command' in start)
  const content = source.content.replace(`'${USUAL_ADDRESS}'`, 'process.env.KAFKA_BROKERS')
  ok(!content.includes(USUAL_ADDRESS))
  writeFileSync(join(project, source.file), content)
  const words = [...ottlaRun('--topic greetings'), source.file]
  equal((await run(process.execPath, words, { folder: project })).stdout.toString(), start.output)
})

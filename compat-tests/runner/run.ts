import '../../test/instance-list.ts'
import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildIfOutdated } from '../../scripts/entries/prepare.js'
import { isSecured, nodeCount } from '../servers/nodes.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { target } from '../servers/server.ts'
import { changedSince, headCommit, root } from './checkout.ts'
import { readChoice, refuse } from './choice.ts'
import { RESULT_FILES, record, type SuiteResult } from './results.ts'
import { failure, runSuite } from './run-suite.ts'
import { inLanes } from './schedule.ts'
import type { Program, Suite } from './suite.ts'
import { ToolchainMissing, toolsFolder } from './toolchains.ts'

const say = (line: string) => process.stdout.write(`${line}\n`)

const SHOWN_LINES = 20

function report({ suite, client, version, seconds, tests, brokerLog = '' }: SuiteResult): void {
  const failed = tests.filter((test) => !test.passed)
  const counts = `${tests.length - failed.length} passed, ${failed.length} failed`
  say(`${suite.padEnd(14)} ${`${client} ${version}`.padEnd(34)} ${counts}, ${seconds} s`)
  for (const { area, test, message } of failed) {
    say(`  ${area}: ${test}`)
    // Node and Java print the reason first, Python last.
    const lines = (message ?? '').trimEnd().split('\n')
    const half = SHOWN_LINES / 2
    const shown =
      lines.length <= SHOWN_LINES ? lines : [...lines.slice(0, half), '...', ...lines.slice(-half)]
    for (const line of shown) say(`    ${line.slice(0, 300)}`)
  }
  if (failed.length === 0 || brokerLog.trim() === '') return
  say('  the last words of its broker')
  for (const line of brokerLog.trimEnd().split('\n').slice(-SHOWN_LINES)) {
    say(`    ${line.slice(0, 300)}`)
  }
}

const { flags, chosen } = readChoice(process.argv.slice(2))
if (flags.list) {
  for (const { name, what } of chosen) say(`${name.padEnd(22)} ${what}`)
  process.exit(0)
}
if (chosen.length === 0) {
  say(`no suite ${flags.own ? 'owns' : 'guards'} a file that has changed`)
  process.exit(0)
}

const isUsualBroker = target() === 'ottla' && nodeCount() === 1 && !isSecured()
const isOwnBuild = process.env['OTTLA_MAIN'] === undefined

/** True if OTTLA_MAIN is in a copy of this checkout's build, as it is under `.ci/run`. */
function isSameBuild(): boolean {
  buildIfOutdated(root)
  const folders = [dirname(ottlaMain), join(root, 'dist')]
  return spawnSync('diff', ['-rq', '-x', '.compile-cache', ...folders]).status === 0
}

/** A recorded result names its commit, so nothing else may have run. */
function commitToRecord(): string {
  if (!isUsualBroker || !(isOwnBuild || isSameBuild())) {
    refuse('--record does not go with KAFKA, NODES, SECURED or another build in OTTLA_MAIN')
  }
  const changed = (changedSince('HEAD') ?? []).filter(
    (path) => !RESULT_FILES.some((own) => own === path),
  )
  if (changed.length > 0) refuse(`--record needs these files committed: ${changed.join(', ')}`)
  return headCommit()
}

const commit = flags.record ? commitToRecord() : undefined
const results: SuiteResult[] = []
let skipped = 0

function finished(result: SuiteResult): void {
  report(result)
  results.push(result)
  if (commit !== undefined) record(result, commit)
}

/** A suite that cannot be started does not prevent the others from running. */
function notStarted({ name, what }: Suite, error: unknown): void {
  if (error instanceof ToolchainMissing && !flags.strict) {
    say(`${name.padEnd(14)} not run: ${error.message}`)
    skipped++
    return
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
  finished({ suite: name, client: what, version: '', seconds: 0, tests: [failure(message)] })
}

if (isOwnBuild && !flags.prepare) buildIfOutdated(root)
mkdirSync(toolsFolder, { recursive: true })
// All installations come first: they block this process, which has to serve running suites.
const programs = new Map<Suite, Program>()
for (const suite of chosen) {
  try {
    programs.set(suite, suite.prepare())
  } catch (error) {
    notStarted(suite, error)
  }
}
if (flags.prepare) process.exit(results.length === 0 ? 0 : 1)

// A broker given by its address is shared, and clusters and Apache Kafka leave no processor free.
await inLanes([...programs.keys()], isUsualBroker && !flags.serial, (suite) =>
  runSuite(suite, programs.get(suite)!).then(finished, (error) => notStarted(suite, error)),
)
const tests = results.flatMap((result) => result.tests)
const failed = tests.filter((test) => !test.passed).length
say(`${tests.length - failed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
process.exit(failed === 0 && tests.length > 0 ? 0 : 1)

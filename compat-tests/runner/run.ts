import '../../test/instance-list.ts'
import { execSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { keepBuild } from '../../scripts/build-users.ts'
import { COMPATIBILITY_PAGE, compatibilityPage } from '../../scripts/compatibility-page.ts'
import { buildIfOutdated } from '../../scripts/entries/prepare.js'
import { isSecured, nodeCount } from '../servers/nodes.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { target } from '../servers/server.ts'
import {
  changedSince,
  codeHash,
  headCommit,
  isCode,
  root,
  whyDependenciesAreStale,
} from './checkout.ts'
import { readChoice, refuse } from './choice.ts'
import { hasPassedOn, readResults, record, type SuiteResult, type Tested } from './results.ts'
import { failure, runSuite } from './run-suite.ts'
import { fillCores } from './schedule.ts'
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
  const folders = [dirname(ottlaMain), join(root, 'dist')]
  return spawnSync('diff', ['-rq', '-x', '.compile-cache', ...folders]).status === 0
}

/** A copied source may keep an old time, so the times of files do not prove that dist/ has this code. */
function buildOnceFor(code: string): void {
  const file = join(root, 'node_modules/.cache/ottla-built-code')
  const stamp = () =>
    `${code} ${statSync(join(root, 'dist/package.json'), { throwIfNoEntry: false })?.mtimeMs}`
  if (!existsSync(file) || readFileSync(file, 'utf8') !== stamp()) {
    execSync('npm run build --silent', { cwd: root, stdio: 'inherit' })
  }
  buildIfOutdated(root)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, stamp())
}

const changedCode = () => (changedSince('HEAD') ?? []).filter(isCode)

/** A recorded result names its code, so nothing else may have run. */
function codeToRecord(): Tested {
  if (!isUsualBroker) refuse('--record does not go with KAFKA, NODES or SECURED')
  const changed = changedCode()
  if (changed.length > 0) refuse(`--record needs these files committed: ${changed.join(', ')}`)
  const problem = whyDependenciesAreStale()
  if (problem !== undefined) refuse(problem)
  const code = codeHash()
  buildOnceFor(code)
  if (!isOwnBuild && !isSameBuild()) refuse('--record does not go with another build in OTTLA_MAIN')
  const { OTTLA_IMAGE: image, OTTLA_IMAGE_COMMIT: commitOfImage } = process.env
  if (image !== undefined && !commitOfImage?.startsWith(headCommit())) {
    refuse(
      '--record takes OTTLA_IMAGE only if OTTLA_IMAGE_COMMIT is the commit that is checked out',
    )
  }
  return { commit: headCommit(), code }
}

const resumes = flags.resume || flags.tier !== undefined
const tested = (flags.record || resumes) && !flags.prepare ? codeToRecord() : undefined
/** The last try of each suite. */
const results = new Map<Suite, SuiteResult>()
let skipped = 0

function finished(suite: Suite, result: SuiteResult): void {
  report(result)
  results.set(suite, result)
  if (tested === undefined || suite.partOf !== undefined) return
  if (codeHash() !== tested.code || changedCode().length > 0) {
    refuse(`${suite.name} is not recorded, since the code has changed during the run`)
  }
  record(result, tested)
  writeFileSync(COMPATIBILITY_PAGE, compatibilityPage())
}

/** A suite that cannot be started does not prevent the others from running. */
function notStarted(suite: Suite, error: unknown): void {
  const { name, what } = suite
  if (error instanceof ToolchainMissing && !flags.strict) {
    say(`${name.padEnd(14)} not run: ${error.message}`)
    skipped++
    return
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
  finished(suite, { suite: name, client: what, version: '', seconds: 0, tests: [failure(message)] })
}

if (!flags.prepare) {
  buildIfOutdated(root)
  keepBuild(root)
}
const records = readResults()
const hasPassed = ({ name }: Suite) => resumes && tested && hasPassedOn(tested.code, records[name])
const passedBefore = chosen.filter(hasPassed)
if (passedBefore.length > 0) {
  say(`${passedBefore.length} of ${chosen.length} suites have already passed on this code`)
}

mkdirSync(toolsFolder, { recursive: true })
// All installations come first: they block this process, which has to serve running suites.
// A handler would wait for the last of them too, so signals have their default effect meanwhile.
const handlers = ['SIGINT', 'SIGTERM'].flatMap((signal) =>
  process.rawListeners(signal).map((handler) => [signal, handler as () => void] as const),
)
for (const [signal, handler] of handlers) process.off(signal, handler)
const programs = new Map<Suite, Program>()
for (const suite of chosen.filter((each) => !hasPassed(each))) {
  if (resumes) say(`preparing ${suite.name}`)
  try {
    programs.set(suite, suite.prepare())
  } catch (error) {
    notStarted(suite, error)
  }
}
for (const [signal, handler] of handlers) process.on(signal, handler)
if (flags.prepare) process.exit(results.size === 0 ? 0 : 1)

const runAll = (suites: readonly Suite[], cores: number) =>
  fillCores(suites, { cores, records }, (suite) =>
    runSuite(suite, programs.get(suite)!).then(
      (result) => finished(suite, result),
      (error) => notStarted(suite, error),
    ),
  )

// A broker given by its address is shared, and clusters and Apache Kafka leave no processor free.
await runAll([...programs.keys()], isUsualBroker && !flags.serial ? availableParallelism() : 0)
if (resumes) {
  const again = [...programs.keys()].filter((suite) =>
    results.get(suite)!.tests.some(({ passed }) => !passed),
  )
  if (again.length > 0)
    say(`a second try, one at a time: ${again.map(({ name }) => name).join(', ')}`)
  await runAll(again, 0)
}
const tests = [...results.values()].flatMap((result) => result.tests)
const failed = tests.filter((test) => !test.passed).length
const passed = passedBefore.reduce(
  (sum, { name }) => sum + records[name]!.passed,
  tests.length - failed,
)
say(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
process.exit(failed === 0 && passed > 0 ? 0 : 1)

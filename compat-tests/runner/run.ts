import { spawn } from 'node:child_process'
import { createWriteStream, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { accessEnvironment, isSecured, nodeCount } from '../servers/nodes.ts'
import { freePort } from '../servers/readiness.ts'
import { type Server, type Settings, startServer, target } from '../servers/server.ts'
import { type CheckResult, isLine } from './check.ts'
import { endGroup } from './command.ts'
import { keepResults, type SuiteResult } from './results.ts'
import { inLanes, listing, select } from './schedule.ts'
import { type Program, type Suite, suites } from './suites.ts'
import { SHORT_LIVED_JVM, ToolchainMissing, toolsFolder } from './toolchains.ts'

const say = (line: string) => process.stdout.write(`${line}\n`)

const USAGE = `usage: compat-tests/run [--all] [--quick] [--serial] [--prepare] [--record] [--list] [SUITE...]
  --all      also runs the slow parts and suites, except those that run only by name
  --quick    leaves out the slow parts of named suites too
  --serial   runs one suite at a time
  --prepare  only installs what the suites need, for runs without a network
  --record   writes the results into results.json and the table of README.md
  --list     shows the suites, and the code that each slow one guards`

function refuse(lines: readonly string[]): never {
  for (const line of lines) say(line)
  process.exit(2)
}

function readArguments() {
  const flag = { type: 'boolean', default: false } as const
  try {
    const options = {
      all: flag,
      quick: flag,
      serial: flag,
      prepare: flag,
      record: flag,
      list: flag,
    }
    return parseArgs({ options, allowPositionals: true })
  } catch {
    return refuse([USAGE])
  }
}

function chosen(names: readonly string[], all: boolean): readonly Suite[] {
  const unknown = names.filter((name) => !suites.some((suite) => suite.name === name))
  if (unknown.length > 0) refuse([`no suite is called ${unknown.join(', ')}`, ...listing(suites)])
  return select(suites, names, all)
}

const access = accessEnvironment()

function isQuick({ name, slowPart }: Suite): boolean {
  return slowPart !== undefined && (flags.quick || !(flags.all || names.includes(name)))
}

/** Ends and restarts the broker for a suite that has asked for it. */
async function fulfil(wish: string, server: Server | undefined): Promise<void> {
  if (server === undefined) throw new Error('a suite without a broker of ours asked for its end')
  if (wish === 'kill') await server.kill()
  else await server.stop()
  await server.start()
}

/**
 * Limit for all suites together. Those that exceed it are stopped, so that the others are still
 * reported.
 */
const allMs = 60 * 60_000
const started = performance.now()

async function runSuite(suite: Suite, program: Program): Promise<SuiteResult> {
  const start = performance.now()
  const registryPort = suite.schemaRegistry === true ? await freePort() : undefined
  const settings: Settings =
    registryPort === undefined ? {} : { 'ottla.schema.registry.port': String(registryPort) }
  const server = suite.ownBroker ? undefined : await startServer(settings)
  const logFile = createWriteStream(join(toolsFolder, `${suite.name}.log`))
  const child = spawn(program.command, program.parameters, {
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe'],
    env: {
      KAFKA_JVM_PERFORMANCE_OPTS: SHORT_LIVED_JVM.join(' '),
      ...process.env,
      COMPAT_QUICK: String(isQuick(suite)),
      ...program.environment,
      ...access,
      ...(server && { BOOTSTRAP: server.address }),
      ...(registryPort && { SCHEMA_REGISTRY_URL: `http://127.0.0.1:${registryPort}` }),
      ...(server?.kind === 'external' && { BROKER_IS_FOREIGN: '1' }),
    },
  })
  const tests: CheckResult[] = []
  let [client, version] = [suite.name, '']
  let trouble: string | undefined
  const killAll = () => endGroup(child.pid, 'SIGKILL')
  process.once('exit', killAll)
  // A program that a crashed suite leaves behind would hold its pipes open.
  child.once('exit', killAll)
  const limitMs = Math.max(1_000, Math.min(suite.limitMs, allMs - (start - started)))
  const limit = setTimeout(() => {
    trouble = `not finished within ${Math.round(limitMs / 1_000)} s`
    // Leaves the suite time to remove its brokers and their data.
    endGroup(child.pid, 'SIGTERM')
    setTimeout(killAll, 5_000).unref()
  }, limitMs)
  let complaints = ''
  child.stderr.on('data', (bytes: Buffer) => {
    logFile.write(bytes)
    complaints = (complaints + bytes).slice(-2_000)
  })
  // A suite that has ended does not read the response to its request.
  child.stdin.on('error', () => child.stdin.destroy())
  createInterface({ input: child.stdout }).on('line', (text) => {
    logFile.write(`${text}\n`)
    const line = parse(text)
    if (typeof line !== 'object' || line === null) return
    if ('broker' in line) {
      fulfil(String(line.broker), server).then(
        () => child.stdin.write('done\n'),
        (error: unknown) => {
          trouble = String(error)
          killAll()
        },
      )
    } else if (isLine(line)) {
      if ('client' in line) [client, version] = [line.client, line.version]
      else tests.push(line)
    }
  })
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  clearTimeout(limit)
  process.removeListener('exit', killAll)
  if (trouble === undefined && code !== 0 && tests.every((test) => test.passed)) {
    trouble = `ended with ${code}`
  }
  if (trouble === undefined && tests.length === 0) trouble = 'no test ran'
  if (trouble !== undefined) tests.push(failure(`${trouble}\n${complaints}`))
  const brokerLog = server?.log() ?? ''
  await server?.dispose()
  logFile.end()
  return { suite: suite.name, client, version, seconds: secondsSince(start), tests, brokerLog }
}

const wholeSuite = 'the suite comes to its end'

function failure(message: string): CheckResult {
  return { area: 'network', test: wholeSuite, passed: false, message }
}

function secondsSince(start: number): number {
  return Math.round((performance.now() - start) / 1_000)
}

function parse(text: string): unknown {
  if (!text.startsWith('{')) return undefined
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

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

const results: SuiteResult[] = []

function finished(result: SuiteResult): void {
  report(result)
  results.push(result)
}

/** A suite that cannot be started does not prevent the others from running. */
function notStarted({ name, what }: Suite, error: unknown): void {
  if (error instanceof ToolchainMissing) {
    say(`${name.padEnd(14)} not run: ${error.message}`)
    return
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
  finished({ suite: name, client: what, version: '', seconds: 0, tests: [failure(message)] })
}

const { values: flags, positionals: names } = readArguments()
if (flags.list) {
  for (const line of listing(suites)) say(line)
  process.exit(0)
}
mkdirSync(toolsFolder, { recursive: true })
// All installations come first: they block this process, which has to serve running suites.
const programs = new Map<Suite, Program>()
for (const suite of chosen(names, flags.all)) {
  try {
    programs.set(suite, suite.prepare())
  } catch (error) {
    notStarted(suite, error)
  }
}
if (flags.prepare) process.exit(results.length === 0 ? 0 : 1)

// A broker given by its address is shared, and clusters and Apache Kafka leave no processor free.
const mayOverlap = !flags.serial && target() === 'ottla' && nodeCount() === 1 && !isSecured()
await inLanes([...programs.keys()], mayOverlap, (suite) =>
  runSuite(suite, programs.get(suite)!).then(finished, (error) => notStarted(suite, error)),
)
const tests = results.flatMap((result) => result.tests)
const failed = tests.filter((test) => !test.passed).length
// The table contains only the suites of `--all` and those marked `isListed`, without suites that
// failed as a whole or ran only in part.
const listed = new Set(
  suites
    .filter((suite) => !isQuick(suite))
    .flatMap(({ name, onDemand, isListed = onDemand !== true }) => (isListed ? [name] : [])),
)
const kept = results.filter(
  ({ suite, tests }) => listed.has(suite) && !tests.some(({ test }) => test === wholeSuite),
)
if (flags.record && target() === 'ottla' && !isSecured()) keepResults(kept)
const leftOut = suites.filter((suite) => !chosen(names, flags.all).includes(suite))
if (names.length === 0) say(`left out as slow: ${leftOut.map(({ name }) => name).join(', ')}`)
say(`${tests.length - failed} passed, ${failed} failed`)
process.exit(failed === 0 && tests.length > 0 ? 0 : 1)

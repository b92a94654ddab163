/**
 * node bench/test-times.ts [--rounds 3] Measures how long ordinary tests take on Kafka and under
 * `ottla run`, and prints the table of docs/benchmarks.md. It needs a JDK, Maven and Python.
 * A round takes about two minutes.
 *
 * Each program in `CLIENTS` runs the `TESTS` in order, and prints the milliseconds of each. A test
 * creates a topic with two partitions and its own clients, and removes them again.
 */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { run } from '../compat-tests/runner/command.ts'
import {
  clientJars,
  kafkaJars,
  kafkaVersion,
  python,
  requireProgram,
  SHORT_LIVED_JVM,
} from '../compat-tests/runner/toolchains.ts'
import { startRealKafka } from '../compat-tests/servers/real-kafka.ts'
import { built } from '../test/unit/cli/process.ts'
import { temporaryFolder } from './measuring.ts'
import { spreadOf, spreadText, withDecimals } from './spread.ts'

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } })
assert.match(values.rounds, /^[1-9]\d*$/, '--rounds must be a positive integer')

const sources = fileURLToPath(new URL('./clients', import.meta.url))
const classes = temporaryFolder('test-times')
process.once('exit', () => rmSync(classes, { recursive: true, force: true }))
const classPath = `${classes}:${join(clientJars(kafkaVersion), '*')}`

const TESTS = ['round trip', 'transaction', 'rebalance']

/** The settings are those that docs/replace-kafka-in-ci.md recommends. */
const CLIENTS = [
  {
    name: 'kafkajs',
    command: [process.execPath, 'timed-tests.ts'],
    settings: ['heartbeatInterval=100', 'maxWaitTimeInMs=10'],
  },
  {
    name: 'librdkafka',
    command: [python(), 'timed_tests.py'],
    settings: ['heartbeat.interval.ms=100', 'fetch.wait.max.ms=10'],
  },
  {
    name: 'Java',
    command: [requireProgram('java'), ...SHORT_LIVED_JVM, '-cp', classPath, 'TimedTests'],
    settings: ['heartbeat.interval.ms=100', 'fetch.max.wait.ms=10', 'retry.backoff.ms=10'],
  },
]
const WITH_DEFAULTS = CLIENTS.map(({ command }) => command)
const WITH_SETTINGS = CLIENTS.map(({ command, settings }) => [...command, ...settings])

/** A measurement is the milliseconds of each of these rows. */
const ROWS = [
  ...CLIENTS.flatMap(({ name }) => TESTS.map((test) => `${name}: ${test}`)),
  "the suite, without the broker's start",
  "the suite, with the broker's start",
]

/** Runs commands one after another, and prints the milliseconds since its own start. */
const SUITE = `
  for (const [program, ...words] of JSON.parse(process.argv[1])) {
    require('node:child_process').execFileSync(program, words, { stdio: 'inherit' })
  }
  console.log(performance.now())`

/**
 * Returns the times of all rows but the last. `prefix` is a variable or a command that gives the
 * suite its broker. Only PATH is inherited, because other variables could configure Ottla or Node.
 */
async function runSuite(prefix: readonly string[], commands: string[][]): Promise<number[]> {
  const suite = [process.execPath, '-e', SUITE, JSON.stringify(commands)]
  const words = ['-i', `PATH=${process.env['PATH']}`, ...prefix, ...suite]
  const { stdout } = await run('env', words, { folder: sources, isGroup: true })
  const times = stdout.toString().trim().split('\n').map(Number)
  assert(times.length === ROWS.length - 1 && times.every(Number.isFinite), stdout.toString())
  return times
}

/** The first run counts with the start of Kafka, and warms it for the second. */
async function measureKafka(): Promise<number[]> {
  const startMs = performance.now()
  // These values are also the defaults of `ottla run`.
  const kafka = await startRealKafka({
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': '1',
  })
  try {
    const prefix = [`KAFKA_BROKERS=${kafka.address}`]
    await runSuite(prefix, WITH_DEFAULTS)
    const withStartMs = performance.now() - startMs
    return [...(await runSuite(prefix, WITH_DEFAULTS)), withStartMs]
  } finally {
    await kafka.dispose()
  }
}

async function measureOttla(flags: readonly string[], commands: string[][]): Promise<number[]> {
  const startMs = performance.now()
  const times = await runSuite([process.execPath, built, 'run', ...flags, '--'], commands)
  return [...times, performance.now() - startMs]
}

const columns = Object.entries({
  Kafka: measureKafka,
  '`ottla run`': () => measureOttla([], WITH_DEFAULTS),
  'with `--dev`': () => measureOttla(['--dev'], WITH_DEFAULTS),
  'and client settings': () => measureOttla(['--dev'], WITH_SETTINGS),
}).map(([title, measure]) => ({ title, measure, rounds: [] as number[][] }))

// The download of Kafka must not count as a part of its start.
kafkaJars()
const javaSource = join(sources, 'TimedTests.java')
await run(requireProgram('javac'), ['-d', classes, '-cp', classPath, javaSource])

for (let round = 1; round <= Number(values.rounds); round++) {
  for (const { title, measure, rounds } of round % 2 === 1 ? columns : columns.toReversed()) {
    const times = await measure()
    rounds.push(times)
    console.error(`round ${round}, ${title}: ${times.map(Math.round).join(' ')} ms`)
  }
}

const printRow = (...cells: string[]) => console.log(`| ${cells.join(' | ')} |`)
printRow('seconds', ...columns.map(({ title }) => title))
printRow('---', ...columns.map(() => '---:'))
for (const [at, row] of ROWS.entries()) {
  const spreads = columns.map(({ rounds }) => spreadOf(rounds.map((times) => times[at]! / 1_000)))
  printRow(row, ...spreads.map((spread) => spreadText(spread, withDecimals)))
}

/** Runs applications with a classic bug each, and their mended twins. See README.md. */
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import type * as Ottla from 'ottla'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { type Application, applications } from './applications.ts'
import { type Language, type Variant, Worker } from './workers.ts'

const ottla: typeof Ottla = createRequire(import.meta.url)(join(dirname(ottlaMain), 'index.js'))

const SEEDS_TO_CATCH = 3
/** What the guide gives to `--check-fail`. */
const ADVICE = [
  'unread-topic',
  'producer-per-record',
  'open-transaction',
  'mixed-subscriptions',
  'removed-version',
]
/** Tests mostly wait, so many fit on two cores. */
const AT_ONCE = 8
const THROUGH_THE_COMMAND = ['commit-one-short', 'AbortedRecords', 'two_partitioners']

const twinSeeds = Number(process.env['SEEDS'] ?? SEEDS_TO_CATCH)
assert(Number.isInteger(twinSeeds) && twinSeeds > 0, 'SEEDS must be a number above 0')
const named = process.argv.slice(2)
const chosen = applications.filter(({ name }) => named.length === 0 || named.includes(name))
assert(
  chosen.length >= named.length,
  `the applications are ${applications.map(({ name }) => name)}`,
)
const languages = new Set(chosen.map(({ language }) => language))
const workers = new Map<Language, Worker>([...languages].map((each) => [each, new Worker(each)]))

interface Run {
  /** Undefined for a run on a calm broker. */
  readonly seed: number | undefined
  readonly seconds: number
  readonly error: string | undefined
  readonly faults: readonly Ottla.Finding[]
  /** What chaos did. */
  readonly events: string
}

const lanes = { free: AT_ONCE, waiting: [] as (() => void)[] }

async function inLane<T>(work: () => Promise<T>): Promise<T> {
  if (--lanes.free < 0) await new Promise<void>((resolve) => lanes.waiting.push(resolve))
  return work().finally(() => {
    lanes.free++
    lanes.waiting.shift()?.()
  })
}

async function runOnce(application: Application, variant: Variant, seed?: number): Promise<Run> {
  const { language, name, topics, like } = application
  const broker = await ottla.startBroker({
    topics: topics.map((topic) => ({ name: topic, partitions: 3 })),
    dev: true,
    ...(seed !== undefined && {
      chaos: true,
      check: { fail: ADVICE },
      seed,
      ...(like && { like }),
    }),
  })
  try {
    const start = performance.now()
    const error = await workers.get(language)!.run(name, variant, broker.bootstrapServers)
    const seconds = (performance.now() - start) / 1_000
    const findings = seed === undefined ? [] : await broker.findings()
    const faults = findings.filter((finding) => finding.severity === 'fault' && !finding.isAllowed)
    return { seed, seconds, error, faults, events: broker.chaos()?.text ?? '' }
  } finally {
    await broker.close()
  }
}

function runAll(application: Application, variant: Variant, seeds: (number | undefined)[]) {
  return Promise.all(seeds.map((seed) => inLane(() => runOnce(application, variant, seed))))
}

const upTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1)
const say = (line: string) => process.stdout.write(`${line}\n`)

function failuresOf(runs: readonly Run[]): string[] {
  return runs.flatMap(({ seed, error, faults, events }) => {
    const reasons = [
      ...(error ? [error] : []),
      ...faults.map(({ kind, what }) => `${kind}: ${what}`),
    ]
    const run = seed === undefined ? 'calm' : `seed ${seed}`
    return reasons.length === 0 ? [] : [`${run}: ${reasons.join('\n')}\n${events}`]
  })
}

/** Returns what has caught the bug in this run, if that was for the right reason. */
function catcherOf({ caughtBy }: Application, { error = '', faults }: Run): string | undefined {
  const kind = faults.find((fault) => caughtBy.includes(fault.kind))?.kind
  const isOwnError = caughtBy.some((pattern) => pattern instanceof RegExp && pattern.test(error))
  return kind ?? (isOwnError ? 'its test' : undefined)
}

function meanSeconds(runs: readonly Run[]): number {
  return runs.reduce((sum, { seconds }) => sum + seconds, 0) / runs.length
}

function expectNoFailure(runs: readonly Run[]): () => Promise<void> {
  const failures = failuresOf(runs)
  return async () => assert(failures.length === 0, failures.join('\n'))
}

/** Returns the seeds that catch the bug, each with what has caught it. */
async function tryBuggy(application: Application): Promise<string[]> {
  const { name, area } = application
  const runs = await runAll(application, 'buggy', [undefined, ...upTo(SEEDS_TO_CATCH)])
  await check(area, `${name} passes on a calm broker`, expectNoFailure(runs.slice(0, 1)))
  for (const failure of failuresOf(runs)) say(`${name}, ${failure}`)
  return runs.slice(1).flatMap((run) => {
    const catcher = catcherOf(application, run)
    return catcher === undefined ? [] : [`seed ${run.seed} by ${catcher}`]
  })
}

/** Returns the twin's mean times. Calm runs are mixed with the others, so both meet the same load. */
async function tryMended(application: Application): Promise<{ calm: number; rough: number }> {
  const { name, area } = application
  const seeds = upTo(twinSeeds).flatMap((seed) => (seed <= 3 ? [undefined, seed] : [seed]))
  const runs = await runAll(application, 'mended', seeds)
  await check(area, `${name} passes when mended, calm and with each seed`, expectNoFailure(runs))
  return {
    calm: meanSeconds(runs.filter(({ seed }) => seed === undefined)),
    rough: meanSeconds(runs.filter(({ seed }) => seed !== undefined)),
  }
}

/** Runs an application as a user would, and returns the exit code with all that was printed. */
async function runCommand({ language, name, topics }: Application, variant: Variant) {
  const options = ['--dev', '--chaos', '--check', '--seed', '1']
  const given = topics.flatMap((topic) => ['-t', `${topic}:3`])
  const words = [
    ottlaMain,
    'run',
    ...options,
    ...given,
    '--',
    ...workers.get(language)!.commandLine,
  ]
  const command = new Command(process.execPath, words, { input: `0 ${name} ${variant}\n` })
  const { code, stdout, stderr } = await command.finish()
  return { code, printed: `${stdout}${stderr}` }
}

print({ client: 'applications with bugs in kafkajs, Java and Python', version: '' })
// The buggy ones come first, so that the clients' code is loaded when the twins are timed.
const catches = await Promise.all(chosen.map(tryBuggy))
const times = await Promise.all(chosen.map(tryMended))
const results = chosen.map(({ name }, at) => ({ name, catches: catches[at]!, ...times[at]! }))

for (const application of chosen.filter(({ name }) => THROUGH_THE_COMMAND.includes(name))) {
  await check(application.area, `ottla run fails ${application.name}, not its twin`, async () => {
    const buggy = await runCommand(application, 'buggy')
    say(buggy.printed)
    assert.notEqual(buggy.code, 0, buggy.printed)
    assert.match(buggy.printed, new RegExp(`^= 0 passed$[^]*${application.caughtBy[0]}`, 'm'))
    const mended = await runCommand(application, 'mended')
    assert.equal(mended.code, 0, mended.printed)
  })
}

const time = (calm: number, rough: number) =>
  `${calm.toFixed(1)} s calm, ${rough.toFixed(1)} s with the options`.padStart(38)
say(`${'application'.padEnd(20)}${'time of its twin'.padStart(38)}  caught with`)
for (const { name, catches, calm, rough } of results) {
  say(`${name.padEnd(20)}${time(calm, rough)}  ${catches.join(', ') || 'MISSED'}`)
}
const sum = (field: 'calm' | 'rough') => results.reduce((total, each) => total + each[field], 0)
const missed = results.filter(({ catches }) => catches.length === 0).map(({ name }) => name)
const caught = `${results.length - missed.length} of ${results.length} caught`
say(`${'all'.padEnd(20)}${time(sum('calm'), sum('rough'))}  ${caught}`)

await check('consume', 'each bug is caught within three seeds', async () => {
  assert(missed.length === 0, `missed: ${missed.join(', ')}`)
})
// This also ends the workers.
process.exit()

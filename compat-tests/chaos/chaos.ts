// Runs right programs of the stock clients, and the examples, under chaos. For each job of
// `jobs.ts`, a program creates the topics `in` and `out`, writes twelve numbers to the first, copies
// them to the second in a group, and prints `done`. CHAOS_SEEDS lists the seeds, and CHAOS_ONLY is a
// pattern for the names of the checks.
import { deepEqual, ok } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CHAOS_KINDS, type ChaosKind } from '../../src/config/chaos-kinds.ts'
import { type EmbeddedKafka, startBroker, startCluster } from '../../src/embed/index.ts'
import { COUNT, copyNumbers } from '../../test/unit/embed/chaos/copy-numbers.ts'
import { check, print } from '../runner/check.ts'
import { clientJars, compatFolder, goProgram, kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { inJava, inNode, inPython, JobProcess } from './jobs.ts'

const SEEDS = (process.env['CHAOS_SEEDS'] ?? '1,2,3').split(',').map(Number)
const ONLY = process.env['CHAOS_ONLY'] ?? ''
const LIMIT_MS = 40_000
/** The checks that run at once. Their clusters share one thread, and each has a deadline. */
const SIDE_BY_SIDE = 5

interface Copier {
  copy(kafka: EmbeddedKafka, mode: string): Promise<unknown>
  end(): void
}

function copierOf(program: JobProcess): Copier {
  return {
    copy: ({ bootstrapServers }, mode) =>
      new Promise((resolve, reject) =>
        program.start(bootstrapServers, mode, (word, rest) =>
          word === 'done' ? resolve(word) : reject(new Error(rest)),
        ),
      ),
    end: () => program.end(),
  }
}

const java = () => copierOf(inJava('Copier.java', clientJars(kafkaVersion)))
const python = (client: string) => copierOf(inPython('copier.py', client))
const go = (client: string) => copierOf(new JobProcess(goProgram('chaos', 'go/chaos'), [client]))
const platformatic = (client: string) => copierOf(inNode('copier.mjs', client))
const kafkajs = (): Copier => ({
  copy: ({ brokers }, mode) => copyNumbers(brokers, mode),
  end() {},
})

const CLIENTS: readonly [string, (client: string) => Copier, string][] = [
  // The slowest checks start first.
  ['kafka-go', go, 'auto manual'],
  ['kafkajs', kafkajs, 'auto manual pair transaction'],
  // With KIP-848, version 2.12.1 never joins again after UNKNOWN_MEMBER_ID.
  ['@platformatic/kafka', platformatic, 'auto manual'],
  ['Java', java, 'auto manual cooperative static kip-848 share transaction'],
  ['confluent-kafka', python, 'auto manual cooperative kip-848 transaction'],
  ['kafka-python', python, 'auto manual'],
  ['aiokafka', python, 'auto manual transaction'],
  ['franz-go', go, 'manual transaction'],
  ['sarama', go, 'manual'],
]

interface Run {
  readonly chaos?: true | { readonly only: readonly ChaosKind[] }
  readonly seed?: number
}

/** A calm run, one with the usual kinds for each seed, and one with the kinds that are not usual. */
function runsOn(brokers: number): Run[] {
  const only = brokers === 1 ? (['redelivery', 'member-join', 'backlog'] as const) : CHAOS_KINDS
  const usual = SEEDS.map((seed): Run => ({ chaos: true, seed }))
  return [{}, ...usual, { chaos: { only }, seed: SEEDS[0] ?? 1 }]
}

/** Copies once. Every number must arrive, in order for its key, and in transactions only once. */
async function copyOnce(copier: Copier, mode: string, brokers: number, run: Run) {
  const kafka = await (brokers === 1 ? startBroker(run) : startCluster({ brokers, ...run }))
  try {
    const startMs = performance.now()
    const late = new Promise((_, reject) =>
      setTimeout(reject, LIMIT_MS, new Error('timed out')).unref(),
    )
    await Promise.race([copier.copy(kafka, mode), late])
    const elapsedMs = Math.round(performance.now() - startMs)
    const records = await kafka.waitForRecords('out', { count: COUNT })
    const numbers = records.map((record) => Number(record.text()))
    const once = mode === 'transaction' ? numbers : [...new Set(numbers)]
    const byKey = (list: number[]) => list.toSorted((one, other) => (one % 4) - (other % 4))
    deepEqual(byKey(once), byKey([...Array(COUNT).keys()]))
    ok(run.chaos !== true || Object.keys(kafka.chaos()?.counts ?? {}).length >= 2, 'chaos was calm')
    return elapsedMs
  } catch (error) {
    throw new Error(`${JSON.stringify(run)}: ${error}\n${kafka.chaos()?.text}`)
  } finally {
    await kafka.close()
  }
}

print({ client: 'right programs under chaos', version: kafkaVersion })
const checks: (() => Promise<void>)[] = []
const copiers: Copier[] = []
for (const [client, start, modes] of CLIENTS) {
  const rows = modes
    .split(' ')
    .flatMap((mode) =>
      [1, 3].map((brokers) => ({ mode, brokers, name: `${client}, ${mode}, nodes: ${brokers}` })),
    )
    .filter(({ name }) => name.search(ONLY) !== -1)
  if (rows.length === 0) continue
  // Programs are built before the first check, because a build blocks the brokers of this process.
  const copier = start(client)
  copiers.push(copier)
  for (const { mode, brokers, name } of rows) {
    checks.push(() =>
      check(mode === 'transaction' ? 'transactions' : 'groups', name, async () => {
        const times: number[] = []
        for (const run of runsOn(brokers)) times.push(await copyOnce(copier, mode, brokers, run))
        console.log(
          `${name}: ${times[0]} ms when calm, and ${times.slice(1).join(', ')} with chaos`,
        )
      }),
    )
  }
}

const EXAMPLES = [
  '--topic orders -- node examples/kafkajs/orders.js',
  '--set ottla.replication.factor.cap.enable=true -- node examples/orders/src/demo.js',
  '--with http -- node examples/ledger/start.js',
]
for (const example of EXAMPLES.filter((each) => each.search(ONLY) !== -1)) {
  checks.push(() =>
    check('consume', `ottla run ${example} prints the same lines`, async () => {
      const linesWith = async (...options: string[]) => {
        const parameters = [ottlaMain, 'run', ...options, ...example.split(' ')]
        const where = { cwd: join(compatFolder, '..'), timeout: LIMIT_MS }
        const { stdout } = await promisify(execFile)(process.execPath, parameters, where)
        return stdout.split('\n').sort()
      }
      const calm = await linesWith()
      for (const seed of SEEDS)
        deepEqual(await linesWith('--chaos', `--seed=${seed}`), calm, `seed ${seed}`)
    }),
  )
}

const waiting = checks.values()
await Promise.all(
  Array.from({ length: SIDE_BY_SIDE }, async () => {
    for (const next of waiting) await next()
  }),
)
for (const copier of copiers) copier.end()
process.exit()

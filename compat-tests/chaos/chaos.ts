// Runs right programs of the stock clients, and the examples, under chaos. For each line with
// addresses and a mode, a program creates the topics `in` and `out`, writes twelve numbers to the
// first, copies them to the second in a group, and prints `done`. CHAOS_SEEDS lists the seeds, and
// CHAOS_ONLY is a pattern for the names of the checks.
import { deepEqual, ok } from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { type EmbeddedKafka, startBroker, startCluster } from '../../src/embed/index.ts'
import { COUNT, copyNumbers } from '../../test/unit/embed/chaos/copy-numbers.ts'
import { check, print } from '../runner/check.ts'
import {
  clientJars,
  compatFolder,
  goProgram,
  kafkaVersion,
  python,
  SHORT_LIVED_JVM,
} from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'

const SEEDS = (process.env['CHAOS_SEEDS'] ?? '1,2,3').split(',').map(Number)
const ONLY = process.env['CHAOS_ONLY'] ?? ''
const LIMIT_MS = 40_000

interface Copier {
  copy(kafka: EmbeddedKafka, mode: string): Promise<unknown>
  end(): void
}

function program(command: string, ...parameters: string[]): Copier {
  const child = spawn(command, parameters, { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    async copy({ bootstrapServers }, mode) {
      child.stdin.write(`${bootstrapServers} ${mode}\n`)
      deepEqual((await lines.next()).value, 'done')
    },
    end: () => child.kill('SIGKILL'),
  }
}

const here = (name: string) => join(compatFolder, 'chaos', name)
const inJava = () =>
  program(
    'java',
    ...SHORT_LIVED_JVM,
    '-cp',
    join(clientJars(kafkaVersion), '*'),
    here('Copier.java'),
  )
const inPython = (client: string) => program(python(), here('copier.py'), client)
const inGo = (client: string) => program(goProgram('chaos', 'go/chaos'), client)
const inNode = (): Copier => ({ copy: ({ brokers }, mode) => copyNumbers(brokers, mode), end() {} })

const CLIENTS: readonly [string, (client: string) => Copier, string][] = [
  ['kafkajs', inNode, 'auto manual pair transaction'],
  ['Java', inJava, 'auto manual cooperative static kip-848 share transaction'],
  ['confluent-kafka', inPython, 'auto manual cooperative kip-848 transaction'],
  ['kafka-python', inPython, 'auto manual'],
  ['aiokafka', inPython, 'auto manual transaction'],
  ['franz-go', inGo, 'manual transaction'],
  ['sarama', inGo, 'manual'],
]

/** Copies once. Every number must arrive, in order for its key, and in transactions only once. */
async function copyOnce(copier: Copier, mode: string, brokers: number, seed: number | undefined) {
  const options = seed === undefined ? {} : { chaos: true, seed }
  const kafka = await (brokers === 1 ? startBroker(options) : startCluster({ brokers, ...options }))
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
    ok(seed === undefined || Object.keys(kafka.chaos()?.counts ?? {}).length >= 2, 'chaos was calm')
    return elapsedMs
  } catch (error) {
    throw new Error(`${error}\n${kafka.chaos()?.text}`)
  } finally {
    await kafka.close()
  }
}

print({ client: 'right programs under chaos', version: kafkaVersion })
for (const [client, start, modes] of CLIENTS) {
  let copier: Copier | undefined
  for (const [mode, brokers] of modes
    .split(' ')
    .flatMap((m) => [[m, 1] as const, [m, 3] as const])) {
    const name = `${client}, ${mode}, nodes: ${brokers}`
    if (name.search(ONLY) === -1) continue
    await check(mode === 'transaction' ? 'transactions' : 'groups', name, async () => {
      const times: number[] = []
      try {
        copier ??= start(client)
        for (const seed of [undefined, ...SEEDS])
          times.push(await copyOnce(copier, mode, brokers, seed))
      } catch (error) {
        copier?.end()
        copier = undefined
        throw error
      }
      console.log(`${name}: ${times[0]} ms when calm, and ${times.slice(1).join(', ')} with chaos`)
    })
  }
  copier?.end()
}

const EXAMPLES = [
  '--topic orders -- node examples/kafkajs/orders.js',
  '--set ottla.replication.factor.cap.enable=true -- node examples/orders/src/demo.js',
  '--with http -- node examples/ledger/start.js',
]
for (const example of EXAMPLES.filter((each) => each.search(ONLY) !== -1)) {
  await check('consume', `ottla run ${example} prints the same lines`, async () => {
    const linesWith = async (...options: string[]) => {
      const parameters = [ottlaMain, 'run', ...options, ...example.split(' ')]
      const where = { cwd: join(compatFolder, '..'), timeout: LIMIT_MS }
      const { stdout } = await promisify(execFile)(process.execPath, parameters, where)
      return stdout.split('\n').sort()
    }
    const calm = await linesWith()
    for (const seed of SEEDS)
      deepEqual(await linesWith('--chaos', `--seed=${seed}`), calm, `seed ${seed}`)
  })
}
process.exit()

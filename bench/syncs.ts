/**
 * node bench/syncs.ts [OPTION]… Measures steps that wait for syncs, on modelled disks.
 *
 * --disks 2,18-serial  gives the ms of a sync. Syncs run side by side unless the disk is serial.
 * --steps NAME,…       selects from lone, crowd, transaction, back-to-back, life and wide.
 * --nodes 1,3          gives the numbers of nodes and replicas for the first four steps.
 * --seconds 2          is how long each of those four is measured.
 * --partitions N       replaces the 200 partitions of life and the 500 of wide.
 * --set KEY=VALUE      passes a setting to every node, and may be repeated.
 * --main DIR           measures that built checkout instead of this one.
 * --against DIR        takes turns with that built checkout. Its figures are the divisors.
 * --rounds 1           repeats each step, and adds the medians.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import kafkajs, { type Admin, type Producer, type ProducerConfig } from 'kafkajs'
import type { BrokerProcess } from '../compat-tests/servers/broker-process.ts'
import { until } from '../compat-tests/servers/until.ts'
import { type Cluster, parseContender, startContender } from './contenders.ts'
import { median, pause, printLine } from './measuring.ts'
import { countRecords } from './topics.ts'

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))
const { values: options } = parseArgs({
  options: {
    disks: { type: 'string', default: '2,18-serial' },
    steps: { type: 'string' },
    nodes: { type: 'string', default: '1,3' },
    seconds: { type: 'string', default: '2' },
    partitions: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
    main: { type: 'string', default: here('..') },
    against: { type: 'string' },
    rounds: { type: 'string', default: '1' },
  },
})
const TIMEOUT_MS = 600_000
const WARM_MS = 1000
/** Syncs that a write has put off can still hold up other topics after its acknowledgement. */
const AFTERMATH_MS = 2000
const [TOPICS, DELETED_TOPICS] = [20, 5]
/** These are the broker's defaults, which `startContender` would shorten. */
const DEFAULTS = {
  'log.initial.task.delay.ms': '30000',
  'log.retention.check.interval.ms': '300000',
  'log.segment.delete.delay.ms': '60000',
}

interface Disk {
  readonly name: string
  readonly syncMs: number
  readonly isSerial: boolean
}

type Figures = Readonly<Record<string, number>>

/** A trial is one run of a step on new nodes. */
interface Trial {
  readonly disk: Disk
  readonly cluster: Cluster
  readonly admin: Admin
  connect(config?: ProducerConfig): Promise<Producer>
  report(name: string, figures: Figures): void
}

interface Step {
  readonly name: string
  readonly nodes: number
  measure(trial: Trial): Promise<void>
}

function countOf(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`expected a count, not "${text}"`)
  return Number(text)
}

function parseDisk(name: string): Disk {
  return { name, syncMs: countOf(name.replace(/-serial$/, '')), isSerial: name.endsWith('-serial') }
}

const range = (length: number) => Array.from({ length }, (_, index) => index)
const fileOf = (node: BrokerProcess, name: string) => join(node.dataDirectory, '..', name)
const syncsOf = ({ nodes }: Cluster) =>
  nodes.reduce((sum, node) => sum + statSync(fileOf(node, 'syncs')).size, 0)

/** Returns the time of an action, and the syncs that all nodes asked for meanwhile. */
async function costOf(cluster: Cluster, act: () => Promise<unknown>): Promise<Figures> {
  const [before, began] = [syncsOf(cluster), performance.now()]
  await act()
  return { seconds: (performance.now() - began) / 1000, syncs: syncsOf(cluster) - before }
}

async function create({ admin, cluster }: Trial, names: string[], numPartitions: number) {
  const topics = names.map((topic) => ({ topic, numPartitions }))
  await admin.createTopics({ topics, timeout: TIMEOUT_MS, waitForLeaders: false })
  for (const topic of names) await countRecords(cluster, topic)
}

/** Sends one record to each of the partitions, in one call. */
function send(sender: Pick<Producer, 'send'>, topic: string, partitions: readonly number[]) {
  const messages = partitions.map((partition) => ({ partition, value: 'record' }))
  return sender.send({ topic, messages, timeout: TIMEOUT_MS })
}

interface Calls {
  readonly name: string
  readonly producers: number
  readonly isTransactional: boolean
  /** Random pauses keep the calls from falling into step with the syncs. */
  readonly hasPauses: boolean
}

const CALLS: readonly Calls[] = [
  { name: 'lone', producers: 1, isTransactional: false, hasPauses: true },
  { name: 'crowd', producers: 12, isTransactional: false, hasPauses: true },
  { name: 'transaction', producers: 1, isTransactional: true, hasPauses: true },
  { name: 'back-to-back', producers: 1, isTransactional: true, hasPauses: false },
]

async function measureCalls(trial: Trial, calls: Calls): Promise<void> {
  const { syncMs } = trial.disk
  const partitions = 6
  await create(trial, ['calls'], partitions)
  const config = calls.isTransactional ? { transactionalId: 'calls', idempotent: true } : {}
  const producers = await Promise.all(range(calls.producers).map(() => trial.connect(config)))
  const call = async (producer: Producer, targets: readonly number[]) => {
    const transaction = calls.isTransactional ? await producer.transaction() : undefined
    await send(transaction ?? producer, 'calls', targets)
    await transaction?.commit()
  }
  // The first call opens the connections and creates the files of all partitions.
  await Promise.all(producers.map((producer) => call(producer, range(partitions))))
  const repeat = async (producer: Producer) => {
    const times: number[] = []
    const warmAt = performance.now() + WARM_MS
    while (performance.now() < warmAt + measuredMs || times.length === 0) {
      if (calls.hasPauses) await pause(Math.random() * 2 * syncMs)
      const began = performance.now()
      await call(producer, [Math.floor(Math.random() * partitions)])
      if (began >= warmAt) times.push(performance.now() - began)
    }
    return times
  }
  const ms = median((await Promise.all(producers.map(repeat))).flat())
  trial.report(calls.name, { ms, inSyncs: ms / syncMs })
}

/** Stops a node with SIGTERM, which may take longer than `BrokerProcess.stop` would wait. */
async function stopCleanly(node: BrokerProcess): Promise<void> {
  const file = fileOf(node, 'exit-code')
  process.kill(node.pid, 'SIGTERM')
  await until('the node stops', () => existsSync(file), TIMEOUT_MS)
  await node.ended()
  const code = readFileSync(file, 'utf8')
  if (code !== '0') throw new Error(`the node ended with ${code}:\n${node.log()}`)
}

/** Takes the partitions of one node through first records, a deletion, a stop and two starts. */
async function measureLife(trial: Trial): Promise<void> {
  const { cluster, admin } = trial
  const node = cluster.nodes[0]!
  const each = Math.ceil(countOf(options.partitions ?? '200') / TOPICS)
  const all = range(TOPICS).map((index) => `life${index}`)
  const [deleted, kept] = [all.slice(0, DELETED_TOPICS), all.slice(DELETED_TOPICS)]
  const time = async (name: string, act: () => Promise<unknown>) =>
    trial.report(name, await costOf(cluster, act))
  const fill = async (topics: readonly string[]) => {
    const producer = await trial.connect()
    for (const topic of topics) await send(producer, topic, range(each))
    await producer.disconnect()
  }
  const expectRecords = async (count: number) => {
    for (const topic of kept) {
      const found = await countRecords(cluster, topic)
      if (found !== count) throw new Error(`${topic} has ${found} records instead of ${count}`)
    }
  }
  const areRenamed = () =>
    !readdirSync(node.dataDirectory).some((name) => deleted.includes(name.replace(/-\d+$/, '')))

  await time('create', () => create(trial, all, each))
  await time('first-records', () => fill(all))
  await time('delete', async () => {
    await admin.deleteTopics({ topics: deleted, timeout: TIMEOUT_MS })
    await until('the folders are renamed', areRenamed, TIMEOUT_MS)
  })
  await admin.disconnect()
  await time('stop', () => stopCleanly(node))
  // A start includes the check, so that work which is put off until a log's first use counts too.
  await time('start', () => node.start().then(() => expectRecords(each)))
  await time('next-records', () => fill(kept))
  await node.kill()
  await time('start-after-kill', () => node.start().then(() => expectRecords(2 * each)))
}

/** Writes to many new partitions at once, while a bystander keeps writing to another topic. */
async function measureWide(trial: Trial): Promise<void> {
  const partitions = countOf(options.partitions ?? '500')
  await create(trial, ['other'], 1)
  await create(trial, ['wide'], partitions)
  const [bystander, writer] = [await trial.connect(), await trial.connect()]
  await send(bystander, 'other', [0])
  let [endsAt, longestWaitMs] = [Number.POSITIVE_INFINITY, 0]
  const watch = async () => {
    while (performance.now() < endsAt) {
      const began = performance.now()
      await send(bystander, 'other', [0])
      longestWaitMs = Math.max(longestWaitMs, performance.now() - began)
      await pause(100)
    }
  }
  const writing = costOf(trial.cluster, () => send(writer, 'wide', range(partitions))).finally(
    () => {
      endsAt = performance.now() + AFTERMATH_MS
    },
  )
  const [cost] = await Promise.all([writing, watch()])
  trial.report('wide', { longestWaitMs, ...cost })
}

async function runTrial(step: Step, disk: Disk, main: string, report: Trial['report']) {
  process.env['MODELLED_DISK'] = JSON.stringify(disk)
  const contender = parseContender(['sync', ...options.set].join(' '))
  const settings = { ...DEFAULTS, ...contender.settings }
  const command = [process.execPath, '-r', here('baselines/modelled-disk.cjs'), main] as const
  const cluster = await startContender({ ...contender, settings, command }, step.nodes)
  const kafka = new kafkajs.Kafka({
    brokers: cluster.address.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    requestTimeout: TIMEOUT_MS,
    retry: { retries: 100, maxRetryTime: 1000 },
  })
  const admin = kafka.admin()
  const clients: (Admin | Producer)[] = [admin]
  const connect = async (config?: ProducerConfig) => {
    const producer = kafka.producer(config)
    clients.push(producer)
    await producer.connect()
    return producer
  }
  // An error ends the program, and `BrokerProcess` then kills the nodes and removes their data.
  await admin.connect()
  const haveJoined = async () => (await admin.describeCluster()).brokers.length === step.nodes
  await until('all nodes have joined', haveJoined)
  await step.measure({ disk, cluster, admin, connect, report })
  await Promise.all(clients.map((client) => client.disconnect()))
  await Promise.all(cluster.nodes.map((node) => node.dispose()))
}

/** Returns the medians of the rounds, and with another build its medians and the ratios to them. */
function summaryOf(own: readonly Figures[], against: readonly Figures[]): Figures {
  const summary: Record<string, number> = {}
  for (const key of Object.keys(own[0]!)) {
    const medianOf = (rounds: readonly Figures[]) => median(rounds.map((round) => round[key]!))
    summary[key] = medianOf(own)
    if (against.length === 0) continue
    summary[`${key}Against`] = medianOf(against)
    summary[`${key}Ratio`] = medianOf(own) / medianOf(against)
  }
  return summary
}

async function runRounds(step: Step, disk: Disk): Promise<void> {
  const place = { disk: disk.name, nodes: step.nodes }
  const results = new Map<string, Record<'main' | 'against', Figures[]>>()
  const isSingle = rounds * builds.length === 1
  for (let round = 1; round <= rounds; round++) {
    for (const { build, main } of round % 2 === 1 ? builds : builds.toReversed()) {
      await runTrial(step, disk, main, (name, figures) => {
        if (!results.has(name)) results.set(name, { main: [], against: [] })
        results.get(name)![build].push(figures)
        printLine({ name, ...place, ...(isSingle ? {} : { build, round }), ...figures })
      })
    }
  }
  if (isSingle) return
  for (const [name, { main, against }] of results) {
    printLine({ name, ...place, rounds, ...summaryOf(main, against) })
  }
}

// Each cluster adds a listener that removes its folder at the exit.
process.setMaxListeners(0)
const rounds = countOf(options.rounds)
const measuredMs = 1000 * countOf(options.seconds)
const builds = (['main', 'against'] as const).flatMap((build) => {
  const checkout = options[build]
  if (checkout === undefined) return []
  const main = resolve(checkout, 'dist/main.js')
  if (!existsSync(main)) throw new Error(`${main} is missing: npm run build`)
  return [{ build, main }]
})
const sizes = options.nodes.split(',').map(countOf)
const steps: readonly Step[] = [
  ...CALLS.flatMap((calls) =>
    sizes.map(
      (nodes): Step => ({
        name: calls.name,
        nodes,
        measure: (trial) => measureCalls(trial, calls),
      }),
    ),
  ),
  { name: 'life', nodes: 1, measure: measureLife },
  { name: 'wide', nodes: 2, measure: measureWide },
]
const known = [...new Set(steps.map(({ name }) => name))]
const chosen = options.steps?.split(',') ?? known
if (chosen.some((name) => !known.includes(name))) throw new Error(`--steps takes ${known.join()}`)
for (const disk of options.disks.split(',').map(parseDisk)) {
  for (const step of steps) if (chosen.includes(step.name)) await runRounds(step, disk)
}

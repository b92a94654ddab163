// One rolling restart of three nodes, beside a producer, a busy consumer and a quiet consumer of
// each stock client. Clients and brokers have their default timers.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel, type Producer } from 'kafkajs'
import {
  type Client,
  CONSUMER_MODES,
  endConsumers,
  prepareConsumers,
  type StockConsumer,
  startConsumer,
} from '../chaos/consumers.ts'
import { StockProducer } from '../chaos/producers.ts'
import { run } from '../runner/command.ts'
import { type ServerCluster, startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until, within } from '../servers/until.ts'
import { type Figures, ofConsumer, ofProducer, placeOf, type Stored } from './figures.ts'

export const CLIENTS = Object.keys(CONSUMER_MODES) as Client[]
export const ROLES = ['producer', 'busy consumer', 'quiet consumer'] as const
export interface Row extends Figures {
  readonly client: Client
  readonly role: (typeof ROLES)[number]
}

/** The rest before a node's signal, and the time from that to the quiet records. */
export interface Moment {
  readonly restMs: number
  readonly recordsMs: number
}

const PARTITIONS = [0, 1, 2, 3, 4, 5]
/** Three times the longest default interval between commits. */
const COMMIT_MS = 15_000
/** A consumer that has crashed may have to wait for the end of its old session. */
const RETURN_MS = 90_000
const topicOf = (client: Client) => `of-${client.replace(/\W/g, '')}`
/** All busy consumers read what the idempotent producer of Java writes. */
const BUSY = topicOf('Java')
const QUIET = 'quiet'

const log = (line: string) => process.stderr.write(`${new Date().toISOString()} ${line}\n`)

/** A consumer that is started again after each error, as a supervisor would do it. */
class Supervised {
  readonly lives: StockConsumer[] = []
  readonly stalls: string[] = []
  readonly group: string
  readonly #start: () => StockConsumer
  #firstCounted = 0
  readonly #timer = setInterval(() => {
    if (this.lives.at(-1)?.error !== undefined) this.lives.push(this.#start())
  }, 100)

  constructor(client: Client, topic: string, servers: string) {
    this.group = `${topicOf(client)}-on-${topic}`
    this.#start = () => startConsumer(client, 'auto', servers, { group: this.group, topic })
    this.lives.push(this.#start())
  }

  /** Errors of the start, such as a coordinator that is still being created, do not count. */
  beginCounting(): void {
    this.#firstCounted = this.lives.length - 1
  }

  get records(): StockConsumer['records'] {
    return this.lives.flatMap(({ records }) => records)
  }

  has(places: readonly string[]): boolean {
    return new Set(this.records.map(placeOf)).isSupersetOf(new Set(places))
  }

  /** Counts it as an error if the condition does not come true. */
  async expect(what: string, holds: () => boolean | Promise<boolean>, ms: number): Promise<void> {
    await until(what, holds, ms, 250).catch(() => this.stalls.push(`failed to ${what}`))
  }

  figures(writtenAtMs: ReadonlyMap<string, number>, sinceMs: number): Figures {
    clearInterval(this.#timer)
    const errors = this.lives.slice(this.#firstCounted).flatMap(({ error }) => error ?? [])
    return ofConsumer(this.records, [...errors, ...this.stalls], writtenAtMs, sinceMs)
  }
}

async function storedIn(topic: string, { address }: ServerCluster): Promise<Stored[]> {
  const words = ['consume', topic, '-b', address, '--from', 'start', '-e', '-o', 'json']
  const lines = (await run(process.execPath, [ottlaMain, ...words])).stdout.toString().split('\n')
  return lines.filter(Boolean).map((line) => JSON.parse(line))
}

/** Runs `work` with a new client, which no restart has touched. */
async function connected<T extends { connect(): Promise<void>; disconnect(): Promise<void> }, R>(
  { address }: ServerCluster,
  make: (kafka: Kafka) => T,
  work: (client: T) => Promise<R>,
): Promise<R> {
  const client = make(new Kafka({ brokers: address.split(','), logLevel: logLevel.NOTHING }))
  await client.connect()
  return work(client).finally(() => client.disconnect())
}

const areInSync = (cluster: ServerCluster) =>
  connected(
    cluster,
    (kafka) => kafka.admin(),
    async (admin) =>
      (await admin.fetchTopicMetadata()).topics.every(({ partitions }) =>
        partitions.every(({ isr }) => isr.length === cluster.nodes.length),
      ),
  ).catch(() => false)

/** Writes a record to each quiet partition, and resolves to their offsets. */
async function writeQuiet(cluster: ServerCluster, writtenAtMs: Map<string, number>) {
  const offsets = new Map<number, number>()
  // kafkajs may lose a part of a send for several partitions.
  const write = async (producer: Producer, partition: number) => {
    const [sent] = await producer.send({ topic: QUIET, messages: [{ partition, value: 'nudge' }] })
    const offset = Number(sent!.baseOffset)
    offsets.set(partition, offset)
    writtenAtMs.set(placeOf({ partition, offset }), performance.now())
  }
  await connected(
    cluster,
    (kafka) => kafka.producer(),
    (producer) => Promise.all(PARTITIONS.map((partition) => write(producer, partition))),
  )
  return offsets
}

/** Waits until all have read and committed the quiet records at these offsets. */
async function awaitCommits(
  cluster: ServerCluster,
  all: readonly Supervised[],
  offsets: ReadonlyMap<number, number>,
) {
  const places = [...offsets].map(([partition, offset]) => placeOf({ partition, offset }))
  await connected(
    cluster,
    (kafka) => kafka.admin(),
    (admin) =>
      Promise.all(
        all.map(async (each) => {
          const hasCommitted = async () => {
            const [topic] = await admin.fetchOffsets({ groupId: each.group, topics: [QUIET] })
            return topic!.partitions.every(
              ({ partition, offset }) => Number(offset) > (offsets.get(partition) ?? -1),
            )
          }
          await each.expect('read', () => each.has(places), RETURN_MS)
          await each.expect('commit', hasCommitted, COMMIT_MS)
        }),
      ),
  )
}

/** Without a moment for a node, there is no rest, and the records come when it has stopped. */
export async function rollingRestart(
  kind: 'ottla' | 'kafka',
  moments: readonly Moment[] = [],
): Promise<Row[]> {
  const producers = new Map(CLIENTS.map((client) => [client, new StockProducer(client)]))
  for (const client of CLIENTS) prepareConsumers(client)
  const cluster = await startCluster(
    { 'group.consumer.heartbeat.interval.ms': '5000' },
    { kind, hasDefaultSessions: true },
  )
  const { address } = cluster
  const create = ['topic', 'create', QUIET, ...CLIENTS.map(topicOf), '-p', `${PARTITIONS.length}`]
  await run(process.execPath, [ottlaMain, ...create, '-b', address])
  await until('the topics are in sync', () => areInSync(cluster), RETURN_MS, 250)
  for (const [client, producer] of producers) producer.start(address, topicOf(client))
  const busy = CLIENTS.map((client) => new Supervised(client, BUSY, address))
  const quiet = CLIENTS.map((client) => new Supervised(client, QUIET, address))
  const quietAtMs = new Map<string, number>()
  const nudge = async () => awaitCommits(cluster, quiet, await writeQuiet(cluster, quietAtMs))
  await nudge()
  await until('all producers write, and all consumers read', () => {
    const write = producers.values().every(({ outcomes }) => outcomes.length > 0)
    return write && busy.every(({ records }) => records.length > 0)
  })
  await nudge()

  const sinceMs = performance.now()
  for (const each of [...busy, ...quiet]) each.beginCounting()
  for (const [index, node] of cluster.nodes.entries()) {
    const moment = moments[index]
    await sleep(moment?.restMs ?? 0)
    log(`node ${node.id} stops`)
    const stopped = node.process.stop().then(() => log(`node ${node.id} has stopped`))
    await (moment === undefined ? stopped : sleep(moment.recordsMs))
    const [offsets] = await Promise.all([writeQuiet(cluster, quietAtMs), stopped])
    await awaitCommits(cluster, quiet, offsets)
    log(`node ${node.id} starts`)
    await node.process.start()
    await until('the node is in sync', () => areInSync(cluster), RETURN_MS, 250)
  }
  await nudge()
  await within('the producers stop', Promise.all(producers.values().map((each) => each.stop())))

  const rows: Row[] = []
  const busyAtMs = new Map<string, number>()
  const lastPlaces = new Map<number, string>()
  for (const [client, producer] of producers) {
    const stored = await storedIn(topicOf(client), cluster)
    rows.push({ client, role: 'producer', ...ofProducer(producer, stored, sinceMs) })
    if (topicOf(client) !== BUSY) continue
    const atMs = new Map(producer.outcomes.map((each) => [each.number, each.atMs - each.tookMs]))
    for (const record of stored) {
      busyAtMs.set(placeOf(record), atMs.get(Number(record.value)) ?? 0)
      lastPlaces.set(record.partition, placeOf(record))
    }
  }
  const places = [...lastPlaces.values()]
  await Promise.all(busy.map((each) => each.expect('read', () => each.has(places), RETURN_MS)))
  for (const [index, client] of CLIENTS.entries()) {
    rows.push({ client, role: 'busy consumer', ...busy[index]!.figures(busyAtMs, sinceMs) })
    rows.push({ client, role: 'quiet consumer', ...quiet[index]!.figures(quietAtMs, sinceMs) })
  }
  endConsumers()
  for (const { id, process } of cluster.nodes) log(`node ${id}:\n${readFileSync(process.logFile)}`)
  await cluster.dispose()
  return rows
}

import { execFileSync } from 'node:child_process'
import { until } from '../compat-tests/servers/until.ts'
import { coldConsumer, type Replay } from './cold-consumer.ts'
import type { Cluster, Contender } from './contenders.ts'
import { busiestRowLike, type Row } from './kafka-rows.ts'
import { type Figures, FULL_SECONDS, percent, WARM_JIT_SHARE } from './kafka-table.ts'
import { jitCompilerMs, pause, processorMs } from './measuring.ts'
import type { OrderClients } from './order-clients.ts'
import { partitionFolders, segmentShares } from './topic-files.ts'
import { countRecords, createTopic, deleteTopic } from './topics.ts'

/** The longest warm-up of a JVM, in turns: after its start, and for each row. */
const FIRST_WARM_UP = 15
const LATER_WARM_UP = 2
/** Sizes the Java client's array of latencies. */
const MAX_JAVA_RECORDS = 50_000_000
/** A cluster is idle when no node uses more than one tick of processor time in this period. */
const IDLE_MS = 100
const TICK_MS = 10
const MAX_SETTLE_MS = 3_000

export function progress(text: string): void {
  process.stderr.write(`[${(performance.now() / 60_000).toFixed(1)} min] ${text}\n`)
}

/** Runs the turns of one cluster, each in a topic of its own. */
export class Turns {
  readonly cluster: Cluster
  readonly #clients: OrderClients
  readonly #seconds: number
  readonly #warmRows = new Set<Row>()
  #replay: (() => Promise<Replay>) | undefined
  #topics = 0

  constructor(cluster: Cluster, clients: OrderClients, seconds: number) {
    this.cluster = cluster
    this.#clients = clients
    this.#seconds = seconds
  }

  async measure(row: Row, contender: Contender): Promise<Figures> {
    if (row.hasColdConsumer) {
      this.#replay ??= await coldConsumer(this.cluster, this.#clients, this.#seconds)
    }
    // A JVM that is warm from full speed compiles much of its code again for a fixed rate.
    const first = row.isPaced && contender.command === undefined ? row : busiestRowLike(row)
    await this.#warmUp(first, contender, FIRST_WARM_UP)
    await this.#warmUp(row, contender, LATER_WARM_UP)
    const replay = row.hasColdConsumer ? this.#replay : undefined
    return this.#inNewTopic(row, contender, (topic) =>
      this.#load(row, topic, this.#seconds * (row.timeFactor ?? 1), replay),
    )
  }

  /** Every broker gets one short load, and Kafka further ones while its JVM is compiling. */
  async #warmUp(row: Row, contender: Contender, maxTurns: number): Promise<void> {
    if (this.#warmRows.has(row)) return
    this.#warmRows.add(row)
    const isKafka = contender.command === undefined
    const seconds = Math.min(this.#seconds, isKafka ? 5 : 2)
    await this.#inNewTopic(row, contender, async (topic) => {
      for (let done = 0; done < maxTurns * this.#seconds; done += seconds) {
        const { jitShare } = await this.#load(row, topic, seconds)
        if (!isKafka) return
        progress(`warming Kafka with ${row.name}: its compilers take ${percent(jitShare)}`)
        if (jitShare <= WARM_JIT_SHARE) return
        // Under load, the compilers get only a small share of the processors.
        await settle(this.cluster)
      }
    })
  }

  async #inNewTopic<T>(
    row: Row,
    contender: Contender,
    use: (topic: string) => Promise<T>,
  ): Promise<T> {
    const { cluster } = this
    const topic = `turn${++this.#topics}`
    // A partition that fills no segment rolls by time: once, and early enough for retention.
    const turnMs = 1000 * Math.max(this.#seconds, FULL_SECONDS) * (row.timeFactor ?? 1)
    createTopic(cluster, topic, row.partitions, {
      'segment.bytes': `${64 * 1024 * 1024}`,
      'segment.ms': `${Math.round(0.55 * turnMs)}`,
      'segment.jitter.ms': `${Math.round(0.1 * turnMs)}`,
      'retention.ms': `${Math.round(0.2 * turnMs)}`,
      // Otherwise, a record could expire while it waits in the producer's queue.
      'message.timestamp.type': 'LogAppendTime',
      ...row.topicConfig,
      ...contender.topicConfig,
    })
    try {
      await countRecords(cluster, topic)
      await settle(cluster)
      return await use(topic)
    } finally {
      await this.#clients.leaveGroups()
      deleteTopic(cluster, topic)
      const isGone = () => partitionFolders(cluster, topic).length === 0
      await until(`the files of ${topic} are deleted`, isGone, 120_000)
      await settle(cluster)
    }
  }

  async #load(
    { client }: Row,
    topic: string,
    seconds: number,
    replay?: () => Promise<Replay>,
  ): Promise<Figures> {
    const { cluster } = this
    const maxRecords = client.library === 'java' ? MAX_JAVA_RECORDS : Number.MAX_SAFE_INTEGER
    const [cpuMsBefore, jitMsBefore] = [cpuMs(cluster), jitMs(cluster)]
    const target = { address: cluster.address, topic, seconds, maxRecords }
    const loads = [this.#clients.send(client, target), replay?.()] as const
    // If one fails, the other must not run on into the next turn.
    await Promise.allSettled(loads)
    const [sent, cold] = await Promise.all(loads)
    const usedMs = cpuMs(cluster) - cpuMsBefore
    return {
      ...sent,
      rate: sent.records / sent.seconds,
      cpuSecondsPerGB: (usedMs * 1e6) / (sent.bytes + (cold?.bytes ?? 0)),
      brokerCores: usedMs / 1000 / sent.seconds,
      clientCores: (sent.cpuSeconds + (cold?.cpuSeconds ?? 0)) / sent.seconds,
      jitShare: (jitMs(cluster) - jitMsBefore) / Math.max(usedMs, TICK_MS),
      ...segmentShares(cluster, topic),
      cold,
    }
  }
}

const cpuMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0)
const jitMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + jitCompilerMs(pid), 0)

/** Waits for the broker's remaining work and then the kernel's, so that none falls into a turn. */
async function settle(cluster: Cluster): Promise<void> {
  const deadline = performance.now() + MAX_SETTLE_MS
  for (let isIdle = false; !isIdle && performance.now() < deadline; ) {
    const before = cpuMs(cluster)
    await pause(IDLE_MS)
    isIdle = cpuMs(cluster) - before <= TICK_MS * cluster.nodes.length
  }
  execFileSync('sync', ['--file-system', cluster.nodes[0]!.dataDirectory])
}

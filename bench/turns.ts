import { execFileSync } from 'node:child_process'
import { until } from '../compat-tests/servers/until.ts'
import { backlog, readCold } from './cold-consumer.ts'
import type { Cluster, Contender } from './contenders.ts'
import { deviceP99Ms } from './device-control.ts'
import { busiestRowLike, franzGo, type History, type Row, usualHistory } from './kafka-rows.ts'
import { type Beside, type Figures, FULL_SECONDS, percent, WARM_JIT_SHARE } from './kafka-table.ts'
import { jitCompilerMs, pause, processorMs, progress, residentMegabytes } from './measuring.ts'
import { type Client, type OrderClients, type Target, withTls } from './order-clients.ts'
import { partitionFolders, segmentShares } from './topic-files.ts'
import { countRecords, createTopic, deleteTopic } from './topics.ts'

/** The longest warm-up of a JVM, in turns: after its start, and for each row. */
const FIRST_WARM_UP = 15
const LATER_WARM_UP = 2
/** Node does not tell what its compiler takes, so it gets this share of the longest warm-up. */
const NODE_WARM_UP_SHARE = 0.2
/** Sizes the Java client's array of latencies. */
const MAX_JAVA_RECORDS = 50_000_000
/** A cluster is idle when no node uses more than one tick of processor time in this period. */
const IDLE_MS = 100
const TICK_MS = 10
const MAX_SETTLE_MS = 3_000

type Load<Result> = (seconds: number) => Promise<Result>
type TopicShape = Pick<Row, 'partitions' | 'topicConfig' | 'timeFactor' | 'keepsRecords'>

/** Runs the turns of one cluster, each in a topic of its own or on a history. */
export class Turns {
  readonly cluster: Cluster
  readonly #clients: OrderClients
  readonly #seconds: number
  readonly #warmRows = new Set<Row>()
  readonly #histories = new Set<History>()
  #topics = 0

  constructor(cluster: Cluster, clients: OrderClients, seconds: number) {
    this.cluster = cluster
    this.#clients = clients
    this.#seconds = seconds
  }

  async measure(row: Row, contender: Contender): Promise<Figures> {
    // A JVM that is warm from full speed compiles much of its code again for a fixed rate.
    // The fixed rates on one node are too low to warm it.
    const warmsItself = row.isPaced && row.nodes > 1 && contender.command === undefined
    const first = warmsItself ? row : busiestRowLike(row)
    await this.#warmUp(first, contender, FIRST_WARM_UP)
    await this.#warmUp(row, contender, LATER_WARM_UP)
    return this.#withLoad(row, contender, (load) => load(this.#seconds * (row.timeFactor ?? 1)))
  }

  /** Runs short loads: a fixed number on Ottla, and on Kafka while its JVM is compiling. */
  async #warmUp(row: Row, contender: Contender, maxTurns: number): Promise<void> {
    if (this.#warmRows.has(row)) return
    this.#warmRows.add(row)
    const isKafka = contender.command === undefined
    const seconds = Math.min(this.#seconds, 5)
    const maxSeconds = maxTurns * this.#seconds * (isKafka ? 1 : NODE_WARM_UP_SHARE)
    await this.#withLoad(row, contender, async (load) => {
      for (let done = 0; done < maxSeconds; done += seconds) {
        const { jitShare } = await load(seconds)
        if (!isKafka) continue
        progress(`warming Kafka with ${row.name}: its compilers take ${percent(jitShare)}`)
        if (jitShare <= WARM_JIT_SHARE) return
        // Under load, the compilers get only a small share of the processors.
        await settle(this.cluster)
      }
    })
  }

  /** Prepares the topics of a row, and gives `use` a function that runs its clients. */
  #withLoad<T>(
    row: Row,
    contender: Contender,
    use: (load: Load<Figures>) => Promise<T>,
  ): Promise<T> {
    return this.#withBeside(row, contender, async (beside) => {
      const inTopic = (topic: string) => use((seconds) => this.#load(row, topic, seconds, beside))
      if (row.history === undefined) return this.#inNewTopic(row, contender, inTopic)
      return inTopic((await this.#written(row.history)).topic)
    })
  }

  async #withBeside<T>(
    row: Row,
    contender: Contender,
    use: (beside?: Load<Beside>) => Promise<T>,
  ): Promise<T> {
    const { cluster } = this
    const useClient = (client: Client, address: string, topic: string) =>
      use(async (seconds) => {
        const sent = await this.#clients.send(client, {
          address,
          topic,
          seconds,
          maxRecords: Number.MAX_SAFE_INTEGER,
        })
        return { ...sent, rate: sent.records / sent.seconds }
      })
    switch (row.beside?.load) {
      case undefined:
        return use()
      case 'cold': {
        const target = await this.#written(backlog)
        return use((seconds) => readCold(cluster, this.#clients, { ...target, seconds }))
      }
      case 'tls': {
        const { address, certificate } = cluster.tls!
        const { topic } = await this.#written(usualHistory)
        return useClient(withTls(franzGo('replay'), certificate), address, topic)
      }
      case 'bulk':
        return this.#inNewTopic({ partitions: 12, topicConfig: {} }, contender, (topic) =>
          useClient(franzGo('bulk'), cluster.address, topic),
        )
    }
  }

  /** Writes a history, unless the cluster has it. */
  async #written(history: History): Promise<Omit<Target, 'seconds'>> {
    const { cluster } = this
    const { topic, records, writer } = history
    const target = { address: cluster.address, topic, maxRecords: this.#seconds * records }
    if (!this.#histories.has(history)) {
      createTopic(cluster, topic, 12, { 'retention.ms': '-1' })
      await countRecords(cluster, topic)
      await this.#clients.send(writer, { ...target, seconds: 600 })
      this.#histories.add(history)
    }
    await settle(cluster)
    return target
  }

  async #inNewTopic<T>(
    row: TopicShape,
    contender: Contender,
    use: (topic: string) => Promise<T>,
  ): Promise<T> {
    const { cluster } = this
    const topic = `turn${++this.#topics}`
    // A partition that fills no segment rolls by time: once, and early enough for retention.
    const turnMs = 1000 * Math.max(this.#seconds, FULL_SECONDS) * (row.timeFactor ?? 1)
    const expiry = {
      'segment.bytes': `${64 * 1024 * 1024}`,
      'segment.ms': `${Math.round(0.55 * turnMs)}`,
      'segment.jitter.ms': `${Math.round(0.1 * turnMs)}`,
      'retention.ms': `${Math.round(0.2 * turnMs)}`,
      // Otherwise, a record could expire while it waits in the producer's queue.
      'message.timestamp.type': 'LogAppendTime',
    }
    createTopic(cluster, topic, row.partitions, {
      ...(row.keepsRecords ? {} : expiry),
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
    { client: plain, history, keepsRecords, usesTls, isPaced }: Row,
    topic: string,
    seconds: number,
    loadBeside?: Load<Beside>,
  ): Promise<Figures> {
    const { cluster } = this
    const tls = usesTls ? cluster.tls! : undefined
    const client = tls === undefined ? plain : withTls(plain, tls.certificate)
    const maxRecords = client.library === 'java' ? MAX_JAVA_RECORDS : Number.MAX_SAFE_INTEGER
    const [cpuMsBefore, jitMsBefore] = [cpuMs(cluster), jitMs(cluster)]
    const target = { address: (tls ?? cluster).address, topic, seconds, maxRecords }
    const file = `${cluster.nodes[0]!.dataDirectory}.control`
    const control = isPaced && loadBeside ? deviceP99Ms({ file, seconds }) : undefined
    const loads = [this.#clients.send(client, target), loadBeside?.(seconds), control] as const
    // If one fails, the other must not run on into the next turn.
    await Promise.allSettled(loads)
    const [sent, beside, controlP99Ms] = await Promise.all(loads)
    const usedMs = cpuMs(cluster) - cpuMsBefore
    return {
      ...sent,
      rate: sent.records / sent.seconds,
      cpuSecondsPerGB: (usedMs * 1e6) / (sent.bytes + (beside?.bytes ?? 0)),
      brokerCores: usedMs / 1000 / sent.seconds,
      clientCores: (sent.cpuSeconds + (beside?.cpuSeconds ?? 0)) / sent.seconds,
      megabytes: Math.max(...cluster.nodes.map(({ pid }) => residentMegabytes(pid))),
      jitShare: (jitMs(cluster) - jitMsBefore) / Math.max(usedMs, TICK_MS),
      ...(history || keepsRecords ? {} : segmentShares(cluster, topic)),
      beside,
      controlP99Ms,
    }
  }
}

const cpuMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0)
const jitMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + jitCompilerMs(pid), 0)

/** Waits for the broker's remaining work and then the kernel's, so that none falls into a turn. */
async function settle(cluster: Cluster): Promise<void> {
  const deadline = performance.now() + MAX_SETTLE_MS
  for (let isIdle = false; !isIdle && performance.now() < deadline;) {
    const before = cpuMs(cluster)
    await pause(IDLE_MS)
    isIdle = cpuMs(cluster) - before <= TICK_MS * cluster.nodes.length
  }
  execFileSync('sync', ['--file-system', cluster.nodes[0]!.dataDirectory])
}

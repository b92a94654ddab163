import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { until } from '../compat-tests/servers/until.ts'
import type { Cluster } from './contenders.ts'
import type { Row } from './default-rows.ts'
import { jitCompilerMs, pause, printLine, processorMs, warmPageCache } from './measuring.ts'
import type { OrderClients } from './order-clients.ts'
import { countRecords, createTopic, deleteTopic } from './topics.ts'

/** A turn at size 1 ends at the first of these limits. The second bounds the data of a row. */
const TURN_SECONDS = 1.5
const TURN_RECORDS = 1_500_000
/** A JVM is warm when its compilers use no more than this share of its processor time in a turn. */
const WARM_JIT_SHARE = 0.1
/**
 * Length of a turn, turns that everybody gets, and time after which no further one starts: with a
 * new client, and later.
 */
const FIRST_WARM_UP = { length: 2, turns: 3, seconds: 18 }
const LATER_WARM_UP = { length: 1, turns: 1, seconds: 3 }
/** A cluster is idle when no node uses more than one tick of processor time in this period. */
const IDLE_MS = 200
const TICK_MS = 10
const MAX_SETTLE_MS = 5_000

/** The figures of one load on one contender. */
export interface Turn {
  readonly rate: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** Of all nodes, from the start of the load until they are idle again. */
  readonly cpuSecondsPerGB: number
  /** The share of that time that a JVM spent on compiling; 0 for Node. */
  readonly jitShare: number
  /** What the nodes used since their previous turn, which no other figure contains. */
  readonly cpuMsBeforeTurn: number
}

/** The turns of a row, by contender and then by round. */
export interface RowResult {
  readonly row: Row
  readonly turns: readonly Turn[][]
}

export interface Plan {
  readonly rounds: number
  /** Factor for the length of a turn. */
  readonly size: number
}

/** Lets running clusters take turns at loads, while the others are idle. */
export class Turns {
  readonly #clusters: readonly Cluster[]
  readonly #clients: OrderClients
  readonly #plan: Plan
  readonly #warmLoads = new Set<string>()
  /** Processor time of each cluster at the end of its last turn. */
  readonly #lastCpuMs = new Map<Cluster, number>()
  /** Records sent so far, by `address/topic`. */
  readonly #records = new Map<string, number>()
  /** The most that a contender wrote in a turn of size 1. */
  readonly #megabytes = new Map<Row, number>()

  constructor(clusters: readonly Cluster[], clients: OrderClients, plan: Plan) {
    this.#clusters = clusters
    this.#clients = clients
    this.#plan = plan
  }

  /** Measures rows that share their rounds, each in a topic that lasts for all rounds. */
  async measure(rows: readonly Row[]): Promise<RowResult[]> {
    const results = rows.map((row) => ({ row, turns: this.#clusters.map((): Turn[] => []) }))
    try {
      for (const row of rows) await this.#createTopics(row)
      for (const row of rows) await this.#warmUp(row)
      for (let round = 1; round <= this.#plan.rounds; round++) {
        for (const { row, turns } of results) {
          for (const index of this.#orderIn(round)) {
            turns[index]!.push(await this.#turn(row, this.#clusters[index]!, round, 1))
          }
        }
      }
    } finally {
      await this.#clients.leaveGroups()
    }
    for (const row of rows) await this.#deleteTopics(row)
    return results
  }

  /** Rotates, so that every contender gets every place. */
  #orderIn(round: number): number[] {
    return this.#clusters.map((_, place, { length }) => (place + round - 1) % length)
  }

  async #createTopics({ name, partitions, topicConfig }: Row): Promise<void> {
    for (const cluster of this.#clusters) createTopic(cluster, name, partitions, topicConfig)
    for (const cluster of this.#clusters) await this.#verify(cluster, name, 0)
  }

  async #deleteTopics({ name }: Row): Promise<void> {
    for (const cluster of this.#clusters) deleteTopic(cluster, name)
    const isOfTopic = (folder: string) => new RegExp(`^${name}-\\d+(\\.|$)`).test(folder)
    const nodes = this.#clusters.flatMap(({ nodes }) => nodes)
    const isGone = () => !nodes.some((node) => readdirSync(node.dataDirectory).some(isOfTopic))
    await until(`the files of ${name} are deleted`, isGone, 120_000)
  }

  /** All get the same turns, and Kafka further ones while its JVM is still compiling. */
  async #warmUp(row: Row): Promise<void> {
    const isFirst = !this.#warmLoads.has(row.client.load)
    const { length, turns, seconds } = isFirst ? FIRST_WARM_UP : LATER_WARM_UP
    this.#warmLoads.add(row.client.load)
    for (const cluster of this.#clusters) {
      const deadline = performance.now() + this.#plan.size * seconds * 1000
      for (let done = 1; done < turns; done++) await this.#turn(row, cluster, 0, length)
      let turn: Turn
      do turn = await this.#turn(row, cluster, 0, length)
      while (turn.jitShare > WARM_JIT_SHARE && performance.now() < deadline)
    }
  }

  /** Round 0 is the warm-up. */
  async #turn(row: Row, cluster: Cluster, round: number, length: number): Promise<Turn> {
    const size = length * this.#plan.size
    const megabytes = this.#megabytes.get(row) ?? 0
    if (round > 0) warmPageCache(1.2 * megabytes)
    const [startCpuMs, startJitMs] = [cpuMs(cluster), jitMs(cluster)]
    const sent = await this.#clients.send(row.client, {
      address: cluster.address,
      topic: row.name,
      seconds: size * TURN_SECONDS,
      maxRecords: Math.ceil(size * TURN_RECORDS),
    })
    const loadCpuMs = cpuMs(cluster)
    await settle(cluster)
    const endCpuMs = cpuMs(cluster)
    const turn = {
      rate: sent.records / sent.seconds,
      p50Ms: sent.p50Ms,
      p99Ms: sent.p99Ms,
      cpuSecondsPerGB: ((endCpuMs - startCpuMs) * 1e6) / sent.bytes,
      jitShare: (jitMs(cluster) - startJitMs) / Math.max(endCpuMs - startCpuMs, TICK_MS),
      cpuMsBeforeTurn: startCpuMs - (this.#lastCpuMs.get(cluster) ?? startCpuMs),
    }
    await this.#verify(cluster, row.name, sent.records + sent.unmeasuredRecords)
    this.#lastCpuMs.set(cluster, cpuMs(cluster))
    const written = (row.nodes * (sent.requestBytes ?? sent.bytes)) / 1e6 / length
    this.#megabytes.set(row, Math.max(megabytes, written))
    printLine({
      ...{ row: row.name, round, contender: cluster.contender.name, ...turn },
      ...{ cpuMsAfterLoad: endCpuMs - loadCpuMs, records: sent.records, seconds: sent.seconds },
      bytesPerRequest: sent.requests && Math.round(sent.requestBytes! / sent.requests),
    })
    return turn
  }

  async #verify(cluster: Cluster, topic: string, addedRecords: number): Promise<void> {
    const key = `${cluster.address}/${topic}`
    const sent = (this.#records.get(key) ?? 0) + addedRecords
    this.#records.set(key, sent)
    const held = await countRecords(cluster, topic)
    if (held !== sent) {
      throw new Error(`${cluster.contender.name} holds ${held} of ${sent} records in ${topic}`)
    }
  }
}

const cpuMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0)
const jitMs = ({ nodes }: Cluster) => nodes.reduce((sum, { pid }) => sum + jitCompilerMs(pid), 0)

/**
 * Waits for the work that a load leaves behind, so that none falls into the next turn: first the
 * broker's own, then the kernel's writing of pages that the broker has not synced. The kernel's
 * processor time for that counts for nobody.
 */
async function settle(cluster: Cluster): Promise<void> {
  const deadline = performance.now() + MAX_SETTLE_MS
  for (let isIdle = false; !isIdle && performance.now() < deadline; ) {
    const before = cpuMs(cluster)
    await pause(IDLE_MS)
    isIdle = cpuMs(cluster) - before <= TICK_MS * cluster.nodes.length
  }
  execFileSync('sync', ['--file-system', cluster.nodes[0]!.dataDirectory])
}

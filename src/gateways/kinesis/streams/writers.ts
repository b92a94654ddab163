import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { pause } from '../../../env/pause.ts'
import { type StateLog, writerRecord } from './state-log.ts'
import type { Topics } from './topics.ts'

/** A node starts no put while its copy of the state topic is older than this. */
export const LEASE_MS = 2_000
/** A resharding waits this long for a silent node, which is longer than a put can take. */
const MAX_WAIT_MS = 15_000
const POLL_MS = 100
const IDLE_MS = 10_000

/**
 * Keeps puts out of a stream while its shards change, without a request for each put. A node that
 * puts is listed as a writer in the state topic. When it reads there that a resharding has begun,
 * it finishes its puts to that stream and reports so. Shards close when all writers have reported.
 */
export class Writers {
  readonly #nodeId: number
  readonly #client: KafkaClient
  readonly #log: StateLog
  readonly #topics: Topics
  /** The number of puts in progress, by topic id. */
  readonly #puts = new Map<string, number>()
  #term: string | undefined
  #listing: Promise<void> | undefined
  #usedMs = -Infinity

  constructor(nodeId: number, client: KafkaClient, log: StateLog, topics: Topics) {
    this.#nodeId = nodeId
    this.#client = client
    this.#log = log
    this.#topics = topics
  }

  /** True if no shard can close before this node has learned of the resharding. */
  get hasLease(): boolean {
    if (this.#log.ageMs > LEASE_MS) return false
    return this.#topics.isOnlyBroker || this.#isListed()
  }

  /** Lists this node as a writer, which reshardings wait for, until it has been idle a while. */
  list(): Promise<void> {
    this.used()
    this.#listing ??= this.#list().finally(() => {
      this.#listing = undefined
    })
    return this.#listing
  }

  used(): void {
    this.#usedMs = this.#client.world.clock.monotonicMs()
  }

  /** Runs a put. The caller must just have seen `hasLease`, and no resharding of the stream. */
  async during<Value>(topicId: string, put: () => Promise<Value>): Promise<Value> {
    this.#puts.set(topicId, (this.#puts.get(topicId) ?? 0) + 1)
    try {
      return await put()
    } finally {
      const left = (this.#puts.get(topicId) ?? 0) - 1
      if (left > 0) this.#puts.set(topicId, left)
      else this.#puts.delete(topicId)
      this.used()
    }
  }

  /**
   * Resolves to the silent nodes that a resharding may ignore, or to undefined if it has to wait. A
   * node that has left the cluster may still put, but only until its lease ends.
   */
  async absentFrom(topicId: string, id: string, waitedMs: number): Promise<number[] | undefined> {
    if (this.#puts.has(topicId)) return undefined
    const silent = [...this.#log.writers]
      .filter(([nodeId, { stoppedFor }]) => nodeId !== this.#nodeId && !stoppedFor.includes(id))
      .map(([nodeId]) => nodeId)
    if (silent.length === 0 || waitedMs > MAX_WAIT_MS) return silent
    if (waitedMs <= LEASE_MS) return undefined
    const nodes = await this.#client.nodes()
    return nodes.some((node) => silent.includes(node.id)) ? undefined : silent
  }

  /** Removes this node's listing from before a restart or restore, for which others would wait. */
  async startAgain(): Promise<void> {
    this.#term = undefined
    await this.#log.catchUp()
    if (this.#term === undefined && this.#log.writers.has(this.#nodeId)) await this.#unlist()
  }

  close(): void {
    this.#term = undefined
  }

  #isListed(): boolean {
    return this.#term !== undefined && this.#log.writers.get(this.#nodeId)?.term === this.#term
  }

  async #list(): Promise<void> {
    await this.#log.catchUp()
    if (this.hasLease) return
    const term = this.#client.world.random.bytes(8).toString('hex')
    this.#term = term
    void this.#follow(term)
    await this.#log.append(writerRecord(this.#nodeId, { term, stoppedFor: [] }))
    // Behind an open transaction, the record cannot be read at once.
    await this.#client.withRetries(async () => {
      await this.#log.catchUp()
      if (this.#term !== term || this.#isListed()) return
      throw new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS)
    })
  }

  async #follow(term: string): Promise<void> {
    const { clock } = this.#client.world
    for (await pause(clock, POLL_MS); this.#term === term; await pause(clock, POLL_MS)) {
      try {
        if (this.#log.ageMs >= POLL_MS) await this.#log.catchUp()
        if (this.#term !== term) return
        if (this.#puts.size === 0 && clock.monotonicMs() - this.#usedMs > IDLE_MS) {
          await this.#unlist()
        } else if (this.#isListed()) await this.#report(term)
      } catch {
        // The cluster is in trouble. The lease ends, and the next put finds out more.
      }
    }
  }

  async #report(term: string): Promise<void> {
    const stoppedFor: string[] = []
    for (const { topicId, resharding } of this.#log.streams.values()) {
      if (resharding !== undefined && !this.#puts.has(topicId)) stoppedFor.push(resharding.id)
    }
    const reported = this.#log.writers.get(this.#nodeId)?.stoppedFor ?? []
    if (stoppedFor.every((id) => reported.includes(id))) return
    await this.#log.append(writerRecord(this.#nodeId, { term, stoppedFor }))
  }

  #unlist(): Promise<void> {
    this.#term = undefined
    return this.#log.append(writerRecord(this.#nodeId, null))
  }
}

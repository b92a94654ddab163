import { ErrorCode, type ShareFetchResponse } from '#protocol'
import {
  Acknowledge,
  type AcquiredRecord,
  acquiredRecordsFrom,
} from '../src/client/acquired-records.ts'
import { type BrokerError, errorIn, errorOfLeader } from '../src/client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../src/client/kafka-client.ts'
import { refuseUnreadable, type UnreadableBatch } from '../src/client/received-records.ts'
import { type ShareAssignment, ShareMember } from '../src/client/share-member.ts'
import { pause, within } from '../src/env/pause.ts'
import { type PartitionId, ShareSession, type ShareSessionOptions } from './share-session.ts'

export interface ShareConsumerOptions {
  readonly groupId: string
  /** The topics need not exist yet. The group's `share.auto.offset.reset` says where it starts. */
  readonly topics: readonly string[]
  /** Limit for one fetch. Brokers before Kafka 4.2 complete the last batch. Default: 500. */
  readonly maxRecords?: number
  /** Limit for one fetch, unless its first batch is larger. Default: 4 MiB. */
  readonly maxBytes?: number
  /**
   * How long a broker waits for records. Acknowledgements for that broker wait as long, if `next`
   * was called before them. Default: 500.
   */
  readonly maxWaitMs?: number
  /** Called for an unreadable batch, whose records are rejected. By default, the consumer fails. */
  readonly onUnreadable?: ((batch: UnreadableBatch) => void) | undefined
}

/** `accept` marks a record as done, `release` has it delivered again, and `reject` discards it. */
export type AcknowledgeType = 'accept' | 'release' | 'reject'

/** What one fetch has acquired of one partition. */
interface Acquisition extends PartitionId {
  readonly session: ShareSession
  readonly lockedUntilMs: number
}

/** The assigned partitions by leader, as far as the metadata names one. */
interface Routes {
  readonly byLeader: ReadonlyMap<number, readonly PartitionId[]>
  readonly names: ReadonlyMap<string, string>
}

const MAX_RECORDS = 500
const MAX_BYTES = 4 * 1024 * 1024
const MAX_WAIT_MS = 500
const PAUSE_MS = 100
/** Temporary errors: a topic is deleted or new to its leader, or the group's offsets are reset. */
const STALE: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.FENCED_STATE_EPOCH,
])

/**
 * Reads topics as a member of a share group (KIP-932). Each record is locked for this member until
 * it is acknowledged, its lock expires, or the session with its broker ends.
 *
 * It fetches only while `next` is waiting, since locks expire whether records are used or not. So
 * it holds at most one response of each broker, and keeps no record that `next` has returned.
 */
export class ShareConsumer {
  readonly #client: KafkaClient
  readonly #options: ShareConsumerOptions
  readonly #sessionOptions: ShareSessionOptions
  readonly #member: ShareMember
  #joining: Promise<void> | undefined
  /** The share sessions by leader id. */
  readonly #sessions = new Map<number, ShareSession>()
  /** Leaders with a fetch in flight, or in the pause after one that has failed. */
  readonly #busy = new Set<number>()
  readonly #received: { acquisition: Acquisition; records: readonly AcquiredRecord[] }[] = []
  readonly #unacknowledged = new WeakMap<AcquiredRecord, Acquisition>()
  /** Calls of `next` that are waiting. */
  readonly #waiting = new Set<() => void>()
  #assignment: ShareAssignment = new Map()
  #routes: Routes = { byLeader: new Map(), names: new Map() }
  #areRoutesStale = false
  #isRouting = false
  #failure: Error | undefined
  /** Time of the first failure since the last success. */
  #failingSinceMs: number | undefined
  #closed: Promise<void> | undefined

  constructor(client: KafkaClient, options: ShareConsumerOptions) {
    const { groupId, topics } = options
    const { maxRecords = MAX_RECORDS, maxBytes = MAX_BYTES, maxWaitMs = MAX_WAIT_MS } = options
    this.#client = client
    this.#options = options
    this.#member = new ShareMember(client, {
      groupId,
      topics,
      onAssignment: (assignment) => {
        this.#assignment = assignment
        this.#areRoutesStale = true
        this.#wake()
      },
      onFailure: (error) => {
        this.#failure ??= error
        this.#wake()
      },
    })
    const { memberId } = this.#member
    this.#sessionOptions = { groupId, memberId, maxRecords, maxBytes, maxWaitMs }
  }

  /**
   * Returns records of one partition, or none after `timeoutMs` or `close`. The first call joins
   * the group. Rejects with permanent errors, and with temporary ones that persist for longer than
   * the retry timeout; the consumer must then be closed.
   */
  async next(timeoutMs: number): Promise<readonly AcquiredRecord[]> {
    const { clock } = this.#client.world
    const endMs = clock.monotonicMs() + timeoutMs
    while (this.#closed === undefined) {
      this.#joining ??= this.#member.refresh()
      if (this.#failure !== undefined) throw this.#failure
      const records = this.#nextReceived()
      if (records !== undefined) return records
      this.#fetchMore()
      const leftMs = endMs - clock.monotonicMs()
      if (leftMs <= 0) break
      await this.#progress(leftMs)
    }
    return []
  }

  /**
   * Resolves when the broker has stored the acknowledgement. Those of one turn of the event loop
   * are sent together. Rejects with a `BrokerError` if the lock has expired, the leader has changed
   * or the session has ended. The record may then be delivered again, and the consumer goes on.
   */
  async acknowledge(record: AcquiredRecord, type: AcknowledgeType = 'accept'): Promise<void> {
    const acquisition = this.#unacknowledged.get(record)
    if (acquisition === undefined) {
      throw new TypeError('the record is acknowledged already, or is not from this consumer')
    }
    this.#unacknowledged.delete(record)
    const { offset } = record
    const acknowledgement = { firstOffset: offset, lastOffset: offset, type: Acknowledge[type] }
    await acquisition.session.acknowledge(acquisition, acknowledgement)
  }

  /**
   * Sends the remaining acknowledgements, releases all other records, leaves the group, and closes
   * the consumer's own connections. Idempotent.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    this.#wake()
    return this.#closed
  }

  async #close(): Promise<void> {
    this.#received.length = 0
    await Promise.all([...this.#sessions.values()].map((session) => session.close()))
    await this.#member.leave().catch((error: unknown) => {
      // A temporary error does no harm: the member holds no records, and its session expires.
      if (!(error instanceof Error && isRetriable(error))) throw error
    })
  }

  /** Returns the next fetched records, skipping those whose lock or session has ended. */
  #nextReceived(): readonly AcquiredRecord[] | undefined {
    const nowMs = this.#client.world.clock.monotonicMs()
    for (let next = this.#received.shift(); next !== undefined; next = this.#received.shift()) {
      const { acquisition, records } = next
      if (!acquisition.session.isOpen || nowMs >= acquisition.lockedUntilMs) continue
      for (const record of records) this.#unacknowledged.set(record, acquisition)
      return records
    }
    return undefined
  }

  #fetchMore(): void {
    if (this.#areRoutesStale && !this.#isRouting) {
      this.#areRoutesStale = false
      this.#isRouting = true
      this.#inBackground(this.#route(), () => {
        this.#isRouting = false
      })
    }
    for (const [leader, partitions] of this.#routes.byLeader) {
      if (this.#busy.has(leader)) continue
      this.#busy.add(leader)
      this.#inBackground(this.#fetch(leader, partitions), () => this.#busy.delete(leader))
    }
  }

  /** Looks up the leaders of the assigned partitions. One without a leader is left for later. */
  async #route(): Promise<void> {
    const assignment = this.#assignment
    const { topics } = await this.#client.metadata(this.#options.topics)
    const byLeader = new Map<number, PartitionId[]>()
    const names = new Map<string, string>()
    let missing = [...assignment.values()].reduce((sum, { length }) => sum + length, 0)
    for (const topic of topics) {
      if (topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw errorIn(topic)
      const { topicId } = topic
      const assigned = new Set(assignment.get(topicId))
      names.set(topicId, topic.name ?? '')
      for (const { partitionIndex: partition, leaderId } of topic.partitions) {
        if (leaderId < 0 || !assigned.has(partition)) continue
        byLeader.getOrInsertComputed(leaderId, () => []).push({ topicId, partition })
        missing--
      }
    }
    this.#routes = { byLeader, names }
    // With no partition to fetch, a successful lookup counts as the end of the failures.
    if (byLeader.size === 0) this.#failingSinceMs = undefined
    if (missing === 0) return
    this.#wake()
    this.#areRoutesStale = true
    await pause(this.#client.world.clock, PAUSE_MS)
  }

  async #fetch(leader: number, partitions: readonly PartitionId[]): Promise<void> {
    const { names } = this.#routes
    let session = this.#sessions.get(leader)
    if (session?.isOpen !== true) {
      void session?.close()
      session = new ShareSession(this.#client, leader, this.#sessionOptions)
      this.#sessions.set(leader, session)
    }
    const response = await session.fetch(partitions)
    if (this.#closed !== undefined) return
    this.#take(session, response, names)
    this.#failingSinceMs = undefined
  }

  /** Queues the records of all partitions, and then throws the error of one that has failed. */
  #take(session: ShareSession, response: ShareFetchResponse, names: Routes['names']): void {
    const { onUnreadable = refuseUnreadable } = this.#options
    const lockedUntilMs = this.#client.world.clock.monotonicMs() + response.acquisitionLockTimeoutMs
    const errors: BrokerError[] = []
    for (const { topicId, partitions } of response.responses) {
      for (const fetched of partitions) {
        if (fetched.errorCode !== ErrorCode.NONE) {
          errors.push(errorOfPartition(fetched.errorCode, fetched.errorMessage))
          continue
        }
        const acquisition = { topicId, partition: fetched.partitionIndex, session, lockedUntilMs }
        const topic = names.get(topicId) ?? ''
        const { records, missing } = acquiredRecordsFrom(topic, fetched, onUnreadable)
        // These acknowledgements are not awaited. If they fail, the offsets are acquired again.
        void Promise.allSettled(missing.map((each) => session.acknowledge(acquisition, each)))
        if (records.length > 0) this.#received.push({ acquisition, records })
      }
    }
    const error = errors.find((each) => !each.isRetriable) ?? errors[0]
    if (error !== undefined) throw error
  }

  #inBackground(work: Promise<void>, done: () => void): void {
    void work
      .catch((error: unknown) => this.#failed(error))
      .then(() => {
        done()
        this.#wake()
      })
  }

  /** Prepares a retry with new metadata, or records the error if it is permanent or persists. */
  async #failed(error: unknown): Promise<void> {
    if (!(error instanceof Error)) throw error
    if (this.#closed !== undefined) return
    const { clock } = this.#client.world
    const nowMs = clock.monotonicMs()
    this.#failingSinceMs ??= nowMs
    const hasTime = nowMs - this.#failingSinceMs < this.#client.settings.timeoutMs
    if (!isRetriable(error) || !hasTime) {
      this.#failure ??= error
      return
    }
    this.#areRoutesStale = true
    this.#wake()
    await pause(clock, PAUSE_MS)
  }

  /** Resolves when there may be something to do, or after `timeoutMs`. */
  async #progress(timeoutMs: number): Promise<void> {
    let wake = () => {}
    const woken = new Promise<void>((resolve) => {
      wake = resolve
    })
    this.#waiting.add(wake)
    await within(this.#client.world.clock, timeoutMs, woken, () => undefined)
    this.#waiting.delete(wake)
  }

  #wake(): void {
    for (const wake of this.#waiting) wake()
  }
}

function errorOfPartition(errorCode: number, message: string | null): BrokerError {
  return errorOfLeader(STALE.has(errorCode) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode, message)
}

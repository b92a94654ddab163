import { asBuffer, toNumber } from '#protocol'
import type { Timer } from '../env/env.ts'
import { within } from '../env/pause.ts'
import { Acknowledge, type AcquiredRecord, acquiredRecordsFrom } from './acquired-records.ts'
import type { KafkaClient } from './kafka-client.ts'
import { type LeasedPartition, LeaseFetcher, type LocalKnowledge } from './lease-fetcher.ts'
import { type Lease, Leases, leaseIdOf, type Settlement } from './leases.ts'
import { describeUnreadable } from './received-records.ts'

export interface LeaseConsumerOptions {
  /** The id of a share group. Kafka's own share consumers may be members too. */
  readonly groupId: string
  /** The topic need not exist yet. */
  readonly topic: string
  /**
   * Where the group starts in a partition for which it has no offset. By default, the group's
   * config decides. Partitions that are added later are read from their start.
   */
  readonly startAt?: 'earliest' | 'latest' | undefined
  /** A record is leased only when all earlier ones of its key and partition are done. */
  readonly isOrderedByKey?: boolean | undefined
  /** Called with errors, such as a missing topic. The consumer retries until it is closed. */
  readonly onError?: ((error: Error) => void) | undefined
  /** How long after the death of this node its leases end. Default: 10 s. */
  readonly leaseMs?: number | undefined
  /** A caller that passes this must call `followTopic` every few seconds. */
  readonly local?: LocalKnowledge | undefined
}

export interface LeasedRecord extends AcquiredRecord, Lease {
  /** The id with which `Leases.settle` can settle the record on any node. */
  readonly leaseId: string
}

const LEASE_MS = 10_000
const TICKS_PER_LEASE = 10
/** A lease is extended after this many timer ticks, early enough that a few requests may fail. */
const EXTENDED_AFTER_TICKS = 3
/** Records that `next` has not returned after this many timer ticks go back to the group. */
const UNCLAIMED_TICKS = 2
const CLOSING_MS = 2_000

/**
 * Acquires committed records of a topic for a share group, and needs the rights of a node. The
 * broker does not limit their delivery attempts. Each record's lease (its lock) is extended until
 * it is settled or handed over, so the leases of a node that dies end within seconds.
 */
export class LeaseConsumer {
  readonly #client: KafkaClient
  readonly #options: LeaseConsumerOptions
  readonly #leaseMs: number
  readonly #fetcher: LeaseFetcher
  readonly #leases: Leases
  /** The records whose leases are extended, with the tick at which that was last done. */
  readonly #held = new Map<LeasedRecord, number>()
  /** The leased records that `next` has not returned yet. Each leader may send `maxRecords`. */
  #unclaimed: LeasedRecord[] = []
  readonly #settling = new Set<Promise<boolean>>()
  readonly #ready = Promise.withResolvers<void>()
  #call:
    | { readonly maxRecords: number; readonly resolve: (records: LeasedRecord[]) => void }
    | undefined
  #tickCount = 0
  #timer: Timer | undefined
  #closed: Promise<void> | undefined

  constructor(client: KafkaClient, options: LeaseConsumerOptions) {
    const { groupId, topic, startAt, isOrderedByKey = false, leaseMs = LEASE_MS } = options
    this.#client = client
    this.#options = options
    this.#leaseMs = leaseMs
    this.#leases = new Leases(client)
    this.#fetcher = new LeaseFetcher(client, {
      groupId,
      topic,
      startAt,
      isOrderedByKey,
      leaseMs,
      local: options.local,
      wanted: () => this.#call?.maxRecords ?? 0,
      onLeased: (partition) => this.#receive(partition),
      onReady: () => this.#ready.resolve(),
      onError: (error) => options.onError?.(error),
    })
  }

  /**
   * Resolves when the group has its start offsets, so that no later record is missed; or at
   * `close`.
   */
  ready(): Promise<void> {
    this.#fetcher.fetch()
    return this.#ready.promise
  }

  /**
   * Resolves to at most `maxRecords` records, and to none only after `close`. Calls must not
   * overlap. Requests for records are sent only while a call waits.
   */
  next(maxRecords: number): Promise<readonly LeasedRecord[]> {
    if (this.#call !== undefined) throw new TypeError('the last call of next is still waiting')
    if (this.#closed !== undefined) return Promise.resolve([])
    return new Promise((resolve) => {
      this.#call = { maxRecords: Math.max(1, Math.min(maxRecords, 2 ** 30)), resolve }
      this.#hand()
      if (this.#call !== undefined) this.#fetcher.fetch()
    })
  }

  /** Looks up the leaders again if the topic has changed. */
  followTopic(): void {
    this.#fetcher.followTopic()
  }

  /** Like `Leases.settle`, but resolves to false instead of rejecting. */
  settle(record: LeasedRecord, settlement: Settlement): Promise<boolean> {
    if (settlement.type !== 'extend' && settlement.type !== 'check') this.#held.delete(record)
    return this.#settle(record, settlement)
  }

  /** Stops extending the lease, which then ends `durationMs` from now unless it is settled. */
  handOver(record: LeasedRecord, durationMs: number): void {
    if (this.#held.delete(record)) void this.#settle(record, { type: 'extend', durationMs })
  }

  /** Waits for settlements, gives the records it still holds back to the group, and leaves it. */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    this.#fetcher.stop()
    this.#timer?.cancel()
    this.#ready.resolve()
    this.#call?.resolve([])
    this.#call = undefined
    for (const record of this.#held.keys()) void this.settle(record, { type: 'return' })
    // If the cluster does not answer in time, the leases and the membership expire anyway.
    const all = Promise.all([this.#fetcher.leave(), ...this.#settling])
    await within(this.#client.world.clock, CLOSING_MS, all, () => undefined)
    this.#fetcher.close()
    this.#leases.close()
  }

  #settle(lease: Lease, settlement: Settlement): Promise<boolean> {
    const { groupId, topic } = this.#options
    const end = (isApplied: boolean) => {
      this.#settling.delete(settling)
      return isApplied
    }
    const settling = this.#leases
      .settle(groupId, topic, lease, settlement)
      .then(end, () => end(false))
    this.#settling.add(settling)
    return settling
  }

  #receive(leased: LeasedPartition): void {
    const partition = leased.partitionIndex ?? 0
    const leaseEpoch = leased.leaseEpoch ?? 0
    const acquiredRecords = (leased.acquired ?? []).map((range) => ({
      firstOffset: toNumber(range.firstOffset ?? 0),
      lastOffset: toNumber(range.lastOffset ?? 0),
      deliveryCount: range.deliveryCount ?? 0,
    }))
    const chunks = leased.records ? [asBuffer(leased.records)] : []
    const { records, missing } = acquiredRecordsFrom(
      this.#options.topic,
      { partitionIndex: partition, records: chunks, acquiredRecords },
      (batch) => this.#options.onError?.(new Error(describeUnreadable(batch))),
    )
    for (const { firstOffset, lastOffset, type, deliveryCount } of missing) {
      const settlement = { type: type === Acknowledge.reject ? 'reject' : 'accept' } as const
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        void this.#settle({ partition, offset, deliveryCount, leaseEpoch }, settlement)
      }
    }
    for (const record of records) {
      const { offset, deliveryCount } = record
      const leaseId = leaseIdOf({ partition, offset, deliveryCount, leaseEpoch })
      const held = { leaseId, leaseEpoch, ...record }
      this.#held.set(held, this.#tickCount)
      this.#unclaimed.push(held)
    }
    this.#hand()
    this.#keepTicking()
  }

  #hand(): void {
    const call = this.#call
    if (call === undefined || this.#unclaimed.length === 0) return
    this.#call = undefined
    call.resolve(this.#unclaimed.splice(0, call.maxRecords))
  }

  #keepTicking(): void {
    if (this.#held.size === 0 || this.#closed !== undefined) return
    this.#timer ??= this.#client.world.clock.after(this.#leaseMs / TICKS_PER_LEASE, () => {
      this.#timer = undefined
      this.#tickCount++
      this.#returnUnclaimed()
      this.#extendOld()
      this.#keepTicking()
    })
  }

  #returnUnclaimed(): void {
    const isOld = (record: LeasedRecord) =>
      this.#tickCount - (this.#held.get(record) ?? 0) >= UNCLAIMED_TICKS
    const old = this.#unclaimed.filter(isOld)
    this.#unclaimed = this.#unclaimed.slice(old.length)
    for (const record of old) void this.settle(record, { type: 'return' })
  }

  #extendOld(): void {
    const extension = { type: 'extend', durationMs: this.#leaseMs } as const
    const { groupId, topic } = this.#options
    for (const [record, tick] of this.#held) {
      if (this.#tickCount - tick < EXTENDED_AFTER_TICKS) continue
      this.#held.set(record, this.#tickCount)
      this.#leases.settle(groupId, topic, record, extension).then(
        // A lease is not running if another node has settled it, or the leader has changed.
        (isRunning) => isRunning || this.#held.delete(record),
        // A failure is ignored, since the next extension may still be in time.
        () => false,
      )
    }
  }
}

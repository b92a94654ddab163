import { keepNewest } from '../../../base/keep-newest.ts'
import { hashable } from '../../../base/name-map.ts'
import { RecentValues } from '../../../base/recent-values.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { ConflictError } from '../../../client/refused-records.ts'
import type { Clock } from '../../../env/env.ts'
import { expectedOffsetHeader, NO_RECORD } from '../../../records/expected-offset.ts'
import { covers } from '../model/filters.ts'
import { isFrom, type Positions } from '../routing/positions.ts'
import type { MessageRecord, Origin, RecordMessage } from '../routing/records.ts'
import { isBefore, pathBytes, TopicTree } from '../routing/topic-tree.ts'
import {
  bytesOf,
  type Copy,
  copyIn,
  isAfter,
  isOvertaken,
  isSame,
  isSamePartition,
  recordOfCopy,
} from './retained-copy.ts'
import type { RetainedSource, SignOfLife } from './session-record.ts'
import type { StateLog } from './state-log.ts'
import { Kind } from './topic.ts'

export const NO_ROOM = 'there is no room for more retained messages (ottla.mqtt.retained.max.bytes)'
const MAX_TOMBSTONE_BYTES = 32 * 1024 * 1024
/** Limits on early messages: those that are in the log, but not yet in the state topic. */
const EARLY_MS = 10_000
const MAX_EARLY = 1_000
const MAX_EARLY_BYTES = 32 * 1024 * 1024
const SWEEP_MS = 10_000

interface PendingRetained {
  readonly message: RecordMessage
  readonly levels: readonly string[]
  readonly atMs: number
}

/**
 * The retained messages of the cluster. Each is copied to the state topic after its record is
 * stored. Those that the feed has read count at once, so that no new subscription misses one.
 */
export class Retained {
  count = 0
  sizeBytes = 0
  /** The offset of the last change in the state topic. */
  version = -1
  /** All records with RETAIN before these positions have been copied to the state topic. */
  copied: Positions = []
  /** True if a release before format 8 has stored retained messages. */
  hasOldFormat = false
  readonly #log: StateLog
  readonly #run: string
  readonly #clock: Clock
  readonly #machineClock: Clock
  readonly #maxBytes: () => number
  readonly #tree = new TopicTree<Copy>()
  readonly #expiring = new Set<Copy>()
  readonly #tombstones = new RecentValues<Copy>(Number.POSITIVE_INFINITY, MAX_TOMBSTONE_BYTES)
  readonly #early = new Map<string, PendingRetained>()
  /** The bytes that are reserved for messages on their way to the state topic. */
  #reservedBytes = 0
  #sweptMs = Number.NEGATIVE_INFINITY

  constructor(
    log: StateLog,
    run: string,
    clock: Clock,
    machineClock: Clock,
    maxBytes: () => number,
  ) {
    this.#log = log
    this.#run = run
    this.#clock = clock
    this.#machineClock = machineClock
    this.#maxBytes = maxBytes
    log.on(Kind.retained, (topic, record) => this.#apply(topic, record))
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.#early.size === 0
  }

  /** Reserves room for a message, and returns a function that frees it; undefined if full. */
  reserve(topic: string, record: MessageRecord): (() => void) | undefined {
    const replaced = this.#tree.get(topic)?.sizeBytes ?? 0
    const growth = record.value === null ? 0 : Math.max(0, bytesOf(topic, record) - replaced)
    const isFull = () => this.sizeBytes + this.#reservedBytes + growth > this.#maxBytes()
    if (growth > 0 && isFull()) this.#sweep()
    if (growth > 0 && isFull()) return undefined
    this.#reservedBytes += growth
    return () => {
      this.#reservedBytes -= growth
    }
  }

  /** Copies a record of the log to the state topic. An empty payload deletes the message. */
  async put(message: RecordMessage): Promise<void> {
    this.seen(message)
    await this.#append(message.topic, recordOfCopy(message, { run: this.#run }))
  }

  /** Like `put`, but as a conditional write that is retried as long as `isWanted` holds. */
  async putWhile(message: RecordMessage, isWanted: () => boolean, run = this.#run): Promise<void> {
    const { topic } = message
    for (let told: number | undefined; isWanted();) {
      const expected = told ?? this.#tree.get(topic)?.offset ?? NO_RECORD
      try {
        return await this.#append(
          topic,
          recordOfCopy(message, { run, after: this.version }, expected),
        )
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error
        await this.#log.catchUp()
        told = (error.currentOffset ?? Infinity) <= this.version ? error.currentOffset : undefined
        if (told === undefined) await this.#log.pauseForReplicas()
      }
    }
  }

  /** Retains a will sent after a crash, unless another client has set its topic meanwhile. */
  putLateWill(will: RecordMessage): Promise<void> {
    this.seen(will)
    return this.putWhile(will, () => this.#newerThan(will)?.hasOriginOf(will) ?? true)
  }

  /** True for a will sent after a crash, if a newer message of its topic precedes it in the log. */
  isStaleWill(will: RecordMessage): boolean {
    if (!will.isLateWill) return false
    this.#dropLate()
    return [this.#early.get(will.topic)?.message, this.#newerThan(will)].some((other) => {
      if (other === undefined || other.isLateWill || other.hasOriginOf(will)) return false
      return isSamePartition(other, will) && other.record.offset < will.record.offset
    })
  }

  /** True if another client or a producer may have set the topic after a gateway's crash. */
  isSetSince(topic: string, { run, offset }: SignOfLife, origin: Origin): boolean {
    const copy = this.latest(topic)
    if (copy?.run === undefined || copy.run === run || copy.offset < offset) return false
    return !copy.message.isLateWill && !copy.message.isFrom(origin)
  }

  /** Returns the last stored message of the topic, which may be a recent tombstone. */
  latest(topic: string): Copy | undefined {
    return this.#tree.get(topic) ?? this.#tombstones.get(hashable(topic))
  }

  /** Notes a message that is in the log, and will be in the state topic soon. */
  seen(message: RecordMessage): void {
    const known = [this.latest(message.topic), this.#early.get(message.topic)]
    const isKnown = ({ message: other }: Copy | PendingRetained) =>
      isSame(other, message) || isAfter(other, message)
    if (known.some((each) => each && isKnown(each))) return
    if (this.#newerThan(message) || this.isStaleWill(message)) return
    this.#early.delete(message.topic)
    const atMs = this.#machineClock.monotonicMs()
    this.#early.set(message.topic, { message, levels: message.topic.split('/'), atMs })
    const sizeBytes = message.payload.length + pathBytes(message.topic)
    keepNewest(this.#early, Math.min(MAX_EARLY, MAX_EARLY_BYTES / sizeBytes))
  }

  /** Returns a retained message, or undefined if it has been replaced or deleted since. */
  get({ topic, offset }: RetainedSource): RecordMessage | undefined {
    const known = [this.#tree.get(topic)?.message, this.#early.get(topic)?.message]
    return known.find((message) => message?.record.offset === offset)
  }

  /**
   * Iterates the retained messages for a filter in the order of their topics, with undefined for
   * steps without one. Those stored after `version` are left out if `isInLog` holds for them.
   */
  matching(
    filter: string,
    version: number,
    isInLog: (message: RecordMessage) => boolean,
  ): Iterator<RecordMessage | undefined, void> {
    this.#dropLate()
    const wanted = filter.split('/')
    const early = new Map<string, RecordMessage>()
    const candidates = /[+#]/.test(filter) ? this.#early.values() : [this.#early.get(filter)]
    for (const each of candidates) {
      if (!each || !covers(wanted, each.levels)) continue
      const { message } = each
      if (message.isLateWill || !isCopied(message, this.copied)) early.set(message.topic, message)
    }
    return scan(this.#tree.within(filter), early, version, isInLog)
  }

  #newerThan({ topic, willAfter }: RecordMessage): RecordMessage | undefined {
    if (willAfter === undefined) return undefined
    const copy = this.latest(topic)
    return copy && copy.offset > willAfter ? copy.message : undefined
  }

  async #append(topic: string, record: ReturnType<typeof recordOfCopy>): Promise<void> {
    await this.#log.append(Kind.retained, topic, record)
    // Near the limit, the room of the message must stay reserved until this node has counted it.
    if (this.sizeBytes + this.#reservedBytes > this.#maxBytes() / 2) await this.#log.catchUp()
  }

  /** Writes a message again, or compaction would keep an older one that was stored after it. */
  async #restore(copy: Copy): Promise<void> {
    await this.#log.catchUp()
    await this.putWhile(copy.message, () => this.latest(copy.message.topic) === copy, copy.run)
  }

  #dropLate(): void {
    const nowMs = this.#machineClock.monotonicMs()
    for (const [topic, { atMs }] of this.#early) {
      if (nowMs - atMs < EARLY_MS) return
      this.#early.delete(topic)
    }
  }

  /** Deletes the messages that have expired. */
  #sweep(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#sweptMs < SWEEP_MS) return
    this.#sweptMs = nowMs
    for (const { message, offset } of this.#expiring) {
      if (!message.isExpired(this.#clock)) continue
      this.#remove(message.topic)
      const tombstone = { value: null, headers: [expectedOffsetHeader(offset)] }
      // If this fails, the message was replaced, or is deleted after the next start.
      this.#log.append(Kind.retained, message.topic, tombstone).catch(this.#log.logFailure)
    }
  }

  #remove(topic: string): void {
    const kept = this.#tree.get(topic)
    if (kept === undefined) return
    this.#tree.delete(topic)
    this.#uncount(kept)
  }

  #uncount(kept: Copy): void {
    this.#expiring.delete(kept)
    this.count--
    this.sizeBytes -= kept.sizeBytes
  }

  #apply(topic: string, stored: ReceivedRecord): void {
    const [copy, latest] = [copyIn(stored), this.latest(topic)]
    this.version = stored.offset
    if (copy && copy.run === undefined) this.hasOldFormat = true
    const early = this.#early.get(topic)?.message
    if (early && copy && (early.isLateWill || !isAfter(early, copy.message)))
      this.#early.delete(topic)
    if (copy && latest && isOvertaken(copy, latest)) {
      this.#restore(latest).catch(this.#log.logFailure)
      return
    }
    if (copy === undefined || stored.value === null) {
      this.#remove(topic)
      if (copy !== undefined) this.#tombstones.set(hashable(topic), copy, copy.sizeBytes)
      return
    }
    const before = this.#tree.get(topic)
    if (before !== undefined) this.#uncount(before)
    this.#tree.set(topic, copy)
    if (copy.message.expirySeconds !== undefined) this.#expiring.add(copy)
    this.count++
    this.sizeBytes += copy.sizeBytes
    this.#sweep()
  }
}

function* scan(
  stored: Iterable<Copy | undefined>,
  early: ReadonlyMap<string, RecordMessage>,
  version: number,
  isInLog: (message: RecordMessage) => boolean,
): Generator<RecordMessage | undefined, void> {
  const merged = [...early.values()]
    .filter((message) => message.payload.length > 0 && !isInLog(message))
    .sort((left, right) => (isBefore(left.topic, right.topic) ? -1 : 1))
  for (const kept of stored) {
    while (kept && merged[0] && isBefore(merged[0].topic, kept.message.topic)) yield merged.shift()
    const isLeftOut =
      kept === undefined ||
      early.has(kept.message.topic) ||
      (kept.offset > version && isInLog(kept.message))
    yield isLeftOut ? undefined : kept.message
  }
  yield* merged
}

function isCopied(message: RecordMessage, copied: Positions): boolean {
  return copied.length > 0 && !isFrom(message, copied)
}

import { keepNewest } from '../../../base/keep-newest.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Position } from '../../../client/topic-partition.ts'
import type { Clock } from '../../../env/env.ts'
import { expectedOffsetHeader } from '../../../records/expected-offset.ts'
import { covers } from '../model/filters.ts'
import type { Header } from '../model/sessions.ts'
import { type MessageRecord, RecordMessage } from '../routing/records.ts'
import { isBefore, pathBytes, TopicTree } from '../routing/topic-tree.ts'
import type { RetainedSource } from './session-record.ts'
import type { StateLog } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

/** The first header of a stored message says which record it is the copy of. */
const SOURCE_HEADER = 'mqtt.source'
const MESSAGE_BYTES = 600
const HEADER_BYTES = 150
/** Limits on early messages: those that are in the log, but not yet in the state topic. */
const EARLY_MS = 10_000
const MAX_EARLY = 1_000
const MAX_EARLY_BYTES = 32 * 1024 * 1024
const SWEEP_MS = 10_000

interface Source extends Position {
  readonly key: string | null
}

interface Early {
  readonly message: RecordMessage
  readonly levels: readonly string[]
  readonly atMs: number
}

interface Kept {
  readonly message: RecordMessage
  /** The offset of its copy in the state topic. */
  readonly offset: number
  readonly sizeBytes: number
}

/**
 * The retained messages of the cluster. One is stored after its record, and a subscription that
 * begins in between must not miss it: so those that the feed has read count at once.
 */
export class Retained {
  count = 0
  sizeBytes = 0
  /** The offset of the last change in the state topic. */
  version = -1
  readonly #log: StateLog
  readonly #clock: Clock
  readonly #machineClock: Clock
  readonly #maxBytes: number
  readonly #tree = new TopicTree<Kept>()
  readonly #expiring = new Set<Kept>()
  readonly #early = new Map<string, Early>()
  /** The room for the messages that are on their way to the state topic. */
  #reservedBytes = 0
  #sweptMs = Number.NEGATIVE_INFINITY

  constructor(log: StateLog, clock: Clock, machineClock: Clock, maxBytes: number) {
    this.#log = log
    this.#clock = clock
    this.#machineClock = machineClock
    this.#maxBytes = maxBytes
    log.on(Kind.retained, (topic, record) => this.#apply(topic, record))
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.#early.size === 0
  }

  /** Returns what to call when it is stored or has failed. Undefined if there is no room. */
  reserve(topic: string, record: MessageRecord): (() => void) | undefined {
    const replaced = this.#tree.get(topic)?.sizeBytes ?? 0
    const growth = record.value === null ? 0 : Math.max(0, bytesOf(topic, record) - replaced)
    const isFull = () => this.sizeBytes + this.#reservedBytes + growth > this.#maxBytes
    if (growth > 0 && isFull()) this.#sweep()
    if (growth > 0 && isFull()) return undefined
    this.#reservedBytes += growth
    return () => {
      this.#reservedBytes -= growth
    }
  }

  /** Stores the copy of a record that is in the log. An empty one deletes. */
  async put(message: RecordMessage): Promise<void> {
    const { kafkaTopic: topic, partition, offset, timestampMs, key, headers } = message.record
    const source: Source = { topic, partition, offset, key: key?.toString('base64') ?? null }
    this.seen(message)
    await this.#log.append(Kind.retained, message.topic, {
      value: message.payload.length === 0 ? null : message.payload,
      timestampMs,
      headers: [
        { key: SOURCE_HEADER, value: Buffer.from(encode(source)) },
        // The names get a prefix, so that the broker takes no header for a condition.
        ...headers.map(({ key: name, value }) => ({ key: `:${name}`, value })),
      ],
    })
    // Near the limit, the room of the message must stay reserved until this node has counted it.
    if (this.sizeBytes + this.#reservedBytes > this.#maxBytes / 2) await this.#log.catchUp()
  }

  /** Whether this record, or a later one of its partition, is retained for its topic. */
  has(message: RecordMessage): boolean {
    const kept = this.#tree.get(message.topic)
    return kept !== undefined && isAtOrAfter(kept.message, message)
  }

  /** The message is in the log, and will be in the state topic soon. */
  seen(message: RecordMessage): void {
    const early = this.#early.get(message.topic)
    if (this.has(message) || (early && isAtOrAfter(early.message, message))) return
    this.#early.delete(message.topic)
    const atMs = this.#machineClock.monotonicMs()
    this.#early.set(message.topic, { message, levels: message.topic.split('/'), atMs })
    const sizeBytes = message.payload.length + pathBytes(message.topic)
    keepNewest(this.#early, Math.min(MAX_EARLY, MAX_EARLY_BYTES / sizeBytes))
  }

  /** Undefined if it has been replaced or deleted, which subscribers learn from the log. */
  get({ topic, offset }: RetainedSource): RecordMessage | undefined {
    const known = [this.#tree.get(topic)?.message, this.#early.get(topic)?.message]
    return known.find((message) => message?.record.offset === offset)
  }

  /**
   * The messages for a subscription, in the order of their topics, with undefined for steps without
   * one. It leaves out those that are stored after `version` and for which `isInLog` holds.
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
      if (each && covers(wanted, each.levels)) early.set(each.message.topic, each.message)
    }
    return scan(this.#tree.within(filter), early, version, isInLog)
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
      // If it fails, the message was replaced, or is deleted after the next start.
      this.#log.append(Kind.retained, message.topic, tombstone).catch(this.#log.logFailure)
    }
  }

  #remove(topic: string): void {
    const kept = this.#tree.get(topic)
    if (kept === undefined) return
    this.#tree.delete(topic)
    this.#uncount(kept)
  }

  #uncount(kept: Kept): void {
    this.#expiring.delete(kept)
    this.count--
    this.sizeBytes -= kept.sizeBytes
  }

  #apply(topic: string, stored: ReceivedRecord): void {
    const message = messageOf(stored)
    const early = this.#early.get(topic)?.message
    if (early && message && !isAfter(early, message)) this.#early.delete(topic)
    this.version = stored.offset
    if (message === undefined || stored.value === null) {
      this.#remove(topic)
      return
    }
    const before = this.#tree.get(topic)
    if (before !== undefined) this.#uncount(before)
    const sizeBytes = bytesOf(topic, { value: message.payload, ...message.record })
    const kept = { message, offset: stored.offset, sizeBytes }
    this.#tree.set(topic, kept)
    if (message.expirySeconds !== undefined) this.#expiring.add(kept)
    this.count++
    this.sizeBytes += sizeBytes
    this.#sweep()
  }
}

function* scan(
  stored: Iterable<Kept | undefined>,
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

function isAfter({ record }: RecordMessage, { record: other }: RecordMessage): boolean {
  const isSame = record.kafkaTopic === other.kafkaTopic && record.partition === other.partition
  return isSame && record.offset > other.offset && record.timestampMs >= other.timestampMs
}

function isAtOrAfter(message: RecordMessage, other: RecordMessage): boolean {
  const [one, two] = [message.record, other.record]
  return (
    isAfter(message, other) || (one.offset === two.offset && one.timestampMs === two.timestampMs)
  )
}

/** Copies the bytes, which would keep all that was fetched with them. */
function messageOf({ value, headers, timestampMs }: ReceivedRecord): RecordMessage | undefined {
  const [first, ...own] = headers
  const source = first?.key === SOURCE_HEADER ? decode<Source>(first.value?.toString()) : undefined
  if (source === undefined) return undefined
  const copy = (bytes: Buffer | null) => bytes && Buffer.from(bytes)
  return new RecordMessage({
    topic: source.topic,
    partition: source.partition,
    offset: source.offset,
    timestampMs,
    key: source.key === null ? null : Buffer.from(source.key, 'base64'),
    value: copy(value),
    headers: own.map((each): Header => ({ key: each.key.slice(1), value: copy(each.value) })),
  })
}

function bytesOf(topic: string, { value, headers }: MessageRecord): number {
  let sizeBytes = MESSAGE_BYTES + pathBytes(topic) + (value?.length ?? 0)
  for (const each of headers)
    sizeBytes += HEADER_BYTES + each.key.length + (each.value?.length ?? 0)
  return sizeBytes
}

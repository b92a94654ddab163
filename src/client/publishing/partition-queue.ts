import { ErrorCode } from '#protocol'
import { NetworkError } from '../../env/env.ts'
import { buildBatch } from '../../records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { gzip } from '../../records/codecs/gzip.ts'
import { recompress } from '../../records/decompress.ts'
import { BrokerError, errorOfLeader } from '../broker-error.ts'
import { isRetriable } from '../kafka-client.ts'
import type { ProducerIdentity } from '../producer.ts'
import {
  ConflictError,
  isBacklogFull,
  namedRecords,
  type PartitionResponse,
} from '../refused-records.ts'
import type { TopicPartition } from '../topic-partition.ts'
import { halvesOf, opensGroup, unitOf, withoutRefused } from './atomic-groups.ts'
import { failAll, type PendingRecord } from './publication.ts'
import { verdictsOn } from './shared-conflicts.ts'

const BATCH_BYTES = 512 * 1024
/** A batch has at most as many records as a broker names in the errors of one response. */
const BATCH_RECORDS = 10_000
/** Sequence numbers are int32 and wrap to 0. */
const SEQUENCES = 2 ** 31

const TOO_LARGE: ReadonlySet<number> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
])
const INVALID: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.DUPLICATE_RESOURCE,
])
/** Errors which say that the broker has forgotten the producer, or has other state for it. */
const OUT_OF_STEP: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
])
/** Retriable errors that prove that the batch was not appended. Other errors leave that open. */
const BEFORE_APPEND: ReadonlySet<number> = new Set([
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])

/** The records for one partition, of which one batch at a time is on its way. */
export class PartitionQueue implements TopicPartition {
  readonly topic: string
  readonly partition: number
  /** True while the topic's writer is sending the records of this queue. */
  isActive = false
  /** Why the last attempt failed. Undefined after a success. */
  trouble: Error | undefined
  identity: ProducerIdentity | undefined
  /**
   * When to send again, on the monotonic clock, if the last request was throttled (KIP-219). There
   * is no wait if another topic of that request may have been the cause.
   */
  throttledUntilMs: number | undefined
  #sequence = 0
  #entries: PendingRecord[] = []
  /** The parts of a refused batch. They are sent before `#entries`, the last element first. */
  #parts: (readonly PendingRecord[])[] = []
  /** The current batch, which is kept so that retries send the same bytes. */
  #batch: { readonly entries: readonly PendingRecord[]; readonly bytes: Buffer } | undefined
  /** The smallest record size that the broker found too large. Such records then fail locally. */
  #oversize: { readonly sizeBytes: number; readonly error: Error } | undefined

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
  }

  get isEmpty(): boolean {
    return this.#batch === undefined && this.#parts.length === 0 && this.#entries.length === 0
  }

  add(entry: PendingRecord): void {
    this.#entries.push(entry)
  }

  /** Forgets which record size was too large, since the topic's settings may have changed. */
  forgetLimits(): void {
    this.#oversize = undefined
  }

  /** Returns the batch to send, or undefined if there is none now. Needs an `identity`. */
  nextBatch(): Buffer | undefined {
    if (this.#batch?.entries.some(isWithdrawn)) {
      this.#beginAgain(withdrawal())
      return undefined
    }
    while (this.#batch === undefined && !this.isEmpty) {
      const entries = this.#withoutOversize(wanted(this.#parts.pop() ?? this.#takeEntries()))
      if (entries.length === 0) continue
      const baseSequence = this.#sequence
      const bytes = buildBatch({ records: entries, timestampMs: 0, baseSequence, ...this.identity })
      const isCompressed = entries.some(({ publication }) => publication.asBatch?.isCompressed)
      this.#batch = { entries, bytes: isCompressed ? compressed(bytes) : bytes }
    }
    return this.#batch?.bytes
  }

  answered(response: PartitionResponse): void {
    const { errorCode, errorMessage, baseOffset } = response
    this.trouble = undefined
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#stored(baseOffset)
      return
    }
    const error = errorOfLeader(errorCode, errorMessage)
    if (TOO_LARGE.has(errorCode) || INVALID.has(errorCode)) this.#sortOut(error, response)
    else if (OUT_OF_STEP.has(errorCode)) this.#beginAgain(error)
    // A full backlog may last for hours, so the records fail at once, which also frees memory.
    else if (isBacklogFull(error) && !this.#batch?.entries[0]?.mayBeStored) this.giveUp(error)
    else {
      const isUnclear = error.isRetriable || errorCode === ErrorCode.UNKNOWN_SERVER_ERROR
      this.failed(error, isUnclear && !BEFORE_APPEND.has(errorCode))
    }
  }

  /** Handles a failed attempt. `mayBeStored` is false if the batch certainly is not in the log. */
  failed(error: Error, mayBeStored: boolean): void {
    if (mayBeStored) for (const entry of this.#batch?.entries ?? []) entry.mayBeStored = true
    // Even an unknown host name is retried, since it may be unknown only while a broker restarts.
    const passes = error instanceof NetworkError ? error.code !== 'ECANCELED' : isRetriable(error)
    if (passes) this.trouble = error
    else this.giveUp(error)
  }

  /** Fails the records that are past their deadline. Do not call it while a batch is in flight. */
  expire(nowMs: number): void {
    const isLate = (entry: PendingRecord | undefined) =>
      (entry?.publication.deadlineMs ?? nowMs) < nowMs
    if (!isLate(this.#batch?.entries[0] ?? this.#parts.at(-1)?.[0] ?? this.#entries[0])) return
    const reason = this.trouble?.message ?? 'too many records were ahead'
    const message = `${this.topic}-${this.partition} did not answer in time: ${reason}`
    const error = new BrokerError(ErrorCode.REQUEST_TIMED_OUT, message)
    const begun = this.#takeBegun()
    // A record that may be stored fails too, since a retry in a new epoch could store it twice.
    const isLost = (entry: PendingRecord) => entry.mayBeStored || isLate(entry)
    const all = [...begun, ...this.#entries]
    this.#entries = all.filter((entry) => !isLost(entry))
    failAll(all.filter(isLost), error)
  }

  /** Fails all records. Do not call it while a batch is in flight. */
  giveUp(error: Error): void {
    failAll([...this.#takeBegun(), ...this.#entries.splice(0)], error)
  }

  /** Makes the next batch use a new producer epoch. */
  #dropIdentity(): void {
    this.identity = undefined
    this.#sequence = 0
  }

  #takeBatch(): readonly PendingRecord[] {
    const entries = this.#batch?.entries ?? []
    this.#batch = undefined
    return entries
  }

  /**
   * Removes and returns the records that have been in a batch. If there are any, the next batch
   * gets a new epoch, so that the broker does not mistake it for a retry.
   */
  #takeBegun(): readonly PendingRecord[] {
    const begun = [this.#takeBatch(), ...this.#parts.splice(0).reverse()].flat()
    if (begun.length > 0) this.#dropIdentity()
    return begun
  }

  #takeEntries(): readonly PendingRecord[] {
    let count = 0
    let sizeBytes = 0
    let openGroups = 0
    for (const entry of this.#entries) {
      sizeBytes += entry.sizeBytes
      const isFull = sizeBytes > BATCH_BYTES || count >= BATCH_RECORDS
      if (isFull && count > 0 && openGroups === 0) break
      openGroups += opensGroup(entry)
      count++
    }
    return this.#entries.splice(0, count)
  }

  #withoutOversize(entries: readonly PendingRecord[]): readonly PendingRecord[] {
    const oversize = this.#oversize
    if (oversize === undefined) return entries
    const { sizeBytes, error } = oversize
    return withoutRefused(entries, (entry) => (entry.sizeBytes >= sizeBytes ? error : undefined))
  }

  #stored(baseOffset: number): void {
    const { topic, partition } = this
    const entries = this.#takeBatch()
    this.#sequence = (this.#sequence + entries.length) % SEQUENCES
    let offset = baseOffset
    for (const { publication, index } of entries) {
      publication.settle(index, { topic, partition, offset: baseOffset < 0 ? -1 : offset++ })
    }
  }

  /** Fails the records that the broker names as invalid. If it names none, halves the batch. */
  #sortOut(refusal: BrokerError, response: PartitionResponse): void {
    const entries = this.#takeBatch()
    const named = namedRecords(response, entries.length)
    if (named.size === 0) {
      const halves = halvesOf(entries)
      if (halves !== undefined) this.#parts.push(halves[1], halves[0])
      else {
        const error = TOO_LARGE.has(refusal.code)
          ? this.#tooLarge(refusal, entries)
          : ofCaller(refusal)
        withoutRefused(entries, () => error)
      }
      return
    }
    const { refused, undecided } = verdictsOn(entries, named)
    const rest = withoutRefused(entries, (_, position) => refused.get(position))
    const later = rest.filter((entry) => undecided.has(unitOf(entry)))
    const next = rest.filter((entry) => !undecided.has(unitOf(entry)))
    this.#parts.push(...[later, next].filter((part) => part.length > 0))
  }

  #tooLarge({ code, message }: BrokerError, [entry, another]: readonly PendingRecord[]): Error {
    if (entry?.publication.asBatch !== undefined) return new BrokerError(code, message)
    if (another !== undefined) {
      const rule = 'with an expected offset, the records of a key must fit into one batch'
      return new BrokerError(code, `${rule}: ${message}`)
    }
    const error = new BrokerError(code, message.replace('the batch', 'the record'))
    this.#oversize = entry && { sizeBytes: entry.sizeBytes, error }
    return error
  }

  #beginAgain(error: Error): void {
    const begun = this.#takeBegun()
    const isInDoubt = (entry: PendingRecord) => entry.mayBeStored
    failAll(begun.filter(isInDoubt), error)
    this.#entries = [...begun.filter((entry) => !isInDoubt(entry)), ...this.#entries]
    this.trouble = error
  }
}

/** Compresses with gzip, which every client can read, at its fastest level. */
function compressed(batch: Buffer): Buffer {
  return recompress(batch, gzip.id, 1, DEFAULT_DECOMPRESSION_LIMITS)
}

function isWithdrawn({ isWanted }: PendingRecord): boolean {
  return isWanted?.() === false
}

function withdrawal(): Error {
  return new NetworkError('ECANCELED', 'a record was withdrawn before it was acknowledged')
}

/** Returns the records that are still wanted, and fails those that were withdrawn. */
function wanted(entries: readonly PendingRecord[]): readonly PendingRecord[] {
  if (!entries.some(isWithdrawn)) return entries
  const error = withdrawal()
  return withoutRefused(entries, (entry) => (isWithdrawn(entry) ? error : undefined))
}

/**
 * Turns DUPLICATE_RESOURCE into a conflict. A broker sends that code if an earlier epoch has stored
 * equal records. This producer repeats no record in a new epoch, so those were another caller's.
 */
function ofCaller(refusal: BrokerError): BrokerError {
  if (refusal.code !== ErrorCode.DUPLICATE_RESOURCE) return refusal
  return new ConflictError('conflict: another request has stored equal records first', undefined)
}

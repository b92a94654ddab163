import { ErrorCode } from '#protocol'
import { recordCountOf } from '../../../records/batch.ts'
import { expectedOffsetAt } from '../../../records/expected-offset-header.ts'
import { partitionOfKey } from '../../../records/key-partition.ts'
import type { LogContext } from '../log-context.ts'
import { type AppendResult, refuseAppend } from '../writing/append-result.ts'
import { admittedRecords, findingsOf, noteFindings } from '../writing/plain-records.ts'
import { type BatchConditions, compare, conditionsOf, refusalOf } from './conditions.ts'
import type { Hash } from './entries.ts'
import type { IndexMaintenance } from './index-maintenance.ts'
import type { IndexedLog, KeySource } from './indexed-log.ts'
import type { KeyLimit } from './key-limit.ts'
import type { Tables } from './tables.ts'

export const NOT_READY = 'the key index is being built; try again'
// All clients retry this error.
const notReady = refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, NOT_READY)
const isBehind = refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, 'the key index waits for the disk')
export const reusesSequence = refuseAppend(
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  'the batch has the sequence of a stored one, but is no retry of it; use a new producer',
)

export interface IndexParts {
  readonly tables: Tables
  readonly maintenance: IndexMaintenance
  readonly limit: KeyLimit
}

export interface ClientBatchesHost {
  readonly context: LogContext
  readonly log: IndexedLog
  readonly source: KeySource
  /** Returns the parts of the index, or undefined until the index covers the whole log. */
  readonly ready: () => IndexParts | undefined
  /** Called with the error of a look-up that has failed. */
  readonly failed: (error: unknown) => void
}

/** Checks clients' batches against the key index, after they have passed `admit`. */
export class ClientBatches {
  /** Records that were refused because they expected another offset. */
  conflictCount = 0
  readonly #host: ClientBatchesHost

  constructor(host: ClientBatchesHost) {
    this.#host = host
  }

  /**
   * Returns why a batch must not be appended at the log end, or undefined. Unless it is a trial, it
   * must then be appended, and passed to `KeyIndex.accepted`, at once.
   */
  check(batch: Buffer, isTrial = false): AppendResult | undefined {
    const { keyIndexes, env } = this.#host.context
    const ready = this.#host.ready()
    const { expected, errors, misplaced } = this.#read(batch)
    const { topic } = this.#host.log
    // The refusal is also logged, since librdkafka does not show its message.
    if (misplaced !== undefined && keyIndexes.isFirstWarning(`partitioner ${topic}`)) {
      env.logger.warn({ topic, reason: misplaced }, 'a producer is refused')
    }
    if (errors.length > 0) return refusalOf(batch, errors)
    if (ready === undefined) return expected === undefined ? undefined : notReady
    if (ready.maintenance.backlog > 1) return isBehind
    try {
      const { tables } = ready
      const entries = keyIndexes.batch
      const nowMs = env.clock.monotonicMs()
      const limit = ready.limit.isNear(entries.count, nowMs) ? ready.limit : undefined
      if (expected === undefined && limit === undefined) return undefined
      const lookedUp = findingsOf(batch)?.lookedUp
      const found = compare({ batch, entries, expected, tables, lookedUp, limit, nowMs })
      const resent =
        found.conflictCount > 0 && keyIndexes.resent.answerTo(tables.id, batch, entries.digest)
      if (resent) return resent
      this.conflictCount += found.conflictCount
      if (found.errors.length === 0 && !isTrial) limit?.admitted(entries.count, found.newKeyCount)
      return refusalOf(batch, found.errors)
    } catch (error) {
      this.#host.failed(error)
      return notReady
    }
  }

  /** Returns this partition's keys that have an expected offset, by the index of their record. */
  conditionalKeysOf(batch: Buffer): Map<number, Buffer> {
    const keys = new Map<number, Buffer>()
    const { context, log, source } = this.#host
    const records = admittedRecords(batch, context.decompressionLimits)
    while (records.next()) {
      const { index, bytes, keyStart, keyEnd } = records
      if (keyStart < 0 || expectedOffsetAt(records) === undefined) continue
      const wanted = partitionOfKey(bytes, keyStart, keyEnd, source.partitionCount())
      if (wanted === log.partition) keys.set(index, Buffer.from(bytes.subarray(keyStart, keyEnd)))
    }
    return keys
  }

  /** Reports whether the batch is known to have other records than the one at `baseOffset`. */
  differsFrom(batch: Buffer, baseOffset: number): boolean {
    const { resent, batch: entries } = this.#host.context.keyIndexes
    const tables = this.#host.ready()?.tables
    const stored = tables && resent.digestAt(tables.id, batch, baseOffset)
    if (stored === undefined) return false
    return this.#read(batch).errors.length === 0 && entries.digest !== stored
  }

  /**
   * Does the reading that `check` would need. Returns a promise, which never rejects, if that takes
   * more than this turn of the event loop. The batch need not stay valid meanwhile.
   */
  lookAhead(batch: Buffer): Promise<void> | undefined {
    const { context, ready, failed } = this.#host
    const { keyIndexes, env } = context
    const parts = ready()
    const findings = findingsOf(batch)
    if (parts === undefined || parts.tables.runs.length === 0) return undefined
    if (findings?.lookedUp !== undefined) return undefined
    const attempt = (work: () => void) => {
      try {
        if (ready() === parts) work()
      } catch (error) {
        failed(error)
        return false
      }
      return ready() === parts
    }
    let isNear = false
    attempt(() => {
      isNear = parts.limit.isNear(recordCountOf(batch, 0), env.clock.monotonicMs())
    })
    if (!isNear && !findings?.isConditional) return undefined
    const { expected, errors } = this.#read(batch)
    const { entries, count } = keyIndexes.batch
    const wanted: [number, Hash][] = []
    for (let index = 0; index < count && errors.length === 0; index++) {
      if (isNear || expected?.[index] !== undefined) wanted.push([index, entries.hashAt(index)])
    }
    const lookedUp = parts.tables.nothingLookedUp()
    noteFindings(batch, { records: undefined, isConditional: false, ...findings, lookedUp })
    const lookUp = ([batchIndex, hash]: [number, Hash]) => {
      const { offset, writerId } = parts.tables.lastRecordBelow(hash, lookedUp.to)
      // A record of an open transaction is not cached, since it may yet be aborted.
      if (writerId === undefined) lookedUp.offsets[batchIndex] = offset
    }
    return keyIndexes.lookAhead.run(wanted, lookUp, attempt)
  }

  /** Parses a batch's conditions. If the index is ready, it also fills `BatchEntries`. */
  #read(batch: Buffer): BatchConditions {
    const { context, log, source, ready } = this.#host
    const entries = context.keyIndexes.batch
    entries.begin(batch, 0, log.logEndOffset)
    const place = { partition: log.partition, partitionCount: source.partitionCount() }
    const records = admittedRecords(batch, context.decompressionLimits)
    return conditionsOf(records, place, entries, ready()?.tables.hasher)
  }
}

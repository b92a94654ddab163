import { ErrorCode } from '#protocol'
import { producerIdOf, recordCountOf } from '../../../records/batch.ts'
import {
  conflictMessage,
  EXPECTED_OFFSET_HEADER,
  inTransactionMessage,
  NO_RECORD,
} from '../../../records/expected-offset.ts'
import { expectedOffsetAt } from '../../../records/expected-offset-header.ts'
import { partitionOfKey } from '../../../records/key-partition.ts'
import type { RecordCursor } from '../../../records/record-cursor.ts'
import { MAX_RECORD_ERRORS } from '../../../records/validate.ts'
import { type AppendResult, type RecordError, refuseAppend } from '../writing/append-result.ts'
import type { BatchEntries } from './batch-entries.ts'
import { type Hash, TOMBSTONE } from './entries.ts'
import type { KeyHasher } from './key-hasher.ts'
import type { KeyLimit } from './key-limit.ts'
import type { LookedUp } from './look-ahead.ts'
import { Memtable } from './memtable.ts'
import type { Tables } from './tables.ts'

// What a topic with a key index demands of the records of its clients.

const KEYLESS = 'a record of a topic with ottla.key.index=true must have a key'
const MALFORMED = `the header ${EXPECTED_OFFSET_HEADER} must be an offset or -1, as decimal text`
const REPEATED = `the header ${EXPECTED_OFFSET_HEADER} must not be repeated`
const SAME_BATCH = ', counting an earlier record of this batch'

function misplaced(partition: number, wanted: number): string {
  return (
    `the key belongs in partition ${wanted}, not ${partition}: a topic with ottla.key.index=true ` +
    "needs Java's default partitioner (librdkafka: partitioner=murmur2_random)"
  )
}

function full(maxKeys: number): string {
  return `the key is new, and the partition has its limit of ${maxKeys} keys (ottla.key.index.max.keys)`
}

/** The expected offsets and the errors of a batch's records, before the index is asked. */
export interface BatchConditions {
  /** The expected offsets, by the index of their record. Undefined if no record has one. */
  expected: (number | undefined)[] | undefined
  readonly errors: RecordError[]
  /** The message of an error for a key of another partition. */
  misplaced?: string
}

export interface Placement {
  readonly partition: number
  readonly partitionCount: number
}

/** Checks each record by itself. With a `hasher`, it fills `batch` in the same pass. */
export function conditionsOf(
  records: RecordCursor,
  { partition, partitionCount }: Placement,
  batch: BatchEntries,
  hasher: KeyHasher | undefined,
): BatchConditions {
  const conditions: BatchConditions = { expected: undefined, errors: [] }
  const { errors } = conditions
  while (errors.length < MAX_RECORD_ERRORS && records.next()) {
    const { index: batchIndex, bytes, keyStart, keyEnd } = records
    if (keyStart < 0) {
      errors.push({ batchIndex, message: KEYLESS })
      continue
    }
    const wanted =
      partitionCount === 1 ? partition : partitionOfKey(bytes, keyStart, keyEnd, partitionCount)
    const expected = records.headerCount === 0 ? undefined : expectedOffsetAt(records)
    if (wanted !== partition) {
      conditions.misplaced = misplaced(partition, wanted)
      errors.push({ batchIndex, message: conditions.misplaced })
    } else if (expected === 'malformed') errors.push({ batchIndex, message: MALFORMED })
    else if (expected === 'repeated') errors.push({ batchIndex, message: REPEATED })
    else if (expected !== undefined) {
      conditions.expected ??= []
      conditions.expected[batchIndex] = expected
    }
    if (hasher !== undefined) batch.add(records, hasher, expected !== undefined)
  }
  return conditions
}

export interface Comparison {
  readonly batch: Buffer
  /** The index entries of the batch, one for each record. */
  readonly entries: BatchEntries
  readonly expected: BatchConditions['expected']
  readonly tables: Tables
  readonly lookedUp: LookedUp | undefined
  /** The limit on keys, or undefined unless new keys must be counted. */
  readonly limit: KeyLimit | undefined
  readonly nowMs: number
}

export interface Outcome {
  readonly errors: RecordError[]
  readonly conflictCount: number
  /** The number of new keys in the batch. It is complete only if there is a `limit`. */
  readonly newKeyCount: number
}

/**
 * Compares a batch with the log end. A record that conflicts counts as not stored for those after
 * it, so that the others can be sent again without it.
 */
export function compare(comparison: Comparison): Outcome {
  const { batch, expected, tables, lookedUp, limit, nowMs } = comparison
  const { entries, count } = comparison.entries
  const producerId = producerIdOf(batch, 0)
  const earlier = new Memtable(0)
  const errors: RecordError[] = []
  const newKeys: number[] = []
  const end = limit === undefined ? (expected?.length ?? 0) : count
  for (let batchIndex = 0; batchIndex < end; batchIndex++) {
    const wanted = expected?.[batchIndex]
    if (wanted !== undefined || limit !== undefined) {
      const hash = entries.hashAt(batchIndex)
      const own = lastOffsetIn(earlier, hash)
      const stored = own === undefined ? tables.lastRecordOf(hash, lookedUp, batchIndex) : undefined
      const current = own ?? stored?.offset ?? NO_RECORD
      const isHeld = stored?.writerId !== undefined && stored.writerId !== producerId
      const doubt = wanted !== undefined && stored?.offset === NO_RECORD ? tables.doubt : undefined
      if (doubt !== undefined) {
        return { errors: [{ batchIndex, message: doubt }], conflictCount: 0, newKeyCount: 0 }
      }
      if (wanted !== undefined && (isHeld || wanted !== current)) {
        const cause = own === undefined ? '' : SAME_BATCH
        const message = isHeld ? inTransactionMessage() : conflictMessage(wanted, current) + cause
        if (errors.push({ batchIndex, message }) === MAX_RECORD_ERRORS) break
        continue
      }
      const isNew = current === NO_RECORD && (entries.flagsAt(batchIndex) & TOMBSTONE) === 0
      if (isNew) newKeys.push(batchIndex)
    }
    if (batchIndex + 1 < end) earlier.add(entries, batchIndex, batchIndex + 1)
  }
  const conflictCount = errors.length
  if (limit !== undefined && conflictCount === 0) {
    const surplus = newKeys.slice(limit.room(newKeys.length, nowMs)).slice(0, MAX_RECORD_ERRORS)
    for (const batchIndex of surplus) errors.push({ batchIndex, message: full(limit.maxKeys) })
  }
  return { errors, conflictCount, newKeyCount: newKeys.length }
}

function lastOffsetIn(table: Memtable, hash: Hash): number | undefined {
  let last: number | undefined
  const walk = { hash, from: 0, to: Number.POSITIVE_INFINITY, oldestFirst: false }
  table.walk(walk, (offset, flags) => {
    last = (flags & TOMBSTONE) === 0 ? offset : NO_RECORD
    return false
  })
  return last
}

/** Returns the refusal of a batch for these errors, or undefined if there are none. */
export function refusalOf(batch: Buffer, errors: readonly RecordError[]): AppendResult | undefined {
  const [first] = errors
  if (first === undefined) return undefined
  const place = recordCountOf(batch, 0) === 1 ? '' : `record ${first.batchIndex}: `
  return { ...refuseAppend(ErrorCode.INVALID_RECORD, place + first.message), recordErrors: errors }
}

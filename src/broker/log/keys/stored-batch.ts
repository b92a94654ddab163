import {
  baseOffsetOf,
  isControl,
  lastOffsetDeltaOf,
  recordCountOf,
} from '../../../records/batch.ts'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import { recordsOrDefect } from '../../../records/decompress.ts'
import { expectedOffsetAt } from '../../../records/expected-offset-header.ts'
import { partitionOfKey } from '../../../records/key-partition.ts'
import type { BatchEntries } from './batch-entries.ts'
import type { Placement } from './conditions.ts'
import type { KeyHasher } from './key-hasher.ts'

export interface StoredBatchReader extends Placement {
  readonly entries: BatchEntries
  readonly hasher: KeyHasher
  readonly limits: DecompressionLimits
}

/** Why reading by key will not find all records of a batch. */
export interface BatchFlaws {
  /** Why some records of the batch cannot be read, or undefined. */
  readonly defect: string | undefined
  /** Whether a key of the batch belongs in another partition. */
  readonly isMisplaced: boolean
}

/** Fills `entries` from an unchecked batch: one that was replicated or read from the log. */
export function readStoredBatch(reader: StoredBatchReader, bytes: Buffer, at: number): BatchFlaws {
  const { entries, hasher, limits, partition, partitionCount } = reader
  entries.begin(bytes, at, baseOffsetOf(bytes, at))
  let isMisplaced = false
  if (isControl(bytes, at) || recordCountOf(bytes, at) === 0) {
    return { defect: undefined, isMisplaced }
  }
  const records = recordsOrDefect(bytes, at, limits)
  const lastDelta = lastOffsetDeltaOf(bytes, at)
  // Records with wrong offsets are skipped: a compressed batch may have been stored unchecked.
  for (let before = -1; records.next();) {
    const { keyStart, keyEnd, offsetDelta } = records
    if (keyStart < 0 || offsetDelta <= before || offsetDelta > lastDelta) continue
    if (partitionCount > 1 && !isMisplaced) {
      isMisplaced = partitionOfKey(records.bytes, keyStart, keyEnd, partitionCount) !== partition
    }
    entries.add(records, hasher, records.headerCount > 0 && expectedOffsetAt(records) !== undefined)
    before = offsetDelta
  }
  return { defect: records.defect, isMisplaced }
}

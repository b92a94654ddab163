import { bigBuffers } from '../../../base/big-buffers.ts'
import { recordCountOf } from '../../../records/batch.ts'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import { recordsOf } from '../../../records/decompress.ts'
import { RecordCursor } from '../../../records/record-cursor.ts'
import type { LookedUp } from '../keys/look-ahead.ts'

/** What the check of a batch has found that is needed until it is appended. */
export interface Findings {
  /** The decompressed records, if the topic has rules for their content. */
  readonly records: Uint8Array | undefined
  /** Whether a record has the header of a conditional append. */
  readonly isConditional: boolean
  readonly lookedUp?: LookedUp
}

/** The findings by batch. Most batches have none, so the result of `admit` stays a plain buffer. */
const findings = new WeakMap<Buffer, Findings>()

export function noteFindings(admitted: Buffer, found: Findings): void {
  findings.set(admitted, found)
}

export function findingsOf(admitted: Buffer): Findings | undefined {
  return findings.get(admitted)
}

/** Releases a batch's findings, after which its cursors from `admittedRecords` are invalid. */
export function dropFindings(admitted: Buffer): void {
  const records = findings.get(admitted)?.records
  if (findings.delete(admitted) && records !== undefined) bigBuffers.release(records)
}

/** Returns the records of a batch that `admit` has returned, mostly without decompressing again. */
export function admittedRecords(admitted: Buffer, limits: DecompressionLimits): RecordCursor {
  const records = findings.get(admitted)?.records
  // A batch that the broker has compressed may exceed the ratio that is allowed to clients.
  if (records === undefined) return recordsOf(admitted, 0, { ...limits, maxRatio: Infinity })
  const bytes = Buffer.from(records.buffer, records.byteOffset, records.length)
  return new RecordCursor(bytes, 0, bytes.length, recordCountOf(admitted, 0))
}

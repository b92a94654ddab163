import type { SchemaUse } from './schema-ids.ts'

// What the broker asks about the schemas of a batch, and what it is told. The code that answers is
// the registry's, which the broker may not import.

/** Well-formed, uncompressed records, from `start` to the end of `bytes`. */
export interface RecordsToValidate {
  readonly bytes: Buffer
  readonly start: number
  readonly count: number
  readonly uses: readonly SchemaUse[]
}

/** Who has sent a batch, so that senders can take turns. */
export interface SenderNames {
  /** A name for the sender's connection. */
  readonly own: string
  /** A name for the sender's user and address, which stays the same when it connects again. */
  readonly lasting: string
}

export interface InvalidRecord {
  readonly batchIndex: number
  /** The message for the producer. It may quote the record. */
  readonly message: string
  /** The message for the log, which quotes nothing of the record. */
  readonly withoutData: string
}

export type SchemaVerdict =
  | { readonly kind: 'valid' }
  /** `records` lists at least one record, in the order of the batch. */
  | { readonly kind: 'invalid'; readonly records: readonly InvalidRecord[] }
  /** The check could not be made, and the same batch may pass later. */
  | { readonly kind: 'unavailable'; readonly reason: string }

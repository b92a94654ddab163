import type { SchemaUse } from './schema-ids.ts'

// What the broker asks about the schemas of a batch, and what it is told. The code that answers is
// the registry's, which the broker may not import.

/** Valid, uncompressed records, which end with `bytes`. */
export interface RecordsToValidate {
  readonly bytes: Buffer
  readonly start: number
  readonly count: number
  readonly uses: readonly SchemaUse[]
}

/** Who has sent a batch, so that senders can take turns. */
export interface SenderNames {
  /** Its connection. */
  readonly own: string
  /** Its user and address, which stay the same when it connects again. */
  readonly lasting: string
}

export interface InvalidRecord {
  readonly batchIndex: number
  /** For the producer. It may quote the record. */
  readonly message: string
  /** For the log. */
  readonly withoutData: string
}

export type SchemaVerdict =
  | { readonly kind: 'valid' }
  /** At least one, in the order of the batch. */
  | { readonly kind: 'invalid'; readonly records: readonly InvalidRecord[] }
  /** The same batch may pass later. */
  | { readonly kind: 'unavailable'; readonly reason: string }

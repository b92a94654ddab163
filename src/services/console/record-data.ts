// What the page receives about records, as JSON. Both sides share this file, so it imports only
// types.
import type { PositionData, VersionData } from './data.ts'

/** The values of `keyDecoder`, `valueDecoder` and `headerDecoder` in a query. */
export const DECODERS = ['auto', 'text', 'integer', 'unsigned', 'float', 'hex', 'base64'] as const
export type Decoder = (typeof DECODERS)[number]

/** A position in each partition, such as `0:17,1:4`. */
export type Cursor = string

export const PAGE_RECORDS = 50

/** Offsets mean nothing in a later topic of the same name, so records come with their topic's id. */
export type OfTopic<Data> = Data & { readonly topicId: string }

export interface RecordsData {
  readonly records: readonly RecordData[]
  /** Says which batches on this page cannot be read, and why. */
  readonly unreadable: readonly string[]
  /** Sentences that name the partitions that were not read, and schemas that were not applied. */
  readonly gaps: readonly string[]
  /** Where the next page begins, in the same direction. */
  readonly position: Cursor
  /** Whether no records are left in the direction of reading, apart from `gaps`. */
  readonly isComplete: boolean
  /** Number of records read, which is larger than that of `records` if they were filtered. */
  readonly scanned: number
  /** The number of offsets that are left in the direction of reading. */
  readonly left: number
  /** The ends of the partitions, from where new records can be followed. */
  readonly end: Cursor
}

/** A page of the records of one key, the newest first. */
export interface KeyData {
  readonly partition: number
  /** The offset for a conditional append to expect: -1 if the key has no record, or is deleted. */
  readonly expectedOffset: number
  readonly records: readonly RecordData[]
  /** The `before` parameter that selects the next page; undefined on the last page. */
  readonly before?: number
}

export interface RecordData {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  /**
   * Whether its transaction was aborted or is still open, so that consumers with
   * isolation.level=read_committed do not get it. A committed record behind an open transaction
   * counts as open, because they wait for that one.
   */
  readonly transaction?: 'aborted' | 'open'
  /** For a dead letter, the position of the original record. */
  readonly origin?: PositionData
  readonly key: FieldData | null
  readonly value: FieldData | null
  readonly headers: readonly { readonly name: string; readonly value: FieldData | null }[]
}

/** A key, a value or the value of a header. */
export interface FieldData {
  /**
   * The field as text, cut if it is long. Binary data of 4 or 8 bytes is shown as a number, and
   * other binary data with dots for the bytes that are not text.
   */
  readonly text: string
  /** Size of the whole field. */
  readonly bytes: number
  readonly isBinary: boolean
  /** Whether `text` is only the beginning. */
  readonly isCut?: boolean
  /** Id in a schema registry, which precedes `text` in Confluent's wire format. */
  readonly schemaId?: number
}

/** A whole record, of which nothing is cut. */
export interface CopyData {
  /** The record as a line of an export in JSON Lines. */
  readonly json: string
  readonly key: WholeField | null
  readonly value: WholeField | null
  readonly headers: readonly { readonly name: string; readonly value: WholeField | null }[]
}

export interface WholeField {
  readonly base64: string
  /** The field's text, or its JSON if it has a `schema`. Undefined for binary data. */
  readonly text?: string
  readonly schema?: VersionData & {
    readonly subject: string
    /** The name of the Protobuf message. */
    readonly messageName: string | undefined
    /** Whether encoding `text` gives the bytes of the field. */
    readonly isExact: boolean
  }
}

export interface ExportSize {
  /** How many offsets the export reads. Filters, compaction and transactions lower the count. */
  readonly offsets: number
  /** How many records it has, if `count=true` asks for that and they are quickly counted. */
  readonly records?: number
}

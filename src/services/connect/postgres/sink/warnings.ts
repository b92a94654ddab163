/** What the status says of a column whose values may differ from the source's. */
import type { Table } from './table.ts'

const KEEP_NULL =
  "Set replace.null.with.default=false in this sink and in the source's converter (for Avro, ignore.default.for.nullables=true)"

export const FULL_IDENTITY = "Set REPLICA IDENTITY FULL on the source's table"

export const WARNINGS = {
  nullStored: `NULL was stored in place of 1970 or the nil UUID, which Debezium sends for NULL if the default is a function. ${KEEP_NULL}.`,
  defaultStored: `a default was stored, which Debezium also sends for NULL. ${KEEP_NULL}.`,
  nullArray: `an update has set an array to NULL, which Debezium also sends for a large one that is unchanged. ${FULL_IDENTITY}.`,
  emptyDelete: `a rewritten delete has stored null or a zero, which Debezium sends for the values that it lacks. ${FULL_IDENTITY}.`,
  notSent:
    'changes have no such field, so the values are missing or stale. Drop the column, or make it a generated one if it is that in the source.',
  added:
    'the sink has added the column, and cannot be sure what older rows have in the source. If the column was renamed or filled there, take a new snapshot.',
  untyped:
    "the column was made from Debezium's envelope without a schema, so decimals and bytes are text in base64, and times are numbers. Send schemas, or create columns yourself.",
  transformed:
    'the source has marked a stand-in, but a transform has dropped or renamed the field. Under a new name the stand-in is stored, so keep the name.',
  lostDelete:
    'compaction has removed a delete event, and its tombstone does not tell the table or the row, so the copy may keep deleted rows. Set primary.key.mode=record_key, and name the tables by their topics.',
} as const

export type Warning = keyof typeof WARNINGS

export type Warn = (table: Table, column: string, warning: Warning) => void

/** What the status says of a column or a table that may differ from the source's. */

import { REFILL, RESET_OFFSETS, SNAPSHOT } from '../../../notices/choices.ts'
import type { NoticeKind } from '../../../notices/kinds.ts'
import { ConnectError } from '../../errors.ts'
import { isTolerated, tolerating } from '../../plugins/tolerated-gaps.ts'
import type { Options } from './options.ts'
import type { Table } from './table.ts'

type Row = readonly [kind: NoticeKind, text: string, choice?: string]

const KEEP_NULL =
  "Set replace.null.with.default=false in this sink and in the source's converter (for Avro, ignore.default.for.nullables=true)"

export const FULL_IDENTITY = "Set REPLICA IDENTITY FULL on the source's table"

const NULL_ARRAY = `an update has set an array to NULL, which Debezium also sends for a large one that is unchanged. ${FULL_IDENTITY}.`
const ADDED =
  'the sink has added the column, and cannot be sure what older rows have in the source. If the column was renamed or filled there, take a new snapshot.'
const TRANSFORMED =
  'the source has marked a stand-in, but a transform has dropped or renamed the field. Under a new name the stand-in is stored, so keep the name.'

export const WARNINGS = {
  nullStored: [
    'wrong-values',
    `NULL was stored in place of 1970 or the nil UUID, which Debezium sends for NULL if the default is a function. ${KEEP_NULL}.`,
    SNAPSHOT,
  ],
  defaultStored: [
    'wrong-values',
    `a default was stored, which Debezium also sends for NULL. ${KEEP_NULL}.`,
    SNAPSHOT,
  ],
  nullArray: ['wrong-values', NULL_ARRAY, SNAPSHOT],
  /** The table may have its full identity already, so an alert could never end. */
  nullArrayOfWholeRow: ['advice', NULL_ARRAY],
  emptyDelete: [
    'advice',
    `a rewritten delete has stored null or a zero, which Debezium sends for the values that it lacks. ${FULL_IDENTITY}.`,
  ],
  /** Records from before the column was added cause this too, so no command drops it. */
  notSent: [
    'advice',
    'changes have no such field, so the values are missing or stale. Drop the column if the source has dropped it and you need no old value, or make it a generated one if it is that in the source.',
  ],
  added: ['wrong-values', ADDED, SNAPSHOT],
  /** Ottla's source knows whether the column was renamed or filled, and alerts if so. */
  addedAndWatched: ['advice', ADDED],
  untyped: [
    'advice',
    "the column was made from Debezium's envelope without a schema, so decimals and bytes are text in base64, and times are numbers. Send schemas, or create columns yourself.",
  ],
  transformedUnchanged: ['wrong-values', TRANSFORMED, `${FULL_IDENTITY}. ${SNAPSHOT}`],
  lostDelete: [
    'stale-rows',
    'compaction has removed a delete event, and its tombstone does not tell the table or the row, so the copy may keep deleted rows. Set primary.key.mode=record_key, and name the tables by their topics.',
    REFILL,
  ],
  unorderedTruncate: [
    'missing-rows',
    'a truncate came from a topic with several partitions, so it may have removed later rows, or left earlier ones.',
    REFILL,
  ],
  moreFields: [
    'wrong-values',
    'older rows lack the fields that the config has left out until now.',
    RESET_OFFSETS,
  ],
  lostOffsets: [
    'missing-rows',
    'the database lacks the offsets that the sink has stored there, as after a failover to a standby that lagged. It may lack the rows of the records so far too.',
    RESET_OFFSETS,
  ],
  repeatedRows: [
    'wrong-values',
    'a new snapshot has sent the rows again, and insert.mode=insert appends them to the earlier ones.',
    REFILL,
  ],
} as const satisfies Record<string, Row>

export type Warning = keyof typeof WARNINGS

/** Warns of a column, or without one of the whole table. */
export type Warn = (table: Table, column: string | null, warning: Warning) => void

/** Throws before the sink does what this warning would tell of, unless the config tolerates it. */
export function requireTolerated({ toleratedGaps }: Options, warning: Warning, fact: string): void {
  const [kind, , choice]: Row = WARNINGS[warning]
  if (isTolerated(toleratedGaps, kind)) return
  const setting = `${tolerating(toleratedGaps, [kind])}.`
  throw new ConnectError(`${fact} ${setting}`, { choices: [setting, ...(choice ? [choice] : [])] })
}

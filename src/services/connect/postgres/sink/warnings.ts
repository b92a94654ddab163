/** What the status says of a column or a table that may differ from the source's. */
import type { NoticeKind } from '../../../notices/kinds.ts'
import { ottla } from '../../../notices/notice.ts'
import { SNAPSHOT_COMMAND } from '../../../tables/table-reading.ts'
import type { Data } from '../../data/schema.ts'
import { fullIdentityOf } from '../full-identity.ts'
import { psql } from '../remedies.ts'
import type { Table } from './table.ts'

/** What a warning is about, as far as that is known. `source` is the field of the envelope. */
export interface Place {
  readonly table?: string | undefined
  readonly source?: Data | undefined
}

interface Copy {
  readonly sink: string
  readonly database: string
  readonly hasAvro: boolean
  readonly places: readonly Place[]
}

type Remedy = (copy: Copy) => string[]
type Row = readonly [kind: NoticeKind, text: string, remedy?: Remedy]

const KEEP_NULL =
  "Set replace.null.with.default=false in this sink and in the source's converter (for Avro, ignore.default.for.nullables=true)"

export const FULL_IDENTITY = "Set REPLICA IDENTITY FULL on the source's table"

const NULL_ARRAY = `an update has set an array to NULL, which Debezium also sends for a large one that is unchanged. ${FULL_IDENTITY}.`
const ADDED =
  'the sink has added the column, and cannot be sure what older rows have in the source. If the column was renamed or filled there, take a new snapshot.'
const TRANSFORMED =
  'the source has marked a stand-in, but a transform has dropped or renamed the field. Under a new name the stand-in is stored, so keep the name.'
const SKIPPED_DELETE =
  'deletes are skipped, so the copy keeps deleted rows. If you want that, set delete.enabled=false.'
const SKIPPED_TRUNCATE = 'a truncate was skipped, so the copy keeps its rows.'

const connector = (...words: string[]) => ottla('connector', ...words)

const resend: Remedy = ({ sink }) => [SNAPSHOT_COMMAND, connector('restart', sink)]

const keepNull: Remedy = ({ sink, hasAvro }) => {
  const own = 'replace.null.with.default=false'
  const ofSource = `value.converter.${hasAvro ? 'ignore.default.for.nullables=true' : own}`
  return [connector('update', 'SOURCE', ofSource), connector('update', sink, own), SNAPSHOT_COMMAND]
}

const sendWholeRows: Remedy = (copy) => [
  ...new Set(copy.places.map(({ source }) => fullIdentityOf(source))),
  ...resend(copy),
]

/** The snapshot is asked for first, so that the copy stays if the source refuses it. */
const refill: Remedy = ({ sink, database, places }) => [
  connector('stop', sink),
  SNAPSHOT_COMMAND,
  psql(database, `TRUNCATE ${[...new Set(places.map(({ table }) => table ?? 'COPIED_TABLES'))]}`),
  connector('resume', sink),
]

const readAgain: Remedy = ({ sink }) => [
  connector('stop', sink),
  connector('offsets', sink, '--reset'),
  connector('resume', sink),
]

function enabling(key: string, remedy: Remedy): Remedy {
  return (copy) => [connector('update', copy.sink, `${key}=true`), ...remedy(copy)]
}

export const WARNINGS = {
  nullStored: [
    'wrong-values',
    `NULL was stored in place of 1970 or the nil UUID, which Debezium sends for NULL if the default is a function. ${KEEP_NULL}.`,
    keepNull,
  ],
  defaultStored: [
    'wrong-values',
    `a default was stored, which Debezium also sends for NULL. ${KEEP_NULL}.`,
    keepNull,
  ],
  nullArray: ['wrong-values', NULL_ARRAY, sendWholeRows],
  /** The table may have its full identity already, so an alert could never end. */
  nullArrayOfWholeRow: ['advice', NULL_ARRAY],
  emptyDelete: [
    'advice',
    `a rewritten delete has stored null or a zero, which Debezium sends for the values that it lacks. ${FULL_IDENTITY}.`,
  ],
  /** Records from before the column was added cause this too, so no command drops it. */
  notSent: [
    'advice',
    'changes have no such field, so the values are missing or stale. Drop the column if the source has dropped it, or make it a generated one if it is that in the source.',
  ],
  added: ['wrong-values', ADDED, resend],
  /** Ottla's source knows whether the column was renamed or filled, and alerts if so. */
  addedAndWatched: ['advice', ADDED],
  untyped: [
    'advice',
    "the column was made from Debezium's envelope without a schema, so decimals and bytes are text in base64, and times are numbers. Send schemas, or create columns yourself.",
  ],
  transformedNull: ['wrong-values', TRANSFORMED, keepNull],
  transformedUnchanged: ['wrong-values', TRANSFORMED, sendWholeRows],
  lostDelete: [
    'stale-rows',
    'compaction has removed a delete event, and its tombstone does not tell the table or the row, so the copy may keep deleted rows. Set primary.key.mode=record_key, and name the tables by their topics.',
    refill,
  ],
  skippedDelete: ['stale-rows', SKIPPED_DELETE, enabling('delete.enabled', refill)],
  skippedTombstone: [
    'stale-rows',
    `${SKIPPED_DELETE} If the topic no longer has the tombstones, empty the copy before the reset.`,
    enabling('delete.enabled', readAgain),
  ],
  skippedTruncate: [
    'stale-rows',
    `${SKIPPED_TRUNCATE} If you want that, set truncate.enabled=false.`,
    enabling('truncate.enabled', refill),
  ],
  unorderedTruncate: [
    'missing-rows',
    'a truncate came from a topic with several partitions, so it may have removed later rows, or left earlier ones.',
    refill,
  ],
  moreFields: [
    'wrong-values',
    'older rows lack the fields that the config has left out until now.',
    readAgain,
  ],
  /** Confluent's class has no key for truncates. */
  unsupportedTruncate: ['stale-rows', SKIPPED_TRUNCATE, refill],
} as const satisfies Record<string, Row>

export type Warning = keyof typeof WARNINGS

/** Warns of a column, or without one of the whole table. */
export type Warn = (table: Table, column: string | null, warning: Warning, source?: Data) => void

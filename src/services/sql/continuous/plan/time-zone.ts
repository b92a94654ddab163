// Outside UTC, DuckDB is set to the script's zone, and TIMESTAMP_LTZ is its TIMESTAMPTZ. Only
// DuckDB's rules for zones are used, since JavaScript may have another edition of them.

import { quoteText } from '../../engine/quoting.ts'
import type { Script } from '../../script/script.ts'
import type { Workspace } from '../workspace.ts'

/** The offsets of all zones, and the times at which they change, are multiples of this. */
export const ZONE_STEP_MS = 900_000
/** No change of the clocks for daylight saving is larger. */
const MAX_CHANGE_MS = 3 * 3_600_000
/** A number beyond this is no time, but stands for `NO_WATERMARK` or `LAST_WATERMARK`. */
const MAX_TIME_MS = 8e15

/** SQL for whether a value is an instant. */
export function isInstantSql(value: string): string {
  return `typeof(${value}) = 'TIMESTAMP WITH TIME ZONE'`
}

/**
 * Returns SQL that casts to an instant. If a local time occurs twice, Flink takes the first and
 * DuckDB the second, so this corrects DuckDB.
 */
function toInstantSql(cast: string): string {
  const [local, change] = [`${cast}(x AS TIMESTAMP)`, `to_milliseconds(${MAX_CHANGE_MS})`]
  const first = `(CAST(${local} - ${change} AS TIMESTAMPTZ) + ${change})`
  const isLocal = `typeof(x) = 'TIMESTAMP'
    OR typeof(x) = 'VARCHAR' AND NOT regexp_matches(CAST(x AS VARCHAR), ':.*[-+A-Za-z]')`
  return `CASE WHEN (${isLocal}) AND CAST(${first} AS TIMESTAMP) = ${local} THEN ${first}
    ELSE ${cast}(x AS TIMESTAMPTZ) END`
}

/** Macros of `x` that give a TIMESTAMP_LTZ: from a time in UTC, and from a local one. */
const CONVERSIONS: readonly (readonly [name: string, inUtc: string, elsewhere: string])[] = [
  ['flink_from_utc', 'x', 'make_timestamptz(epoch_us(x))'],
  ['flink_cast_ltz', 'CAST(x AS TIMESTAMP)', toInstantSql('CAST')],
  ['flink_try_cast_ltz', 'TRY_CAST(x AS TIMESTAMP)', toInstantSql('TRY_CAST')],
]

export const UTC_MACROS = CONVERSIONS.map(([name, body]) => `CREATE MACRO ${name}(x) AS ${body}`)

/** Gives DuckDB the zone of a script, and replaces the `UTC_MACROS`. Rejects with `SqlError`. */
export async function setTimeZone(workspace: Workspace, { sql, timeZone }: Script): Promise<void> {
  if (timeZone === undefined) return
  const { value, at } = timeZone
  const reason = `'table.local-time-zone' must be like 'Europe/Berlin' or 'GMT+08:00', not '${value}'`
  // Flink too refuses abbreviations such as CST, which stand for several zones.
  if (!/\/|^GMT[-+]\d\d:\d\d$|^[CEMW]ET$|^[A-Z][a-z]{3}/.test(value)) throw sql.errorAt(at, reason)
  try {
    await workspace.run(`SET TimeZone = ${quoteText(value)}`)
  } catch (cause) {
    throw sql.errorAt(at, reason, { cause })
  }
  for (const [name, , body] of CONVERSIONS) {
    await workspace.run(`CREATE OR REPLACE MACRO ${name}(x) AS ${body}`)
  }
}

/** SQL for the local time of an instant. Here and below, both are milliseconds since 1970. */
export function localMsSql(ms: string): string {
  return `epoch_ms(make_timestamptz((${ms})::BIGINT * 1000)::TIMESTAMP)`
}

/**
 * Returns SQL for a watermark in local time: the last one that no later instant can have. It stands
 * still during an hour that will be repeated, so that the windows of that hour close once.
 */
export function localWatermarkSql(watermark: string): string {
  const next = `((${watermark})::BIGINT + 1)`
  const coming = `list_transform(range(1, ${MAX_CHANGE_MS / ZONE_STEP_MS + 1}),
    lambda step: ${localMsSql(`(floor(${next}::DOUBLE / ${ZONE_STEP_MS}) + step) * ${ZONE_STEP_MS}`)})`
  return `CASE WHEN abs(${watermark}) > ${MAX_TIME_MS} THEN ${watermark}
    WHEN ${offsetSql(`${next} + ${MAX_CHANGE_MS}`)} >= ${offsetSql(next)} THEN ${localMsSql(next)} - 1
    ELSE least(${localMsSql(next)}, list_min(${coming})) - 1 END::DOUBLE`
}

/** Returns SQL for an instant before which no instant has this local time or a later one. */
export function earliestInstantSql(localMs: number): string {
  if (Math.abs(localMs) > MAX_TIME_MS) return String(localMs)
  const offsets = [-1, 1].map((days) => offsetSql(String(localMs + days * 86_400_000)))
  return `${localMs} - greatest(${offsets.join(', ')})`
}

function offsetSql(ms: string): string {
  return `(${localMsSql(ms)} - (${ms}))`
}

import type { ColumnType } from '../script/column-type.ts'
import type { MetadataColumn, PhysicalColumn, Table } from '../script/script.ts'
import { flinkName, flinkText } from './printing.ts'
import { flinkType, hasZone, TIMESTAMP } from './types.ts'

export function declaration(column: PhysicalColumn | MetadataColumn, type: ColumnType): string {
  const typed = `${flinkName(column.name)} ${flinkType(type)}`
  if (column.kind === 'physical') return typed
  return `${typed} METADATA FROM ${flinkText(column.key)}${column.isVirtual ? ' VIRTUAL' : ''}`
}

export function keyDeclaration({ primaryKey }: Table): string[] {
  if (primaryKey.length === 0) return []
  return [`PRIMARY KEY (${primaryKey.map(flinkName).join(', ')}) NOT ENFORCED`]
}

/** Returns SQL for milliseconds since 1970 as a time in UTC, whatever the script's zone is. */
export function utcFromMs(ms: string): string {
  return `TIMESTAMP '1970-01-01 00:00:00.000' + ${ms} * INTERVAL '0.001' SECOND`
}

export function msFromUtc(time: string): string {
  return `EXTRACT(EPOCH FROM ${time}) * 1000 + EXTRACT(MILLISECOND FROM ${time})`
}

/**
 * Converts a text to a time in UTC. Ottla reads milliseconds since 1970, SQL's form and that of ISO
 * 8601; Flink's JSON format reads only one form, and no offsets.
 */
export function timeFromText(text: string, type: ColumnType): string {
  if (hasZone(type)) return `TO_TIMESTAMP_LTZ(${msFromUtc(timeFromText(text, TIMESTAMP))}, 3)`
  const target = flinkType(type)
  const local = (written: string) => `TRY_CAST(REPLACE(${written}, 'T', ' ') AS ${target})`
  const hours = `CAST(LEFT(RIGHT(${text}, 6), 3) AS INT)`
  const minutes = `CAST(LEFT(RIGHT(${text}, 6), 1) || RIGHT(${text}, 2) AS INT)`
  return `CASE
  WHEN REGEXP(${text}, '^-?\\d+$')
    THEN CAST(${utcFromMs(`TRY_CAST(${text} AS BIGINT)`)} AS ${target})
  WHEN REGEXP(${text}, '[-+]\\d\\d:\\d\\d$')
    THEN ${local(`LEFT(${text}, CHAR_LENGTH(${text}) - 6)`)}
      - ${hours} * INTERVAL '1' HOUR
      - ${minutes} * INTERVAL '1' MINUTE
  ELSE ${local(`RTRIM(${text}, 'Z')`)}
END`
}

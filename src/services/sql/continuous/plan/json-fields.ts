// SQL that converts the fields of JSON to declared types. DuckDB's own conversion would turn a
// wrong value into NULL unnoticed, so scalars are first read as texts.

import { quoteName, quoteText } from '../../engine/quoting.ts'
import type { ColumnType } from '../../script/column-type.ts'

/** A longer decimal would lose digits on its way through a DOUBLE to a text. */
const EXACT_DIGITS = 15

/** Returns the structure with which DuckDB's `from_json` reads a value of this type. */
export function shapeOf(type: ColumnType): string {
  switch (type.kind) {
    case 'array':
      return `${shapeOf(type.element)}[]`
    case 'map':
      return `MAP(VARCHAR, ${shapeOf(type.value)})`
    case 'row':
      return `STRUCT(${type.fields.map((each) => `${quoteName(each.name)} ${shapeOf(each.type)}`).join(', ')})`
    default:
      return isLongDecimal(type) ? type.sql : 'VARCHAR'
  }
}

/**
 * Converts `json`, which has the `shapeOf` the type. A value that does not fit becomes NULL.
 * `isBase64` is a condition: bytes are DuckDB's texts in what the Schema Registry has decoded.
 */
export function valueSql(type: ColumnType, json: string, isBase64: string, depth = 0): string {
  const item = `item_${depth}`
  const inner = (of: ColumnType, text: string) => valueSql(of, text, isBase64, depth + 1)
  switch (type.kind) {
    case 'string':
      return json
    case 'bytes':
      return `CASE WHEN ${isBase64} THEN try(from_base64(${json})) ELSE TRY_CAST(${json} AS BLOB) END`
    case 'integer':
      // Flink cuts the fraction off, where DuckDB rounds.
      return `CASE WHEN contains(${json}, '.') THEN TRY_CAST(trunc(TRY_CAST(${json} AS DOUBLE)) AS ${type.sql})
        ELSE TRY_CAST(${json} AS ${type.sql}) END`
    case 'timestamp': {
      const exact = timestampSql(json)
      const utc = type.precision > 3 ? exact : `date_trunc('millisecond', ${exact})`
      return type.sql === 'TIMESTAMPTZ' ? `make_timestamptz(epoch_us(${utc}))` : utc
    }
    case 'array':
      return `list_transform(${json}, lambda ${item}: ${inner(type.element, item)})`
    case 'map': {
      const entry = `{'k': ${inner(type.key, `${item}.key`)}, 'v': ${inner(type.value, `${item}.value`)}}`
      return `try(map_from_entries(list_transform(map_entries(${json}), lambda ${item}: ${entry})))`
    }
    case 'row': {
      const fields = type.fields.map(
        ({ name, type }) => `${quoteName(name)} := ${inner(type, fieldSql(json, name))}`,
      )
      return `CASE WHEN ${json} IS NOT NULL THEN struct_pack(${fields.join(', ')}) END`
    }
    default:
      return `TRY_CAST(${json} AS ${type.sql})`
  }
}

/** Reads a text in SQL's or ISO's form, with or without a zone, or milliseconds since 1970. */
export function timestampSql(text: string): string {
  // A cast to TIMESTAMP ignores the zone, also a name, and one to TIMESTAMPTZ is slow.
  return `coalesce(CASE WHEN contains(${text}, '+') OR ${text} LIKE '%:%-%' OR ${text} LIKE '%:% %'
    THEN make_timestamp(epoch_us(TRY_CAST(${text} AS TIMESTAMPTZ)))
    ELSE TRY_CAST(${text} AS TIMESTAMP) END, try(epoch_ms(TRY_CAST(${text} AS BIGINT))))`
}

/** Returns SQL for a timestamp's whole milliseconds since 1970. `epoch_ms` alone would round. */
export function millisSql(time: string): string {
  return `epoch_ms(date_trunc('millisecond', make_timestamp(epoch_us(${time}))))`
}

/** Returns SQL for an instant as a time in UTC. A cast would use the script's zone. */
export function utcSql({ sql }: ColumnType, value: string): string {
  if (sql !== 'TIMESTAMPTZ') return value
  return `if(isfinite(${value}), make_timestamp(epoch_us(${value})), ${value}::TIMESTAMP)`
}

export function fieldSql(struct: string, name: string): string {
  return `struct_extract(${struct}, ${quoteText(name)})`
}

export function isLongDecimal({ kind, sql }: ColumnType): boolean {
  return kind === 'decimal' && Number(/\d+/.exec(sql)) > EXACT_DIGITS
}

// SQL that converts the fields of JSON to declared types. DuckDB's own conversion would turn a wrong
// value into NULL unnoticed, so scalars are first read as texts.

import { quoteName, quoteText } from '../../engine/quoting.ts'
import type { ColumnType } from '../../script/column-type.ts'

/** A longer decimal would lose digits on its way through a DOUBLE to a text. */
const EXACT_DIGITS = 15

/** The structure for `from_json`. */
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

/** A condition for a scalar in `json` that has become NULL in `value`. */
export function isLostSql(type: ColumnType, json: string, value: string, depth = 0): string {
  const at = `at_${depth}`
  const inAny = (of: ColumnType, jsons: string, values: string) => {
    const isLost = isLostSql(of, `${jsons}[${at}]`, `${values}[${at}]`, depth + 1)
    if (isLost === 'false') return isLost
    return `list_contains(list_transform(range(1, len(${jsons}) + 1), lambda ${at}: ${isLost}), true)`
  }
  switch (type.kind) {
    case 'string':
      return 'false'
    case 'array':
      return inAny(type.element, json, value)
    case 'map':
      return `(${json} IS NOT NULL AND ${value} IS NULL OR ${inAny(type.value, `map_values(${json})`, `map_values(${value})`)})`
    case 'row': {
      const fields = type.fields.map(({ name, type }) =>
        isLostSql(type, fieldSql(json, name), fieldSql(value, name), depth),
      )
      return `(${fields.join(' OR ')})`
    }
    default:
      return `(${value} IS NULL AND ${json} IS NOT NULL)`
  }
}

/**
 * Returns conditions that are true if an array, map, row or long decimal has a value of another
 * kind in the record `raw`. They parse the record again, so they first check that the field came
 * out empty although the record names it.
 */
export function hasWrongKindSql(
  type: ColumnType,
  json: string,
  raw: string,
  path: readonly string[],
): string[] {
  const kind = type.kind === 'array' ? 'ARRAY' : /row|map/.test(type.kind) ? 'OBJECT' : undefined
  if (kind === undefined && !isLongDecimal(type)) return []
  const fields = type.kind === 'row' ? type.fields : []
  const isEmpty = [json, ...fields.map(({ name }) => fieldSql(json, name))]
    .slice(type.kind === 'row' ? 1 : 0)
    .map((each) => `${each} IS NULL`)
  const name = JSON.stringify(path.at(-1))
  const isThere = `contains(${raw}, ${quoteText(name)}) AND NOT contains(${raw}, ${quoteText(`${name}:null`)})`
  const pointer = path
    .map((part) => `/${part.replaceAll('~', '~0').replaceAll('/', '~1')}`)
    .join('')
  const isOther = `try(json_type(${raw}, ${quoteText(pointer)})) NOT IN ('NULL', '${kind ?? 'NULL'}')`
  return [
    `CASE WHEN ${isEmpty.join(' AND ')} AND ${isThere} THEN ${isOther} END`,
    ...fields.flatMap(({ name, type }) =>
      hasWrongKindSql(type, fieldSql(json, name), raw, [...path, name]),
    ),
  ]
}

/** Reads a text in SQL's or ISO's form, with or without a zone, or milliseconds since 1970. */
export function timestampSql(text: string): string {
  // A cast to TIMESTAMP ignores the zone, also a name, and one to TIMESTAMPTZ is slow.
  return `coalesce(CASE WHEN contains(${text}, '+') OR ${text} LIKE '%:%-%' OR ${text} LIKE '%:% %'
    THEN make_timestamp(epoch_us(TRY_CAST(${text} AS TIMESTAMPTZ)))
    ELSE TRY_CAST(${text} AS TIMESTAMP) END, try(epoch_ms(TRY_CAST(${text} AS BIGINT))))`
}

/** The milliseconds since 1970 of a timestamp. `epoch_ms` alone would round them. */
export function millisSql(time: string): string {
  return `epoch_ms(date_trunc('millisecond', make_timestamp(epoch_us(${time}))))`
}

/** A value in which an instant has the time of UTC. A cast would give that of the script's zone. */
export function utcSql({ sql }: ColumnType, value: string): string {
  if (sql !== 'TIMESTAMPTZ') return value
  return `if(isfinite(${value}), make_timestamp(epoch_us(${value})), ${value}::TIMESTAMP)`
}

export function fieldSql(struct: string, name: string): string {
  return `struct_extract(${struct}, ${quoteText(name)})`
}

function isLongDecimal({ kind, sql }: ColumnType): boolean {
  return kind === 'decimal' && Number(/\d+/.exec(sql)) > EXACT_DIGITS
}

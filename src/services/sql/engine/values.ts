import type { DuckDBDataChunk, DuckDBType, DuckDBValue } from '@duckdb/node-api'
import {
  type ExactJson,
  exactText,
  isExactObject,
  isList,
  JsonNumber,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import type { Json } from '../../../base/json/json.ts'
import { shortestFloat } from '../../schemas/formats/proto-literals.ts'
import { loadDuckDb } from './duckdb.ts'
import { isoOfMicros, isoText } from './timestamp-text.ts'

/** Converts a part of a result. It reads by columns, as the library is slow to change between them. */
export function exactRows(chunk: DuckDBDataChunk, types: readonly DuckDBType[]): ExactJson[][] {
  const rows = Array.from({ length: chunk.rowCount }, () => new Array<ExactJson>(types.length))
  for (const [at, type] of types.entries()) {
    const vector = chunk.getColumnVector(at)
    const convert = converterOf(type)
    for (let row = 0; row < rows.length; row++) rows[row]![at] = convert(vector.getItem(row))
  }
  return rows
}

/** Returns `exactValue` for one type. Timestamps skip its search for their class. */
function converterOf(type: DuckDBType): (value: DuckDBValue) => ExactJson {
  const { DuckDBTypeId, DuckDBTimestampValue, DuckDBTimestampTZValue } = loadDuckDb()
  const other = (value: DuckDBValue) => exactValue(value, type)
  if (type.typeId === DuckDBTypeId.TIMESTAMP || type.typeId === DuckDBTypeId.TIMESTAMP_TZ) {
    const zone = type.typeId === DuckDBTypeId.TIMESTAMP ? '' : 'Z'
    return (value) =>
      value instanceof DuckDBTimestampValue || value instanceof DuckDBTimestampTZValue
        ? isoOfMicros(value.micros, zone)
        : other(value)
  }
  return other
}

/**
 * Converts a value of a result without loss. Numbers keep their digits, which `exactText` writes.
 * Times are ISO 8601, with `Z` if they have a zone. Structs and maps are objects. Blobs, intervals,
 * NaN and the like are the texts of DuckDB.
 */
function exactValue(value: DuckDBValue, type: DuckDBType | undefined): ExactJson {
  if (value === null || typeof value === 'boolean') return value
  if (typeof value === 'string') return type?.alias === 'JSON' ? parsedOrText(value) : value
  if (typeof value === 'bigint') return new JsonNumber(String(value))
  const duckdb = loadDuckDb()
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) return String(value)
    const isFloat = type?.typeId === duckdb.DuckDBTypeId.FLOAT
    return new JsonNumber(String(isFloat ? shortestFloat(value) : value))
  }
  if (value instanceof duckdb.DuckDBDecimalValue) return new JsonNumber(String(value))
  if (value instanceof duckdb.DuckDBBlobValue) {
    // The library leaves a backslash as it is, so that two blobs would have the same text.
    const parts = Buffer.from(value.bytes).toString('latin1').split('\\')
    return parts.map((part) => duckdb.blobValue(Buffer.from(part, 'latin1'))).join('\\x5C')
  }
  if (value instanceof duckdb.DuckDBDateValue && !value.isFinite) {
    return value.days < 0 ? '-infinity' : 'infinity'
  }
  if (value instanceof duckdb.DuckDBTimestampTZValue) return isoOfMicros(value.micros, 'Z')
  if (value instanceof duckdb.DuckDBTimestampTZNanosecondsValue) {
    return isoText(String(new duckdb.DuckDBTimestampNanosecondsValue(value.nanos)), 'Z')
  }
  if (value instanceof duckdb.DuckDBVariantValue) return exactValue(value.value, value.type)
  const itemType = type !== undefined && 'valueType' in type ? type.valueType : undefined
  const struct = type !== undefined && 'entryTypes' in type ? type : undefined
  if ('items' in value) {
    return value.items.map((item, at) => exactValue(item, itemType ?? struct?.entryTypes[at]))
  }
  if (value instanceof duckdb.DuckDBMapValue) {
    const keyType = type !== undefined && 'keyType' in type ? type.keyType : undefined
    const entries = value.entries.map(
      (each) => [exactValue(each.key, keyType), exactValue(each.value, itemType)] as const,
    )
    return Object.fromEntries(entries.map(([key, item]) => [cellText(key), item]))
  }
  if (value instanceof duckdb.DuckDBStructValue) {
    const entries = Object.entries(value.entries)
    return Object.fromEntries(
      entries.map(([name, item]) => [name, exactValue(item, struct?.typeForEntry(name))]),
    )
  }
  if (value instanceof duckdb.DuckDBUnionValue) {
    const union = type instanceof duckdb.DuckDBUnionType ? type : undefined
    return exactValue(value.value, union?.memberTypeForTag(value.tag))
  }
  return String(type).startsWith('TIMESTAMP') ? isoText(String(value), '') : String(value)
}

/** Converts exact JSON to plain JSON. A number that JavaScript would round becomes a string. */
export function plainValue(json: ExactJson): Json {
  if (json instanceof JsonNumber) return isExactAsDouble(json.text) ? Number(json.text) : json.text
  if (isList(json)) return json.map(plainValue)
  if (!isExactObject(json)) return json
  return Object.fromEntries(Object.entries(json).map(([name, item]) => [name, plainValue(item)]))
}

/** Returns a string as it is, and anything else as JSON. */
export function cellText(json: ExactJson): string {
  return typeof json === 'string' ? json : exactText(json)
}

/** Returns the name of a type in SQL. */
export function typeText(type: DuckDBType): string {
  return type.alias ?? String(type)
}

function isExactAsDouble(text: string): boolean {
  if (/^-?\d+$/.test(text)) return Number.isSafeInteger(Number(text))
  const digitsOf = (number: string) => number.replace(/e.*|\D/gi, '').replace(/^0+|(?<!0)0+$/g, '')
  return digitsOf(text) === digitsOf(String(Number(text)))
}

function parsedOrText(json: string): ExactJson {
  try {
    return parseExactJson(json)
  } catch {
    // DuckDB's JSON may have NaN and any depth, which the parser refuses.
    return json
  }
}

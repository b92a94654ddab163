// SQL conditions that detect JSON values which were lost or changed in their conversion.
import { quoteText } from '../../engine/quoting.ts'
import type { ColumnType } from '../../script/column-type.ts'
import { fieldSql, isLongDecimal } from './json-fields.ts'

/** Returns a condition on one part of a column, given its parsed JSON and its converted value. */
type Test = (type: ColumnType, json: string, value: string) => string | false

/** Tests for values that fit their type, but may be misread. A reason follows a column's name. */
export const DOUBTS: readonly (readonly [reason: string, Test])[] = [
  [
    'looks like seconds or microseconds since 1970, but a number is read as milliseconds. ' +
      'Declare it as BIGINT, and convert it with TO_TIMESTAMP_LTZ(…, 0), or with 3 or 6 digits',
    // This matches the seconds of the years 2001 to 2100, and milliseconds beyond the year 9999.
    ({ kind }, json, value) =>
      kind === 'timestamp' &&
      `CASE WHEN ${value} BETWEEN '1970-01-12 13:46:40' AND '1970-02-18' OR ${value} > '10000-01-01'
        THEN TRY_CAST(${json} AS BIGINT) IS NOT NULL END`,
  ],
  [
    'does not begin with a year of four digits. Declare it as STRING, and use TO_TIMESTAMP(…, format)',
    ({ kind }, json, value) =>
      (kind === 'timestamp' || kind === 'date') &&
      `CASE WHEN ${value} < '0100-01-01' THEN regexp_matches(${json}, '^ *\\d\\d?\\D') END`,
  ],
  [
    'has a fraction, which an integer loses. Declare it as DECIMAL or DOUBLE',
    ({ kind }, json, value) =>
      kind === 'integer' &&
      `CASE WHEN contains(${json}, '.') OR contains(${json}, 'e') THEN TRY_CAST(${json} AS DOUBLE) <> ${value} END`,
  ],
  [
    'has a point that may stand between thousands. Declare it as STRING or DECIMAL, and convert it',
    ({ kind }, json) =>
      kind === 'integer' &&
      `CASE WHEN ends_with(${json}, '.000') THEN regexp_matches(${json}, '^ *-?[1-9]\\d{0,2}\\.') END`,
  ],
]

/** Tests for a value that was there in the JSON, but has become NULL in its conversion. */
export const IS_LOST: Test = ({ kind }, json, value) =>
  !/string|array|row/.test(kind) && `(${value} IS NULL AND ${json} IS NOT NULL)`

/** Returns a condition that `test` holds for any part of a column, or `false` if it never can. */
export function anyPartSql(
  test: Test,
  type: ColumnType,
  json: string,
  value: string,
  depth = 0,
): string {
  const at = `at_${depth}`
  const inItems = (of: ColumnType, jsons: string, values: string) =>
    inAny(
      `range(1, len(${jsons}) + 1)`,
      at,
      anyPartSql(test, of, `${jsons}[${at}]`, `${values}[${at}]`, depth + 1),
    )
  return anyOf([
    test(type, json, value),
    type.kind === 'array' && inItems(type.element, json, value),
    type.kind === 'map' && inItems(type.value, `map_values(${json})`, `map_values(${value})`),
    ...fieldsOf(type).map(({ name, type }) =>
      anyPartSql(test, type, fieldSql(json, name), fieldSql(value, name), depth),
    ),
  ])
}

/**
 * Returns a condition that the record `raw` has the wrong kind of JSON for an array, map, row or
 * long decimal. That parses the record again, so it first checks that such a part is empty.
 */
export function hasWrongKindSql(type: ColumnType, json: string, raw: string, name: string): string {
  if (isReadAsText(type)) return 'false'
  const isWrong = isWrongSql(type, memberSql(raw, name), 0)
  return `CASE WHEN ${hasEmptySql(type, json, raw, name, 0)} THEN try(${isWrong}) END`
}

/** Returns a condition that a part is empty, although the record has its field `name` not null. */
function hasEmptySql(
  type: ColumnType,
  json: string,
  raw: string,
  name: string,
  depth: number,
): string {
  if (isReadAsText(type)) return 'false'
  const item = `item_${depth}`
  const inItems = (of: ColumnType, items: string) =>
    inAny(items, item, hasEmptySql(of, item, raw, name, depth + 1))
  const isThere = /^[\w .-]*$/.test(name)
    ? `contains(replace(${raw}, '"${name}":null', ''), '"${name}"')`
    : 'true'
  return anyOf([
    `CASE WHEN ${isEmptySql(type, json)} THEN ${isThere} END`,
    type.kind === 'array' && inItems(type.element, json),
    type.kind === 'map' && inItems(type.value, `map_values(${json})`),
    ...fieldsOf(type).map(({ name, type }) =>
      hasEmptySql(type, fieldSql(json, name), raw, name, depth),
    ),
  ])
}

function isEmptySql(type: ColumnType, json: string): string {
  if (type.kind !== 'row') return `${json} IS NULL`
  return type.fields.map(({ name }) => `${fieldSql(json, name)} IS NULL`).join(' AND ')
}

/** Returns a condition that `json`, of DuckDB's type JSON, has the wrong kind for `type`. */
function isWrongSql(type: ColumnType, json: string, depth: number): string {
  if (isReadAsText(type)) return 'false'
  if (type.kind === 'decimal')
    return `(json_type(${json}) <> 'NULL' AND TRY_CAST(${json} AS ${type.sql}) IS NULL)`
  const item = `item_${depth}`
  const inItems = (of: ColumnType, path: string) =>
    inAny(`json_extract(${json}, '${path}')`, item, isWrongSql(of, item, depth + 1))
  return anyOf([
    `json_type(${json}) NOT IN ('NULL', '${type.kind === 'array' ? 'ARRAY' : 'OBJECT'}')`,
    type.kind === 'array' && inItems(type.element, '$[*]'),
    type.kind === 'map' && inItems(type.value, '$.*'),
    ...fieldsOf(type).map(({ name, type }) => isWrongSql(type, memberSql(json, name), depth)),
  ])
}

function memberSql(json: string, name: string): string {
  return `json_extract(${json}, ${quoteText(`/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`)})`
}

function isReadAsText(type: ColumnType): boolean {
  return !/array|map|row/.test(type.kind) && !isLongDecimal(type)
}

function fieldsOf(type: ColumnType) {
  return type.kind === 'row' ? type.fields : []
}

function inAny(list: string, item: string, condition: string): string {
  if (condition === 'false') return condition
  return `list_contains(list_transform(${list}, lambda ${item}: ${condition}), true)`
}

export function anyOf(conditions: readonly (string | false)[]): string {
  const possible = conditions.filter((each) => each !== false && each !== 'false')
  return possible.length === 0 ? 'false' : `(${possible.join(' OR ')})`
}

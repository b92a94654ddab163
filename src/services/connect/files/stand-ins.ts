/**
 * A stand-in is a default or a zero that a Debezium event has in place of a missing value. Ottla's
 * source names such fields in a header: docs/formats/postgres-source-header.md.
 */
import { type ExactObject, isExactObject } from '../../../base/json/exact-json.ts'
import { isObject, type Json, parsedJson } from '../../../base/json/json.ts'
import { COLUMNS_HEADER } from '../data/columns-header.ts'
import { memberOf } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import { isEnvelope } from './added-columns.ts'
import type { Warn } from './shared-state.ts'

/** The names of the fields to set to null, keyed by `after`, `before`, or `FLAT`. */
type Rows = ReadonlyMap<string, ReadonlySet<string>>

const FLAT = ''
const NONE: ReadonlySet<string> = new Set()

/** Replaces the stand-ins with null, and warns of each whose schema does not allow null. */
export function withoutStandIns(
  record: SinkRecord,
  warn: Warn,
  checkUnchanged: (record: SinkRecord, marked: ReadonlySet<string>) => void,
): SinkRecord {
  const { topic, headers, value: data } = record
  const bytes = headers.findLast(({ key }) => key === COLUMNS_HEADER)?.data.value
  const header = Buffer.isBuffer(bytes) ? parsedJson(bytes.toString()) : undefined
  const unchanged = isObject(header) ? new Set(namesIn(header['unchanged'])) : NONE
  checkUnchanged(record, unchanged)
  if (!isObject(header)) return record
  const named = (...lists: string[]) => new Set(lists.flatMap((list) => namesIn(header[list])))
  for (const name of unchanged) {
    warn(topic, name, 'lacks its value after updates that leave it: set REPLICA IDENTITY FULL')
  }
  const [after, before] = [named('null', 'unconverted'), named('beforeNull', 'beforeAbsent')]
  if (after.size + before.size === 0) return record
  const isDeleted = String(memberOf(data, '__deleted')?.value) === 'true'
  const rows = isEnvelope((name) => memberOf(data, name))
    ? { after, before }
    : { [FLAT]: isDeleted ? before : after }
  const stays = (name: string) =>
    warn(topic, name, 'has a zero or its default where Postgres has sent no value, as in a delete')
  return { ...record, value: withNulls(data, new Map(Object.entries(rows)), stays) }
}

function withNulls(data: Data, rows: Rows, stays: (name: string) => void): Data {
  const inObject = (object: ExactObject, row: string): ExactObject =>
    Object.fromEntries(
      Object.entries(object).map(([name, value]) => {
        if (rows.get(row)?.has(name)) return [name, null]
        const isRow = row === FLAT && rows.has(name) && isExactObject(value)
        return [name, isRow ? inObject(value, name) : value]
      }),
    )
  const inStruct = (struct: Schema, values: Value, row: string): Value => {
    if (struct.type !== 'struct' || !Array.isArray(values)) return values
    return struct.fields.map(({ name, schema }, at) => {
      if (rows.get(row)?.has(name)) {
        if (schema.isOptional) return null
        stays(name)
      }
      return row === FLAT && rows.has(name) ? inStruct(schema, values[at], name) : values[at]
    })
  }
  const { schema, value } = data
  if (schema !== null) return { schema, value: inStruct(schema, value, FLAT) }
  return isExactObject(value) ? { schema, value: inObject(value, FLAT) } : data
}

function namesIn(json: Json | undefined): string[] {
  return Array.isArray(json) ? json.filter((name) => typeof name === 'string') : []
}

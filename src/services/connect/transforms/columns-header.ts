/**
 * The Postgres source names fields in a header, such as those that are NULL in spite of a default.
 * The header must follow when a transform renames those fields or changes their values.
 */
import { type ExactJson, isExactObject, isList } from '../../../base/json/exact-json.ts'
import { valueReader } from '../converters/json/value-reader.ts'
import { COLUMNS_HEADER } from '../data/columns-header.ts'
import { JsonScanner, parseSchemaless } from '../data/json-scanner.ts'
import { schemalessText } from '../data/json-text.ts'
import { memberOf } from '../data/members.ts'
import type { ConnectRecord, Header } from '../data/record.ts'
import type { Data } from '../data/schema.ts'
import { operationOf } from './envelope.ts'
import { asJson, type Change } from './structs.ts'

interface Edit {
  /** True if the edit applies to values in Debezium's envelope, and false for flat rows. */
  readonly isOfEnvelopes?: boolean
  /** Returns undefined for a field that is dropped. */
  readonly rename?: (name: string) => string | undefined
  readonly changes?: ReadonlyMap<string, Change>
}

/** Returns the headers without `__ottla.columns`, for a value that is no longer the row. */
export function withoutColumns({ headers }: ConnectRecord): Header[] {
  return headers.filter(({ key }) => key !== COLUMNS_HEADER)
}

/** Returns a function that takes a record before its change, and returns its new headers. */
export function followingColumns(edit: Edit): (record: ConnectRecord) => readonly Header[] {
  // The last result is cached, since most events of a table have the same header.
  let last: { given: string; schema: Data['schema']; text: string } | undefined
  return (record) => {
    const { headers, value } = record
    const index = headers.findLastIndex(({ key }) => key === COLUMNS_HEADER)
    const data = headers[index]?.data
    if (!data?.schema || data.value === null) return headers
    if ((operationOf(value) !== undefined) !== (edit.isOfEnvelopes ?? false)) return headers
    const given = String(data.value)
    if (last?.given !== given || last.schema !== value.schema) {
      const text = schemalessText(edited(parseSchemaless(given), record, edit))
      last = { given, schema: value.schema, text }
    }
    const text = Buffer.isBuffer(data.value) ? Buffer.from(last.text) : last.text
    return headers.with(index, { key: COLUMNS_HEADER, data: { schema: data.schema, value: text } })
  }
}

/** Each member of the header is a list of names, or an object with a value for each name. */
function edited(header: ExactJson, record: ConnectRecord, edit: Edit): ExactJson {
  const { rename = (name) => name, changes } = edit
  const changed = (name: string, json: ExactJson): ExactJson => {
    const [change, schema] = [changes?.get(name), memberOf(record.value, name)?.schema]
    if (change === undefined || json === null) return json
    if (!schema) return asJson(change({ schema: null, value: json }, record))
    const read = valueReader(schema, { replacesNull: false })
    return asJson(change({ schema, value: read(new JsonScanner(schemalessText(json))) }, record))
  }
  const editedMember = (json: ExactJson): ExactJson => {
    if (isList(json))
      return json.flatMap((name) => (typeof name === 'string' && rename(name)) || [])
    if (!isExactObject(json)) return json
    const entries = Object.entries(json).flatMap(([name, value]) => {
      const renamed = rename(name)
      return renamed === undefined ? [] : [[renamed, changed(name, value)] as const]
    })
    return Object.fromEntries(entries)
  }
  if (!isExactObject(header)) return header
  return Object.fromEntries(Object.entries(header).map(([key, json]) => [key, editedMember(json)]))
}

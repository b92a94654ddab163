/** What a record asks for, before any table is known. */
import { isUtf8 } from 'node:buffer'
import { member } from '../../../../base/json/exact-json.ts'
import { isOfDebezium } from '../../converters/json/envelope-reader.ts'
import { memberOf } from '../../data/members.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { Data, Schema } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import { type Field, fieldsOf } from './fields.ts'
import { notesOf, type RowNotes, realFields } from './header-reader.ts'
import { shown } from './names.ts'
import type { Options } from './options.ts'
import { FULL_IDENTITY } from './warnings.ts'

export interface Event {
  readonly action: 'write' | 'delete' | 'truncate'
  readonly key: readonly Field[]
  /** All fields of a written row, including the key's and those that the config leaves out. */
  readonly fields: readonly Field[]
  /** The field `source`, if the record is in Debezium's envelope. */
  readonly source: Data | undefined
  /** Debezium's `op`. In a write, `d` is a delete that ExtractNewRecordState has made a row. */
  readonly op?: string | undefined
  /** True if the record is known to be a row of a source's table, with or without the envelope. */
  readonly isChange: boolean
  readonly notes?: RowNotes | undefined
  /** True for an update whose envelope shows that its table has no REPLICA IDENTITY FULL. */
  readonly lacksOldRow?: boolean
}

/** Why a record changes nothing. A tombstone that merely follows a delete event is not counted. */
export type Skipped = 'delete' | 'truncate' | 'tombstone' | 'message'

const KAFKA_FIELDS = ['__connect_topic', '__connect_partition', '__connect_offset']
const STRING: Schema = { type: 'string', isOptional: false }
const INT32: Schema = { type: 'int32', isOptional: false }
const INT64: Schema = { type: 'int64', isOptional: false }
const OPERATIONS = new Set(['r', 'c', 'u', 'd', 't', 'm'])
const NONE: readonly Field[] = []

/** Returns what a record asks for, or why it is skipped. Throws `DataError`. */
export function eventOf(record: SinkRecord, options: Options): Event | Skipped {
  const { value } = record
  if (value.value === null) return tombstoneOf(record, options)
  const op = memberOf(value, 'op')?.value
  const source = typeof op === 'string' && OPERATIONS.has(op) ? sourceOf(value, op) : undefined
  if (source === undefined) {
    const isDeleted = memberOf(value, '__deleted')?.value
    const flatOp = isDeleted === 'true' || isDeleted === true ? 'd' : undefined
    return writeOf(record, options, value, undefined, flatOp)
  }
  if (op === 'm') return 'message'
  if (op === 't') {
    if (!options.truncates) return 'truncate'
    return { action: 'truncate', key: NONE, fields: NONE, source, isChange: true }
  }
  if (op !== 'd') return writeOf(record, options, memberOf(value, 'after'), source, String(op))
  if (!options.deletes) return 'delete'
  const before = memberOf(value, 'before')
  const notes = notesOf(record)?.before
  const key = keyOf(record, options, (before && fieldsOf(before)) ?? NONE, notes)
  return { action: 'delete', key, fields: NONE, source, isChange: true }
}

/** False for a null without a schema or an initial value, which gets no column yet. */
export function hasType({ name, schema, value }: Field, { notes }: Event): boolean {
  if (schema !== null || value !== null) return true
  return notes !== undefined && (member(notes.initial, name) ?? null) !== null
}

/** Returns the envelope's `source`, or undefined for a flat record that has a field `op`. */
function sourceOf(value: Data, op: string): Data | undefined {
  const source = memberOf(value, 'source')
  const hasRow = memberOf(value, 'after') !== undefined || memberOf(value, 'before') !== undefined
  if (source !== undefined && typeof source.value === 'object') {
    return hasRow || op === 't' || op === 'm' ? source : undefined
  }
  const row = memberOf(value, op === 'd' ? 'before' : 'after')
  const isEnvelope = value.schema?.name?.endsWith('.Envelope') || (row && fieldsOf(row))
  return isEnvelope ? { schema: null, value: null } : undefined
}

function tombstoneOf(record: SinkRecord, options: Options): Event | Skipped {
  const needsSource = options.nameFormat.some(({ text }) => text.includes('${source.'))
  if (needsSource || (options.deletes && options.keyMode !== 'record_key')) return 'tombstone'
  if (!options.deletes) return 'delete'
  // A tombstone without a key follows the delete event of a table without a key.
  if (record.key.value === null) return 'tombstone'
  return deleteByKey(record, options, undefined)
}

/** Returns the delete of the row with a record's key. Throws `DataError` if that names no row. */
export function deleteByKey(record: SinkRecord, options: Options, source: Data | undefined): Event {
  // A key of all the value's fields is more than the record's key has.
  const row = options.keyFields.length > 0 ? fieldsOf(record.key) : undefined
  const key = keyOf(record, options, row ?? NONE)
  return { action: 'delete', key, fields: NONE, source, isChange: false }
}

function writeOf(
  record: SinkRecord,
  options: Options,
  row: Data | undefined,
  source: Data | undefined,
  op: string | undefined,
): Event {
  const fields = row && fieldsOf(row)
  if (fields !== undefined) {
    const notes = notesOf(record)?.[op === 'd' ? 'before' : 'after']
    const isChange =
      source !== undefined || notes !== undefined || isOfDebezium(record.value.schema)
    const key = keyOf(record, options, fields, notes)
    const lacksOldRow = op === 'u' && !memberOf(record.value, 'before')?.value
    const real = realFields(fields, notes)
    return { action: 'write', key, fields: real, source, op, isChange, notes, lacksOldRow }
  }
  if (source !== undefined) throw new DataError('its envelope has no row in "after"')
  throw new DataError(
    'its value has no fields. Send a struct or a JSON object, and check value.converter',
  )
}

function keyOf(
  record: SinkRecord,
  options: Options,
  row: readonly Field[],
  notes?: RowNotes,
): readonly Field[] {
  const { keyMode, keyFields, keyNames } = options
  if (keyMode === 'none') return NONE
  if (keyMode === 'kafka') return coordinatesOf(record, keyFields)
  const all =
    keyMode === 'record_value'
      ? row
      : keyMode === 'record_key'
        ? fieldsOfKey(record.key, options)
        : headersOf(record)
  const key = keyFields.length === 0 ? all : keyFields.map((name) => named(name, all, options))
  const standIn = notes && key.find(({ name }) => notes.fields.has(name))
  if (standIn !== undefined && notes?.fields.get(standIn.name) !== 'null') {
    throw new DataError(
      `the source did not send ${shown(standIn.name)} of its key. ${FULL_IDENTITY}`,
    )
  }
  const empty = standIn ?? key.find(({ value }) => value === null)
  if (key.length > 0 && empty === undefined) return key
  const what = empty ? `the field ${shown(empty.name)} of its key is null` : 'it has no key'
  throw new DataError(`${what}. Give it one, or change ${keyNames.keyMode}=${keyMode}`)
}

function named(name: string, fields: readonly Field[], { keyNames, keyMode }: Options): Field {
  const field = fields.findLast((each) => each.name === name)
  if (field !== undefined) return field
  const place = keyMode.replace('record_', '').replace('header', 'headers')
  throw new DataError(
    `it has no ${shown(name)} in its ${place}. Correct the record or ${keyNames.keyFields}`,
  )
}

function fieldsOfKey(key: Data, { keyFields, keyNames }: Options): readonly Field[] {
  if (key.value === null) {
    throw new DataError(
      `it has no key. Send records without one, such as those of a table without a primary key, through a sink with ${keyNames.keyMode}=none`,
    )
  }
  const fields = fieldsOf(key)
  if (fields !== undefined) return fields
  const [name, second] = keyFields
  if (name !== undefined && second === undefined) return [{ name, ...key }]
  throw new DataError(`its key is a single value. Name its one column in ${keyNames.keyFields}`)
}

/** Returns the headers as fields. Bytes that are valid UTF-8 become text. */
function headersOf({ headers }: SinkRecord): Field[] {
  return headers.map(({ key: name, data }) => {
    const text =
      Buffer.isBuffer(data.value) && isUtf8(data.value) ? data.value.toString() : undefined
    return text === undefined ? { name, ...data } : { name, schema: STRING, value: text }
  })
}

function coordinatesOf({ origin }: SinkRecord, names: readonly string[]): Field[] {
  const [topic = '', partition = '', offset = ''] = names.length === 0 ? KAFKA_FIELDS : names
  return [
    { name: topic, schema: STRING, value: origin.topic },
    { name: partition, schema: INT32, value: origin.partition },
    { name: offset, schema: INT64, value: origin.offset },
  ]
}

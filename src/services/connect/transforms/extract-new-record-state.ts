/** Debezium's ExtractNewRecordState, which replaces a change event with its row. */

import { isExactObject } from '../../../base/json/exact-json.ts'
import { javaText } from '../converters/java-text.ts'
import { memberOf } from '../data/members.ts'
import type { Header } from '../data/record.ts'
import { type Data, type Field, NO_DATA, type Schema, type Value } from '../data/schema.ts'
import { itemsOf } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { columnOf, operationOf, warnOfOther } from './envelope.ts'
import type { Warn } from './structs.ts'

/** A field of the envelope, and its new name. */
interface Reference {
  readonly struct: string | undefined
  readonly field: string
  readonly name: string
}

interface Handling {
  /** What a delete becomes. `null` keeps the row's schema, and `tombstone` has no schema. */
  readonly deletes: 'drop' | 'null' | 'tombstone' | 'rewrite'
  readonly keepsTombstones: boolean
}

const MODES: Readonly<Record<string, Handling>> = {
  drop: { deletes: 'drop', keepsTombstones: false },
  tombstone: { deletes: 'null', keepsTombstones: false },
  'delete-to-tombstone': { deletes: 'tombstone', keepsTombstones: false },
  rewrite: { deletes: 'rewrite', keepsTombstones: false },
  'rewrite-with-tombstone': { deletes: 'rewrite', keepsTombstones: true },
}
const OF_TRANSACTION = ['id', 'total_order', 'data_collection_order']
const OF_ENVELOPE = ['op', 'ts_ms']
const DELETED = '__deleted'
const TRUNCATED =
  'a TRUNCATE has no row, so copies would keep the rows of its table. To drop such events, give the transform ottla.drop.truncates=true'
const TEXT: Schema = { type: 'string', isOptional: true }

export function extractNewRecordState(config: Config, warn: Warn): Transform {
  const { deletes, keepsTombstones } = handlingOf(config)
  const addedHeaders = referencesOf(config, 'add.headers')
  const extend = extending(config, deletes === 'rewrite')
  const refusesTruncates = deletes !== 'drop' && config['ottla.drop.truncates'] !== 'true'
  const routeBy = config['route.by.field']
  return (record) => {
    const envelope = record.value
    if (envelope.value === null) {
      if (!keepsTombstones) return undefined
      const added = addedHeaders.filter(({ field }) => field === 'op')
      const headers = added.map(({ name }) => ({ key: name, data: { schema: TEXT, value: 'd' } }))
      return { ...record, headers: [...record.headers, ...headers] }
    }
    if (operationOf(envelope) === undefined) {
      warnOfOther(envelope, warn)
      return record
    }
    const after = memberOf(envelope, 'after') ?? NO_DATA
    const isDelete = after.value === null
    const row = isDelete ? (memberOf(envelope, 'before') ?? NO_DATA) : after
    if (refusesTruncates && operationOf(envelope) === 't') throw new DataError(TRUNCATED)
    if (row.value === null || (isDelete && deletes === 'drop')) return undefined
    const emptied = deletes === 'null' ? after : NO_DATA
    const routed = routeBy && javaText(columnOf(row, routeBy, 'route.by.field'))
    if (routeBy && !routed) warn('a row whose column of route.by.field is empty keeps its topic')
    const headers = addedHeaders.map(
      (each): Header => ({ key: each.name, data: referred(envelope, each) }),
    )
    return {
      ...record,
      topic: routed || record.topic,
      value: isDelete && deletes !== 'rewrite' ? emptied : extend(envelope, row, isDelete),
      headers: headers.length === 0 ? record.headers : [...record.headers, ...headers],
    }
  }
}

function handlingOf(config: Config): Handling {
  const mode = config['delete.tombstone.handling.mode']
  const { 'delete.handling.mode': older, 'drop.tombstones': dropsTombstones } = config
  const hasOlderKeys = mode === undefined && (older ?? dropsTombstones) !== undefined
  const handling = hasOlderKeys ? undefined : MODES[mode ?? 'tombstone']
  const deletes = older === 'rewrite' ? older : older === 'none' ? 'null' : 'drop'
  return handling ?? { deletes, keepsTombstones: dropsTombstones === 'false' }
}

function referencesOf(config: Config, key: string): Reference[] {
  return listIn(config[key]).map((entry) => {
    const [path = '', alias] = entry.split(':')
    const [first = '', second] = path.split('.')
    const implied = OF_TRANSACTION.includes(first) ? 'transaction' : 'source'
    return {
      struct: second !== undefined ? first : OF_ENVELOPE.includes(first) ? undefined : implied,
      field: second ?? first,
      name: `${config[`${key}.prefix`] ?? '__'}${alias ?? path.replace('.', '_')}`,
    }
  })
}

function referred(envelope: Data, { struct, field, name }: Reference): Data {
  const parent = struct === undefined ? undefined : memberOf(envelope, struct)
  const absent = parent?.value === null && parent.schema === null ? parent : undefined
  const data = (parent && memberOf(parent, field)) ?? absent ?? memberOf(envelope, field)
  if (data !== undefined) return data
  throw new DataError(
    `the event has no field ${JSON.stringify(field)} for ${name}: correct add.fields or add.headers`,
  )
}

/** Returns a function that adds `__deleted` and the fields of `add.fields` to a row. */
function extending(config: Config, marksDeletes: boolean) {
  const references = referencesOf(config, 'add.fields')
  const replacesNull = marksDeletes && config['replace.null.with.default'] === 'true'
  /** The extended schemas, keyed by the envelope's, so that deletes and updates share one. */
  const schemas = new WeakMap<Schema, Schema>()
  return (envelope: Data, row: Data, isDelete: boolean): Data => {
    const added: (readonly [string, Data])[] = []
    if (marksDeletes) {
      const value = String(isDelete)
      added.push([DELETED, row.schema === null ? { schema: null, value } : { schema: TEXT, value }])
    }
    for (const reference of references) added.push([reference.name, referred(envelope, reference)])
    if (row.schema === null) {
      if (added.length === 0 || !isExactObject(row.value)) return row
      for (const [name] of added) {
        if (memberOf(row, name) !== undefined) throw taken(name)
      }
      const members = added.map(([name, data]) => [name, data.schema ? null : data.value] as const)
      return { schema: null, value: { ...row.value, ...Object.fromEntries(members) } }
    }
    const { schema } = row
    if (schema.type !== 'struct' || envelope.schema === null) return row
    const values: Value[] = itemsOf(row.value).map((value, index) =>
      replacesNull ? (value ?? schema.fields[index]?.schema.defaultValue ?? null) : value,
    )
    for (const [, data] of added) values.push(data.schema === null ? null : data.value)
    const extended = schemas.getOrInsertComputed(envelope.schema, () => ({
      ...schema,
      isOptional: false,
      fields: withAdded(schema.fields, added),
    }))
    return { schema: extended, value: values }
  }
}

function withAdded(own: readonly Field[], added: readonly (readonly [string, Data])[]): Field[] {
  const fields = [...own]
  const names = new Set(own.map(({ name }) => name))
  for (const [name, { schema }] of added) {
    if (names.has(name)) throw taken(name)
    const bare = { ...(schema ?? TEXT), isOptional: true, defaultValue: undefined }
    fields.push({ name, schema: bare })
    names.add(name)
  }
  return fields
}

function taken(name: string): DataError {
  return new DataError(`the row has a field ${JSON.stringify(name)} already: see add.fields`)
}

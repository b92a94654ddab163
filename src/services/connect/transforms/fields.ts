/** Kafka's transforms that add, drop, rename and move fields. */
import { TIMESTAMP } from '../data/logical-types.ts'
import type { ConnectRecord } from '../data/record.ts'
import type { Schema, Value } from '../data/schema.ts'
import { ConnectError, DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { followingColumns, withoutColumns } from './columns-header.ts'
import { fieldReader } from './field-path.ts'
import { checkingHidden } from './hidden-fields.ts'
import {
  type Change,
  checkingFields,
  type Member,
  makeAssembler,
  makeTransform,
  membersOf,
  noAnnotations,
  notNull,
  type Part,
  TEXT,
  unlessNull,
  type Warn,
} from './structs.ts'

type Insertion = readonly [key: string, schema: Schema, read: (record: ConnectRecord) => Value]

export function insertField(config: Config, part: Part, warn: Warn): Transform {
  const int64: Schema = { type: 'int64', isOptional: false }
  const partitionOf = ({ partition }: ConnectRecord) => {
    if (partition === undefined) warn("partition.field gets no value: a source's record has none")
    return partition ?? null
  }
  const all: Insertion[] = [
    ['topic.field', TEXT, ({ topic }) => topic],
    ['partition.field', { type: 'int32', isOptional: false }, partitionOf],
    ['offset.field', int64, offsetOf],
    ['timestamp.field', { name: TIMESTAMP, version: 1, ...int64 }, timestampOf],
    ['static.field', TEXT, () => config['static.value'] ?? null],
  ]
  const insertions = all.flatMap(([key, schema, read]) => {
    const given = config[key]
    if (given === undefined) return []
    const isOptional = !given.endsWith('!')
    return { name: given.replace(/[!?]$/, ''), schema: { ...schema, isOptional }, read }
  })
  const assemble = makeAssembler()
  const insert: Change = (data, record) => {
    const own = membersOf(data, config)
    const added = insertions.map(
      ({ name, schema, read }): Member => [name, { schema, value: read(record) }],
    )
    if (data.schema !== null) return assemble(data, [...own, ...added])
    // In JSON without a schema, an inserted field replaces an existing one of the same name.
    return assemble(data, [...new Map([...own, ...added.filter(([, it]) => it.value !== null)])])
  }
  return unlessNull(part, makeTransform(part, insert))
}

function offsetOf({ origin }: ConnectRecord): number {
  if (origin !== undefined) return origin.offset
  throw new ConnectError(
    'The records of a source have no offset: remove offset.field of InsertField',
  )
}

/** Returns a record's timestamp, or null if it has none, which Kafka stores as -1. */
export function timestampOf({ timestampMs = -1 }: ConnectRecord): number | null {
  return timestampMs < 0 ? null : timestampMs
}

export function replaceField(config: Config, part: Part, warn: Warn): Transform {
  const included = new Set(listIn(config['include'] || config['whitelist']))
  const excluded = new Set(listIn(config['exclude'] || config['blacklist']))
  const renames = new Map(listIn(config['renames']).map(pairIn))
  const rename = (name: string) =>
    excluded.has(name) || (included.size > 0 && !included.has(name))
      ? undefined
      : (renames.get(name) ?? name)
  const checkFields = checkingFields([...included, ...excluded, ...renames.keys()], warn)
  const checkHidden = checkingHidden('ReplaceField', [...excluded])
  const [assemble, headersOf] = [makeAssembler(), followingColumns({ rename })]
  return unlessNull(part, (record) => {
    checkHidden(record[part])
    const members: Member[] = []
    for (const [name, data] of membersOf(record[part], config)) {
      const renamed = rename(name)
      if (renamed !== undefined) members.push([renamed, data])
    }
    checkFields(record[part])
    const headers = part === 'value' ? headersOf(record) : record.headers
    return { ...record, [part]: assemble(record[part], members), headers }
  })
}

export function pairIn(entry: string): [string, string] {
  const [first = '', second = ''] = entry.split(':')
  return [first.trim(), second.trim()]
}

export function extractField(config: Config, part: Part): Transform {
  const read = fieldReader(config['field'] ?? '', config)
  if (part === 'key' || config['field'] === 'after') return makeTransform(part, read)
  return (record) => ({ ...record, value: read(record.value), headers: withoutColumns(record) })
}

export function hoistField({ field = '' }: Config, part: Part): Transform {
  const assemble = makeAssembler(noAnnotations)
  return makeTransform(part, (data) => assemble(data, [[field, data]]))
}

export function valueToKey(config: Config): Transform {
  const names = [...new Set(listIn(config['fields']))]
  const fields = names.map((name) => ({ name, read: fieldReader(name, config) }))
  const assemble = makeAssembler(noAnnotations)
  return makeTransform('key', (_, { value }) =>
    assemble(
      notNull(value),
      fields.map(({ name, read }) => [name, read(value)]),
    ),
  )
}

export function setSchemaMetadata(config: Config, part: Part): Transform {
  const { 'schema.name': name, 'schema.version': version } = config
  const assemble = makeAssembler((schema) => ({
    ...schema,
    name: name ?? schema.name,
    version: version === undefined ? schema.version : Number(version),
  }))
  return makeTransform(part, (data) => {
    if (data.schema === null && data.value === null) return data
    if (data.schema === null) throw new DataError(`SetSchemaMetadata needs a ${part} with a schema`)
    const named = assemble(data, membersOf(data, config))
    return data.value === null ? { ...named, value: null } : named
  })
}

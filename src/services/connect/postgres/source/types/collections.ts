import type { Schema } from '../../../data/schema.ts'
import type { Settings } from '../settings.ts'
import {
  type ColumnType,
  columnType,
  mapOf,
  namedType,
  optional,
  plain,
  struct,
  UnconvertibleValue,
} from './column-type.ts'

/** Returns the text between the quotes at `start`, and the index after them. */
function quotedAt(text: string, start: number): [string, number] {
  let end = start + 1
  while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1
  return [text.slice(start + 1, end).replace(/\\(.)/gs, '$1'), end + 1]
}

/** Returns an array type. Debezium makes the items required unless it knows their type by name. */
export function arrayOf(item: ColumnType, hasNulls: boolean, delimiter: string): ColumnType {
  const map = <Item>(text: string, convert: (text: string) => Item) => {
    const values: (Item | null)[] = []
    // Bounds other than the usual ones come before the brace.
    let at = text.indexOf('{') + 1
    if (text[at] === '{') throw new UnconvertibleValue('an array of several dimensions')
    while (at < text.length - 1) {
      if (text[at] === '"') {
        const [quoted, end] = quotedAt(text, at)
        values.push(convert(quoted))
        at = end + 1
        continue
      }
      const next = text.indexOf(delimiter, at)
      const word = text.slice(at, next === -1 ? text.length - 1 : next)
      if (word === 'NULL' && !hasNulls) throw new UnconvertibleValue('an array with a null in it')
      values.push(word === 'NULL' ? null : convert(word))
      at += word.length + 1
    }
    return values
  }
  const read = (text: string) => map(text, item.read)
  const lossOf = (text: string) => {
    if (text[0] === '[') return 'the lower bounds of its arrays'
    return (item.lossOf && map(text, item.lossOf).find(Boolean)) ?? undefined
  }
  const items = hasNulls ? optional(item.schema) : item.schema
  return { schema: { type: 'array', isOptional: false, items }, read, lossOf, zero: [] }
}

export function hstore({ hstoreMode, placeholder }: Settings): ColumnType {
  const entriesOf = (text: string) => {
    const entries: [string, string | null][] = []
    for (let at = 0; at < text.length;) {
      const [key, arrow] = quotedAt(text, at)
      const [value, end] = text[arrow + 2] === '"' ? quotedAt(text, arrow + 2) : [null, arrow + 6]
      entries.push([key, value])
      at = end + 2
    }
    return inOrderOfJava(entries)
  }
  const unchanged = [[`${placeholder}`, `${placeholder}`]]
  if (hstoreMode === 'map') {
    const schema = mapOf(plain('string'), optional(plain('string')))
    return { schema, read: entriesOf, zero: [], unchanged }
  }
  const jsonOf = (entries: readonly (readonly (string | null)[])[]) =>
    `{${entries.map((entry) => entry.map((text) => JSON.stringify(text)).join(':')).join()}}`
  return {
    schema: namedType('string', 'io.debezium.data.Json'),
    read: (text) => jsonOf(entriesOf(text)),
    zero: '{}',
    unchanged: jsonOf(unchanged),
  }
}

/** Sorts entries as a `java.util.HashMap` does, which is Debezium's order for maps and hstores. */
export function inOrderOfJava<Entry extends [string, unknown]>(entries: Entry[]): Entry[] {
  let buckets = 16
  while (entries.length > 0.75 * buckets) buckets *= 2
  const bucketOf = (key: string) => {
    let hash = 0
    for (let at = 0; at < key.length; at++) hash = (Math.imul(hash, 31) + key.charCodeAt(at)) | 0
    return (hash ^ (hash >>> 16)) & (buckets - 1)
  }
  return entries
    .map((entry) => ({ entry, bucket: bucketOf(entry[0]) }))
    .sort((one, other) => one.bucket - other.bucket)
    .map(({ entry }) => entry)
}

/** Returns the type for a vector of the extension pgvector. */
export function vector(name: string, type: 'float32' | 'float64'): ColumnType {
  const schema: Schema = { type: 'array', isOptional: false, name, version: 1, items: plain(type) }
  return { schema, read: (text) => text.slice(1, -1).split(',').map(Number), zero: [] }
}

export const SPARSE_VECTOR = columnType(
  struct(
    'io.debezium.data.SparseDoubleVector',
    { dimensions: plain('int16'), vector: mapOf(plain('int16'), plain('float64')) },
    { version: 1, doc: 'Sparse double vector' },
  ),
  (text) => {
    const dimensions = Number(text.slice(text.indexOf('/') + 1))
    if (dimensions > 32_767) throw new UnconvertibleValue('a vector of more than 32,767 dimensions')
    const entries = text.match(/(?<!\d)\d+:[^,}]+/g) ?? []
    return [dimensions, entries.map((entry) => entry.split(':').map(Number))]
  },
  '{}/0',
)

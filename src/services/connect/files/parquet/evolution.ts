/** Compares a file's columns with those of earlier files, since readers combine the files. */
import { shortenText } from '../../plugins/values.ts'
import { type ColumnType, MIXED, mergeTypes, NULL, type StructType } from './column-type.ts'

type Warn = (path: readonly string[], text: string) => void

const AS_TEXT = 'strings as they are, and other values as JSON'

/**
 * Returns `next` with the names of its columns, and warns of each new reason why a reader may not
 * get a field as it was. No field at the top gets one of the `reserved` names.
 */
export function evolveColumns(
  old: ColumnType,
  next: ColumnType,
  path: readonly string[],
  warn: Warn,
  reserved: readonly string[] = [],
): ColumnType {
  if (old === next && reserved.length === 0) return next
  const change = changeOf(old, next)
  if (change !== undefined) warn(path, change)
  if (next.kind === 'list') {
    const items = evolveColumns(old.kind === 'list' ? old.items : NULL, next.items, path, warn)
    return { ...next, items }
  }
  if (next.kind === 'map') {
    const values = evolveColumns(old.kind === 'map' ? old.values : NULL, next.values, path, warn)
    return { ...next, values }
  }
  if (next.kind !== 'struct') return next
  if (next.fields.size === 0 && path.length > 0) {
    warn(path, 'is null in place of {} until it has a field, since Parquet has no empty struct')
  }
  const before = old.kind === 'struct' ? old : undefined
  const renamed = renamedIn(next.fields, reserved, before)
  const fields = new Map<string, ColumnType>()
  for (const [name, type] of next.fields) {
    fields.set(name, evolveColumns(before?.fields.get(name) ?? NULL, type, [...path, name], warn))
  }
  for (const [name, column] of renamed) {
    const quoted = JSON.stringify(shortenText(column))
    warn([...path, name], `is the column ${quoted}, since its own name is taken or not allowed`)
  }
  return { ...next, fields, renamed }
}

/**
 * Returns new column names for fields whose names are empty or differ only in case, which readers
 * cannot tell apart. The fields of earlier files keep their columns.
 */
export function renamedIn(
  fields: StructType['fields'],
  reserved: readonly string[],
  before?: StructType,
): Map<string, string> {
  const taken = new Set(['', ...reserved.map((name) => name.toLowerCase())])
  const columns = new Map<string, string>()
  const offer = (name: string, column: string) => {
    if (columns.has(name) || taken.has(column.toLowerCase())) return
    taken.add(column.toLowerCase())
    columns.set(name, column)
  }
  const valid = (name: string) => Buffer.from(name).toString().replaceAll('\0', '_')
  for (const name of before?.fields.keys() ?? []) offer(name, before?.renamed?.get(name) ?? name)
  const lowerCaseFirst = [...fields.keys()].sort().reverse()
  for (const name of lowerCaseFirst) offer(name, valid(name))
  for (const name of lowerCaseFirst) {
    for (let number = 1; !columns.has(name); number++) offer(name, `${valid(name)}_${number}`)
  }
  return new Map([...columns].filter(([name, column]) => name !== column))
}

function changeOf(old: ColumnType, next: ColumnType): string | undefined {
  if (next.kind === 'mixed' && old.kind !== 'mixed') {
    const earlier = old.kind === 'null' ? '' : `. Earlier files have it as ${old.kind}`
    return `is text, since no other type holds all its values: ${AS_TEXT}${earlier}`
  }
  const isNested = old.kind === next.kind && (old.kind === 'list' || old.kind === 'struct')
  if (isNested || old.kind === 'mixed' || mergeTypes(old, next, () => MIXED) !== MIXED)
    return undefined
  const to = old.kind === next.kind ? `another ${next.kind}` : next.kind
  return `has changed its type from ${old.kind} to ${to}, so a reader of all files may alter its values, or fail`
}

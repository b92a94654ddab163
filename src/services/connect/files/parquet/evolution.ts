/** Compares a file's columns with those of earlier files, since readers combine the files. */
import { shortenText } from '../../plugins/values.ts'
import type { ColumnType, StructType } from './column-type.ts'
import { storedName } from './stored-type.ts'

interface Changes {
  warn(path: readonly string[], text: string): void
  /** Is called for a field that earlier files lack. */
  onNew(path: readonly string[]): void
}

const AS_TEXT = 'strings as they are, and other values as JSON'

/**
 * Returns `next` with the names of its columns, and warns of each new reason why a reader may not
 * get a field as it was. No field at the top gets one of the `reserved` names.
 */
export function evolveColumns(
  old: ColumnType | undefined,
  next: ColumnType,
  path: readonly string[],
  changes: Changes,
  reserved: readonly string[] = [],
): ColumnType {
  if (old === next && reserved.length === 0) return next
  const { warn, onNew } = changes
  const change = changeOf(old, next)
  if (change !== undefined) warn(path, change)
  if (next.kind === 'list') {
    const before = old?.kind === 'list' ? old.items : undefined
    return { ...next, items: evolveColumns(before, next.items, path, changes) }
  }
  if (next.kind === 'map') {
    const before = old?.kind === 'map' ? old.values : undefined
    return { ...next, values: evolveColumns(before, next.values, path, changes) }
  }
  if (next.kind !== 'struct') return next
  const before = old?.kind === 'struct' ? old : undefined
  const renamed = renamedIn(next.fields, reserved, before)
  const fields = new Map<string, ColumnType>()
  for (const [name, type] of next.fields) {
    if (before?.fields.has(name) === false) onNew([...path, name])
    fields.set(name, evolveColumns(before?.fields.get(name), type, [...path, name], changes))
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

function changeOf(old: ColumnType | undefined, next: ColumnType): string | undefined {
  if (next.kind === 'mixed' && old?.kind !== 'mixed') {
    const earlier = old === undefined ? '' : `. Earlier files have it as ${storedName(old)}`
    return `is text, since no other type holds all its values: ${AS_TEXT}${earlier}`
  }
  if (old === undefined || storedName(old) === storedName(next)) return undefined
  return `has changed its type from ${storedName(old)} to ${storedName(next)}, so a reader of all files may alter its values, or fail`
}

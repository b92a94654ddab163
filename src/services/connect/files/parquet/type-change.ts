/** Finds and refuses a second type for a column, since readers take the type of one file for all. */
import { DataError } from '../../errors.ts'
import { shortenText } from '../../plugins/values.ts'
import { RESCUED_COLUMN, TYPE_CHANGE_KEY } from '../settings.ts'
import { type ColumnType, MIXED, mergeTypes, NULL } from './column-type.ts'
import { storedName } from './stored-type.ts'

export interface TypeChange {
  readonly path: readonly string[]
  readonly from: ColumnType
}

export const fieldAt = (path: readonly string[]) => (path.length === 0 ? 'value' : path.join('.'))

/** Returns the first column of `old` that has another type in `next`, which includes `old`. */
export function typeChangeOf(
  old: ColumnType,
  next: ColumnType,
  path: readonly string[],
): TypeChange | undefined {
  if (old === next) return undefined
  if (storedName(old) !== storedName(next)) return { path, from: old }
  if (old.kind === 'list' && next.kind === 'list') return typeChangeOf(old.items, next.items, path)
  if (old.kind === 'map' && next.kind === 'map') return typeChangeOf(old.values, next.values, path)
  if (old.kind !== 'struct' || next.kind !== 'struct') return undefined
  for (const [name, type] of old.fields) {
    const change = typeChangeOf(type, next.fields.get(name) ?? type, [...path, name])
    if (change !== undefined) return change
  }
  return undefined
}

/** Returns a column of `old` for which only text would also hold the values of `next`. */
export function conflictOf(
  old: ColumnType,
  next: ColumnType,
  path: readonly string[],
): TypeChange | undefined {
  if (old.kind === 'struct' && next.kind === 'struct') {
    for (const [name, type] of next.fields) {
      const conflict = conflictOf(old.fields.get(name) ?? NULL, type, [...path, name])
      if (conflict !== undefined) return conflict
    }
    return undefined
  }
  let conflict: TypeChange | undefined
  mergeTypes(old, next, () => {
    conflict = { path, from: old }
    return MIXED
  })
  return conflict
}

export class TypeChangeError extends DataError {
  constructor({ path, from }: TypeChange, canRescue: boolean) {
    const field = JSON.stringify(shortenText(fieldAt(path)))
    const rescue = canRescue ? `to rescue, which moves such values to ${RESCUED_COLUMN}, or ` : ''
    super(
      `the field ${field} does not fit the type ${storedName(from)} of its column, and readers ` +
        'get wrong values from a folder with two types. To go on in a new folder, set another ' +
        `topics.dir. To stay in this one, set ${TYPE_CHANGE_KEY} ${rescue}to allow if all readers ` +
        'merge the types of the files',
    )
  }
}

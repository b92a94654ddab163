/** What rows cost to write: a cell for each column, and more for each item of a list. */
import { type ExactJson, isExactObject, isList, member } from '../../../../base/json/exact-json.ts'
import { type ColumnType, leavesOf } from './column-type.ts'

type Count = (json: ExactJson) => number

/** The most cells of a row group, nulls included. Writing a group blocks the event loop. */
export const GROUP_CELLS = 500_000

/** The most column chunks of a file. Each has an entry in the footer, which is in the heap. */
const MAX_COLUMN_CHUNKS = 100_000
const BYTES_OF_ITEM = 10

/** Returns what counts the cells of a row, which has a value for each type. */
export function cellCounter(types: readonly ColumnType[]): (row: readonly ExactJson[]) => number {
  const leaves = sumOf(types, leavesOf)
  const counts = types.map(itemCounter)
  return (row) => counts.reduce((sum, count, at) => sum + (count?.(row[at] ?? null) ?? 0), leaves)
}

/** Returns what tells, by an estimate, that a file with these columns should end. */
export function fullnessOf(types: readonly ColumnType[]): (rows: number, bytes: number) => boolean {
  const [leaves, repeated] = [sumOf(types, leavesOf), sumOf(types, repeatedLeavesOf)]
  const maxCells = (MAX_COLUMN_CHUNKS / leaves) * GROUP_CELLS
  return (rows, bytes) => rows * leaves + (bytes / BYTES_OF_ITEM) * repeated >= maxCells
}

/** Undefined for a type without lists and maps. */
function itemCounter(type: ColumnType): Count | undefined {
  if (type.kind === 'list' || type.kind === 'map') {
    const leaves = leavesOf(type)
    const inner = itemCounter(type.kind === 'list' ? type.items : type.values)
    return (json) => {
      const items = isList(json) ? json : isExactObject(json) ? Object.values(json) : []
      return items.length * leaves + (inner === undefined ? 0 : sumOf(items, inner))
    }
  }
  if (type.kind !== 'struct') return undefined
  const counts = [...type.fields].flatMap(([name, field]) => {
    const count = itemCounter(field)
    return count === undefined ? [] : [{ name, count }]
  })
  if (counts.length === 0) return undefined
  return (json) =>
    isExactObject(json) ? sumOf(counts, ({ name, count }) => count(member(json, name) ?? null)) : 0
}

function repeatedLeavesOf(type: ColumnType): number {
  if (type.kind === 'list' || type.kind === 'map') return leavesOf(type)
  return type.kind === 'struct' ? sumOf([...type.fields.values()], repeatedLeavesOf) : 0
}

function sumOf<Item>(items: readonly Item[], count: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0)
}

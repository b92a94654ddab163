/** Estimates the cost of writing rows in cells: one for each column and each list item. */
import { type ExactJson, isExactObject, isList, member } from '../../../../base/json/exact-json.ts'
import { type ColumnType, leavesOf } from './column-type.ts'

type Count = (json: ExactJson) => number

/** Limits a row group's cells, nulls included, because writing it blocks the event loop. */
export const GROUP_CELLS = 500_000

/** Limits a file's column chunks, because each has an entry in the footer in the heap. */
const MAX_COLUMN_CHUNKS = 100_000
const BYTES_OF_ITEM = 10

/** Returns a function that counts the cells of a row, which has one value for each type. */
export function cellCounter(types: readonly ColumnType[]): (row: readonly ExactJson[]) => number {
  const leaves = sumOf(types, leavesOf)
  const counts = types.map(itemCounter)
  return (row) => counts.reduce((sum, count, at) => sum + (count?.(row[at] ?? null) ?? 0), leaves)
}

/** Returns a function that estimates whether a file with these columns should be closed. */
export function fullnessOf(types: readonly ColumnType[]): (rows: number, bytes: number) => boolean {
  const [leaves, repeated] = [sumOf(types, leavesOf), sumOf(types, repeatedLeavesOf)]
  const maxCells = (MAX_COLUMN_CHUNKS / leaves) * GROUP_CELLS
  return (rows, bytes) => rows * leaves + (bytes / BYTES_OF_ITEM) * repeated >= maxCells
}

/** Returns a counter of the cells in lists and maps, or undefined if the type has none. */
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

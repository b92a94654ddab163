import type { Cell, ResultData } from '../../../sql/data.ts'
import { isNumber, isTime, textOf } from './cells.ts'

/** The indexes of the columns that a chart uses; -1 for none. */
export interface Axes {
  readonly x: number
  readonly y: number
  /** The column that splits the rows into series: each of its values gets a line. */
  readonly by: number
}

export interface Dot {
  readonly x: number
  readonly y: number
  /** The text of `x`, as the table shows it. */
  readonly label: string
}

export interface Series {
  readonly name: string
  /** The points of the line, ordered by `x`. */
  readonly dots: readonly Dot[]
}

/** Matches the numeric columns that every record has. A chart of these is rarely wanted. */
const OF_RECORDS = /^_?(partition|offset)$/

/** Guesses the axes: the last numeric column, over the first time column or the first other. */
export function likelyAxes({ columns, rows }: ResultData): Axes {
  const y = columns.findLastIndex((each) => isNumber(each) && !OF_RECORDS.test(each.name))
  const time = columns.findIndex(isTime)
  const x = time >= 0 ? time : columns.findIndex((_, at) => at !== y)
  const repeats = new Set(rows.map((row) => textOf(row[x]))).size < rows.length
  const by = columns.findIndex(({ type }, at) => at !== x && type === 'VARCHAR')
  return { x, y: y >= 0 ? y : columns.findLastIndex(isNumber), by: repeats ? by : -1 }
}

/** Converts a cell to a position on an axis, or to NaN. A time without a zone counts as UTC. */
export function numberOf(cell: Cell | undefined): number {
  if (typeof cell !== 'string') return typeof cell === 'number' ? cell : Number.NaN
  if (!/^\d{4}-/.test(cell)) return Number(cell)
  return Date.parse(/T[\d:.]+$/.test(cell) ? `${cell}Z` : cell)
}

/** Groups the rows into series. Those with the most points come first. */
export function seriesOf({ rows }: ResultData, { x, y, by }: Axes): Series[] {
  const all = new Map<string, Dot[]>()
  for (const row of rows) {
    const dot = { x: numberOf(row[x]), y: numberOf(row[y]), label: textOf(row[x]) }
    if (!Number.isFinite(dot.x) || !Number.isFinite(dot.y)) continue
    const name = by < 0 ? '' : textOf(row[by])
    const dots = all.get(name) ?? []
    all.set(name, dots)
    dots.push(dot)
  }
  return [...all]
    .map(([name, dots]) => ({ name, dots: dots.sort((one, other) => one.x - other.x) }))
    .sort((one, other) => other.dots.length - one.dots.length)
}

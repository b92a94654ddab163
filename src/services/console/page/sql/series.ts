import type { Cell, ResultData } from '../../../sql/data.ts'
import { isNumber, isTime, textOf } from './cells.ts'

/** The indexes of the columns that a chart uses; -1 for none. */
export interface Axes {
  readonly x: number
  readonly y: number
  /** The columns that name a bar together with `x`, or whose values each get a line. */
  readonly by: readonly number[]
}

/** Reports whether the column of this name has an aggregate. */
type IsMeasure = (column: string) => boolean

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

/** A bar or a line is named by at most this many columns besides the axis. */
const MAX_BY = 3

/**
 * Guesses the axes: the last figure that the query computes, or else the last numeric column, over
 * the first time column or the first other.
 */
export function likelyAxes(result: ResultData, isMeasure: IsMeasure): Axes {
  const { columns } = result
  const [y = -1] = [
    columns.findLastIndex((each) => isNumber(each) && isMeasure(each.name)),
    columns.findLastIndex((each) => isNumber(each) && !OF_RECORDS.test(each.name)),
    columns.findLastIndex(isNumber),
  ].filter((at) => at >= 0)
  const [x = -1] = [
    columns.findIndex((each) => isTime(each) && !isMeasure(each.name)),
    columns.findIndex((each, at) => at !== y && !isMeasure(each.name)),
    columns.findIndex((_, at) => at !== y),
  ].filter((at) => at >= 0)
  return { x, y, by: likelyBy(result, { x, y }, isMeasure) }
}

/**
 * Returns the columns that tell rows with the same `x` apart: the other keys of a grouping, or in
 * a result without one the first text.
 */
export function likelyBy(
  { columns, rows }: ResultData,
  { x, y }: Omit<Axes, 'by'>,
  isMeasure: IsMeasure,
): number[] {
  const others = [...columns.entries()].filter(([at]) => at !== x && at !== y)
  const candidates = columns.some(({ name }) => isMeasure(name))
    ? others.filter(([, { name }]) => !isMeasure(name))
    : others.filter(([, { type }]) => type === 'VARCHAR').slice(0, 1)
  const by: number[] = []
  const countLabels = (...more: number[]) =>
    new Set(rows.map((row) => labelOf(row, [x, ...by, ...more]))).size
  let labels = countLabels()
  for (const [at] of candidates.slice(0, MAX_BY)) {
    const before = labels
    labels = countLabels(at)
    if (labels > before) by.push(at)
  }
  return by
}

export function labelOf(row: readonly Cell[], columns: readonly number[]): string {
  return columns.map((at) => textOf(row[at])).join(' · ')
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
    const name = labelOf(row, by)
    const dots = all.get(name) ?? []
    all.set(name, dots)
    dots.push(dot)
  }
  return [...all]
    .map(([name, dots]) => ({ name, dots: dots.sort((one, other) => one.x - other.x) }))
    .sort((one, other) => other.dots.length - one.dots.length)
}

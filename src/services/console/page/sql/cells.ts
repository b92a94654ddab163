import type { Cell, Column, ResultData } from '../../../sql/data.ts'
import { textCell } from '../../csv-cell.ts'

const NUMBER_TYPE =
  /^(U?(TINY|SMALL|BIG|HUGE)INT|U?INTEGER|BIGNUM|FLOAT|DOUBLE|DECIMAL\(\d+,\d+\))$/
const TIME_TYPE = /^(DATE|TIMESTAMP[\w ]*)$/

export function isNumber({ type }: Column): boolean {
  return NUMBER_TYPE.test(type)
}

export function isTime({ type }: Column): boolean {
  return TIME_TYPE.test(type)
}

export function textOf(cell: Cell | undefined = null): string {
  return typeof cell === 'string' ? cell : JSON.stringify(cell)
}

/** Formats a result as CSV, in which no text becomes a formula, and no number loses a digit. */
export function csvOf({ columns, rows }: ResultData): string {
  const cellOf = (cell: Cell, at: number) => {
    if (cell === null) return ''
    if (typeof cell === 'number' || typeof cell === 'boolean') return String(cell)
    const column = columns[at]
    const isPlainTime = column !== undefined && isTime(column) && /^\d/.test(textOf(cell))
    return isPlainTime ? textOf(cell) : textCell(textOf(cell))
  }
  const lines = [columns.map(({ name }) => textCell(name)), ...rows.map((row) => row.map(cellOf))]
  return `\ufeff${lines.map((cells) => `${cells.join()}\r\n`).join('')}`
}

import { escapeControls } from '../../../base/escape-controls.ts'
import { type ExactJson, JsonNumber } from '../../../base/json/exact-json.ts'
import { countWithNoun } from '../../../base/plural.ts'
import type { Column } from '../../../services/sql/adhoc/session.ts'
import { cellText } from '../../../services/sql/engine/values.ts'
import type { Style } from '../../style.ts'
import type { Printer } from './printer.ts'

const GAP = '  '
/** The first rows decide the widths, so that the others need not wait. */
const MEASURED_ROWS = 1_000
/** A cell is not cut below the width of a timestamp, nor padded beyond `WIDEST`. */
const [NARROWEST, WIDEST] = [24, 120]
const SPACES = Array.from({ length: WIDEST + 1 }, (_, length) => ' '.repeat(length))

const NOT_PLAIN = /[^ -~]/
const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u
const WITHOUT_WIDTH = /[\p{Mn}\p{Me}\p{Cf}]/u

/** Prints a line for each row. Only on a terminal does it cut long texts, and count the rows. */
export class TablePrinter implements Printer {
  readonly #names: readonly string[]
  readonly #style: Style
  readonly #terminalWidth: number | undefined
  #waiting: (readonly ExactJson[])[] = []
  #layout: readonly { width: number; isNumeric: boolean; isCut: boolean }[] | undefined
  #count = 0
  #hasCut = false

  constructor(columns: readonly Column[], style: Style, terminalWidth: number | undefined) {
    this.#names = columns.map(({ name }) => name)
    this.#style = style
    this.#terminalWidth = terminalWidth
  }

  rows(rows: readonly (readonly ExactJson[])[]): string {
    this.#count += rows.length
    this.#waiting.push(...rows)
    return this.#count < MEASURED_ROWS ? '' : this.#lines()
  }

  end(): string {
    const lines = this.#lines()
    if (this.#terminalWidth === undefined) return lines
    const advice = this.#hasCut ? '; -o json shows what is cut' : ''
    return `${lines}${this.#style.dim(countWithNoun(this.#count, 'row') + advice)}\n`
  }

  #lines(): string {
    const rows = this.#waiting
    this.#waiting = []
    const header = this.#layout === undefined ? `${this.#style.dim(this.#header(rows))}\n` : ''
    return header + rows.map((row) => `${this.#line(row)}\n`).join('')
  }

  #header(rows: readonly (readonly ExactJson[])[]): string {
    const columns = this.#names.map((name, at) => {
      const values = rows.map((row) => row[at] ?? null)
      const width = [name, ...values].reduce(
        (most: number, each) => Math.max(most, widthOf(textOf(each))),
        0,
      )
      return { width, isNumeric: values.some((value) => value instanceof JsonNumber) }
    })
    const room = (this.#terminalWidth ?? Infinity) - GAP.length * (columns.length - 1)
    const widthWith = (most: number) =>
      columns.reduce((sum, { width }) => sum + Math.min(width, most), 0)
    let most = this.#terminalWidth ?? WIDEST
    while (most > NARROWEST && widthWith(most) > room) most--
    this.#layout = columns.map(({ width, isNumeric }) => ({
      width: isNumeric ? Math.min(width, WIDEST) : Math.min(width, most),
      isNumeric,
      isCut: this.#terminalWidth !== undefined && !isNumeric && width > most,
    }))
    return this.#line(this.#names)
  }

  #line(row: readonly ExactJson[]): string {
    let line = ''
    let at = 0
    for (const { width, isNumeric, isCut } of this.#layout ?? []) {
      if (at > 0) line += GAP
      const value = row[at++] ?? null
      const text = isCut ? this.#cut(textOf(value), width) : textOf(value)
      const shown = value === null ? this.#style.dim(text) : text
      const own = value instanceof JsonNumber ? text.length : widthOf(text)
      const padding = SPACES[Math.max(0, width - own)] ?? ' '.repeat(width - own)
      if (isNumeric) line += padding + shown
      else line += at === row.length ? shown : shown + padding
    }
    return line
  }

  #cut(text: string, width: number): string {
    if (widthOf(text) <= width) return text
    this.#hasCut = true
    let [kept, left] = ['', width - 1]
    for (const character of text) {
      left -= widthOf(character)
      if (left < 0) break
      kept += character
    }
    return `${kept}…`
  }
}

/** Prints the result of EXPLAIN as it is, since DuckDB has drawn the plan already. */
export function planPrinter(): Printer {
  return {
    rows: (rows) => rows.map(([, plan = '']) => `${cellText(plan)}\n`).join(''),
    end: () => '',
  }
}

function textOf(value: ExactJson): string {
  if (value === null) return 'NULL'
  if (value instanceof JsonNumber) return value.text
  const text = cellText(value)
  return NOT_PLAIN.test(text) ? escapeControls(text) : text
}

function widthOf(text: string): number {
  if (!NOT_PLAIN.test(text)) return text.length
  let width = 0
  for (const character of text)
    width += WITHOUT_WIDTH.test(character) ? 0 : WIDE.test(character) ? 2 : 1
  return width
}

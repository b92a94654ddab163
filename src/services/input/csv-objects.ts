import { countWithNoun } from '../../base/plural.ts'
import { type CsvHints, csvLayout, SAMPLE_LINES, widthOf } from './csv-layout.ts'
import { type CsvRow, csvRows } from './csv-rows.ts'
import { UnreadableInput } from './input-error.ts'
import type { JsonValue } from './json-values.ts'
import { fieldNamed } from './key-field.ts'
import { peek } from './peek.ts'
import { inLine, lineBreaksIn, shown } from './text.ts'

export interface CsvOptions extends CsvHints {
  /** Columns whose fields become JSON numbers. All others are strings. */
  readonly numbers: readonly string[]
  /** Whether those numbers are written like 1.234,5. */
  readonly hasDecimalComma: boolean
  /** Whether they are written like 1,234.5, which a column may also show by itself. */
  readonly hasDecimalPoint: boolean
  /** Whether a row may end before the last column. */
  readonly padsRows: boolean
  /** What to do with a last row that looks like totals. Undefined refuses it. */
  readonly totalRow: 'send' | 'skip' | undefined
  /** The column whose JSON each value has as `keyJson`, if one has exactly this name. */
  readonly keyField?: string | undefined
  /** Tells the user of lines that are left out, or may not be meant as records. */
  readonly note: (text: string) => void
}

/** The most characters that are read ahead to find the delimiter and the header. */
const MAX_SAMPLE_LENGTH = 1024 * 1024
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/
const WITH_DECIMAL_COMMA = /^-?(\d+|[1-9]\d{0,2}([. \u00a0\u202f]\d{3})+)(,\d+)?([eE][-+]?\d+)?$/
const WITH_THOUSANDS = /^-?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/
const TOTAL = /^\s*((grand |sub)?totals?|sum(me)?|gesamt)( \([^()]*\))?:?\s*$/i

/** Returns each row below the header as a JSON object. Throws `UnreadableInput`. */
export async function* csvObjects(
  source: AsyncIterable<string>,
  options: CsvOptions,
): AsyncGenerator<Iterable<JsonValue>> {
  let [breaks, length] = [0, 0]
  const { head, chunks } = await peek(source, (chunk) => {
    breaks += lineBreaksIn(chunk)
    length += chunk.length
    return breaks > SAMPLE_LINES + (options.skipLines ?? 0) || length > MAX_SAMPLE_LENGTH
  })
  const layout = await csvLayout(head.join('').split(/\r\n?|\n/), options)
  const { headerLine, title } = layout
  if (title !== undefined) {
    options.note(`the header is line ${headerLine}; skipped what is above it: ${shown(title)}`)
  }
  const table = new Table(options)
  for await (const rows of csvRows(afterLines(chunks, headerLine - 1), layout, headerLine)) {
    yield table.objects(rows)
  }
  table.end()
}

async function* afterLines(chunks: AsyncIterable<string>, count: number): AsyncGenerator<string> {
  let left = count
  let lastWasReturn = false
  for await (const chunk of chunks) {
    let at = 0
    for (; at < chunk.length && (left > 0 || lastWasReturn); at++) {
      const isRest = lastWasReturn && chunk[at] === '\n'
      lastWasReturn = left > 0 && chunk[at] === '\r'
      if (left === 0 && !isRest) break
      if (!isRest && (lastWasReturn || chunk[at] === '\n')) left--
    }
    yield chunk.slice(at)
  }
}

interface Column {
  /** The name as JSON, with the colon. Undefined if the header has none. */
  readonly label: string | undefined
  readonly name: string
  readonly isNumber: boolean
  readonly isKey: boolean
}

class Table {
  readonly #options: CsvOptions
  #columns: readonly Column[] | undefined
  #headerLine = 0
  #last: CsvRow | undefined
  /** A row that looks like totals, held back until a further row shows that it is not last. */
  #total: CsvRow | undefined
  #repeatedHeaders = 0
  #hasNotedComma = false
  /** The columns that have had a number which cannot be read with a decimal comma. */
  readonly #withPoint = new Set<string>()

  constructor(options: CsvOptions) {
    this.#options = options
  }

  *objects(rows: readonly CsvRow[]): Generator<JsonValue> {
    for (const row of rows) {
      if (widthOf(row) === 0) continue
      if (this.#columns === undefined) this.#columns = this.#columnsOf(row)
      else if (isHeader(row, this.#columns)) this.#repeatedHeaders++
      else {
        const held = this.#total
        if (held) yield this.#objectOf(held, this.#columns)
        this.#total =
          this.#options.totalRow !== 'send' && TOTAL.test(firstCell(row)) ? row : undefined
        if (!this.#total) yield this.#objectOf(row, this.#columns)
      }
    }
  }

  end(): void {
    const { note, totalRow } = this.#options
    if (this.#total !== undefined && totalRow === undefined) {
      throw new UnreadableInput(
        `line ${this.#total.line} begins with ${shown(firstCell(this.#total))}, like a row of totals; ` +
          '--total-row skip leaves it out, --total-row send makes it a record',
      )
    }
    if (this.#columns !== undefined && this.#last === undefined) {
      note(`line ${this.#headerLine} is the header, and no row is below it`)
    }
    if (this.#repeatedHeaders > 0) {
      note(`skipped ${countWithNoun(this.#repeatedHeaders, 'line')} with the header again`)
    }
  }

  #columnsOf(header: CsvRow): Column[] {
    this.#headerLine = header.line
    const names = header.cells.slice(0, widthOf(header)).map((cell) => cell.trim())
    const seen = new Set<string>()
    for (const name of names) {
      if (name !== '' && seen.has(name)) {
        throw new UnreadableInput(
          `the header in line ${header.line} has ${shown(name)} twice; rename one${this.#hint()}`,
        )
      }
      seen.add(name)
    }
    const numbers = this.#options.numbers.map((wanted) =>
      inLine(header.line, () => fieldNamed(wanted, names)),
    )
    // pandas and R leave the column of row labels without a name.
    const hasLabels = names.lastIndexOf('') === 0
    return names.map((name) => ({
      name,
      label: name === '' && !hasLabels ? undefined : `${JSON.stringify(name)}:`,
      isNumber: numbers.includes(name),
      isKey: name !== '' && name === this.#options.keyField,
    }))
  }

  #objectOf(row: CsvRow, columns: readonly Column[]): JsonValue {
    const { cells, line } = row
    const isShort = cells.length < columns.length && !this.#options.padsRows
    if (isShort || widthOf(row) > columns.length) {
      const fix = isShort
        ? `it begins with ${shown(cells[0] ?? '')}; --pad-rows takes missing fields as empty`
        : 'quote a field that contains the delimiter, or name another with --delimiter'
      throw new UnreadableInput(
        `line ${line} has ${countWithNoun(isShort ? cells.length : widthOf(row), 'field')}, but the header ` +
          `in line ${this.#headerLine} has ${columns.length}; ${fix}${this.#hint()}`,
      )
    }
    const members: string[] = []
    let keyJson: string | undefined
    for (let at = 0; at < columns.length; at++) {
      const { label, name, isNumber, isKey } = columns[at]!
      const cell = cells[at] ?? ''
      if (label !== undefined) {
        const json = isNumber ? this.#numberOf(cell, name, line) : JSON.stringify(cell)
        if (isKey) keyJson = json
        members.push(label + json)
      } else if (cell.trim() !== '') {
        throw new UnreadableInput(
          `line ${line} has ${shown(cell)} in column ${at + 1}, which has no name in the header in ` +
            `line ${this.#headerLine}${this.#hint()}`,
        )
      }
    }
    this.#last = row
    if (!this.#hasNotedComma) this.#noteDecimalComma(row, columns)
    // An empty first column without a name is a spreadsheet's margin, and is dropped.
    if (members[0] === '"":""') members.shift()
    return { text: `{${members.join(',')}}`, line, keyJson }
  }

  #numberOf(cell: string, name: string, line: number): string {
    const text = cell.trim()
    if (text === '') return 'null'
    const { hasDecimalComma, hasDecimalPoint } = this.#options
    const fitsComma = WITH_DECIMAL_COMMA.test(text)
    const isGrouped = WITH_THOUSANDS.test(text)
    if (hasDecimalComma) {
      const number = text.replace(/[.\s]/g, '').replace(',', '.')
      if (fitsComma && JSON_NUMBER.test(number)) return number
    } else if (JSON_NUMBER.test(text) || isGrouped) {
      if (!fitsComma) this.#withPoint.add(name)
      if (!isGrouped) return text
      if (hasDecimalPoint || this.#withPoint.has(name)) return text.replaceAll(',', '')
    }
    const example = hasDecimalComma ? '-1.234,5' : '-1234.5'
    const hint =
      fitsComma && text.includes(',') && !hasDecimalComma
        ? `; if that is a decimal comma, use --decimal-comma${isGrouped ? ', else --decimal-point' : ''}`
        : ''
    throw new UnreadableInput(
      `line ${line} has ${shown(cell)} in the column ${shown(name)}, which is not a number like ${example}${hint}`,
    )
  }

  /** Tells of the first field of a row that looks like a number with a decimal comma. */
  #noteDecimalComma({ cells, line }: CsvRow, columns: readonly Column[]): void {
    const at = cells.findIndex(
      (cell, at) => cell.includes(',') && WITH_DECIMAL_COMMA.test(cell) && !columns[at]?.isNumber,
    )
    if (at < 0) return
    this.#hasNotedComma = true
    this.#options.note(
      `line ${line} has ${shown(cells[at] ?? '')}, which stays text; if that is a decimal comma, ` +
        `--numbers ${shown(columns[at]?.name ?? '')} --decimal-comma makes it a number`,
    )
  }

  /** Returns a hint that the header may be wrong, unless a row has already fitted it. */
  #hint(): string {
    return this.#last === undefined ? '; if the header is further down, use --skip-lines' : ''
  }
}

function firstCell({ cells }: CsvRow): string {
  return cells.find((cell) => cell !== '') ?? ''
}

/** Reports whether a row repeats the header, as it does in files that were concatenated. */
function isHeader({ cells }: CsvRow, columns: readonly Column[]): boolean {
  return columns.length > 1 && columns.every(({ name }, at) => cells[at]?.trim() === name)
}

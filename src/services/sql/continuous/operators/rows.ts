// Rows on their way from DuckDB to an operator and back, as lines of text. Operators never look
// into a value. It is a cell: a comma and then DuckDB's text for it as a JSON string, or `,null`.
// Their strings have one character for each byte, so nothing is decoded.
import { RECORD } from '../plan/relation.ts'
import { NO_WATERMARK } from '../plan/window-spec.ts'

export const NULL_CELL = ',null'

/** The record that has caused a row. A row from a window or from a change has the slot -1. */
export interface Origin {
  readonly slot: number
  readonly offset: number
  /** The watermark of the record's partition before that record, in milliseconds. */
  readonly watermark: number
}

export interface Row extends Origin {
  /** The index of the operator's input. */
  readonly side: number
  /** The weight is 1 if the row is added, and -1 if it is taken back. */
  readonly weight: number
  /** The row's time in microseconds since 1970. */
  readonly time: number
  readonly key: string
  /** The columns that pass through the operator. */
  readonly cells: string
  /** The inputs of the operator's computation, such as arguments. An empty text stands for NULL. */
  readonly values: readonly string[]
}

/** The SQL expressions for the fields of a line of input. */
export interface LineSql {
  readonly side: number
  readonly hasRecord: boolean
  readonly time: string | undefined
  readonly keys: readonly string[]
  readonly cells: readonly string[]
  readonly values: readonly string[]
}

const [TAB, NEWLINE, MINUS, ZERO] = [9, 10, 45, 48]
/** V8 copies a shorter slice. A longer one would keep its whole page in memory. */
const SHARED_SLICE = 13
/** Output becomes a buffer at this size, since the garbage collector copies longer joined texts. */
const PART_BYTES = 16 * 1024
/** The texts of these types need no escapes. DuckDB decides that while it plans. */
const PLAIN_TYPES = '[A-Z]*INT|INTEGER|BOOLEAN|FLOAT|DOUBLE|DECIMAL[(0-9,)]*|DATE|TIME[A-Z_ ]*'

/** Returns the arguments for SQL's `concat` that write these expressions as cells. */
export function cellsSql(expressions: readonly string[]): string {
  const cell = (sql: string) => `',', coalesce(CASE WHEN typeof(${sql}) ~ '${PLAIN_TYPES}'
    THEN '"' || CAST(${sql} AS VARCHAR) || '"' ELSE to_json(CAST(${sql} AS VARCHAR))::VARCHAR END, 'null')`
  return expressions.map(cell).join(', ') || "''"
}

export function lineSql({ side, hasRecord, time, keys, cells, values }: LineSql): string {
  const field = (name: string, otherwise: number) =>
    hasRecord ? `${RECORD}."${name}"::BIGINT` : otherwise
  const times = time ? [field('watermark', NO_WATERMARK), `epoch_us(${time})`] : [0, 0]
  const numbers = [side, field('weight', 1), field('slot', -1), field('offset', 0), ...times]
  return `concat(${[...numbers, cellsSql(keys), cellsSql(cells), ...values].join(', chr(9), ')}, chr(10))`
}

/** Returns `cells` with those at these positions, counted from 1, taken from `former`. */
export function withFormerCells(
  cells: string,
  former: string,
  positions: readonly number[],
): string {
  const kept = splitCells(former)
  return splitCells(cells)
    .map((cell, at) => (positions.includes(at + 1) ? kept[at] : cell))
    .join('')
}

function splitCells(cells: string): string[] {
  const found: string[] = []
  for (let at = 1, start = 0, isQuoted = false; at <= cells.length; at++) {
    if (cells[at] === '\\') at++
    else if (cells[at] === '"') isQuoted = !isQuoted
    else if (at === cells.length || (cells[at] === ',' && !isQuoted)) {
      found.push(cells.slice(start, at))
      start = at
    }
  }
  return found
}

/** Reads a page of whole lines. */
export class Lines {
  readonly #bytes: Buffer
  readonly #text: string
  #at = 0
  #end = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#text = bytes.toString('latin1')
  }

  /** The first character of the next line, or undefined after the last. */
  peek(): string | undefined {
    return this.#text[this.#at]
  }

  line(): string {
    const start = this.#at
    this.#at = this.#text.indexOf('\n', start) + 1
    return this.#text.slice(start, this.#at)
  }

  row(): Row {
    this.#end = this.#text.indexOf('\n', this.#at)
    const values: string[] = []
    const row = {
      side: this.#integer(),
      weight: this.#integer(),
      slot: this.#integer(),
      offset: this.#integer(),
      watermark: this.#integer(),
      time: this.#integer(),
      key: this.#field(),
      cells: this.#field(),
      values,
    }
    while (this.#bytes[this.#at - 1] !== NEWLINE) values.push(this.#field())
    return row
  }

  #integer(): number {
    const bytes = this.#bytes
    const isNegative = bytes[this.#at] === MINUS
    let at = this.#at + Number(isNegative)
    let value = 0
    for (; at < this.#end && bytes[at] !== TAB; at++) value = value * 10 + (bytes[at]! - ZERO)
    this.#at = at + 1
    return isNegative ? -value : value
  }

  #field(): string {
    const start = this.#at
    const tab = this.#text.indexOf('\t', start)
    const end = tab < 0 || tab > this.#end ? this.#end : tab
    this.#at = end + 1
    return end - start < SHARED_SLICE
      ? this.#text.slice(start, end)
      : this.#bytes.toString('latin1', start, end)
  }
}

/** The columns that begin each line of `Output`. */
export const OUTPUT_FIELDS = ['slot', 'offset', 'watermark', 'weight'] as const

/** Collects the rows that an operator has produced, until they are passed on. */
export class Output {
  sizeBytes = 0
  late: Origin[] = []
  /** How many rows were taken back that the operator did not have. */
  unknown = 0
  /** Whether a delete has found no row. */
  hasIdleTombstone = false
  readonly #parts: Buffer[] = []
  #text = ''

  add({ slot, offset, watermark }: Origin, weight: number, cells: string): void {
    const line = `\n[${slot},${offset},${watermark},${weight}${cells}]`
    this.sizeBytes += line.length
    this.#text += line
    if (this.#text.length > PART_BYTES) this.#endPart()
  }

  /** Returns a line with a JSON array for each row, and forgets them. */
  take(): Buffer {
    this.#endPart()
    this.sizeBytes = 0
    return Buffer.concat(this.#parts.splice(0)).subarray(1)
  }

  clear(): void {
    this.take()
    this.late = []
    this.unknown = 0
    this.hasIdleTombstone = false
  }

  #endPart(): void {
    this.#parts.push(Buffer.from(this.#text, 'latin1'))
    this.#text = ''
  }
}

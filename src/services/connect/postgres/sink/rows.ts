import type { Column, Row } from './table.ts'
import { item } from './values/literals.ts'

const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
const MAX_ASCII = 0x7f
/** Up to this length, a loop copies a text faster than a call of Node does. */
const SHORT = 64
/** Rows become bytes in groups of this size. For fewer, the buffers would take more memory. */
const GROUP = 32
const NO_BYTES = Buffer.alloc(0)

/**
 * The rows of a statement. They are kept as the bytes of an array for each column, since the
 * garbage collector would copy each string of a batch twice.
 */
export class Rows {
  readonly #columns: readonly Column[]
  #items: readonly Items[] | undefined
  #unpacked: Row[] = []
  /** For each row, the index of its items. Those of a replaced row stay, but are not sent. */
  readonly #indexes: number[] = []
  #written = 0

  constructor(columns: readonly Column[]) {
    this.#columns = columns
  }

  get length(): number {
    return this.#indexes.length
  }

  /** Adds a row, or replaces the one at `position`. */
  put(row: Row, position = this.length): void {
    this.#indexes[position] = this.#written++
    if (this.#unpacked.push(row) === GROUP) this.#pack()
  }

  /** Returns the text of an array for each column. */
  arrays(): string[] {
    if (this.#items === undefined) {
      const rows = this.#indexes.map((index) => this.#unpacked[index])
      return this.#columns.map(({ index }) => `{${rows.map((row) => item(row?.[index]))}}`)
    }
    const runs: { readonly from: number; to: number }[] = []
    for (const index of this.#indexes) {
      const last = runs.at(-1)
      if (last?.to === index) last.to++
      else runs.push({ from: index, to: index + 1 })
    }
    return this.#pack().map((items) => `{${runs.map(({ from, to }) => items.text(from, to))}}`)
  }

  #pack(): readonly Items[] {
    this.#items ??= this.#columns.map(({ index }) => new Items(index))
    for (const items of this.#items) for (const row of this.#unpacked) items.add(row)
    this.#unpacked = []
    return this.#items
  }
}

/** The values of one column as the items of an array, each followed by a comma. */
class Items {
  readonly #column: number
  #bytes = NO_BYTES
  #size = 0
  /** Where each item begins, and where the next one will. */
  readonly #starts = [0]

  constructor(column: number) {
    this.#column = column
  }

  add(row: Row): void {
    const text = row[this.#column]
    if (typeof text !== 'string') this.#writePlain('NULL', false)
    else if (text.length > SHORT || !this.#writePlain(text, true)) this.#write(item(text))
    this.#bytes[this.#size++] = COMMA
    this.#starts.push(this.#size)
  }

  /** Returns the items before the index `to`, with commas between them. */
  text(from: number, to: number): string {
    return this.#bytes.toString('utf8', this.#starts[from], (this.#starts[to] ?? 0) - 1)
  }

  /** Returns false unless the text is ASCII with nothing to escape. */
  #writePlain(text: string, isQuoted: boolean): boolean {
    const bytes = this.#reserve(text.length + 2)
    let size = this.#size
    if (isQuoted) bytes[size++] = QUOTE
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code > MAX_ASCII || code === QUOTE || code === BACKSLASH) return false
      bytes[size++] = code
    }
    if (isQuoted) bytes[size++] = QUOTE
    this.#size = size
    return true
  }

  #write(text: string): void {
    this.#size += this.#reserve(Buffer.byteLength(text)).write(text, this.#size)
  }

  /** Makes room for an item and its comma. */
  #reserve(itemBytes: number): Buffer {
    const needed = this.#size + itemBytes + 1
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(needed + this.#size)
      this.#bytes.copy(larger, 0, 0, this.#size)
      this.#bytes = larger
    }
    return this.#bytes
  }
}

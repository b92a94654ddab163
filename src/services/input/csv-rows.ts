import { CsvError, Parser } from 'csv-parse'
import { UnreadableInput } from './input-error.ts'
import { MIB } from './lines.ts'
import { lineBreaksIn } from './text.ts'

export interface CsvRow {
  readonly cells: readonly string[]
  /** The line on which the row begins. */
  readonly line: number
}

export interface CsvDialect {
  readonly delimiter: string
  /** Whether the delimiter is followed by spaces that belong to no field. */
  readonly isSpaced: boolean
  /** Whether a field may be enclosed in quotes. */
  readonly hasQuoting: boolean
}

/** Rows have a limit, since a quote that is never closed makes one row of all the rest. */
const MAX_ROW_MIB = 16

/**
 * Returns all rows, also blank ones. Throws `UnreadableInput`, after the rows before the fault.
 */
export async function* csvRows(
  chunks: AsyncIterable<string> | Iterable<string>,
  dialect: CsvDialect,
  firstLine: number,
): AsyncGenerator<readonly CsvRow[]> {
  const parser = new RowParser(dialect, firstLine)
  let isAtLineEnd = true
  try {
    for await (const chunk of chunks) {
      if (chunk === '') continue
      isAtLineEnd = /[\r\n]/.test(chunk.slice(-1))
      yield await parser.rowsOf(chunk)
      if (parser.failure !== undefined) break
    }
  } catch (error) {
    // The parser holds back the last row until it sees what follows, so it is flushed first.
    if (isAtLineEnd) yield await parser.rowsOf(undefined)
    throw error
  }
  if (parser.failure === undefined) yield await parser.rowsOf(undefined)
  if (parser.failure !== undefined) throw parser.failure
}

class RowParser {
  failure: Error | undefined
  readonly #parser: Parser
  #rows: CsvRow[] = []
  #line: number
  #pendingBytes = 0

  constructor({ delimiter, isSpaced, hasQuoting }: CsvDialect, firstLine: number) {
    this.#line = firstLine
    this.#parser = new Parser({
      delimiter,
      record_delimiter: ['\r\n', '\n', '\r'],
      quote: hasQuoting ? '"' : false,
      ltrim: isSpaced,
      // This accepts a quote within a field, as in `5" disk`, which few programs escape.
      relax_quotes: true,
      relax_column_count: true,
      raw: true,
      on_record: (row: unknown) => {
        const { record, raw } = row as { record: string[]; raw: string }
        this.#take(record, hasQuoting ? raw : '')
        return null
      },
    })
    this.#parser.on('error', (error) => this.#fail(error))
  }

  /** Parses a chunk, or undefined for the end of the input, and returns the completed rows. */
  async rowsOf(chunk: string | undefined): Promise<readonly CsvRow[]> {
    const error = await new Promise<unknown>((resolve) => {
      if (chunk === undefined) this.#parser.end((error?: unknown) => resolve(error))
      else this.#parser.write(chunk, resolve)
    })
    if (error instanceof Error) this.#fail(error)
    const rows = this.#rows
    this.#rows = []
    this.#pendingBytes = rows.length > 0 ? 0 : this.#pendingBytes + Buffer.byteLength(chunk ?? '')
    if (this.#pendingBytes > MAX_ROW_MIB * MIB) {
      this.failure ??= new UnreadableInput(
        `the row in line ${this.#line} is larger than ${MAX_ROW_MIB} MiB; is a quote not closed?`,
      )
    }
    return rows
  }

  #take(record: readonly string[], raw: string): void {
    const line = this.#line
    if (raw.includes('"')) {
      if (record.some((cell) => isMisquoted(cell, raw))) throw this.#unclosed()
      for (const cell of record) this.#line += lineBreaksIn(cell)
    }
    this.#line++
    this.#rows.push({ cells: record, line })
  }

  #fail(error: Error): void {
    if (!(error instanceof CsvError)) this.failure ??= error
    else if (error.code === 'CSV_QUOTE_NOT_CLOSED') this.failure ??= this.#unclosed()
    else this.failure ??= new UnreadableInput(`line ${this.#line} is not CSV: ${error.code}`)
  }

  #unclosed(): UnreadableInput {
    return new UnreadableInput(
      `line ${this.#line} has a quote that is not closed at the end of its field; ` +
        'write a quote inside quotes twice, or use --literal-quotes',
    )
  }
}

/**
 * Reports whether a field's quotes are broken. The parser keeps the quotes of a field that goes on
 * after them. That is right for `"Big" Joe`, but not if it has swallowed lines or dropped a quote.
 */
function isMisquoted(cell: string, raw: string): boolean {
  if (!cell.startsWith('"') || raw.includes(`"${cell.replaceAll('"', '""')}"`)) return false
  return /[\r\n]|\\"/.test(cell) || !raw.includes(cell)
}

import { duckDbFailure, placeIn, SqlError } from './sql-error.ts'

/** Replaces the characters from `start` to before `end`. */
export interface Edit {
  readonly start: number
  readonly end: number
  readonly text: string
}

/**
 * SQL that knows where its characters are in what the user wrote, however often it is cut and
 * rewritten. Positions are indexes of `text`.
 */
export class SqlText {
  readonly text: string
  /** The whole text as the user wrote it. */
  readonly original: string
  readonly #originOf: (at: number) => number

  constructor(text: string, original = text, originOf = (at: number) => at) {
    this.text = text
    this.original = original
    this.#originOf = originOf
  }

  slice(start: number, end?: number): SqlText {
    const originOf = (at: number) => this.#originOf(start + at)
    return new SqlText(this.text.slice(start, end), this.original, originOf)
  }

  /** Applies edits, which must not overlap. New text gets the position of what it replaces. */
  edited(edits: readonly Edit[]): SqlText {
    if (edits.length === 0) return this
    const inOrder = edits.toSorted((left, right) => left.start - right.start)
    const parts = inOrder.map(
      ({ start, text }, index) => this.text.slice(inOrder[index - 1]?.end ?? 0, start) + text,
    )
    const originOf = (at: number) => {
      let growth = 0
      for (const { start, end, text } of inOrder) {
        if (at < start + growth) break
        if (at < start + growth + text.length) return this.#originOf(start)
        growth += text.length - (end - start)
      }
      return this.#originOf(at - growth)
    }
    const text = parts.join('') + this.text.slice(inOrder.at(-1)?.end)
    return new SqlText(text, this.original, originOf)
  }

  /** Converts a byte position of DuckDB to an index, or to undefined if it is outside the text. */
  indexOfByte(position: number | undefined): number | undefined {
    const bytes = Buffer.from(this.text)
    if (position === undefined || !(position <= bytes.length)) return undefined
    return bytes.toString('utf8', 0, position).length
  }

  /** Returns what the user wrote, from a position of `text` on. */
  originalFrom(at: number): string {
    return this.original.slice(this.#originOf(at))
  }

  errorAt(at: number, reason: string, options?: ErrorOptions): SqlError {
    return new SqlError(reason, placeIn(this.original, this.#originOf(at)), options)
  }

  /**
   * Converts what DuckDB threw for this text to `SqlError`, and returns other errors as they are.
   * One without a position gets that of the first word.
   */
  explain(error: unknown): unknown {
    const failure = error instanceof SqlError ? undefined : duckDbFailure(error)
    if (failure === undefined) return error
    const at = this.indexOfByte(failure.position) ?? Math.max(0, this.text.search(/\S/))
    return this.errorAt(at, failure.reason, { cause: error })
  }
}

import { errorText } from '../../../base/error-text.ts'
import { isObject, parsedJson } from '../../../base/json/json.ts'
import { AT_LINE } from '../../../base/known-phrases.ts'

/** A position in SQL. The line and the column count from 1, the column in characters. */
export interface TextPosition {
  readonly line: number
  readonly column: number
}

/** A statement is wrong, or has failed. The message begins with its place, if there is one. */
export class SqlError extends Error {
  override readonly name = 'SqlError'
  /** The message without the place. */
  readonly reason: string
  readonly line: number | undefined
  readonly column: number | undefined

  constructor(reason: string, place?: TextPosition, options?: ErrorOptions) {
    super(place ? `${AT_LINE}${place.line}, column ${place.column}: ${reason}` : reason, options)
    this.reason = reason
    this.line = place?.line
    this.column = place?.column
  }
}

export const OUT_OF_MEMORY = 'the statement needs more memory than it may have'

/** Returns the line and the column of the index `at`. */
export function placeIn(text: string, at: number): TextPosition {
  const lines = text.slice(0, at).split(/\r\n?|\n/)
  return { line: lines.length, column: [...(lines.at(-1) ?? '')].length + 1 }
}

/** What an error of DuckDB says. */
export interface DuckDbFailure {
  /** Such as `Parser`, `Binder`, `Catalog`, `Conversion`, `Permission` or `Out of Memory`. */
  readonly kind: string
  readonly reason: string
  /** In bytes of UTF-8, from the start of the text that DuckDB was given. */
  readonly position: number | undefined
  /** The name that DuckDB has not found in its catalog. */
  readonly name: string | undefined
}

const MAX_REASON_CHARACTERS = 2_000

/** Parses an error of a `Database`. Returns undefined for any other error. */
export function duckDbFailure(error: unknown): DuckDbFailure | undefined {
  const text = errorText(error)
  const start = text.indexOf('{"exception_type"')
  const json = start < 0 ? undefined : parsedJson(text.slice(start))
  if (isObject(json)) {
    const { exception_type: kind, exception_message: reason, position, name } = json
    return {
      kind: String(kind),
      reason: cut(String(reason)),
      position: typeof position === 'string' ? Number(position) : undefined,
      name: typeof name === 'string' ? name : undefined,
    }
  }
  const [, kind, reason = ''] =
    /^(?:Failed to [\w ]+: )?([A-Z][\w ]+) Error: (.*)/s.exec(text) ?? []
  if (kind === undefined) return undefined
  return { kind, reason: cut(reason), position: undefined, name: undefined }
}

/** Shortens a reason, which may quote a value of any size. */
function cut(reason: string): string {
  const isLong = reason.length > MAX_REASON_CHARACTERS
  return isLong ? `${reason.slice(0, MAX_REASON_CHARACTERS)}…` : reason.trimEnd()
}

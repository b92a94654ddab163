import { DuckDbUnavailable } from '../../../services/sql/engine/duckdb.ts'
import { OUT_OF_MEMORY, SqlError } from '../../../services/sql/engine/sql-error.ts'
import { ToolFailure } from '../tool-failure.ts'

/** SQL, and the file that it is from. */
export interface Script {
  readonly text: string
  readonly file: string | undefined
}

/** An error shows this many characters of its line on each side of its position. */
const SHOWN_CHARACTERS = 38

/** Converts the errors of SQL to `ToolFailure`, and returns others as they are. */
export function sqlFailure(error: unknown, { text, file }: Script, showsLine: boolean): unknown {
  if (error instanceof DuckDbUnavailable) return new ToolFailure(error.message)
  if (!(error instanceof SqlError)) return error
  const advice = error.reason.startsWith(OUT_OF_MEMORY) ? '; --memory allows more' : ''
  const message = `${file === undefined ? '' : `${file}, `}${error.message}${advice}`
  const { line, column } = error
  if (!showsLine || line === undefined || column === undefined) return new ToolFailure(message)
  const characters = [...(text.split(/\r\n?|\n/)[line - 1] ?? '').replaceAll('\t', ' ')]
  const start = Math.max(0, column - 1 - SHOWN_CHARACTERS)
  const shown = characters.slice(start, start + 2 * SHOWN_CHARACTERS).join('')
  return new ToolFailure(`${message}\n  ${shown}\n  ${' '.repeat(column - 1 - start)}^`)
}

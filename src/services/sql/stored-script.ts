import { HttpError } from '../../http/http-error.ts'
import { tokensOf } from './engine/tokens.ts'

/** This is limited because a script is one record, and every node keeps it in memory. */
const MAX_SCRIPT_BYTES = 256 * 1024

/**
 * Normalizes line ends and trailing blanks outside quotes, so that a file is the same script
 * however it was saved. Each token keeps its line and column. Throws `HttpError`.
 */
export function storedScript(text: string): string {
  if (Buffer.byteLength(text) > MAX_SCRIPT_BYTES) {
    throw new HttpError(413, `the script of a query has at most ${MAX_SCRIPT_BYTES} bytes`)
  }
  const sql = text.replace(/^\ufeff/, '').replace(/\r\n?/g, '\n')
  const parts: string[] = []
  let at = 0
  for (const { kind, start, end } of tokensOf(sql)) {
    if (kind !== 'string' && kind !== 'name') continue
    parts.push(withoutTrailingBlanks(sql.slice(at, start)), sql.slice(start, end))
    at = end
  }
  return [...parts, withoutTrailingBlanks(sql.slice(at))].join('').trimEnd()
}

function withoutTrailingBlanks(text: string): string {
  // The pattern always matches a whole run of blanks, which keeps its time linear.
  return text.replace(/[ \t]+(\n)?/g, (blanks, lineEnd?: string) => lineEnd ?? blanks)
}

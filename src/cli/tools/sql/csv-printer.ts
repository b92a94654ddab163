import { type ExactJson, JsonNumber } from '../../../base/json/exact-json.ts'
import type { Column } from '../../../services/sql/adhoc/session.ts'
import { cellText } from '../../../services/sql/engine/values.ts'
import type { Printer } from './printer.ts'

/** Matches a text that a spreadsheet would run as a formula. */
const FORMULA = /^(?:\s*[=+\-@]|[\t\r])/
const NUMBER = /^[-+]?\d+(\.\d+)?([eE][-+]?\d+)?$/
/** Matches at least the texts that need quotes or may be formulas. */
const SPECIAL = /^(?:[\s=+\-@]|$)|[",;\t\r\n]/

/** Prints CSV as in RFC 4180, with a header. NULL is an empty field; an empty text is quoted. */
export function csvPrinter(columns: readonly Column[]): Printer {
  let header = lineOf(columns.map(({ name }) => name))
  const afterHeader = (text: string) => {
    const whole = header + text
    header = ''
    return whole
  }
  return { rows: (rows) => afterHeader(rows.map(lineOf).join('')), end: () => afterHeader('') }
}

function lineOf(row: readonly ExactJson[]): string {
  return `${row.map(fieldOf).join()}\n`
}

function fieldOf(value: ExactJson): string {
  if (value === null) return ''
  if (typeof value === 'boolean') return value ? 'true' : 'false'
  if (value instanceof JsonNumber) return value.text
  const text = cellText(value)
  if (!SPECIAL.test(text)) return text
  const safe = FORMULA.test(text) && !NUMBER.test(text) ? `'${text}` : text
  // In some countries, spreadsheets split at semicolons.
  return /^$|[",;\t\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

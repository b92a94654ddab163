import { isUtf8 } from 'node:buffer'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import { dateAt } from '../../env/node/date-at.ts'
import { CONTROL } from './fields.ts'

/** Without the byte order mark, Excel does not take the file for UTF-8. */
export const CSV_HEAD = '\ufeffpartition,offset,timestamp,key,value,headers\r\n'

/** What begins a formula or an error, also in full width; and the mark of a text itself. */
const ACTIVE_START = /^[\s=+\-@#'＝＋－＠]/
/** Numbers that a spreadsheet shows as they are written. */
const PLAIN_NUMBER = /^(0|[1-9]\d{0,10})$/
/** The letters that numbers, dates and times may have. */
const NUMBER_WORDS = /(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}|[ap]m?|[etz]/gi
const NUMBER_SIGNS = /^[\p{Nd}\p{Sc}\s.,:/()%+-]*$/u
/** Begins the cell of bytes that are no text, or of a text that begins like it. */
const BINARY = 'base64:'
const LONGEST_NUMBER = 400
/** The end of the year 9999. */
const LATEST_MS = 253_402_300_799_999

/** Null is an empty cell without quotes. */
export function csvRow(record: ReceivedRecord, decoded: Decoded = {}): string {
  const { partition, offset, timestampMs, key, value, headers } = record
  const isTime = timestampMs >= 0 && timestampMs <= LATEST_MS
  const named = headers.map(
    (each) => `${JSON.stringify(each.key)}:${JSON.stringify(textOf(each.value))}`,
  )
  const cells = [
    String(partition),
    String(offset),
    isTime ? dateAt(timestampMs).toISOString() : textCell(String(timestampMs)),
    textCell(decoded.key ?? textOf(key)),
    textCell(decoded.value ?? textOf(value)),
    textCell(named.length === 0 ? null : `{${named.join()}}`),
  ]
  return `${cells.join()}\r\n`
}

/** Puts an apostrophe before what a spreadsheet would run, or turn into a number or a date. */
export function textCell(text: string | null): string {
  if (text === null) return ''
  const mark = ACTIVE_START.test(text) || isConverted(text) ? "'" : ''
  return `"${mark}${text.replaceAll('"', '""')}"`
}

function isConverted(text: string): boolean {
  if (/^(true|false)\s*$/i.test(text)) return true
  if (PLAIN_NUMBER.test(text) || !/\p{Nd}/u.test(text.slice(0, LONGEST_NUMBER))) return false
  return NUMBER_SIGNS.test(text.slice(0, LONGEST_NUMBER).replace(NUMBER_WORDS, ''))
}

function textOf(bytes: Buffer | null): string | null {
  if (bytes === null) return null
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  const isText = text !== undefined && !CONTROL.test(text) && !text.startsWith(BINARY)
  return isText ? text : BINARY + bytes.toString('base64')
}

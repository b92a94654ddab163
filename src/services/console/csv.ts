import { isUtf8 } from 'node:buffer'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import { dateAt } from '../../env/node/date-at.ts'
import { textCell } from './csv-cell.ts'
import { CONTROL } from './decoders.ts'

/** Without the byte order mark, Excel does not take the file for UTF-8. */
export const CSV_HEAD = '\ufeffpartition,offset,timestamp,key,value,headers\r\n'

/** The prefix of a cell in base64, which is used for binary data and for texts with this prefix. */
const BINARY = 'base64:'
/** The end of the year 9999. */
const LATEST_MS = 253_402_300_799_999

/** Formats a record as a line of CSV. Null becomes an empty cell without quotes. */
export function csvRow(record: ReceivedRecord, decoded: Decoded = {}): string {
  const { partition, offset, timestampMs, key, value, headers } = record
  const isTime = timestampMs >= 0 && timestampMs <= LATEST_MS
  const named = headers.map(
    (each, at) =>
      `${JSON.stringify(each.key)}:${JSON.stringify(decoded.headers?.[at] ?? textOf(each.value))}`,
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

function textOf(bytes: Buffer | null): string | null {
  if (bytes === null) return null
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  const isText = text !== undefined && !CONTROL.test(text) && !text.startsWith(BINARY)
  return isText ? text : BINARY + bytes.toString('base64')
}

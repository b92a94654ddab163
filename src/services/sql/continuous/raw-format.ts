// Flink's format `raw`: a key or a value that is one column. As a text, bytes are in base64.

import type { ColumnType } from '../script/column-type.ts'

const INTEGER_BYTES: ReadonlyMap<string, number> = new Map([
  ['TINYINT', 1],
  ['SMALLINT', 2],
  ['INTEGER', 4],
  ['BIGINT', 8],
])

/** Returns the text of a column's bytes, or undefined if they do not fit its type. */
export function rawField({ kind, sql }: ColumnType, bytes: Buffer): string | undefined {
  if (kind !== 'integer') return bytes.toString(kind === 'bytes' ? 'base64' : 'utf8')
  if (bytes.length !== INTEGER_BYTES.get(sql)) return undefined
  return String(bytes.length === 8 ? bytes.readBigInt64BE() : bytes.readIntBE(0, bytes.length))
}

/** The inverse of `rawField`, for a text in UTF-8. */
export function rawBytes({ kind, sql }: ColumnType, text: Buffer): Buffer {
  if (kind === 'string') return text
  if (kind === 'bytes') return Buffer.from(text.toString(), 'base64')
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(BigInt(text.toString()))
  return bytes.subarray(8 - (INTEGER_BYTES.get(sql) ?? 8))
}

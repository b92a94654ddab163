import type { ReceivedRecord } from '../../client/received-records.ts'
import { DATA_START, schemaIdOf } from '../schemas/wire-format.ts'
import type { FieldData, RecordData } from './data.ts'
import { originOf } from './dead-letters.ts'

/** Longer fields are cut, so that a page of large records stays small. */
const MAX_TEXT_BYTES = 64 * 1024
const REPLACEMENT = '\ufffd'

/** Decodes data with its schema. Resolves to undefined for data that has no schema. */
export type ToJson = (bytes: Buffer) => Promise<string | undefined>

export async function recordData(record: ReceivedRecord, toJson: ToJson): Promise<RecordData> {
  const { partition, offset, timestampMs, key, value, headers } = record
  const origin = originOf(record)
  return {
    partition,
    offset,
    timestampMs,
    ...(origin === undefined ? {} : { origin }),
    key: await fieldData(key, toJson),
    value: await fieldData(value, toJson),
    headers: await Promise.all(
      headers.map(async (header) => ({
        name: header.key,
        value: await fieldData(header.value, toJson),
      })),
    ),
  }
}

export function mayHaveSchema(bytes: Buffer): boolean {
  return schemaIdOf(bytes) !== undefined
}

async function fieldData(bytes: Buffer | null, toJson: ToJson): Promise<FieldData | null> {
  if (bytes === null) return null
  const isTyped = mayHaveSchema(bytes)
  const json = isTyped ? await toJson(bytes) : undefined
  const number = json === undefined ? numberIn(bytes) : undefined
  const hasSchema =
    json !== undefined || (isTyped && number === undefined && bytes.length > DATA_START)
  const content =
    json === undefined ? bytes.subarray(hasSchema ? DATA_START : 0) : Buffer.from(json)
  return {
    ...(textOf(content) ?? { text: number ?? dotted(content), isBinary: true }),
    ...(hasSchema ? { schemaId: bytes.readUInt32BE(1) } : {}),
    ...(content.length > MAX_TEXT_BYTES ? { isCut: true } : {}),
    bytes: bytes.length,
  }
}

/**
 * Returns what Kafka's serializers of integers have written, such as the counts of Kafka Streams.
 */
function numberIn(bytes: Buffer): string | undefined {
  if (bytes.length === 4) return String(bytes.readInt32BE())
  return bytes.length === 8 ? String(bytes.readBigInt64BE()) : undefined
}

function textOf(content: Buffer): { readonly text: string; readonly isBinary: false } | undefined {
  const shown = content.subarray(0, MAX_TEXT_BYTES).toString('utf8')
  // Drop the last character if truncating the text has split it.
  const text = content.length > MAX_TEXT_BYTES ? shown.replace(/\ufffd$/, '') : shown
  return text.includes(REPLACEMENT) || CONTROL.test(text) ? undefined : { text, isBinary: false }
}

/** Matches the control characters that mark data as binary: all but tab and line breaks. */
export const CONTROL = /(?![\t\n\r])\p{Cc}/u

function dotted(content: Buffer): string {
  return content
    .subarray(0, MAX_TEXT_BYTES)
    .toString('latin1')
    .replace(/[^ -~]/g, '·')
}

import { originOf } from './dead-letters.ts'
import { type Field, MAX_TEXT_BYTES } from './decoders.ts'
import type { DecodedRecord } from './decoding.ts'
import type { FieldData, RecordData } from './record-data.ts'

export function recordData({ record, key, value, headers }: DecodedRecord): RecordData {
  const { partition, offset, timestampMs } = record
  const origin = originOf(record)
  return {
    partition,
    offset,
    timestampMs,
    ...(origin === undefined ? {} : { origin }),
    key: key && fieldData(key),
    value: value && fieldData(value),
    headers: headers.map(({ name, value }) => ({ name, value: value && fieldData(value) })),
  }
}

/** Cuts a long field, so that a page of large records stays small. */
function fieldData({ bytes, text, form, schemaId }: Field): FieldData {
  const isBinary = form !== 'text' && form !== 'schema'
  const encoding = isBinary ? 'latin1' : 'utf8'
  const content = Buffer.from(text, encoding)
  const isCut = content.length > MAX_TEXT_BYTES
  return {
    // The last character is dropped if the cut has split it.
    text: isCut ? content.toString(encoding, 0, MAX_TEXT_BYTES).replace(/\ufffd$/, '') : text,
    isBinary,
    ...(schemaId === undefined ? {} : { schemaId }),
    ...(isCut && { isCut }),
    bytes: bytes.length,
  }
}

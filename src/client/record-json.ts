import { isUtf8 } from 'node:buffer'
import { isJson } from '../base/json/is-json.ts'
import { withoutLayout } from '../base/json/json.ts'
import type { ReceivedRecord } from './received-records.ts'

/** Texts to show in place of a key's and a value's bytes, such as Avro decoded to JSON. */
export interface Decoded {
  readonly key?: string | undefined
  readonly value?: string | undefined
  readonly headers?: readonly (string | undefined)[] | undefined
}

/**
 * Formats a record as JSON. Bytes that are not valid UTF-8 are added in Base64. `headers` is an
 * object, convenient for people and jq. If it cannot represent all headers in their order,
 * `headerList` is added.
 */
export function recordToJson(record: ReceivedRecord, decoded: Decoded = {}): string {
  return JSON.stringify(fieldsOf(record, decoded))
}

/**
 * Like `recordToJson`, but a value that is JSON stands as such, with the `valueType` json. Its
 * bytes are added in Base64 if they differ from that text.
 */
export function recordWithJsonValue(record: ReceivedRecord, decoded: Decoded = {}): string {
  const { value } = record
  const text = decoded.value ?? (value !== null && isUtf8(value) ? value.toString() : '')
  if (!isJson(text)) return recordToJson(record, decoded)
  const json = /[\r\n]/.test(text) ? withoutLayout(text) : text.trim()
  const isExact = value?.equals(Buffer.from(json))
  const others = JSON.stringify({
    ...fieldsOf({ ...record, value: null }, { ...decoded, value: undefined }),
    value: undefined,
    valueBase64: isExact ? undefined : value?.toString('base64'),
    valueType: 'json',
  })
  // The text is inserted as it is, since parsing it would round its numbers.
  return `${others.slice(0, -1)},"value":${json}}`
}

function fieldsOf(record: ReceivedRecord, decoded: Decoded) {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const texts = headers.map((header, at) => inJson('value', header.value, decoded.headers?.[at]))
  const named = Object.fromEntries(headers.map((header, at) => [header.key, texts[at]?.['value']]))
  const names = Object.keys(named)
  const isWhole = headers.every(
    (header, at) => header.key === names[at] && texts[at]?.['valueBase64'] === undefined,
  )
  return {
    topic,
    partition,
    offset,
    timestamp: timestampMs,
    ...inJson('key', key, decoded.key),
    ...inJson('value', value, decoded.value),
    headers: named,
    ...(isWhole ? {} : { headerList: headers.map(({ key }, at) => ({ key, ...texts[at] })) }),
  }
}

/** The character that decoding UTF-8 puts in place of invalid bytes. */
const REPLACEMENT = '\ufffd'

function inJson(
  name: string,
  bytes: Buffer | null,
  decoded?: string,
): Record<string, string | null> {
  const text = decoded ?? bytes?.toString('utf8') ?? null
  if (decoded === undefined && text?.includes(REPLACEMENT) !== true) return { [name]: text }
  return { [name]: text, [`${name}Base64`]: bytes?.toString('base64') ?? null }
}

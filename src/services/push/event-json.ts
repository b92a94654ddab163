import { isUtf8 } from 'node:buffer'
import { isJson } from '../../base/json/is-json.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'

/**
 * Formats a record for subscribers, on one line. A JSON value is embedded as it was written, so
 * that large numbers stay exact; `valueType` tells it from text. Bytes that are not UTF-8 are in
 * Base64. `headerList` is added if the object `headers` cannot hold all headers.
 */
export function eventJson(record: ReceivedRecord): string {
  const { topic, partition, offset, timestampMs: timestamp, key, value, headers } = record
  const place = `"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset}`
  const members = `${keyMembers(key)},${headerMembers(headers)},${valueMembers(value)}`
  return `{${place},"timestamp":${timestamp},${members}}`
}

function keyMembers(key: Buffer | null): string {
  const text = textOf(key)
  if (key === null || text !== null) return `"key":${JSON.stringify(text)}`
  return `"key":null,"keyBase64":"${key.toString('base64')}"`
}

function headerMembers(headers: ReceivedRecord['headers']): string {
  if (headers.length === 0) return '"headers":{}'
  const listed = headers.map(({ key, value }) => {
    const text = textOf(value)
    if (value === null || text !== null) return { key, value: text }
    return { key, value: null, valueBase64: value.toString('base64') }
  })
  const named = Object.fromEntries(listed.map(({ key, value }) => [key, value]))
  const isWhole =
    Object.keys(named).length === headers.length && listed.every((each) => !('valueBase64' in each))
  const list = isWhole ? '' : `,"headerList":${JSON.stringify(listed)}`
  return `"headers":${JSON.stringify(named)}${list}`
}

function valueMembers(value: Buffer | null): string {
  if (value === null) return '"valueType":"null","value":null'
  const text = textOf(value)
  if (text === null) {
    return `"valueType":"binary","value":null,"valueBase64":"${value.toString('base64')}"`
  }
  // In valid JSON, line ends can only stand between tokens.
  if (holdsJson(text)) return `"valueType":"json","value":${text.replace(/[\r\n]/g, ' ')}`
  return `"valueType":"text","value":${JSON.stringify(text)}`
}

function holdsJson(text: string): boolean {
  // The first character rules out most plain texts without the cost of an exception.
  return /^\s*[[{"\dtfn-]/.test(text) && isJson(text)
}

function textOf(bytes: Buffer | null): string | null {
  return bytes !== null && isUtf8(bytes) ? bytes.toString() : null
}

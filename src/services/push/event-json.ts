import { isUtf8 } from 'node:buffer'
import type { ReceivedRecord } from '../../client/received-records.ts'

/**
 * Formats a record for subscribers, on one line. A value that is JSON is embedded as it was written,
 * so that large numbers stay exact; `valueType` tells it from text. Bytes that are not UTF-8 are in
 * Base64. `headerList` is added if the object `headers` cannot hold all headers.
 */
export function eventJson(record: ReceivedRecord): string {
  const { topic, partition, offset, timestampMs: timestamp, key, value, headers } = record
  const listed = headers.map((header) => ({ key: header.key, ...inJson('value', header.value) }))
  const named = Object.fromEntries(headers.map((each) => [each.key, textOf(each.value)]))
  const isWhole =
    Object.keys(named).length === headers.length && listed.every((each) => !('valueBase64' in each))
  const others = JSON.stringify({
    topic,
    partition,
    offset,
    timestamp,
    ...inJson('key', key),
    headers: named,
    ...(isWhole ? {} : { headerList: listed }),
  })
  return `${others.slice(0, -1)},${valueMembers(value)}}`
}

function valueMembers(value: Buffer | null): string {
  if (value === null) return '"valueType":"null","value":null'
  const text = textOf(value)
  if (text === null) {
    return `"valueType":"binary","value":null,"valueBase64":"${value.toString('base64')}"`
  }
  // In valid JSON, line ends can only stand between tokens.
  if (isJson(text)) return `"valueType":"json","value":${text.replace(/[\r\n]/g, ' ')}`
  return `"valueType":"text","value":${JSON.stringify(text)}`
}

function isJson(text: string): boolean {
  // Saves most texts the cost of an exception.
  if (!/^\s*[[{"\dtfn-]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function textOf(bytes: Buffer | null): string | null {
  return bytes !== null && isUtf8(bytes) ? bytes.toString() : null
}

function inJson(name: string, bytes: Buffer | null): Record<string, string | null> {
  const text = textOf(bytes)
  if (bytes === null || text !== null) return { [name]: text }
  return { [name]: null, [`${name}Base64`]: bytes.toString('base64') }
}

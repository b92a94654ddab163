import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { RecordToBuild } from '../../../records/build.ts'
import { isRecord } from '../json-file.ts'
import { ToolFailure } from '../tool-failure.ts'

export interface RecordInPartition extends RecordToBuild {
  readonly partition?: number | undefined
}

/**
 * Formats a record as JSON. Bytes that are not valid UTF-8 are added in Base64. `headers` is an
 * object, convenient for people and jq. If it cannot represent all headers in their order,
 * `headerList` is added.
 */
export function recordToJson(record: ReceivedRecord): string {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const texts = headers.map((header) => inJson('value', header.value))
  const named = Object.fromEntries(headers.map((header, at) => [header.key, texts[at]?.['value']]))
  const names = Object.keys(named)
  const isWhole = headers.every(
    (header, at) => header.key === names[at] && texts[at]?.['valueBase64'] === undefined,
  )
  return JSON.stringify({
    topic,
    partition,
    offset,
    timestamp: timestampMs,
    ...inJson('key', key),
    ...inJson('value', value),
    headers: named,
    ...(isWhole ? {} : { headerList: headers.map(({ key }, at) => ({ key, ...texts[at] })) }),
  })
}

/** Replaces invalid bytes when UTF-8 is decoded. */
const REPLACEMENT = '\ufffd'

function inJson(name: string, bytes: Buffer | null): Record<string, string | null> {
  const text = bytes?.toString('utf8') ?? null
  if (text?.includes(REPLACEMENT) !== true) return { [name]: text }
  return { [name]: text, [`${name}Base64`]: bytes?.toString('base64') ?? null }
}

const FIELDS = new Set([
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'keyBase64', 'value', 'valueBase64'],
  ...['headers', 'headerList'],
])

/**
 * Parses a line in the format of `recordToJson`, with the bytes of the line as characters. Missing
 * fields are null or chosen automatically. Throws `ToolFailure`, also for unknown fields: the line
 * could be meant as a value.
 */
export function recordFromJson(line: string, number: number): RecordInPartition {
  const refuse = (reason: string): never => {
    throw new ToolFailure(`line ${number} ${reason}`)
  }
  let parsed: unknown
  try {
    parsed = JSON.parse(Buffer.from(line, 'latin1').toString('utf8'))
  } catch {
    return refuse('is not JSON')
  }
  if (!isRecord(parsed)) return refuse('is not a JSON object')
  const unknown = Object.keys(parsed).find((name) => !FIELDS.has(name))
  if (unknown !== undefined) {
    return refuse(`has the unknown field "${unknown}"; without --json, the line becomes the value`)
  }
  const { headers, headerList, partition, timestamp } = parsed
  if (!Number.isInteger(partition ?? 0)) refuse('has a partition that is not a whole number')
  if (!Number.isInteger(timestamp ?? 0)) refuse('has a timestamp that is not in milliseconds')
  if (!isRecord(headers ?? {})) refuse('has headers that are not an object')
  const named = isRecord(headers) ? Object.entries(headers) : []
  return {
    key: bytesIn(parsed, 'key'),
    value: bytesIn(parsed, 'value'),
    headers: Array.isArray(headerList)
      ? headerList.filter(isRecord).map((each) => ({
          key: String(each['key']),
          value: bytesIn(each, 'value'),
        }))
      : named.map(([name, content]) => ({ key: name, value: bytesOf(content) })),
    ...(typeof partition === 'number' ? { partition } : {}),
    ...(typeof timestamp === 'number' ? { timestampMs: timestamp } : {}),
  }
}

/** Prefers the Base64 field, which exists for bytes that are not valid UTF-8. */
function bytesIn(record: Record<string, unknown>, name: string): Buffer | null {
  const base64 = record[`${name}Base64`]
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : bytesOf(record[name])
}

/** Encodes text as UTF-8, and other values as JSON. */
function bytesOf(value: unknown): Buffer | null {
  if (value === null || value === undefined) return null
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(value))
}

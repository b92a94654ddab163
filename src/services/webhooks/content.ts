import type { ReceivedRecord } from '../../client/received-records.ts'
import { KIB } from '../../config/keys/row.ts'
import { eventJson } from '../push/event-json.ts'
import type { Headers } from './headers.ts'
import type { Settings } from './settings.ts'

const CONTENT_TYPE = /^[\w.+-]+\/[\w.+-]+(?![\w.+-])[ -~]{0,200}$/
const NOTHING = Buffer.alloc(0)
/** Matches a CloudEvents attribute with any name that HTTP allows, as the gateway stores them. */
const ATTRIBUTE = /^ce_[\w!#$%&'*+.^`|~-]+$/
const REQUIRED = ['ce-specversion', 'ce-id', 'ce-source', 'ce-type']
const MAX_ATTRIBUTE_BYTES = 64 * KIB

/** Returns the body of the request for a record, and the headers that describe it. */
export function contentOf(
  { payload, cloudEvents }: Settings,
  record: ReceivedRecord,
): { readonly body: Buffer; readonly headers: Headers } {
  const ofEvent = cloudEvents ? cloudEventHeaders(record) : undefined
  if (ofEvent === undefined && payload === 'json') {
    return { body: Buffer.from(eventJson(record)), headers: { 'content-type': 'application/json' } }
  }
  const headers = {
    'ottla-topic': record.topic,
    'ottla-partition': `${record.partition}`,
    'ottla-offset': `${record.offset}`,
    ...(ofEvent ?? {
      'content-type': typeIn(record, 'content-type') ?? 'application/octet-stream',
    }),
  }
  return { body: record.value ?? NOTHING, headers }
}

/**
 * Converts from the Kafka binding of CloudEvents 1.0 to its HTTP binding, and keeps the event's
 * mode. Returns undefined for a record that is not a CloudEvent.
 */
function cloudEventHeaders(record: ReceivedRecord): Headers | undefined {
  const type = typeIn(record, 'content-type') ?? typeIn(record, 'ce_datacontenttype')
  // The type is lower-cased, since the JavaScript SDK 10 refuses `charset=UTF-8` here.
  const lowered = type?.toLowerCase()
  if (lowered?.startsWith('application/cloudevents')) return { 'content-type': lowered }
  const headers: Record<string, string> = type === undefined ? {} : { 'content-type': type }
  let bytes = 0
  for (const { key, value } of record.headers) {
    if (value === null || key === 'ce_datacontenttype' || !ATTRIBUTE.test(key)) continue
    bytes += key.length + value.length
    if (bytes > MAX_ATTRIBUTE_BYTES) return undefined
    headers[`ce-${key.slice(3).toLowerCase()}`] = percentEncoded(value)
  }
  return REQUIRED.every((name) => headers[name]) ? headers : undefined
}

/** Percent-encodes spaces, quotes, percent signs and non-ASCII, as the HTTP binding demands. */
function percentEncoded(value: Buffer): string {
  return value.toString().replace(/[^!#$&-~]+/g, encodeURIComponent)
}

function typeIn({ headers }: ReceivedRecord, name: string): string | undefined {
  const header = headers.findLast(({ key }) => key.toLowerCase() === name)
  const given = header?.value?.toString('latin1', 0, KIB) ?? ''
  return CONTENT_TYPE.test(given) ? given : undefined
}

import { isUtf8 } from 'node:buffer'
import type { Steps } from '../../../base/steps.ts'
import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { RecordToBuild } from '../../../records/build.ts'
import { InputError } from '../../../services/input/input-error.ts'
import { bytesInSteps, membersInSteps } from '../../../services/input/json-members.ts'

// These functions convert from the HTTP binding of CloudEvents 1.0 to its Kafka binding. An event
// keeps its mode.

const REQUIRED = ['specversion', 'id', 'source', 'type']
const STRUCTURED = [
  { key: 'content-type', value: Buffer.from('application/cloudevents+json; charset=UTF-8') },
]

export function isBinaryEvent(request: HttpRequest): boolean {
  return request.header('ce-specversion') !== undefined || request.header('ce-id') !== undefined
}

/** Converts an event in binary mode, whose attributes are headers. Throws `HttpError`. */
export function binaryEvent(request: HttpRequest, body: Buffer): RecordToBuild {
  const attributes = new Map<string, Buffer>()
  const { rawHeaders } = request
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]?.toLowerCase() ?? ''
    if (name.startsWith('ce-')) attributes.set(name.slice(3), decoded(rawHeaders[at + 1] ?? ''))
  }
  const missing = REQUIRED.find((name) => !attributes.get(name)?.length)
  if (missing !== undefined) throw new HttpError(422, `a CloudEvent needs the header ce-${missing}`)
  const headers = [...attributes].map(([name, value]) => ({ key: `ce_${name}`, value }))
  return {
    key: attributes.get('partitionkey') ?? null,
    value: body.length === 0 ? null : body,
    headers: [...headers, ...contentTypeOf(request)],
  }
}

/** Converts a structured event in JSON, alone or from a batch. Throws `InputError`. */
export function* structuredEvent(json: string, value: Buffer): Steps<RecordToBuild> {
  const members = yield* membersInSteps(json)
  if (members === undefined) throw new InputError('is not a CloudEvent, which is a JSON object')
  const missing = REQUIRED.find((name) => !/^"[^"]/.test(members.get(name) ?? ''))
  if (missing !== undefined) {
    throw new InputError(`is not a CloudEvent: it needs the string "${missing}"`)
  }
  return { key: yield* bytesInSteps(members.get('partitionkey')), value, headers: STRUCTURED }
}

/** Stores a structured event in another format, such as Avro, without reading it. */
export function opaqueEvent(request: HttpRequest, body: Buffer): RecordToBuild {
  return { key: null, value: body, headers: contentTypeOf(request) }
}

function contentTypeOf(request: HttpRequest): NonNullable<RecordToBuild['headers']> {
  const type = request.header('content-type')
  return type === undefined ? [] : [{ key: 'content-type', value: Buffer.from(type, 'latin1') }]
}

/**
 * Decodes an attribute. The binding percent-encodes values, and older senders quote them. The
 * JavaScript SDK does neither, so what cannot be decoded is kept, and non-UTF-8 is read as Latin-1.
 */
function decoded(header: string): Buffer {
  const bytes = Buffer.from(header, 'latin1')
  const text = isUtf8(bytes) ? bytes.toString() : header
  const isQuoted = /^"(?:[^"\\]|\\.)*"$/.test(text)
  const unquoted = isQuoted ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text
  try {
    return Buffer.from(decodeURIComponent(unquoted))
  } catch {
    return Buffer.from(unquoted)
  }
}

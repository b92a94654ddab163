import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import { encode } from '../messages/encode.ts'
import { CODES, ERROR_INFO, type StatusError } from '../status.ts'

type Headers = HttpResponse['headers']

export const HEADERS: Headers = {
  'content-type': 'application/grpc',
  'grpc-accept-encoding': 'identity,gzip',
}
export const OK: Headers = { 'grpc-status': '0' }

/** The error text is cut, since clients take 8 KiB of trailers and an escaped byte needs three. */
const MAX_MESSAGE_BYTES = 1_500
/** A header of 64 KiB makes nghttp2, and so Node, close the whole connection. */
const MAX_TRAILER_BYTES = 60_000
/** Clients on gRPC's C core announce twice this limit, but fail at random above it. */
const SAFE_TRAILER_BYTES = 8 * 1024
/** Room for the header names and the other headers, as HTTP/2 counts them. */
const OTHER_BYTES = 600

/** A response without messages, which has its status in the headers ("trailers only"). */
export function statusResponse(status: StatusError, request: HttpRequest): HttpResponse {
  return { status: 200, headers: { ...HEADERS, ...statusHeaders(status, request) }, body: '' }
}

/** Encodes a status as headers. Details are cut to fit the client's limit on trailers. */
export function statusHeaders(status: StatusError, request: HttpRequest): Headers {
  const code = CODES[status.code].number
  const message = Buffer.from(status.message).toString('utf8', 0, MAX_MESSAGE_BYTES)
  const headers = { 'grpc-status': String(code), 'grpc-message': escaped(message) }
  if (status.details.length === 0) return headers
  const room = trailerBytesOf(request) - headers['grpc-message'].length - OTHER_BYTES
  let entries = Math.max(...status.details.map(({ metadata }) => metadata.size))
  for (;;) {
    const details = status.details.map((info) => {
      const metadata = new Map([...info.metadata].slice(0, entries))
      return { typeUrl: ERROR_INFO, value: encode('ErrorInfo', { ...info, metadata }) }
    })
    const text = encode('Status', { code, message, details }).toString('base64').replace(/==?$/, '')
    if (text.length <= room) return { 'grpc-status-details-bin': text, ...headers }
    if (entries <= 0) return headers
    entries = Math.max(0, Math.floor((entries * room) / text.length))
  }
}

function trailerBytesOf({ acceptedHeaderBytes = MAX_TRAILER_BYTES }: HttpRequest): number {
  const limit =
    acceptedHeaderBytes > 2 * SAFE_TRAILER_BYTES ? MAX_TRAILER_BYTES : SAFE_TRAILER_BYTES
  return Math.min(acceptedHeaderBytes, limit)
}

/** Percent-encodes `grpc-message`, including the outer spaces that HTTP/2 forbids. */
function escaped(message: string): string {
  return message.replace(/[^ -$&-~]+|^ | $/g, encodeURIComponent)
}

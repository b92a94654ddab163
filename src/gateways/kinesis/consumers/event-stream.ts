import { crc32 } from 'node:zlib'

export const EVENT_STREAM = 'application/vnd.amazon.eventstream'

/** The prelude has the total length, the length of the headers, and the checksum of both. */
const PRELUDE_BYTES = 12
const CHECKSUM_BYTES = 4
const STRING_HEADER = 7

export function eventMessage(type: string, contentType: string, payload: Buffer): Buffer {
  const headers = { ':message-type': 'event', ':event-type': type, ':content-type': contentType }
  return message(headers, payload)
}

/** Encodes an exception, which SDKs throw to the code that reads the event stream. */
export function exceptionMessage(type: string, contentType: string, payload: Buffer): Buffer {
  return message(
    { ':message-type': 'exception', ':exception-type': type, ':content-type': contentType },
    payload,
  )
}

/** Frames one message. The names and values of its headers must be ASCII. */
function message(headers: Readonly<Record<string, string>>, payload: Buffer): Buffer {
  const entries = Object.entries(headers)
  const headerBytes = entries.reduce(
    (sum, [name, value]) => sum + name.length + value.length + 4,
    0,
  )
  const bytes = Buffer.allocUnsafe(PRELUDE_BYTES + headerBytes + payload.length + CHECKSUM_BYTES)
  let at = bytes.writeUInt32BE(bytes.length)
  at = bytes.writeUInt32BE(headerBytes, at)
  at = bytes.writeUInt32BE(crc32(bytes.subarray(0, at)), at)
  for (const [name, value] of entries) {
    at = bytes.writeUInt8(name.length, at)
    at += bytes.write(name, at, 'latin1')
    at = bytes.writeUInt8(STRING_HEADER, at)
    at = bytes.writeUInt16BE(value.length, at)
    at += bytes.write(value, at, 'latin1')
  }
  at += payload.copy(bytes, at)
  bytes.writeUInt32BE(crc32(bytes.subarray(0, at)), at)
  return bytes
}

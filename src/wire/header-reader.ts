import { ProtocolError, readRequestHeader } from '#protocol'

const FIXED_BYTES = 8

/**
 * Reads request headers. The fields hold the values of the latest header.
 *
 * The header has three fixed fields, then (version 1) a nullable client id with an int16 length,
 * then (version 2, for flexible requests) a tagged section; the client id keeps its int16 length
 * there.
 */
export class HeaderReader {
  apiKey = 0
  apiVersion = 0
  correlationId = 0
  clientId: string | null = null
  bodyStart = 0
  /**
   * Set by the caller to this client's previous id, which is then compared instead of decoded
   * again.
   */
  expectedClientId: string | null = null

  /**
   * Reads the part common to all header versions. The rest can be read only if the API version is
   * supported.
   */
  readFixed(bytes: Buffer, start: number, end: number): void {
    if (end - start < FIXED_BYTES) throw new ProtocolError('request shorter than its header')
    this.apiKey = int16(bytes, start)
    this.apiVersion = int16(bytes, start + 2)
    this.correlationId =
      (bytes[start + 4]! << 24) |
      (bytes[start + 5]! << 16) |
      (bytes[start + 6]! << 8) |
      bytes[start + 7]!
  }

  /** Reads the rest of the header: version 2 if `flexible`, otherwise version 1. */
  readRest(bytes: Buffer, start: number, end: number, flexible: boolean): void {
    let position = start + FIXED_BYTES + 2
    if (position > end) throw new ProtocolError('request shorter than its header')
    const clientIdBytes = int16(bytes, position - 2)
    if (clientIdBytes < -1) throw new ProtocolError('client id of negative length')
    if (clientIdBytes === -1) {
      this.clientId = null
    } else {
      if (position + clientIdBytes > end) throw new ProtocolError('client id ends early')
      this.clientId = clientIdAt(bytes, position, clientIdBytes, this.expectedClientId)
      position += clientIdBytes
    }
    this.bodyStart = flexible ? this.#afterTags(bytes, start, position, end) : position
  }

  #afterTags(bytes: Buffer, start: number, position: number, end: number): number {
    // Clients send no tags here, only a zero byte.
    if (position < end && bytes[position] === 0) return position + 1
    return readRequestHeader(bytes, start, end, 2).bodyStart
  }
}

function int16(bytes: Buffer, position: number): number {
  return (((bytes[position]! << 8) | bytes[position + 1]!) << 16) >> 16
}

function clientIdAt(
  bytes: Buffer,
  position: number,
  length: number,
  expected: string | null,
): string {
  if (expected !== null && isAscii(expected, bytes, position, length)) return expected
  return bytes.toString('utf8', position, position + length)
}

function isAscii(text: string, bytes: Buffer, position: number, length: number): boolean {
  if (text.length !== length) return false
  for (let index = 0; index < length; index++) {
    const byte = bytes[position + index]!
    if (byte > 127 || text.charCodeAt(index) !== byte) return false
  }
  return true
}

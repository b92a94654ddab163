import { ProtocolError } from './protocol-error.ts'

/**
 * Limit on the elements of all arrays in one message together. It is lower for requests, because no
 * other client is served while one is read and answered.
 */
export const MAX_ELEMENTS = 1_000_000
export const MAX_REQUEST_ELEMENTS = 50_000

/**
 * The limit on all strings of a request together, enough for 50,000 topic names of the greatest
 * length. A name in a list item counts again for each item nested in it, such as a topic's name for
 * each partition, since handlers join them into keys.
 */
export const MAX_TEXT_BYTES = 16 * 1024 * 1024

/**
 * A request may have only `MAX_LONG_NAMES` names that are longer than this. V8 hashes a string of
 * over 16,383 characters by its length alone, so a few thousand such keys in a Map take seconds. A
 * key that joins or escapes names stays below that length unless one of them is long.
 */
export const LONG_NAME_BYTES = 2_048
export const MAX_LONG_NAMES = 16

/** The most tagged fields in one section. Kafka defines a handful, and unknown ones cost time. */
export const MAX_TAGS = 64

/** Kafka's zero uuid, which means "no id". */
export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA'

export function truncated(): never {
  throw new ProtocolError('message ends early')
}

export function unknownVersion(name: string, version: number): never {
  throw new ProtocolError(`${name} has no version ${version}`)
}

export function notNullable(path: string): never {
  throw new ProtocolError(`${path} is null or has a negative length`)
}

export function tooManyElements(): never {
  throw new ProtocolError('array with more elements than allowed')
}

export function tooMuchText(): never {
  throw new ProtocolError(`strings of more than ${MAX_TEXT_BYTES} bytes together`)
}

export function tooManyLongNames(): never {
  throw new ProtocolError(`more than ${MAX_LONG_NAMES} names of over ${LONG_NAME_BYTES} bytes`)
}

export function badPresence(path: string): never {
  throw new ProtocolError(`${path} is neither null nor present`)
}

export function tagsOutOfOrder(): never {
  throw new ProtocolError('tagged fields out of order')
}

export function tooManyTags(): never {
  throw new ProtocolError(`more than ${MAX_TAGS} tagged fields in one section`)
}

export function badTagSize(path: string): never {
  throw new ProtocolError(`${path} does not fill its tagged field`)
}

/**
 * Decodes an unsigned varint of two to five bytes at `position`. Returns `value * 8 + size`, a
 * single number that avoids allocating an object for two results.
 */
export function longUvarint(bytes: Buffer, position: number, end: number): number {
  let value = 0
  let factor = 1
  for (let size = 1; size <= 5; size++) {
    if (position >= end) truncated()
    const byte = bytes[position++]!
    value += (byte & 127) * factor
    if (byte < 128) {
      if (value > 0xffffffff) break
      return value * 8 + size
    }
    factor *= 128
  }
  throw new ProtocolError('varint too long')
}

/** Returns the position after a tagged section in which no field is known. */
export function skipTags(bytes: Buffer, position: number, end: number): number {
  const head = uvarint(bytes, position, end)
  if (Math.floor(head / 8) > MAX_TAGS) tooManyTags()
  let at = position + (head % 8)
  let lastTag = -1
  for (let tags = Math.floor(head / 8); tags > 0; tags--) {
    const tag = uvarint(bytes, at, end)
    if (Math.floor(tag / 8) <= lastTag) tagsOutOfOrder()
    lastTag = Math.floor(tag / 8)
    at += tag % 8
    const length = uvarint(bytes, at, end)
    at += (length % 8) + Math.floor(length / 8)
    if (at > end) truncated()
  }
  return at
}

function uvarint(bytes: Buffer, position: number, end: number): number {
  if (position >= end) truncated()
  const byte = bytes[position]!
  return byte < 128 ? byte * 8 + 1 : longUvarint(bytes, position, end)
}

/**
 * Number of recently decoded strings that are cached. Slots are simply overwritten, so a flood of
 * new names costs time, but no memory.
 */
const RECENT = 1024
const RECENT_TEXT_BYTES = 48

const recentTexts: string[] = []
const recentUuids: string[] = []
/** The cached uuids, as four int32 each. The size is a literal, so that bundlers can drop this. */
const recentUuidWords = /* @__PURE__ */ new Int32Array(4096)

/**
 * Decodes a string. Topic names, client ids and group ids recur constantly: looking up a string by
 * its bytes is about three times faster than decoding it, and equal strings become the same object,
 * which also speeds up map look-ups.
 */
export function text(bytes: Buffer, position: number, length: number): string {
  if (length > RECENT_TEXT_BYTES) return bytes.toString('utf8', position, position + length)
  if (length === 0) return ''
  // Names differ mostly at the end, so eight bytes are enough. A collision only costs a decoding.
  let hash = (length << 8) ^ bytes[position]!
  for (let index = length < 8 ? 0 : length - 8; index < length; index++) {
    hash = (Math.imul(hash, 31) + bytes[position + index]!) | 0
  }
  const slot = (hash ^ (hash >>> 15)) & (RECENT - 1)
  const recent = recentTexts[slot]
  if (recent !== undefined && recent.length === length && isAscii(recent, bytes, position)) {
    return recent
  }
  const decoded = bytes.toString('utf8', position, position + length)
  // Other characters take several bytes, and `isAscii` could take them for the bytes of another text.
  if (decoded.length === length) recentTexts[slot] = decoded
  return decoded
}

/** Reports whether the bytes are this string in ASCII. */
function isAscii(expected: string, bytes: Buffer, position: number): boolean {
  for (let index = 0; index < expected.length; index++) {
    if (expected.charCodeAt(index) !== bytes[position + index]) return false
  }
  return true
}

/** Returns a uuid as Kafka prints it: base64url without padding. */
export function uuidText(bytes: Buffer, position: number): string {
  const first = int32(bytes, position)
  const second = int32(bytes, position + 4)
  const third = int32(bytes, position + 8)
  const fourth = int32(bytes, position + 12)
  if ((first | second | third | fourth) === 0) return ZERO_UUID
  const slot = (first ^ (second >>> 7) ^ (third >>> 3) ^ fourth) & (RECENT - 1)
  const words = 4 * slot
  const recent = recentUuids[slot]
  if (
    recent !== undefined &&
    recentUuidWords[words] === first &&
    recentUuidWords[words + 1] === second &&
    recentUuidWords[words + 2] === third &&
    recentUuidWords[words + 3] === fourth
  ) {
    return recent
  }
  const decoded = bytes.toString('base64url', position, position + 16)
  recentUuidWords[words] = first
  recentUuidWords[words + 1] = second
  recentUuidWords[words + 2] = third
  recentUuidWords[words + 3] = fourth
  recentUuids[slot] = decoded
  return decoded
}

function int32(bytes: Buffer, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}

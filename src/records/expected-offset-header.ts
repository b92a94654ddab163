import { EXPECTED_OFFSET_HEADER, expectedOffsetOf } from './expected-offset.ts'
import type { RecordCursor } from './record-cursor.ts'

// Finds the header of a conditional append in the bytes of a record, without allocating.

const NAME = Buffer.from(EXPECTED_OFFSET_HEADER)
const MAX_VALUE_BYTES = 32

/** Reports whether the header name of `length` bytes at `start` is that of a conditional append. */
export function isExpectedOffsetName(bytes: Buffer, start: number, length: number): boolean {
  if (length !== NAME.length) return false
  for (let index = 0; index < length; index++) {
    if (bytes[start + index] !== NAME[index]) return false
  }
  return true
}

export type ExpectedOffset = number | 'malformed' | 'repeated' | undefined

let at = 0

/** Returns what the cursor's current record expects; undefined if it has no such header. */
export function expectedOffsetAt({
  bytes,
  headersStart,
  headerCount,
}: RecordCursor): ExpectedOffset {
  let found: ExpectedOffset
  at = headersStart
  for (let left = headerCount; left > 0; left--) {
    const nameLength = lengthIn(bytes)
    const isWanted = isExpectedOffsetName(bytes, at, nameLength)
    at += nameLength
    const valueLength = Math.max(0, lengthIn(bytes))
    if (isWanted) {
      if (found !== undefined) return 'repeated'
      const text = bytes.toString('latin1', at, at + Math.min(valueLength, MAX_VALUE_BYTES))
      found = expectedOffsetOf(text) ?? 'malformed'
    }
    at += valueLength
  }
  return found
}

/** Reads a varint and moves past it. It checks nothing, since the cursor has done so. */
function lengthIn(bytes: Buffer): number {
  let value = 0
  for (let shift = 0; ; shift += 7) {
    const byte = bytes[at++]!
    value |= (byte & 127) << shift
    if (byte < 128) return (value >>> 1) ^ -(value & 1)
  }
}

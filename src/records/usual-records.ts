import { isExpectedOffsetName } from './expected-offset-header.ts'
import type { Walk } from './validate.ts'

/** This fast path leaves longer varints to the `RecordCursor`. */
const MAX_VARINT_BYTES = 4

const lastWalk: { -readonly [K in keyof Walk]: Walk[K] } = {
  defect: undefined,
  maxTimestampDelta: 0,
  minTimestampDelta: 0,
  isConditional: false,
}

/**
 * A fast path for `walkRecords` that takes half the time, because it tracks only numbers. Returns
 * undefined for records that are invalid or unusual, which the cursor must check. `bytes` must end
 * with the last record. The result is reused by the next call. The `produce-…` loads of
 * bench/scenarios.ts measure this path.
 */
export function walkUsualRecords(
  bytes: Buffer,
  start: number,
  count: number,
  keysRequired: boolean,
): Walk | undefined {
  lastWalk.isConditional = false
  let at = start
  let maxTimestampDelta = Number.NEGATIVE_INFINITY
  let minTimestampDelta = Number.POSITIVE_INFINITY
  for (let index = 0; index < count; index++) {
    const length = varintAt(bytes, at)
    at += widthOf(length)
    const end = at + (length >>> 1)
    if ((length & 1) !== 0 || end > bytes.length) return undefined
    at++ // attributes
    const timestamp = varintAt(bytes, at)
    if (timestamp < 0) return undefined
    at += widthOf(timestamp)
    const delta = (timestamp >>> 1) ^ -(timestamp & 1)
    if (delta > maxTimestampDelta) maxTimestampDelta = delta
    if (delta < minTimestampDelta) minTimestampDelta = delta
    const offset = varintAt(bytes, at)
    if (offset !== 2 * index) return undefined
    at += widthOf(offset)
    const key = varintAt(bytes, at)
    if (keysRequired && key === NULL) return undefined
    at = behind(at, key)
    if (at >= end) return undefined
    at = behind(at, varintAt(bytes, at))
    if (at >= end) return undefined
    const headers = varintAt(bytes, at)
    at += widthOf(headers)
    if (headers > 0) at = behindHeaders(bytes, at, headers >>> 1, end)
    if ((headers & 1) !== 0 || at !== end) return undefined
  }
  if (at !== bytes.length) return undefined
  lastWalk.maxTimestampDelta = maxTimestampDelta
  lastWalk.minTimestampDelta = minTimestampDelta
  return lastWalk
}

/** Encoded form of the length -1. */
const NULL = 1

/**
 * Returns the end of the field at `at`, whose zigzag-encoded length is given; Infinity if invalid.
 */
function behind(at: number, length: number): number {
  if ((length & 1) === 0) return at + widthOf(length) + (length >>> 1)
  return length === NULL ? at + 1 : Number.POSITIVE_INFINITY
}

function behindHeaders(bytes: Buffer, start: number, count: number, end: number): number {
  let at = start
  for (let index = 0; index < count; index++) {
    const key = at < end ? varintAt(bytes, at) : NULL
    if (key === NULL) return Number.POSITIVE_INFINITY
    if (isExpectedOffsetName(bytes, at + 1, key >>> 1)) lastWalk.isConditional = true
    at = behind(at, key)
    if (at >= end) return Number.POSITIVE_INFINITY
    at = behind(at, varintAt(bytes, at))
  }
  return at
}

/**
 * Returns a varint in its encoded (zigzag) form: 2n for n >= 0, and -2n - 1 for negative n. Returns
 * a negative number if it takes too many bytes, or more than necessary.
 */
function varintAt(bytes: Buffer, at: number): number {
  const first = bytes[at]!
  if (first < 128) return first
  const second = bytes[at + 1]!
  if (second < 128 && second !== 0) return (first & 127) | (second << 7)
  return longVarintAt(bytes, at)
}

function longVarintAt(bytes: Buffer, at: number): number {
  let value = 0
  for (let index = 0; index < MAX_VARINT_BYTES; index++) {
    const byte = bytes[at + index]!
    value |= (byte & 127) << (7 * index)
    if (byte < 128) return byte === 0 ? -1 : value
  }
  return -1
}

function widthOf(varint: number): number {
  if (varint < 1 << 7) return 1
  if (varint < 1 << 14) return 2
  return varint < 1 << 21 ? 3 : 4
}

import type { Output } from './output.ts'

/**
 * An LZ4 block consists of sequences: a token (literal length, match length - 4; 15 means that more
 * bytes follow), literals, and a 16-bit little-endian distance back to the match. The last sequence
 * has only literals.
 */
const MIN_MATCH = 4
/**
 * The format requires the last five bytes to be literals, and no match to start within the last
 * twelve.
 */
const LAST_LITERALS = 5
const MATCH_START_LIMIT = 12
const FARTHEST = 65535

const HASH_BITS = 14
const hashTable = new Int32Array(1 << HASH_BITS)

/**
 * Compresses greedily, with one candidate per hash. Returns the size of the compressed block, or -1
 * if it would not be smaller than the input; `target` needs no more space than that.
 */
export function compressBlock(
  source: Buffer,
  start: number,
  end: number,
  target: Buffer,
  targetStart: number,
): number {
  hashTable.fill(-1)
  const targetEnd = targetStart + end - start
  const matchStartEnd = end - MATCH_START_LIMIT
  const matchEnd = end - LAST_LITERALS
  let out = targetStart
  let literalsStart = start
  let at = start
  let misses = 0
  while (at < matchStartEnd) {
    const word = wordAt(source, at)
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS)
    const candidate = hashTable[slot]!
    hashTable[slot] = at
    if (candidate < 0 || at - candidate > FARTHEST || wordAt(source, candidate) !== word) {
      // Data that does not compress is skipped in growing steps.
      at += 1 + (misses++ >> 6)
      continue
    }
    misses = 0
    let length = MIN_MATCH
    while (at + length < matchEnd && source[candidate + length] === source[at + length]) length++
    out = putLiterals(source, literalsStart, at, target, out, length - MIN_MATCH, targetEnd)
    if (out < 0) return -1
    target[out++] = at - candidate
    target[out++] = (at - candidate) >> 8
    if (length - MIN_MATCH >= 15) out = putLength(target, out, length - MIN_MATCH - 15)
    at += length
    literalsStart = at
  }
  out = putLiterals(source, literalsStart, end, target, out, 0, targetEnd)
  return out < 0 ? -1 : out - targetStart
}

function wordAt(bytes: Buffer, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
}

/**
 * Writes token and literals. Returns -1 if they, the distance and the match length might not fit.
 */
function putLiterals(
  source: Buffer,
  start: number,
  end: number,
  target: Buffer,
  targetStart: number,
  matchCode: number,
  targetEnd: number,
): number {
  const length = end - start
  if (targetStart + length + length / 255 + matchCode / 255 + 8 > targetEnd) return -1
  let out = targetStart
  target[out++] = (Math.min(length, 15) << 4) | Math.min(matchCode, 15)
  if (length >= 15) out = putLength(target, out, length - 15)
  return out + source.copy(target, out, start, end)
}

function putLength(target: Buffer, at: number, length: number): number {
  let out = at
  let rest = length
  for (; rest >= 255; rest -= 255) target[out++] = 255
  target[out++] = rest
  return out
}

/**
 * Decompresses source[start, end) to the output from `filled` on, up to `limit`. Matches may refer
 * to the output from `earliest` on. Returns the new value of `filled`, or -1 if the block is
 * invalid or too large.
 */
export function decompressBlock(
  output: Output,
  start: number,
  end: number,
  earliest: number,
  filled: number,
  limit: number,
): number {
  const { source } = output
  let at = start
  let out = filled
  while (at < end) {
    const token = source[at++]!
    let literals = token >> 4
    if (literals === 15) {
      let byte = 255
      while (byte === 255 && at < end) {
        byte = source[at++]!
        literals += byte
      }
    }
    if (at + literals > end || out + literals > limit) return -1
    output.putLiterals(at, out, literals)
    at += literals
    out += literals
    if (at === end) return out
    if (at + 2 > end) return -1
    const distance = source[at]! | (source[at + 1]! << 8)
    at += 2
    let length = (token & 15) + MIN_MATCH
    if (length === 15 + MIN_MATCH) {
      let byte = 255
      while (byte === 255 && at < end) {
        byte = source[at++]!
        length += byte
      }
    }
    if (distance === 0 || distance > out - earliest || out + length > limit) return -1
    output.putMatch(distance, out, length)
    out += length
  }
  return -1
}

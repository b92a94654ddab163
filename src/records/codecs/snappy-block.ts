import type { Output } from './output.ts'

/**
 * A snappy block is its decompressed length as a varint, followed by elements. The two lowest bits
 * of an element's first byte tell literals from matches with a distance in one, two or four further
 * bytes.
 */
const LITERALS = 0
const NEAR_MATCH = 1
const MATCH = 2
/** Longer literals have their length in the next one to four bytes. */
const MAX_SHORT_LITERALS = 60

/**
 * Decompresses the elements in source[start, end) to [filled, limit) of the output. Returns false
 * unless they fill it exactly.
 */
export function decompressElements(
  output: Output,
  start: number,
  end: number,
  filled: number,
  limit: number,
): boolean {
  const { source } = output
  let at = start
  let out = filled
  while (at < end) {
    const tag = source[at++]!
    const kind = tag & 3
    let length = (tag >> 2) + 1
    if (kind === LITERALS) {
      if (length > MAX_SHORT_LITERALS) {
        const width = length - MAX_SHORT_LITERALS
        if (at + width > end) return false
        length = source.readUIntLE(at, width) + 1
        at += width
      }
      if (at + length > end || out + length > limit) return false
      output.putLiterals(at, out, length)
      at += length
    } else {
      let distance: number
      if (kind === NEAR_MATCH) {
        if (at === end) return false
        length = ((tag >> 2) & 7) + 4
        distance = ((tag >> 5) << 8) | source[at++]!
      } else if (kind === MATCH) {
        if (at + 2 > end) return false
        distance = source[at]! | (source[at + 1]! << 8)
        at += 2
      } else {
        if (at + 4 > end) return false
        distance = source.readInt32LE(at)
        at += 4
      }
      if (distance <= 0 || distance > out - filled || out + length > limit) return false
      output.putMatch(distance, out, length)
    }
    out += length
  }
  return out === limit
}

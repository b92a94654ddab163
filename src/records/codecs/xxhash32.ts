import { viewOf } from './output.ts'

const PRIME_1 = 0x9e3779b1
const PRIME_2 = 0x85ebca77
const PRIME_3 = 0xc2b2ae3d
const PRIME_4 = 0x27d4eb2f
const PRIME_5 = 0x165667b1

/** Computes the checksum of LZ4 frames, XXH32 with the seed 0. */
export function xxhash32(bytes: Buffer): number {
  const view = viewOf(bytes)
  const { length } = bytes
  let at = 0
  let hash = PRIME_5 | 0
  if (length >= 16) {
    let first = (PRIME_1 + PRIME_2) | 0
    let second = PRIME_2 | 0
    let third = 0
    let fourth = -PRIME_1 | 0
    for (; at + 16 <= length; at += 16) {
      first = mixed(first, view.getInt32(at, true))
      second = mixed(second, view.getInt32(at + 4, true))
      third = mixed(third, view.getInt32(at + 8, true))
      fourth = mixed(fourth, view.getInt32(at + 12, true))
    }
    hash = (rotated(first, 1) + rotated(second, 7) + rotated(third, 12) + rotated(fourth, 18)) | 0
  }
  hash = (hash + length) | 0
  for (; at + 4 <= length; at += 4) {
    hash = Math.imul(rotated(hash + Math.imul(view.getInt32(at, true), PRIME_3), 17), PRIME_4)
  }
  for (; at < length; at++) {
    hash = Math.imul(rotated(hash + Math.imul(bytes[at]!, PRIME_5), 11), PRIME_1)
  }
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2)
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3)
  return (hash ^ (hash >>> 16)) >>> 0
}

function mixed(lane: number, word: number): number {
  return Math.imul(rotated((lane + Math.imul(word, PRIME_2)) | 0, 13), PRIME_1)
}

function rotated(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits))
}

const SEED = 0x9747b28c
const M = 0x5bd1e995

/** Computes MurmurHash2 of bytes[start, end) like the Java client. */
export function murmur2(bytes: Buffer, start = 0, end = bytes.length): number {
  let hash = SEED ^ (end - start)
  let at = start
  for (; at + 4 <= end; at += 4) {
    let word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    word = Math.imul(word, M)
    word = Math.imul(word ^ (word >>> 24), M)
    hash = Math.imul(hash, M) ^ word
  }
  if (at < end) {
    for (let shift = 0; at < end; shift += 8) hash ^= bytes[at++]! << shift
    hash = Math.imul(hash, M)
  }
  hash = Math.imul(hash ^ (hash >>> 13), M)
  return hash ^ (hash >>> 15)
}

/** Returns the partition that the Java client chooses for the key in bytes[start, end). */
export function partitionOfKey(bytes: Buffer, start: number, end: number, count: number): number {
  return (murmur2(bytes, start, end) & 0x7fffffff) % count
}

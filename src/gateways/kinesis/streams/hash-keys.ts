/** A number below 2^128 as 32 hexadecimal digits, so that texts compare as the numbers do. */
export type Hash = string

/** A range of hash keys that includes both ends. */
export interface HashRange {
  readonly firstHash: Hash
  readonly lastHash: Hash
}

export const HASH_KEYS = 2n ** 128n

export function hashOf(number: bigint): Hash {
  return number.toString(16).padStart(32, '0')
}

export function numberOf(hash: Hash): bigint {
  return BigInt(`0x${hash}`)
}

export function widthOf({ firstHash, lastHash }: HashRange): bigint {
  return numberOf(lastHash) - numberOf(firstHash) + 1n
}

/** Divides all hash keys into equal ranges. As in AWS, the last one also has the remainder. */
export function equalRanges(count: number): HashRange[] {
  const width = HASH_KEYS / BigInt(count)
  return Array.from({ length: count }, (_, index) => ({
    firstHash: hashOf(width * BigInt(index)),
    lastHash: hashOf((index === count - 1 ? HASH_KEYS : width * BigInt(index + 1)) - 1n),
  }))
}

/** Returns the range that contains the hash. `ranges` must be sorted, and cover all hashes. */
export function rangeWith<Range extends HashRange>(ranges: readonly Range[], hash: Hash): Range {
  let [low, high] = [0, ranges.length - 1]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ranges[middle]!.lastHash < hash) low = middle + 1
    else high = middle
  }
  return ranges[low]!
}

/** Returns a range as the API's `HashKeyRange`, with decimal numbers. */
export function hashKeyRange({ firstHash, lastHash }: HashRange) {
  return { StartingHashKey: String(numberOf(firstHash)), EndingHashKey: String(numberOf(lastHash)) }
}

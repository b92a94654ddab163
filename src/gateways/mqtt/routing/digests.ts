import { keepNewest } from '../../../base/keep-newest.ts'
import type { Partition } from './partitions.ts'

/** A digest is a Bloom filter of the MQTT topics in a range of so many offsets. */
const SPAN = 512
const BITS = 16_384
/** This many digests take 16 MiB, and cover four million messages. */
const MAX_DIGESTS = 8_192
/** Only so many levels of a topic are hashed, as deeper ones do not help to tell topics apart. */
const MAX_DEPTH = 12
const SEED = 0x811c9dc5
const SLASH = 0x2f

const mix = (hash: number, value: number) => Math.imul(hash ^ value, 0x01000193)

/**
 * Returns the marks of a topic or filter: hashes of each level with its depth, and of the path up
 * to it. A topic that matches a filter has all the marks of that filter.
 */
export function marksOf(path: string): number[] {
  const marks: number[] = []
  let [ofPath, isLiteral] = [SEED, true]
  for (let at = 0, depth = 0; at <= path.length && depth < MAX_DEPTH; at++, depth++) {
    const isWildcard = path[at] === '+' || path[at] === '#'
    let ofLevel = mix(SEED, depth + 1)
    for (; at < path.length && path.charCodeAt(at) !== SLASH; at++) {
      ofLevel = mix(ofLevel, path.charCodeAt(at))
    }
    isLiteral &&= !isWildcard
    ofPath = mix(ofPath ^ (ofPath >>> 15), ofLevel)
    if (!isWildcard) marks.push(ofLevel)
    if (isLiteral) marks.push(ofPath)
  }
  return marks
}

/** Folds the hashes of one topic or filter into a Bloom filter that fits a small integer. */
export function signatureOf(marks: readonly number[]): number {
  return marks.reduce((bits, mark) => bits | (1 << (secondBit(mark) % 30)), 0)
}

interface Digest {
  /** The digest has the hashes of the topics of all messages from `from` up to `to`. */
  from: number
  to: number
  readonly bits: Uint8Array
}

const firstBit = (mark: number) => (mark ^ (mark >>> 14)) & (BITS - 1)
const secondBit = (mark: number) => Math.imul(mark, 0x9e3779b1) >>> 18

/**
 * Bloom filters of the MQTT topics in ranges of the log. Most returning devices have no message in
 * most ranges, and can skip those that were already read for another.
 */
export class Digests {
  readonly #digests = new Map<Partition, Map<number, Digest>>()

  /** Adds the hashes of a message's topic. No other message lies between `start` and `offset`. */
  add(partition: Partition, start: number, offset: number, marks: readonly number[]): void {
    const own = this.#digests.getOrInsertComputed(partition, () => new Map<number, Digest>())
    const index = Math.floor(offset / SPAN)
    const from = Math.max(start, index * SPAN)
    let digest = own.get(index)
    if (digest === undefined) {
      digest = { from, to: from, bits: new Uint8Array(BITS / 8) }
      own.set(index, digest)
      keepNewest(own, MAX_DIGESTS / this.#digests.size)
    }
    if (from > digest.to || (from >= digest.from && offset < digest.to)) return
    digest.from = Math.min(digest.from, from)
    digest.to = offset + 1
    const { bits } = digest
    for (const mark of marks) {
      for (const bit of [firstBit(mark), secondBit(mark)]) {
        bits[bit >> 3] = (bits[bit >> 3] ?? 0) | (1 << (bit & 7))
      }
    }
  }

  /** Returns how far a reader at `offset` can skip without missing a match of the filters. */
  skip(partition: Partition, offset: number, filters: readonly (readonly number[])[]): number {
    const digest = this.#digests.get(partition)?.get(Math.floor(offset / SPAN))
    if (digest === undefined || offset < digest.from || offset >= digest.to) return offset
    const isSet = (bit: number) => ((digest.bits[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0
    const has = (mark: number) => isSet(firstBit(mark)) && isSet(secondBit(mark))
    return filters.some((marks) => marks.every(has)) ? offset : digest.to
  }

  clear(): void {
    this.#digests.clear()
  }
}

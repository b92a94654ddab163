import { createHash } from 'node:crypto'
import { type StoredStream, shardIdOf } from '../streams/stream.ts'

// In hexadecimal digits: 2, the stream's creation in seconds (9), the shard (8), a hash of the
// topic id (6), the slot (14), the shard again (8), 2. KCL's validator wants 186 bits that begin
// with 2, and the shard at the end. Children have higher ids than parents, and so higher numbers.
//
// Slot 2n + 1 is the record with offset n, and slot 2n the gap before it. So the first number of a
// shard, and one that resumes a subscription, give the same records with AT and with AFTER.

const SLOT_SHIFT = 36n
const SLOT_STEP = 2 ** Number(SLOT_SHIFT)
/** A JavaScript number holds this many decimal digits exactly. */
const LOW_DIGITS = 15
const LOW_LIMIT = 10 ** LOW_DIGITS
const LAYOUT = /^2[0-2][\da-f]{9}[0-7][\da-f]{26}([\da-f]{8})[12]$/

const kept = new WeakMap<StoredStream, Map<number, SequenceNumbers>>()

/** The sequence numbers of one shard. */
export class SequenceNumbers {
  readonly shardId: string
  readonly #base: bigint
  /** The last number printed. Printing a bigint is slow, and neighbours share high digits. */
  #printed = { slot: Infinity, high: '', low: 0 }

  constructor(stream: StoredStream, shard: number) {
    const [created, topic] = streamDigitsOf(stream)
    const id = shard.toString(16).padStart(8, '0')
    this.shardId = shardIdOf(shard)
    this.#base = BigInt(`0x2${created}${id}${topic}${'0'.repeat(14)}${id}2`)
  }

  /**
   * Returns a shared instance, which is faster since it remembers the digits that it last printed.
   */
  static of(stream: StoredStream, shard: number): SequenceNumbers {
    const own = kept.getOrInsertComputed(stream, () => new Map<number, SequenceNumbers>())
    return own.getOrInsertComputed(shard, () => new SequenceNumbers(stream, shard))
  }

  ofRecord(offset: number): string {
    return this.#ofSlot(2 * offset + 1)
  }

  /** Returns a sequence number that lies between the record at `offset` and the one before it. */
  before(offset: number): string {
    return this.#ofSlot(2 * offset)
  }

  /** Returns the offsets for AT and AFTER this number, or undefined if it is not of this shard. */
  offsetsOf(number: string): { readonly at: number; readonly after: number } | undefined {
    const slot = Number((BigInt(number) - this.#base) >> SLOT_SHIFT)
    if (!Number.isSafeInteger(slot) || slot < 0 || this.#ofSlot(slot) !== number) return undefined
    return { at: Math.floor(slot / 2), after: Math.ceil(slot / 2) }
  }

  #ofSlot(slot: number): string {
    const printed = this.#printed
    const low = printed.low + (slot - printed.slot) * SLOT_STEP
    if (low >= 0 && low < LOW_LIMIT) return printed.high + String(low).padStart(LOW_DIGITS, '0')
    const text = (this.#base + (BigInt(slot) << SLOT_SHIFT)).toString()
    this.#printed = { slot, high: text.slice(0, -LOW_DIGITS), low: Number(text.slice(-LOW_DIGITS)) }
    return text
  }
}

/** Returns the shard that a sequence number of any stream names; undefined if it is malformed. */
export function shardIn(number: string): number | undefined {
  const digits = LAYOUT.exec(BigInt(number).toString(16))?.[1]
  return digits === undefined ? undefined : Number.parseInt(digits, 16)
}

const streamDigits = new WeakMap<StoredStream, readonly [string, string]>()

function streamDigitsOf(stream: StoredStream): readonly [created: string, topic: string] {
  return streamDigits.getOrInsertComputed(stream, () => {
    const seconds = Math.max(0, Math.floor(stream.createdMs / 1_000))
    const topic = createHash('sha1').update(stream.topicId).digest('hex').slice(0, 6)
    return [seconds.toString(16).padStart(9, '0'), topic]
  })
}

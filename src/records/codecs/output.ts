import { bigBuffers } from '../../base/big-buffers.ts'

/** Bytes that a copy may read and write beyond its end. */
const SLACK_BYTES = 16
/** From this length on, a call into Node's own copy is faster than a loop. */
const LONG_BYTES = 128

/**
 * The output of LZ4 and snappy, which both consist of literals and of matches in what came before.
 * Most of those are a few bytes long, so they are copied in steps of 16 bytes, beyond their end,
 * which is faster than byte by byte. The callers check all bounds.
 */
export class Output {
  /** The output buffer. It has `SLACK_BYTES` of spare bytes behind the capacity. */
  readonly bytes: Buffer
  readonly source: Buffer
  readonly #to: DataView
  readonly #from: DataView

  constructor(source: Buffer, capacity: number) {
    this.bytes = bigBuffers.take(capacity + SLACK_BYTES)
    this.source = source
    this.#to = viewOf(this.bytes)
    this.#from = viewOf(source)
  }

  /** Copies `length` bytes from `at` in the source to `out`. */
  putLiterals(at: number, out: number, length: number): void {
    if (length >= LONG_BYTES || at + length + SLACK_BYTES > this.source.length) {
      this.source.copy(this.bytes, out, at, at + length)
    } else copyShort(this.#from, at, this.#to, out, length)
  }

  /**
   * Repeats what lies `distance` bytes before `out`. A match that is longer than its distance
   * repeats itself.
   */
  putMatch(distance: number, out: number, length: number): void {
    if (length >= LONG_BYTES) this.#putLongMatch(distance, out, length)
    else if (distance >= 4) copyShort(this.#to, out - distance, this.#to, out, length)
    else for (let at = out; at < out + length; at++) this.bytes[at] = this.bytes[at - distance]!
  }

  #putLongMatch(distance: number, out: number, length: number): void {
    const start = out - distance
    // Each copy doubles what can be copied next.
    for (let done = 0; done < length;) {
      const step = Math.min(distance + done, length - done)
      this.bytes.copyWithin(out + done, start, start + step)
      done += step
    }
  }
}

export function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

function copyShort(from: DataView, at: number, to: DataView, out: number, length: number): void {
  for (let done = 0; done < length; done += 16) {
    to.setInt32(out + done, from.getInt32(at + done, true), true)
    to.setInt32(out + done + 4, from.getInt32(at + done + 4, true), true)
    to.setInt32(out + done + 8, from.getInt32(at + done + 8, true), true)
    to.setInt32(out + done + 12, from.getInt32(at + done + 12, true), true)
  }
}

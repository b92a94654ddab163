import { ProtocolError } from '#protocol'
import { bigBuffers } from '../base/big-buffers.ts'
import type { FrameMemory } from './frame-memory.ts'

/** The size of the shared read buffer. A larger one was slower, as it needed more copying. */
const SCRATCH_BYTES = 64 * 1024
/**
 * The beginning of a frame up to this size is set aside and prepended to the next bytes. With a
 * limit of 4 KiB, pipelined requests of 16 KiB took 0.40 reads each instead of 0.25.
 */
const CARRY_BYTES = 32 * 1024
/**
 * The size of the first read after a frame that exceeded the shared buffer. The next frame is
 * likely as large, and a short read means that less of it has to be copied. Reads are also that
 * short while memory is exhausted, and until the first of them is full.
 */
const HEAD_BYTES = 4 * 1024
const LENGTH_BYTES = 4
/** The least memory for a frame that arrives in pieces. An idle connection costs about as much. */
const MIN_FRAME_BYTES = 8 * 1024

/**
 * The buffer that all connections read into, one after the other. Its content is valid until the
 * read callback returns.
 */
export class ReadScratch {
  readonly bytes = Buffer.allocUnsafeSlow(CARRY_BYTES + SCRATCH_BYTES)
  readonly readArea = this.bytes.subarray(CARRY_BYTES)
  readonly headArea = this.readArea.subarray(0, HEAD_BYTES)
}

const NOTHING = Buffer.alloc(0)

/**
 * Splits the bytes of one connection into frames (int32 length, then that many bytes).
 *
 * Complete frames in the scratch are returned in place, without a copy. A larger frame that arrives
 * in several reads gets its own buffer, into which the socket then reads directly. The buffer grows
 * with the bytes received, so that a length without data allocates at most 8 KiB, or twice the size
 * of recent frames.
 *
 * In each read callback the owner calls `received`, then `next` and `take` for each frame it wants,
 * then `keepRest`. The owner limits how many bytes wait after a frame that is not taken
 * (`waitingBytes`), by pausing the socket.
 */
export class FrameDecoder {
  /** Buffer with the frame found by `next`; `start` and `end` exclude the length field. */
  bytes: Buffer = NOTHING
  start = 0
  end = 0
  /**
   * True if the frame is in the scratch, and therefore valid only until the read callback returns.
   */
  borrowed = false
  /**
   * True if the frame has its own buffer from `bigBuffers`. After `take` the owner must release it.
   */
  owned = false

  /** Longer frames are rejected. */
  maxFrameBytes: number

  readonly #scratch: ReadScratch
  readonly #memory: FrameMemory
  /**
   * Received bytes that are not yet split into frames: the scratch, or a copy of it (see `#hold`).
   */
  #source: Buffer = NOTHING
  #position = 0
  #limit = 0
  #carry: Buffer | undefined
  /**
   * Position in the scratch of the frame whose beginning was carried over by the latest read, or
   * -1.
   */
  #carriedTo = -1
  /** A frame with its own buffer. The first `#filled` of its `#frameBytes` bytes have arrived. */
  #frame: Buffer | undefined
  #filled = 0
  #frameBytes = 0
  /**
   * Size of the previous frame if it had its own buffer, otherwise 0. The next frame is likely as
   * large.
   */
  #lastBytes = 0
  /** Frames up to this size get all their memory at once: twice the size of recent ones. */
  #trustedBytes = 0
  #readingFrame = false
  #hasFilledRead = false
  #chargedBytes = 0

  constructor(scratch: ReadScratch, maxFrameBytes: number, memory: FrameMemory) {
    this.#scratch = scratch
    this.maxFrameBytes = maxFrameBytes
    this.#memory = memory
  }

  /** Bytes received of an incomplete frame, including its length field; 0 if there is none. */
  get partialBytes(): number {
    if (this.#frame !== undefined) {
      return this.#filled === this.#frameBytes ? 0 : LENGTH_BYTES + this.#filled
    }
    return this.#carry === undefined ? 0 : this.#carry.length
  }

  /** The length of the frame that has its own buffer; 0 if there is none. */
  get frameBytes(): number {
    return this.#frame === undefined ? 0 : this.#frameBytes
  }

  /** What has arrived of that frame or of another incomplete one, without the length field. */
  get head(): Buffer {
    return this.#frame?.subarray(0, this.#filled) ?? this.#carry?.subarray(LENGTH_BYTES) ?? NOTHING
  }

  /** The memory of all bytes that have not been taken. */
  get heldBytes(): number {
    return this.#chargedBytes
  }

  /** Reports whether the next bytes of the incomplete frame need no further memory. */
  get hasRoom(): boolean {
    return this.#frame !== undefined && this.#filled < this.#frame.length
  }

  /** Bytes received after the frames taken so far. Meaningful while `next` returns true. */
  get waitingBytes(): number {
    return this.#limit - this.#position + (this.#frame === undefined ? 0 : this.#filled)
  }

  /** The four bytes in the place of the next frame's length. */
  get lengthBytes(): Buffer {
    return this.#source.subarray(this.#position, this.#position + LENGTH_BYTES)
  }

  /** Makes the next frame take memory only as its bytes arrive. */
  forgetSizes(): void {
    this.#trustedBytes = 0
  }

  /** Returns the buffer into which the socket must read next. */
  readTarget(): Buffer {
    const frame = this.#frame
    this.#readingFrame = frame !== undefined && this.#filled < frame.length
    if (this.#readingFrame) return frame!.subarray(this.#filled)
    const isShort =
      !this.#hasFilledRead || this.#lastBytes > SCRATCH_BYTES || this.#memory.isExhausted
    return isShort ? this.#scratch.headArea : this.#scratch.readArea
  }

  /**
   * Accepts `length` bytes, which the socket has read into the buffer that `readTarget` returned
   * last.
   */
  received(length: number): void {
    if (this.#readingFrame) {
      this.#filled += length
      // While memory is exhausted, the frame's buffer does not grow before more bytes arrive.
      if (!this.#memory.isExhausted) this.#growFrame()
      return
    }
    this.#hasFilledRead ||= length >= HEAD_BYTES
    if (this.#position < this.#limit) {
      this.#appendToHeld(length)
      return
    }
    this.#source = this.#scratch.bytes
    this.#position = CARRY_BYTES
    this.#carriedTo = -1
    this.#limit = CARRY_BYTES + length
    const carry = this.#carry
    if (carry !== undefined) {
      this.#position -= carry.length
      this.#carriedTo = this.#position
      carry.copy(this.#source, this.#position)
      this.#carry = undefined
      this.#release(carry.length)
    } else if (this.#frame !== undefined) {
      this.#fillFrame()
    }
  }

  /**
   * Finds the next complete frame and reports whether there is one. Repeated calls find the same
   * frame until `take`. Throws `ProtocolError` if its length is invalid.
   */
  next(): boolean {
    const frame = this.#frame
    if (frame !== undefined) {
      if (this.#filled < this.#frameBytes) return false
      this.bytes = frame
      this.start = 0
      this.end = this.#frameBytes
      this.borrowed = false
      this.owned = true
      return true
    }
    const source = this.#source
    const start = this.#position + LENGTH_BYTES
    if (start > this.#limit) return false
    const frameBytes = this.#lengthAt(this.#position)
    if (start + frameBytes > this.#limit) return false
    this.bytes = source
    this.start = start
    this.end = start + frameBytes
    this.borrowed = source === this.#scratch.bytes
    this.owned = false
    return true
  }

  /** Consumes the frame that `next` found. */
  take(): void {
    const frame = this.#frame
    if (frame === undefined) {
      this.#position = this.end
      this.#lastBytes = 0
      this.#trustedBytes -= this.#trustedBytes >> 3
      return
    }
    this.#frame = undefined
    this.#lastBytes = this.#frameBytes
    this.#trustedBytes = Math.max(
      2 * this.#frameBytes,
      this.#trustedBytes - (this.#trustedBytes >> 3),
    )
    this.#release(frame.length)
  }

  /** Moves the remaining bytes out of the scratch, into memory of this connection. */
  keepRest(): void {
    this.bytes = NOTHING
    const rest = this.#limit - this.#position
    if (rest > 0) {
      if (this.#holdsWholeFrame()) this.#hold(rest)
      else this.#keepPartial(rest)
    }
    if (this.#position === this.#limit) this.#dropSource()
  }

  /** Releases all memory of the closed connection. */
  close(): void {
    this.bytes = NOTHING
    this.#source = NOTHING
    this.#position = 0
    this.#limit = 0
    this.#carry = undefined
    this.#frame = undefined
    this.#memory.release(this.#chargedBytes)
    this.#chargedBytes = 0
  }

  #lengthAt(position: number): number {
    const bytes = this.#source
    const length =
      (bytes[position]! << 24) |
      (bytes[position + 1]! << 16) |
      (bytes[position + 2]! << 8) |
      bytes[position + 3]!
    if (length <= 0 || length > this.maxFrameBytes) {
      throw new ProtocolError(`frame of ${length} bytes; allowed are 1 to ${this.maxFrameBytes}`)
    }
    return length
  }

  /** Reports whether a complete frame is waiting to be taken. */
  #holdsWholeFrame(): boolean {
    if (this.#frame !== undefined) return true
    const start = this.#position + LENGTH_BYTES
    return start <= this.#limit && start + this.#lengthAt(this.#position) <= this.#limit
  }

  #hold(rest: number): void {
    if (this.#source !== this.#scratch.bytes) return
    const held = Buffer.allocUnsafe(rest)
    this.#source.copy(held, 0, this.#position, this.#limit)
    this.#charge(rest)
    this.#source = held
    this.#position = 0
    this.#limit = rest
  }

  /**
   * Appends new bytes after frames that still wait. Bytes of frames already returned are never
   * overwritten.
   */
  #appendToHeld(length: number): void {
    const rest = this.#limit - this.#position
    const needed = rest + length
    if (this.#limit + length > this.#source.length) {
      const grown = Buffer.allocUnsafe(Math.max(needed, Math.min(2 * needed, SCRATCH_BYTES)))
      this.#source.copy(grown, 0, this.#position, this.#limit)
      const change = grown.length - this.#source.length
      this.#source = grown
      this.#position = 0
      this.#limit = rest
      this.#charge(change)
    }
    this.#scratch.readArea.copy(this.#source, this.#limit, 0, length)
    this.#limit += length
  }

  #keepPartial(rest: number): void {
    const frameBytes = rest < LENGTH_BYTES ? 0 : this.#lengthAt(this.#position)
    // A frame that was carried over and is still incomplete arrives in small pieces; carrying it
    // again would copy it each time.
    const inChunks = this.#position === this.#carriedTo && frameBytes > 0
    if (LENGTH_BYTES + frameBytes <= CARRY_BYTES && !inChunks) {
      const carry = Buffer.allocUnsafe(rest)
      this.#source.copy(carry, 0, this.#position, this.#limit)
      this.#carry = carry
      this.#position = this.#limit
      this.#charge(rest)
      return
    }
    this.#position += LENGTH_BYTES
    this.#frameBytes = frameBytes
    this.#filled = 0
    const isTrusted = frameBytes <= this.#trustedBytes && !this.#memory.isExhausted
    // Each client may begin a frame while memory is exhausted, which must take little of it.
    const receivedBytes = this.#memory.isExhausted ? (rest >> 2) + 1 : rest
    const capacity = isTrusted ? frameBytes : capacityFor(frameBytes, receivedBytes)
    this.#frame = bigBuffers.take(capacity)
    this.#charge(this.#frame.length)
    this.#fillFrame()
  }

  /** Copies received bytes to the frame until it is complete or they are used up. */
  #fillFrame(): void {
    while (this.#position < this.#limit && this.#filled < this.#frameBytes) {
      const copied = this.#source.copy(this.#frame!, this.#filled, this.#position, this.#limit)
      this.#position += copied
      this.#filled += copied
      this.#growFrame()
    }
  }

  #growFrame(): void {
    const frame = this.#frame!
    if (this.#filled < frame.length || this.#filled === this.#frameBytes) return
    const grown = bigBuffers.take(capacityFor(this.#frameBytes, this.#filled))
    frame.copy(grown, 0, 0, this.#filled)
    bigBuffers.release(frame)
    this.#charge(grown.length - frame.length)
    this.#frame = grown
  }

  #dropSource(): void {
    if (this.#source !== this.#scratch.bytes) this.#release(this.#source.length)
    this.#source = NOTHING
    this.#position = 0
    this.#limit = 0
  }

  #charge(bytes: number): void {
    this.#chargedBytes += bytes
    this.#memory.charge(bytes)
  }

  #release(bytes: number): void {
    this.#chargedBytes -= bytes
    this.#memory.release(bytes)
  }
}

/**
 * Buffer size for a frame of which `receivedBytes` have arrived: it grows in few steps, but only
 * with what has arrived.
 */
function capacityFor(frameBytes: number, receivedBytes: number): number {
  return Math.min(frameBytes, Math.max(MIN_FRAME_BYTES, 4 * receivedBytes))
}

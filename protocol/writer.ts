import { type Chunk, inMemory } from './chunk.ts'
import { encodingsOf } from './kept-encodings.ts'
import { ZERO_UUID } from './reading.ts'

/** Throws for a value that the version cannot represent: a bug in this program, not in the peer. */
export function inexpressible(path: string, version: number): never {
  throw new RangeError(`${path} cannot be expressed in version ${version}`)
}

/** The size of the shared scratch buffer, which is enough for all but the longest messages. */
const SCRATCH_BYTES = 64 * 1024

/**
 * Chunks of this size or more are passed on without copying, which costs less than one more element
 * in a vectored write.
 */
const ADOPT_BYTES = 8 * 1024

/** Up to this length a loop is faster than a call of the native encoder. */
const SHORT_TEXT = 40

/** Scratch buffer of the last finished writer, reused by the next one. */
let spareScratch: Buffer | undefined

/**
 * Encodes a message. Small values are collected in a scratch buffer that successive writers share,
 * and large chunks are kept separately. `finish` copies the small values to a buffer of exactly
 * their size, because many answers may be waiting at the same time.
 */
export class Writer {
  #scratch: Buffer
  #position: number
  readonly #chunks: Chunk[] = []
  /** Position in the scratch buffer at which the chunk with the same index is inserted. */
  readonly #cuts: number[] = []
  #chunkBytes = 0
  /** Positions in the scratch buffer of encoded elements that may recur. */
  #recurring: Map<object, readonly [from: number, to: number]> | undefined

  /**
   * The first `headRoom` bytes are zero, and for the caller to fill in the first buffer that
   * `finish` returns.
   */
  constructor(headRoom = 0) {
    this.#scratch = spareScratch ?? Buffer.allocUnsafe(SCRATCH_BYTES)
    spareScratch = undefined
    this.#scratch.fill(0, 0, headRoom)
    this.#position = headRoom
  }

  /** Bytes written so far, including the head room. */
  get sizeBytes(): number {
    return this.#position + this.#chunkBytes
  }

  /** The buffer to which positions of `reserve` refer. Valid until the next call of the writer. */
  get target(): Buffer {
    return this.#scratch
  }

  /** Reserves `count` bytes for the caller to fill, and returns their position in `target`. */
  reserve(count: number): number {
    const position = this.#position
    this.#position = position + count
    if (this.#position > this.#scratch.length) this.#grow(position)
    return position
  }

  #grow(used: number): void {
    const grown = Buffer.allocUnsafe(2 * this.#position)
    this.#scratch.copy(grown, 0, 0, used)
    this.#scratch = grown
  }

  bool(value: boolean): void {
    const position = this.reserve(1)
    putBool(this.#scratch, position, value)
  }

  int8(value: number): void {
    const position = this.reserve(1)
    putInt8(this.#scratch, position, value)
  }

  int16(value: number): void {
    const position = this.reserve(2)
    putInt16(this.#scratch, position, value)
  }

  uint16(value: number): void {
    const position = this.reserve(2)
    putUint16(this.#scratch, position, value)
  }

  int32(value: number): void {
    const position = this.reserve(4)
    putInt32(this.#scratch, position, value)
  }

  uint32(value: number): void {
    const position = this.reserve(4)
    putUint32(this.#scratch, position, value)
  }

  int64(value: number): void {
    const position = this.reserve(8)
    putInt64(this.#scratch, position, value)
  }

  float64(value: number): void {
    const position = this.reserve(8)
    putFloat64(this.#scratch, position, value)
  }

  uvarint(value: number): void {
    const position = this.reserve(uvarintBytes(value))
    putUvarint(this.#scratch, position, value)
  }

  uuid(value: string): void {
    const position = this.reserve(16)
    if (value === ZERO_UUID) {
      this.#scratch.fill(0, position, position + 16)
      return
    }
    const written = this.#scratch.write(value, position, 16, 'base64url')
    if (value.length !== 22 || written !== 16) throw new RangeError(`not a uuid: ${value}`)
  }

  string(value: string): void {
    const position = this.reserve(2)
    const length = this.#utf8(value)
    putInt16(this.#scratch, position, length)
  }

  compactString(value: string): void {
    if (value.length <= SHORT_TEXT) {
      // At most three bytes per UTF-16 unit, so the length always fits into one byte.
      const position = this.reserve(1)
      const length = this.#utf8(value)
      this.#scratch[position] = length + 1
      return
    }
    this.uvarint(Buffer.byteLength(value) + 1)
    this.#utf8(value)
  }

  nullableString(value: string | null): void {
    if (value === null) this.int16(-1)
    else this.string(value)
  }

  compactNullableString(value: string | null): void {
    if (value === null) this.uvarint(0)
    else this.compactString(value)
  }

  /** Writes the text and returns its length in bytes. */
  #utf8(value: string): number {
    const length = value.length
    if (length <= SHORT_TEXT) {
      const position = this.reserve(length)
      const scratch = this.#scratch
      let index = 0
      for (; index < length; index++) {
        const unit = value.charCodeAt(index)
        if (unit > 127) break
        scratch[position + index] = unit
      }
      if (index === length) return length
      this.#position = position
    }
    const size = Buffer.byteLength(value)
    const position = this.reserve(size)
    return this.#scratch.write(value, position, size, 'utf8')
  }

  bytes(value: Buffer): void {
    this.int32(value.length)
    this.chunk(value)
  }

  compactBytes(value: Buffer): void {
    this.uvarint(value.length + 1)
    this.chunk(value)
  }

  nullableBytes(value: Buffer | null): void {
    if (value === null) this.int32(-1)
    else this.bytes(value)
  }

  compactNullableBytes(value: Buffer | null): void {
    if (value === null) this.uvarint(0)
    else this.compactBytes(value)
  }

  nullableRecordChunks(value: readonly Chunk[] | null): void {
    this.int32(value === null ? -1 : sizeOf(value))
    if (value !== null) for (const chunk of value) this.chunk(chunk)
  }

  compactRecordChunks(value: readonly Chunk[]): void {
    this.compactNullableRecordChunks(value)
  }

  compactNullableRecordChunks(value: readonly Chunk[] | null): void {
    this.uvarint(value === null ? 0 : sizeOf(value) + 1)
    if (value !== null) for (const chunk of value) this.chunk(chunk)
  }

  /** -1 means null. */
  arrayLength(count: number): void {
    this.int32(count)
  }

  /** -1 means null. */
  compactArrayLength(count: number): void {
    this.uvarint(count + 1)
  }

  /**
   * Writes bytes as they are. Large chunks are not copied, so they must not change until they have
   * been sent.
   */
  chunk(value: Chunk): void {
    if (value.length < ADOPT_BYTES && Buffer.isBuffer(value)) {
      const position = this.reserve(value.length)
      this.#scratch.set(value, position)
      return
    }
    this.#chunks.push(value)
    this.#cuts.push(this.#position)
    this.#chunkBytes += value.length
  }

  /**
   * Copies the encoding of an element that was written before; returns false if there is none.
   * Thousands of topics have mostly the same configs.
   */
  again(element: object): boolean {
    const place = this.#recurring?.get(element)
    if (place === undefined) return false
    this.#copy(...place)
    return true
  }

  /**
   * Like `again`, for the elements of a list from `index` on. Returns the index of the first one
   * that was not written before. Elements that are next to each other in the scratch buffer are
   * copied together, since copying a million one by one takes a second.
   */
  againFrom(elements: readonly object[], index: number): number {
    const recurring = this.#recurring
    if (recurring === undefined) return index
    let next = index
    let from = 0
    let to = 0
    for (; next < elements.length; next++) {
      const place = recurring.get(elements[next]!)
      if (place === undefined) break
      if (place[0] !== to) {
        this.#copy(from, to)
        from = place[0]
      }
      to = place[1]
    }
    this.#copy(from, to)
    return next
  }

  #copy(from: number, to: number): void {
    const position = this.reserve(to - from)
    this.#scratch.copyWithin(position, from, to)
  }

  /** The current position in the scratch buffer, for `mayRecur` and `keep`. */
  get position(): number {
    return this.#position
  }

  /**
   * Remembers everything written since `from` as the encoding of this element. It must not contain
   * large chunks, nor be inside a tagged field, whose content may move.
   */
  mayRecur(element: object, from: number): void {
    this.#recurring ??= new Map()
    this.#recurring.set(element, [from, this.#position])
  }

  /** Writes the encoding that `keep` has stored for this element; returns false without one. */
  kept(element: object, version: number): boolean {
    const encoding = encodingsOf(element)?.[version]
    if (encoding !== undefined) this.chunk(encoding)
    return encoding !== undefined
  }

  /**
   * Stores everything written since `from` for later writers, if `keepEncodings` has marked the
   * element. It must not contain large chunks.
   */
  keep(element: object, version: number, from: number): void {
    const encodings = encodingsOf(element)
    if (encodings === undefined) return
    // A buffer from Node's pool would keep 8 KiB alive.
    const encoding = Buffer.allocUnsafeSlow(this.#position - from)
    this.#scratch.copy(encoding, 0, from, this.#position)
    encodings[version] = encoding
  }

  /** Starts a tagged field. Everything written until `endTag` is its content. */
  beginTag(tag: number): number {
    this.uvarint(tag)
    return this.reserve(1)
  }

  /** Inserts the size before the content, which moves if the size takes more than one byte. */
  endTag(mark: number): void {
    const content = mark + 1
    const size = this.#position - content
    const width = uvarintBytes(size)
    if (width > 1) {
      this.reserve(width - 1)
      this.#scratch.copyWithin(mark + width, content, content + size)
    }
    putUvarint(this.#scratch, mark, size)
  }

  /** Returns all buffers in order. The writer must not be used afterwards. */
  finish(): Buffer[] {
    return this.finishToSend().map(inMemory)
  }

  /**
   * Like `finish`, for a socket that takes parts of files as they are. The first chunk is in
   * memory.
   */
  finishToSend(): [Buffer, ...Chunk[]] {
    const small = Buffer.allocUnsafe(this.#position)
    this.#scratch.copy(small, 0, 0, this.#position)
    if (this.#scratch.length === SCRATCH_BYTES) spareScratch = this.#scratch
    // A writer that is used after this call must not overwrite the next writer's buffer.
    this.#scratch = small
    return this.#chunks.length === 0 ? [small] : this.#interleave(small)
  }

  #interleave(small: Buffer): [Buffer, ...Chunk[]] {
    const cuts = this.#cuts
    const pieces: [Buffer, ...Chunk[]] = [small.subarray(0, cuts[0])]
    for (let index = 0; index < this.#chunks.length; index++) {
      pieces.push(this.#chunks[index]!)
      const from = cuts[index]!
      const to = cuts[index + 1] ?? small.length
      if (to > from) pieces.push(small.subarray(from, to))
    }
    return pieces
  }
}

export function putBool(target: Buffer, at: number, value: boolean): void {
  target[at] = value ? 1 : 0
}

export function putInt8(target: Buffer, at: number, value: number): void {
  if ((value << 24) >> 24 !== value) outOfRange('int8', value)
  target[at] = value
}

export function putInt16(target: Buffer, at: number, value: number): void {
  if ((value << 16) >> 16 !== value) outOfRange('int16', value)
  target[at] = value >> 8
  target[at + 1] = value
}

export function putUint16(target: Buffer, at: number, value: number): void {
  if ((value & 0xffff) !== value) outOfRange('uint16', value)
  target[at] = value >> 8
  target[at + 1] = value
}

export function putInt32(target: Buffer, at: number, value: number): void {
  if ((value | 0) !== value) outOfRange('int32', value)
  putWord(target, at, value)
}

export function putUint32(target: Buffer, at: number, value: number): void {
  if (value >>> 0 !== value) outOfRange('uint32', value)
  putWord(target, at, value)
}

/** Accepts integers up to 2^53, above which a `number` is ambiguous. */
export function putInt64(target: Buffer, at: number, value: number): void {
  if (!Number.isSafeInteger(value)) outOfRange('int64', value)
  const low = value >>> 0
  putWord(target, at, (value - low) / 4294967296)
  putWord(target, at + 4, low)
}

export function putFloat64(target: Buffer, at: number, value: number): void {
  target.writeDoubleBE(value, at)
}

function putWord(target: Buffer, at: number, word: number): void {
  target[at] = word >> 24
  target[at + 1] = word >> 16
  target[at + 2] = word >> 8
  target[at + 3] = word
}

function putUvarint(target: Buffer, at: number, value: number): void {
  let rest = value
  while (rest > 127) {
    target[at++] = (rest % 128) | 128
    rest = Math.floor(rest / 128)
  }
  target[at] = rest
}

function uvarintBytes(value: number): number {
  if (value < 128) return 1
  if (value < 16384) return 2
  if (value < 2097152) return 3
  return value < 268435456 ? 4 : 5
}

function sizeOf(chunks: readonly Chunk[]): number {
  let size = 0
  for (const chunk of chunks) size += chunk.length
  return size
}

function outOfRange(type: string, value: number): never {
  throw new RangeError(`${value} is no ${type}`)
}

/** The opcodes of WebSocket frames (RFC 6455). */
export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const
export const CLOSE_CODE = {
  normal: 1000,
  goingAway: 1001,
  protocolError: 1002,
  unsupportedData: 1003,
} as const

const FINAL = 0x80
const RESERVED = 0x70
const MASKED = 0x80
const MAX_CONTROL_BYTES = 125
export const MASK_BYTES = 4

/** Returns the size of a frame's header, without the mask that a client adds. */
export function headerBytes(payloadBytes: number): number {
  return payloadBytes < 126 ? 2 : payloadBytes < 65_536 ? 4 : 10
}

/** Builds the header of a frame that the server sends. Each such frame is a whole message. */
export function frameHeader(opcode: number, length: number): Buffer {
  const header = Buffer.allocUnsafe(headerBytes(length))
  header[0] = FINAL | opcode
  header[1] = length < 126 ? length : length < 65_536 ? 126 : 127
  if (header.length === 4) header.writeUInt16BE(length, 2)
  if (header.length === 10) header.writeBigUInt64BE(BigInt(length), 2)
  return header
}

export interface FrameListener {
  /** Returns the buffer into which the next bytes of binary messages are copied. */
  readTarget(): Buffer
  received(length: number): void
  control(opcode: number, payload: Buffer): void
  refused(closeCode: number): void
}

/** Takes a client's frames apart as they arrive. It keeps only headers and control frames. */
export class FrameReader {
  readonly #listener: FrameListener
  /** The current frame's header. It is kept while the payload is read, since it has the mask. */
  readonly #header = Buffer.alloc(14)
  #headerBytes = 0
  #length = 0
  #position = 0
  #control: Buffer | undefined
  #isInMessage = false

  constructor(listener: FrameListener) {
    this.#listener = listener
  }

  /** Reads `bytes` from `at`, calling the listener at most once. Returns the position reached. */
  step(bytes: Buffer, at: number, end: number): number {
    if (this.#position < this.#length) return this.#readPayload(bytes, at, end)
    let next = at
    while (next < end) {
      this.#header[this.#headerBytes++] = bytes[next++] ?? 0
      const refusal = this.#headerBytes === 2 ? this.#refusal() : undefined
      if (refusal !== undefined) {
        this.#listener.refused(refusal)
        return end
      }
      if (this.#headerBytes > 2 && this.#headerBytes === this.#maskAt + MASK_BYTES) {
        this.#beginPayload()
        break
      }
    }
    return next
  }

  get #opcode(): number {
    return this.#header.readUInt8(0) & 0x0f
  }

  get #shortLength(): number {
    return this.#header.readUInt8(1) & ~MASKED
  }

  get #maskAt(): number {
    return this.#shortLength < 126 ? 2 : this.#shortLength === 126 ? 4 : 10
  }

  #refusal(): number | undefined {
    const [first = 0, second = 0] = this.#header
    const opcode = this.#opcode
    if (opcode === OPCODE.text) return CLOSE_CODE.unsupportedData
    const isValid =
      opcode >= OPCODE.close
        ? opcode <= OPCODE.pong && (first & FINAL) !== 0 && this.#shortLength <= MAX_CONTROL_BYTES
        : opcode === (this.#isInMessage ? OPCODE.continuation : OPCODE.binary)
    const isPlain = (first & RESERVED) === 0 && (second & MASKED) !== 0
    return isValid && isPlain ? undefined : CLOSE_CODE.protocolError
  }

  #beginPayload(): void {
    const header = this.#header
    const short = this.#shortLength
    this.#length =
      short < 126
        ? short
        : short === 126
          ? header.readUInt16BE(2)
          : Number(header.readBigUInt64BE(2))
    this.#position = 0
    this.#headerBytes = 0
    if (this.#opcode < OPCODE.close) this.#isInMessage = (header.readUInt8(0) & FINAL) === 0
    else if (short === 0) this.#listener.control(this.#opcode, Buffer.alloc(0))
    else this.#control = Buffer.alloc(short)
  }

  #readPayload(bytes: Buffer, at: number, end: number): number {
    const control = this.#control
    const position = this.#position
    const target = control?.subarray(position) ?? this.#listener.readTarget()
    const length = Math.min(end - at, this.#length - position, target.length)
    const header = this.#header
    const maskAt = this.#maskAt
    for (let index = 0; index < length; index++) {
      target[index] = bytes[at + index]! ^ header[maskAt + ((position + index) & 3)]!
    }
    this.#position += length
    if (control === undefined) this.#listener.received(length)
    else if (this.#position === this.#length) {
      this.#control = undefined
      this.#listener.control(this.#opcode, control)
    }
    return at + length
  }
}

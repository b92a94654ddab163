import { isUtf8 } from 'node:buffer'
import { malformedError, protocolError } from '../model/reasons.ts'

/** Reads the fields of one packet. Throws `Violation` for a bad one, and beyond the end. */
export class FieldReader {
  readonly #bytes: Buffer
  readonly #end: number
  #at: number

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes
    this.#at = start
    this.#end = end
  }

  get left(): number {
    return this.#end - this.#at
  }

  byte(): number {
    return this.#bytes[this.#skip(1)]!
  }

  twoBytes(): number {
    const at = this.#skip(2)
    return (this.#bytes[at]! << 8) | this.#bytes[at + 1]!
  }

  fourBytes(): number {
    return this.#bytes.readUInt32BE(this.#skip(4))
  }

  variableInteger(): number {
    let value = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.byte()
      value |= (byte & 0x7f) << shift
      if (byte === 0 && shift > 0) throw malformedError('an integer has more bytes than it needs')
      if (byte < 0x80) return value
    }
    throw malformedError('an integer has more than four bytes')
  }

  packetId(): number {
    const id = this.twoBytes()
    if (id === 0) throw protocolError('the packet identifier is 0')
    return id
  }

  text(): string {
    const bytes = this.#bytes
    const start = this.#skip(this.twoBytes())
    const end = this.#at
    let allBits = 0
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!
      if (byte === 0) throw malformedError('a string contains U+0000')
      allBits |= byte
    }
    if (allBits < 0x80) return bytes.toString('latin1', start, end)
    if (!isUtf8(bytes.subarray(start, end))) throw malformedError('a string is not UTF-8')
    return bytes.toString('utf8', start, end)
  }

  /** Reads binary data into a buffer outside Node's pool, of which a will would pin 8 KiB. */
  binary(): Buffer {
    return this.#copyInto(Buffer.allocUnsafeSlow, this.twoBytes())
  }

  /** Returns a copy of all that is left. */
  rest(): Buffer {
    return this.#copyInto(Buffer.allocUnsafe, this.left)
  }

  /** Returns a reader of the next bytes, and skips them. */
  part(length: number): FieldReader {
    return new FieldReader(this.#bytes, this.#skip(length), this.#at)
  }

  #copyInto(allocate: (length: number) => Buffer, length: number): Buffer {
    const start = this.#skip(length)
    const copy = allocate(length)
    this.#bytes.copy(copy, 0, start, this.#at)
    return copy
  }

  #skip(length: number): number {
    const at = this.#at
    if (length > this.#end - at) throw malformedError('a field goes beyond the end of its packet')
    this.#at = at + length
    return at
  }
}

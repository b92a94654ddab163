export function sizeOfVariableInteger(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4
}

/** Returns the size of so many bytes together with the variable integer of their length. */
export function withLength(bytes: number): number {
  return sizeOfVariableInteger(bytes) + bytes
}

export function sizeOfText(text: string): number {
  return 2 + Buffer.byteLength(text)
}

/** Writes a packet whose size is known. The caller must fill it: its memory is not cleared. */
export class FieldWriter {
  readonly bytes: Buffer
  #at = 0

  /** The last `apartBytes` of the packet are left out, as they are sent from another buffer. */
  constructor(first: number, remainingLength: number, apartBytes = 0) {
    this.bytes = Buffer.allocUnsafe(1 + withLength(remainingLength) - apartBytes)
    this.byte(first).variableInteger(remainingLength)
  }

  byte(value: number): this {
    this.bytes[this.#at++] = value
    return this
  }

  twoBytes(value: number): this {
    return this.byte(value >> 8).byte(value)
  }

  fourBytes(value: number): this {
    this.#at = this.bytes.writeUInt32BE(value, this.#at)
    return this
  }

  variableInteger(value: number): this {
    let rest = value
    for (; rest >= 0x80; rest >>= 7) this.byte(rest | 0x80)
    return this.byte(rest)
  }

  text(value: string): this {
    const length = this.bytes.write(value, this.#at + 2)
    this.twoBytes(length)
    this.#at += length
    return this
  }

  binary(value: Buffer): this {
    return this.twoBytes(value.length).raw(value)
  }

  raw(value: Buffer): this {
    this.bytes.set(value, this.#at)
    this.#at += value.length
    return this
  }
}

import { ReusedBuffer } from './reused-buffer.ts'

/** Writes the primitives of Avro's binary encoding. */
export class AvroOutput extends ReusedBuffer {
  /** Returns a copy of the record. */
  end(): Buffer {
    const record = Buffer.allocUnsafe(this.length)
    this.withRoom(0).copy(record, 0, 0, this.length)
    return record
  }

  long(value: number | bigint): void {
    const bytes = this.withRoom(10)
    let at = this.length
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) {
      let bits = value < 0 ? -2 * value - 1 : 2 * value
      for (; bits >= 0x80; bits = Math.floor(bits / 0x80)) bytes[at++] = (bits % 0x80) | 0x80
      bytes[at++] = bits
    } else {
      let bits = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n))
      for (; bits >= 0x80n; bits >>= 7n) bytes[at++] = Number(bits & 0x7fn) | 0x80
      bytes[at++] = Number(bits)
    }
    this.length = at
  }

  boolean(value: boolean): void {
    this.withRoom(1)[this.length++] = Number(value)
  }

  float(value: number): void {
    this.length = this.withRoom(4).writeFloatLE(value, this.length)
  }

  double(value: number): void {
    this.length = this.withRoom(8).writeDoubleLE(value, this.length)
  }

  fixed(bytes: Buffer): void {
    this.withRoom(bytes.length).set(bytes, this.length)
    this.length += bytes.length
  }

  string(text: string): void {
    const start = this.length
    this.long(text.length)
    if (this.tryShortAscii(text)) return
    this.length = start
    const length = Buffer.byteLength(text)
    this.long(length)
    this.withRoom(length).write(text, this.length)
    this.length += length
  }
}

/** The primitives of Avro's binary encoding. */
import { AvroReader } from '../../../schemas/formats/avro-reader.ts'
import { int64Of } from '../../data/values.ts'
import { DataError } from '../../errors.ts'

/**
 * A record may have this many more items than bytes. Nulls and empty records take no bytes, so
 * without a limit a few bytes could stand for any number of them.
 */
const FREE_ITEMS = 100_000
/** The same for the fields of all structs in a record. A union has one for each of its types. */
const FREE_FIELDS = 500_000
const FIELDS_PER_BYTE = 16
const FIRST_BYTES = 16 * 1024
const MAX_KEPT_BYTES = 1024 * 1024
const REFUSALS = { errorClass: DataError, earlyEnd: 'they end too early' }

export class Input extends AvroReader {
  /** How deep the reader is within records that contain themselves. */
  depth = 0
  #itemsLeft: number
  #fieldsLeft: number

  constructor(bytes: Buffer) {
    super(bytes, REFUSALS)
    this.#itemsLeft = FREE_ITEMS + bytes.length
    this.#fieldsLeft = FREE_FIELDS + FIELDS_PER_BYTE * bytes.length
  }

  countFields(count: number): void {
    this.#fieldsLeft -= count
    if (this.#fieldsLeft < 0) throw new DataError('they have far more fields than bytes')
  }

  int64(): number | bigint {
    const value = this.long()
    return typeof value === 'number' ? value : int64Of(value)
  }

  integer(bits: 8 | 16 | 32): number {
    const number = Number(this.long())
    if ((number << (32 - bits)) >> (32 - bits) === number) return number
    throw new DataError(`a number has more than ${bits} bits`)
  }

  take(length: number): Buffer {
    return this.bytes.subarray(this.skip(length), this.at)
  }

  string(): string {
    return this.bytes.toString('utf8', this.skip(this.integer(32)), this.at)
  }

  /** The last block is empty. A negative count is followed by the size of its block. */
  blocks<Item>(read: (input: Input) => Item): Item[] {
    const items: Item[] = []
    for (let count = this.integer(32); count !== 0; count = this.integer(32)) {
      if (count < 0) this.long()
      this.#itemsLeft -= Math.abs(count)
      if (this.#itemsLeft < 0) throw new DataError('they have far more items than bytes')
      for (let left = Math.abs(count); left > 0; left--) items.push(read(this))
    }
    return items
  }
}

/** Writes records one after the other into a buffer that it reuses. */
export class Output {
  #bytes = Buffer.allocUnsafeSlow(FIRST_BYTES)
  #at = 0

  clear(): void {
    if (this.#bytes.length > MAX_KEPT_BYTES) this.#bytes = Buffer.allocUnsafeSlow(FIRST_BYTES)
    this.#at = 0
  }

  /** Begins a record in Confluent's wire format. */
  begin(schemaId: number): void {
    this.clear()
    this.#bytes[0] = 0
    this.#at = this.#bytes.writeUInt32BE(schemaId, 1)
  }

  end(): Buffer {
    return Buffer.from(this.#bytes.subarray(0, this.#at))
  }

  long(value: number | bigint): void {
    const bytes = this.#withRoom(10)
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) {
      let bits = value < 0 ? -2 * value - 1 : 2 * value
      for (; bits >= 0x80; bits = Math.floor(bits / 0x80)) bytes[this.#at++] = (bits % 0x80) | 0x80
      bytes[this.#at++] = bits
      return
    }
    let bits = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n))
    for (; bits >= 0x80n; bits >>= 7n) bytes[this.#at++] = Number(bits & 0x7fn) | 0x80
    bytes[this.#at++] = Number(bits)
  }

  boolean(value: boolean): void {
    this.#withRoom(1)[this.#at++] = Number(value)
  }

  float(value: number): void {
    this.#at = this.#withRoom(4).writeFloatLE(value, this.#at)
  }

  double(value: number): void {
    this.#at = this.#withRoom(8).writeDoubleLE(value, this.#at)
  }

  fixed(bytes: Buffer): void {
    this.#withRoom(bytes.length).set(bytes, this.#at)
    this.#at += bytes.length
  }

  string(text: string): void {
    const length = Buffer.byteLength(text)
    this.long(length)
    this.#withRoom(length).write(text, this.#at)
    this.#at += length
  }

  #withRoom(length: number): Buffer {
    if (this.#at + length > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.#at + length)
      this.#bytes.copy(larger, 0, 0, this.#at)
      this.#bytes = larger
    }
    return this.#bytes
  }
}

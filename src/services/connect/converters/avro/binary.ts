/** The primitives of Avro's binary encoding. */
import { AvroOutput } from '../../../schemas/formats/avro-output.ts'
import { AvroReader } from '../../../schemas/formats/avro-reader.ts'
import { withSchemaId } from '../../../schemas/wire-format.ts'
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
const NOTHING = Buffer.alloc(0)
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

export class Output extends AvroOutput {
  /** Begins a record in Confluent's wire format. */
  begin(schemaId: number): void {
    this.clear()
    this.fixed(withSchemaId(schemaId, NOTHING))
  }
}

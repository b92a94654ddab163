import { MAX_NESTED } from '../../../base/json/json.ts'
import { decimalTypeOf } from './avro-logical-types.ts'
import { AvroReader } from './avro-reader.ts'
import { type AvroRecord, type AvroType, typeName } from './avro-types.ts'
import type { JsonForm } from './format.ts'
import { JsonOutput } from './json-output.ts'

/**
 * Data may decode to this many values, plus `VALUES_PER_BYTE` for each byte. A limit is needed
 * since nulls and records take no bytes. It grows with the data, so that tiny records stay cheap.
 */
const FREE_VALUES = 100_000
const VALUES_PER_BYTE = 16
const MAX_VALUES = 5_000_000
/**
 * Limits the text that comes from the schema: names of fields, symbols, and the zeros of decimals.
 */
const MAX_CHARACTERS = 64 * 1024 * 1024
/** Longer decimals are shown as bytes: their digits take more than linear time. */
const MAX_DECIMAL_BYTES = 512
const REFUSALS = { errorClass: RangeError, earlyEnd: 'the data ends too early' }

/** One output serves all records, since each is decoded without a pause. */
const output = new JsonOutput()

/** Writes the JSON of the types that may have a logical type. */
export interface AvroScalars {
  integer(value: bigint | number, type: AvroType): string
  binary(bytes: Buffer, type: AvroType): string
}

/**
 * Converts data in Avro's binary encoding to JSON. Longs and decimals keep all digits. Only in
 * the standard form does the value of a union name its type, and is a decimal shown as its bytes.
 * Throws `RangeError` if the data does not fit the type.
 */
export function avroToJson(
  type: AvroType,
  bytes: Buffer,
  form: JsonForm = 'plain',
  scalars = SCALARS[form],
): string {
  const decoding = new Decoding(bytes, form, scalars)
  try {
    decoding.value(type)
    if (decoding.rest > 0) throw new RangeError(`${decoding.rest} bytes are left over`)
    return output.end()
  } finally {
    output.clear()
  }
}

class Decoding extends AvroReader {
  readonly #form: JsonForm
  readonly #scalars: AvroScalars
  #depth = 0
  #values = 0
  #characters = 0
  readonly #maxValues: number

  constructor(bytes: Buffer, form: JsonForm, scalars: AvroScalars) {
    super(bytes, REFUSALS)
    this.#form = form
    this.#scalars = scalars
    this.#maxValues = Math.min(MAX_VALUES, FREE_VALUES + VALUES_PER_BYTE * bytes.length)
  }

  value(type: AvroType): void {
    if (++this.#values > this.#maxValues)
      throw new RangeError(`more than ${this.#maxValues} values`)
    switch (type.kind) {
      case 'string':
        output.string(this.bytes, this.skip(Number(this.long())), this.at)
        break
      case 'union':
        this.#branch(chosen(type.branches, this.long()))
        break
      case 'array':
        this.#blocks(type.items, false)
        break
      case 'map':
        this.#blocks(type.values, true)
        break
      case 'record':
        this.#record(type)
        break
      default:
        output.write(this.#scalar(type))
    }
  }

  #scalar(type: AvroType): string {
    switch (type.kind) {
      case 'boolean':
        return this.bytes[this.skip(1)] === 1 ? 'true' : 'false'
      case 'int':
      case 'long':
        return this.#scalars.integer(this.long(), type)
      case 'float':
        return numberText(this.bytes.readFloatLE(this.skip(4)))
      case 'double':
        return numberText(this.bytes.readDoubleLE(this.skip(8)))
      case 'bytes':
        return this.#counted(this.#scalars.binary(this.#take(Number(this.long())), type))
      case 'fixed':
        return this.#counted(this.#scalars.binary(this.#take(type.sizeBytes), type))
      case 'enum':
        return this.#counted(JSON.stringify(chosen(type.symbols, this.long())))
      default:
        return 'null'
    }
  }

  #record(type: AvroRecord): void {
    this.#enter('{')
    for (const field of labelledFields.getOrInsertComputed(type, withLabels)) {
      this.#count(field.nameLength)
      output.write(field.label)
      this.value(field.type)
    }
    this.#leave('}')
  }

  #branch(type: AvroType): void {
    const isNamed = this.#form !== 'plain' && type.kind !== 'null'
    if (isNamed) output.write(`{${this.#counted(JSON.stringify(typeName(type)))}:`)
    this.value(type)
    if (isNamed) output.write('}')
  }

  /**
   * Items come in blocks, the last of which is empty. A negative count is followed by the size of
   * the block.
   */
  #blocks(type: AvroType, isMap: boolean): void {
    this.#enter(isMap ? '{' : '[')
    const start = output.length
    for (let count = Number(this.long()); count !== 0; count = Number(this.long())) {
      if (count < 0) this.long()
      for (let left = Math.abs(count); left > 0; left--) {
        if (output.length > start) output.write(',')
        if (isMap) {
          this.value(KEY)
          output.write(':')
        }
        this.value(type)
      }
    }
    this.#leave(isMap ? '}' : ']')
  }

  #counted(text: string): string {
    this.#count(text.length)
    return text
  }

  #count(characters: number): void {
    this.#characters += characters
    if (this.#characters > MAX_CHARACTERS) {
      throw new RangeError(`more than ${MAX_CHARACTERS} characters`)
    }
  }

  #enter(bracket: string): void {
    if (++this.#depth > MAX_NESTED) throw new RangeError(`nested more than ${MAX_NESTED} deep`)
    output.write(bracket)
  }

  #leave(bracket: string): void {
    this.#depth--
    output.write(bracket)
  }

  #take(length: number): Buffer {
    return this.bytes.subarray(this.skip(length), this.at)
  }
}

const KEY: AvroType = { kind: 'string', properties: [] }

const labelledFields = new WeakMap<AvroRecord, ReturnType<typeof withLabels>>()

/** Returns a record's fields, each with the JSON that stands before its value. */
function withLabels({ fields }: AvroRecord) {
  return fields.map(({ name, type }, at) => {
    const quoted = JSON.stringify(name)
    return { type, label: `${at === 0 ? '' : ','}${quoted}:`, nameLength: quoted.length }
  })
}

function chosen<Each>(list: readonly Each[], index: bigint | number): Each {
  const found = list[Number(index)]
  if (found === undefined) throw new RangeError(`there is no choice ${index}`)
  return found
}

/** Formats a float, with NaN and the infinities as strings, since JSON lacks them. */
function numberText(value: number): string {
  return Number.isFinite(value) ? String(value) : JSON.stringify(String(value))
}

const SCALARS: Readonly<Record<JsonForm, AvroScalars>> = {
  plain: {
    integer: (value) => String(value),
    binary: (bytes, type) => decimalText(bytes, type) ?? bytesText(bytes),
  },
  standard: { integer: (value) => String(value), binary: bytesText },
}

/** Formats bytes as a string with one character for each byte, as in Avro's JSON encoding. */
function bytesText(bytes: Buffer): string {
  return JSON.stringify(bytes.toString('latin1'))
}

/** Formats a decimal. Returns undefined if the type is no decimal, or the value is too long. */
export function decimalText(bytes: Buffer, type: AvroType): string | undefined {
  const scale = bytes.length > MAX_DECIMAL_BYTES ? undefined : decimalTypeOf(type)?.scale
  if (scale === undefined) return undefined
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
  if (scale === 0) return String(unscaled)
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

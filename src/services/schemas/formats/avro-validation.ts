import { MAX_NESTED } from '../../../base/json/json.ts'
import { AvroReader } from './avro-reader.ts'
import type { AvroType } from './avro-types.ts'
import {
  MismatchError,
  mismatchAt,
  requireUtf8,
  type SchemaMismatch,
  type StepCounter,
} from './mismatch.ts'

/** The number of values needs a limit, since nulls and records take no bytes. */
const FREE_VALUES = 100_000
const VALUES_PER_BYTE = 16
const STRING: AvroType = { kind: 'string', properties: [] }
const REFUSALS = {
  errorClass: MismatchError,
  earlyEnd: 'the data ends too early',
  negativeLength: 'its length is negative',
}

/**
 * Checks data in Avro's binary encoding. It is stricter than `avroToJson`, which shows what it can:
 * a reader in any language must be able to read what passes. Logical types are not checked.
 */
export function avroMismatch(
  type: AvroType,
  bytes: Uint8Array,
  counter: StepCounter,
): SchemaMismatch | undefined {
  // Confluent's serializers write a value of this schema as it is, without a length.
  if (type.kind === 'bytes') return undefined
  const check = new AvroCheck(bytes)
  try {
    check.value(type)
    const { rest } = check
    if (rest === 0) return undefined
    return mismatchAt([], `${rest} ${rest === 1 ? 'byte is' : 'bytes are'} left behind the data`)
  } catch (error) {
    if (error instanceof MismatchError) return mismatchAt(check.path, error.message)
    throw error
  } finally {
    counter.steps += check.values
  }
}

class AvroCheck extends AvroReader<Uint8Array> {
  /** The path to the current value. Map entries appear by number, as their keys are user data. */
  readonly path: (string | number)[] = []
  values = 0
  readonly #maxValues: number

  constructor(bytes: Uint8Array) {
    super(bytes, REFUSALS)
    this.#maxValues = FREE_VALUES + VALUES_PER_BYTE * bytes.length
  }

  value(type: AvroType): void {
    if (++this.values > this.#maxValues) {
      throw new MismatchError(`there are more than ${this.#maxValues} values`)
    }
    switch (type.kind) {
      case 'null':
        break
      case 'boolean':
        if (this.bytes[this.skip(1)]! > 1) throw new MismatchError('the boolean is neither 0 nor 1')
        break
      case 'int':
        this.number(32)
        break
      case 'long':
        this.number(64)
        break
      case 'float':
      case 'double':
        this.skip(type.kind === 'float' ? 4 : 8)
        break
      case 'fixed':
        this.skip(type.sizeBytes)
        break
      case 'bytes':
        this.skip(this.number(64))
        break
      case 'string':
        requireUtf8(this.bytes, this.skip(this.number(64)), this.at)
        break
      case 'enum':
        if (type.symbols[this.number(32)] !== undefined) break
        throw new MismatchError(`it is none of the ${type.symbols.length} symbols of ${type.name}`)
      case 'union': {
        const branch = type.branches[this.number(64)]
        if (branch === undefined) {
          throw new MismatchError(`it is none of the ${type.branches.length} types of the union`)
        }
        this.value(branch)
        break
      }
      case 'array':
        this.#blocks(undefined, type.items)
        break
      case 'map':
        this.#blocks(STRING, type.values)
        break
      case 'record':
        for (const field of type.fields) this.#inside(field.name, field.type)
    }
  }

  #inside(step: string | number, type: AvroType): void {
    if (this.path.push(step) > MAX_NESTED) {
      throw new MismatchError(`it is nested more than ${MAX_NESTED} deep`)
    }
    this.value(type)
    this.path.pop()
  }

  /** Checks an array's or a map's blocks. A negative count is followed by the block's size. */
  #blocks(key: AvroType | undefined, item: AvroType): void {
    let index = 0
    for (let count = this.number(64); count !== 0; count = this.number(64)) {
      const end = count < 0 ? this.number(64) + this.at : undefined
      for (let left = Math.abs(count); left > 0; left--, index++) {
        if (key !== undefined) this.#inside(index, key)
        this.#inside(index, item)
      }
      if (end !== undefined && end !== this.at) throw new MismatchError('a block has a wrong size')
    }
  }
}

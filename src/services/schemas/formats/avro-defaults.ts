import {
  type ExactJson,
  isExactObject,
  isList,
  JsonNumber,
  member,
} from '../../../base/json/exact-json.ts'
import type { AvroType } from './avro-types.ts'
import { InvalidSchema } from './format.ts'

/** The limit for checking all defaults of a schema, since nested unions multiply the attempts. */
const MAX_STEPS = 2_000_000
const NOT_FINITE = /^[-+]?(?:NaN|Infinity)$/

/** Tells which values Avro 1.12 for Java takes as defaults. */
export class DefaultCheck {
  #steps = 0

  fitsField(type: AvroType, value: ExactJson): boolean {
    const isFloating = type.kind === 'float' || type.kind === 'double'
    if (isFloating && typeof value === 'string') return NOT_FINITE.test(value)
    return this.#fits(type, value)
  }

  #fits(type: AvroType, value: ExactJson): boolean {
    this.#step()
    switch (type.kind) {
      case 'null':
        return value === null
      case 'boolean':
        return typeof value === 'boolean'
      case 'int':
        return isIntegerOf(32, value)
      case 'long':
        return isIntegerOf(64, value)
      case 'float':
      case 'double':
        return value instanceof JsonNumber
      case 'bytes':
      case 'string':
      case 'fixed':
      case 'enum':
        return typeof value === 'string'
      case 'array':
        return isList(value) && value.every((each) => this.#fits(type.items, each))
      case 'map': {
        if (!isExactObject(value)) return false
        const values = Object.values(value)
        this.#step(values.length)
        return values.every((each) => this.#fits(type.values, each))
      }
      case 'union':
        return type.branches.some((branch) => this.#fits(branch, value))
      case 'record':
        return (
          isExactObject(value) &&
          type.fields.every(({ name, type: own, defaultValue }) => {
            this.#step()
            const given = member(value, name)
            return given === undefined ? defaultValue !== undefined : this.#fits(own, given)
          })
        )
    }
  }

  #step(count = 1): void {
    this.#steps += count
    if (this.#steps > MAX_STEPS) {
      throw new InvalidSchema(`its defaults take more than ${MAX_STEPS} steps to check`)
    }
  }
}

function isIntegerOf(bits: number, value: ExactJson): boolean {
  if (!(value instanceof JsonNumber) || !/^-?\d{1,19}$/.test(value.text)) return false
  const integer = BigInt(value.text)
  return BigInt.asIntN(bits, integer) === integer
}

import { isObject, type Json, numberText, ownValue } from '../json.ts'
import type { AvroType } from './avro-types.ts'
import { InvalidSchema } from './format.ts'

/** Each branch of a union is tried, which multiplies in nested ones. */
const MAX_STEPS = 100_000
const MAX_LONG = 20
const LOWEST_LONG = -(2n ** 63n)
const HIGHEST_LONG = 2n ** 63n - 1n

/**
 * Whether a value may be the default of a field. The default of a union may belong to any of its
 * branches (Avro 1.12).
 */
export function isDefault(type: AvroType, value: Json): boolean {
  return new Check().fits(type, value)
}

class Check {
  #steps = 0

  fits(type: AvroType, value: Json): boolean {
    if (this.#steps++ > MAX_STEPS) throw new InvalidSchema('a default is too complex')
    const number = numberText(value)
    switch (type.kind) {
      case 'null':
        return value === null
      case 'boolean':
        return typeof value === 'boolean'
      case 'int':
        return typeof value === 'number' && value === (value | 0)
      case 'long':
        return number !== undefined && isLong(number)
      case 'float':
      case 'double':
        return (
          number !== undefined || value === 'NaN' || value === 'Infinity' || value === '-Infinity'
        )
      case 'bytes':
      case 'string':
      case 'fixed':
      case 'enum':
        return typeof value === 'string' && number === undefined
      case 'array':
        return Array.isArray(value) && value.every((each) => this.fits(type.items, each))
      case 'map':
        return isObject(value) && Object.values(value).every((each) => this.fits(type.values, each))
      case 'union':
        return type.branches.some((branch) => this.fits(branch, value))
      case 'record':
        return (
          isObject(value) &&
          type.fields.every(({ name, type: own, defaultValue }) => {
            const given = ownValue(value, name)
            return given === undefined ? defaultValue !== undefined : this.fits(own, given)
          })
        )
    }
  }
}

function isLong(number: string): boolean {
  if (!/^-?\d+$/.test(number) || number.length > MAX_LONG) return false
  const value = BigInt(number)
  return value >= LOWEST_LONG && value <= HIGHEST_LONG
}

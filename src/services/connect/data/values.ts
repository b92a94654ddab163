/** Narrows values to their types, and throws `DataError` if they do not match their schema. */
import { DataError } from '../errors.ts'
import type { Value } from './schema.ts'

export function itemsOf(value: Value | undefined): readonly Value[] {
  if (Array.isArray(value)) return value
  throw mismatch('a struct, an array or a map', value)
}

export function bytesOf(value: Value | undefined): Buffer {
  if (Buffer.isBuffer(value)) return value
  throw mismatch('bytes', value)
}

export function stringOf(value: Value | undefined): string {
  if (typeof value === 'string') return value
  throw mismatch('a string', value)
}

export function numberOf(value: Value | undefined): number {
  if (typeof value === 'number') return value
  throw mismatch('a number', value)
}

export function integerOf(value: Value | undefined): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value
  throw mismatch('an integer', value)
}

/** Returns a number if the integer is a safe one, and otherwise the bigint. */
export function int64Of(integer: bigint): number | bigint {
  const number = Number(integer)
  return Number.isSafeInteger(number) ? number : integer
}

class FieldError extends DataError {
  readonly path: string
  readonly reason: string

  constructor(path: string, reason: string) {
    super(`field ${JSON.stringify(path)}: ${reason}`)
    this.path = path
    this.reason = reason
  }
}

/** Puts the name of a field before the message of an error that its value has caused. */
export function inField(name: string, error: unknown): unknown {
  const short = name.slice(0, 200)
  if (error instanceof FieldError) return new FieldError(`${short}.${error.path}`, error.reason)
  return error instanceof DataError ? new FieldError(short, error.message) : error
}

function mismatch(expected: string, value: Value | undefined): DataError {
  const found = value === null || value === undefined ? 'null' : `of the type ${typeof value}`
  return new DataError(`the schema asks for ${expected}, but the value is ${found}`)
}

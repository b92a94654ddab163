import { isObject } from '../../base/json/json.ts'
import { didYouMean } from '../../base/nearest.ts'
import { invalid } from './subscription-error.ts'

/**
 * Checks parsed JSON and gives it a type, or throws `SubscriptionError`. Errors quote no value,
 * since it may be a misplaced secret.
 */
export type Check<Value> = (value: unknown, name: string) => Value

export type Checks<Fields> = { readonly [Name in keyof Fields]-?: Check<Fields[Name]> }

const MAX_SHOWN_CHARACTERS = 40

export function is<Value>(wanted: string, test: (value: unknown) => boolean): Check<Value> {
  return (value, name) => {
    // The caller's test vouches for the type.
    if (test(value)) return value as Value
    throw invalid(`${name} must be ${wanted}`)
  }
}

export const text = is<string>('a text', (value) => typeof value === 'string')

export const flag = is<boolean>('true or false', (value) => typeof value === 'boolean')

export function patternCheck(pattern: RegExp, wanted: string): Check<string> {
  return is(wanted, (value) => typeof value === 'string' && pattern.test(value))
}

export function isBetween(value: unknown, min: number, max: number): boolean {
  return Number.isInteger(value) && Number(value) >= min && Number(value) <= max
}

export function between(min: number, max: number): Check<number> {
  return is(`a whole number from ${min} to ${max}`, (value) => isBetween(value, min, max))
}

export const count = between(0, Number.MAX_SAFE_INTEGER)

export function oneOf<const Word extends string>(...words: Word[]): Check<Word> {
  const wanted = words.map((word) => `"${word}"`).join(' or ')
  return is(wanted, (value) => words.some((word) => word === value))
}

export function orNull<Value>(check: Check<Value>): Check<Value | null> {
  return (value, name) => (value === null ? null : check(value, name))
}

export function orAbsent<Value, Absent>(
  check: Check<Value>,
  absent: Absent,
): Check<Value | Absent> {
  return (value, name) => (value === undefined ? absent : check(value, name))
}

export function listOf<Value>(check: Check<Value>, maxLength: number): Check<readonly Value[]> {
  return (value, name) => {
    if (!Array.isArray(value)) throw invalid(`${name} must be an array`)
    if (value.length > maxLength) throw invalid(`${name} has at most ${maxLength} elements`)
    return value.map((each, index) => check(each, `${name}[${index}]`))
  }
}

/** Checks an object that must have all of these fields. Other fields are dropped. */
export function objectOf<Fields>(checks: Checks<Fields>): Check<Fields> {
  return (value, name) => {
    const given = membersOf(value, name)
    const checked = checksIn(checks).map(([field, check]) => [
      field,
      check(given.get(field), field),
    ])
    return Object.fromEntries(checked)
  }
}

/** Checks an object that may have any of these fields, and no other. Null counts as absent. */
export function someOf<Fields>(checks: Checks<Fields>): Check<Partial<Fields>> {
  const known = new Map(checksIn(checks))
  return (value, name) => {
    const checked = [...membersOf(value, name)].flatMap(([field, given]) => {
      const check = known.get(field)
      if (check !== undefined) return given === null ? [] : [[field, check(given, field)]]
      const shown = field.slice(0, MAX_SHOWN_CHARACTERS)
      const hint = didYouMean(shown, known.keys(), `; it takes ${[...known.keys()].join(', ')}`)
      throw invalid(`${name} has no field ${JSON.stringify(shown)}${hint}`)
    })
    return Object.fromEntries(checked)
  }
}

function checksIn(checks: object): [string, Check<unknown>][] {
  return Object.entries(checks)
}

export function membersOf(value: unknown, name: string): ReadonlyMap<string, unknown> {
  if (!isObject(value)) throw invalid(`${name} must be a JSON object`)
  return new Map(Object.entries(value))
}

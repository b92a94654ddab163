import { isUtf8 } from 'node:buffer'
import {
  type ExactJson,
  exactText,
  isExactObject,
  JsonNumber,
  MAX_NUMBER_LENGTH,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import { MAX_NESTED } from '../../../base/json/json.ts'
import { parseDecimal } from './decimal.ts'
import type { JsonForm } from './format.ts'
import { Alternatives } from './json-schema-alternatives.ts'
import { type Schema, schemasIn } from './json-schema-constraints.ts'
import { Patterns } from './json-schema-patterns.ts'
import { Steps, TooComplex } from './json-schema-steps.ts'
import { Undecidable, Validator, type Violation, violationText } from './json-schema-validation.ts'
import { mismatchAt, type SchemaMismatch, type StepCounter } from './mismatch.ts'

/** This depth suffices for the most deeply nested value, with a reference at each level. */
const MAX_DEPTH = 2 * MAX_NESTED
const FREE_STEPS = 3_000_000
const STEPS_PER_CHARACTER = 20
const BYTES_PARSED_PER_STEP = 4

/** Checks values against one schema. */
export class JsonEncoder {
  readonly #schema: Schema
  readonly #patterns = new Patterns()
  readonly #alternatives = new Alternatives()
  #shapes: readonly Schema[] | undefined

  constructor(schema: Schema) {
    this.#schema = schema
  }

  /**
   * Validates JSON and returns its bytes, or throws. CSV has only strings, so if the value is
   * invalid, its top-level strings are converted where the schema wants a number, boolean or null.
   */
  encode(text: string, form: JsonForm = 'plain'): Buffer {
    const value = parseExactJson(text)
    const steps = new Steps(FREE_STEPS + STEPS_PER_CHARACTER * text.length, MAX_DEPTH)
    try {
      const validator = new Validator(this.#patterns, this.#alternatives, steps)
      if (!validator.violation(this.#schema, value)) return Buffer.from(text.replace(/^\ufeff/, ''))
      const converted = form === 'plain' ? this.#converted(value, validator, steps) : value
      const left = validator.violation(this.#schema, converted)
      if (left !== undefined) throw new Error(violationText(left))
      return Buffer.from(exactText(converted))
    } catch (error) {
      if (error instanceof TooComplex) throw new Error(`checking the value ${error.message}`)
      if (error instanceof Undecidable)
        throw new Error(`the value cannot be checked: ${error.message}`)
      throw error
    }
  }

  /** Checks the text of a record as it is. What cannot be checked does not fit. */
  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined {
    if (!isUtf8(data)) return mismatchAt([], 'the text is not UTF-8')
    const steps = new Steps(FREE_STEPS + STEPS_PER_CHARACTER * data.length, MAX_DEPTH)
    try {
      const validator = new Validator(this.#patterns, this.#alternatives, steps)
      const violation = validator.violation(this.#schema, parseExactJson(data.toString()))
      if (violation === undefined) return undefined
      // The log message omits the path, since names of properties may be user data too.
      const { constraint, name } = violation
      const missing = name === undefined ? '' : `, which has ${name}`
      const withoutData = `it violates ${constraint.at}/${constraint.keyword}${missing}`
      return { message: violationText(violation), withoutData }
    } catch (error) {
      if (error instanceof SyntaxError) {
        return { message: `it is ${error.message}`, withoutData: 'it is not valid JSON' }
      }
      if (error instanceof TooComplex) return mismatchAt([], `checking it ${error.message}`)
      if (error instanceof Undecidable)
        return mismatchAt([], `it cannot be checked: ${error.message}`)
      throw error
    } finally {
      counter.steps += steps.taken + data.length / BYTES_PARSED_PER_STEP
    }
  }

  #converted(value: ExactJson, validator: Validator, steps: Steps): ExactJson {
    if (!isExactObject(value)) return value
    this.#shapes ??= shapesOf(this.#schema, steps)
    const shapes = this.#shapes
    const entries = Object.entries(value).map(([name, given]) => {
      const other = typeof given === 'string' ? fromString(given) : undefined
      if (other === undefined) return [name, given] as const
      const violationsOf = (each: ExactJson) =>
        shapes.map((shape) => validator.violation(shape, { [name]: each }))
      const asGiven = violationsOf(given)
      if (asGiven.every((each) => each === undefined)) return [name, given] as const
      // A number beyond a bound is converted too, so that the message is about the bound.
      const isWanted = violationsOf(other).some(
        (each, index) => isOfOtherType(asGiven[index]) && !isOfOtherType(each),
      )
      return [name, isWanted ? other : given] as const
    })
    return Object.fromEntries(entries)
  }
}

function isOfOtherType(violation: Violation | undefined): boolean {
  return ['type', 'enum', 'anyOf', 'oneOf'].includes(violation?.constraint.kind ?? '')
}

/** What the schema says about properties at the top, in all its parts and alternatives. */
function shapesOf(schema: Schema, steps: Steps): readonly Schema[] {
  const all = new Set(schema.constraints)
  for (const each of all) {
    if (!['allOf', 'anyOf', 'oneOf', 'if', 'dependency'].includes(each.kind)) continue
    const inner = each.kind === 'if' ? [each.met, each.unmet] : schemasIn(each)
    for (const { constraints } of inner) {
      steps.take(1 + constraints.length)
      for (const one of constraints) all.add(one)
    }
  }
  return [...all]
    .filter(({ kind }) => kind === 'properties')
    .map((each) => ({ constraints: [each] }))
}

function fromString(given: string): ExactJson | undefined {
  const text = given.trim()
  if (text === '') return null
  if (/^(?:true|false)$/i.test(text)) return text.length === 4
  if (text.length >= MAX_NUMBER_LENGTH || parseDecimal(text) === undefined) return undefined
  // JSON has no plus sign, no leading zeros, and digits on both sides of a point.
  const [, sign = '', whole = '', rest = ''] = /^\+?(-?)0*(\d*)(.*)/.exec(text) ?? []
  return new JsonNumber(`${sign}${whole || '0'}${rest.replace(/^\.(?!\d)/, '')}`)
}

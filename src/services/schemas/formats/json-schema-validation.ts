import {
  type ExactJson,
  type ExactObject,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
  member,
} from '../../../base/json/exact-json.ts'
import { compareDecimals, type Decimal, decimalOf, isMultiple, shortText } from './decimal.ts'
import type { Alternatives, Discriminator } from './json-schema-alternatives.ts'
import {
  type Constraint,
  type Of,
  type Schema,
  typeNames,
  typeOf,
  valueKey,
} from './json-schema-constraints.ts'
import type { Patterns } from './json-schema-patterns.ts'
import type { Steps } from './json-schema-steps.ts'
import { withField } from './mismatch.ts'

export interface Violation {
  readonly constraint: Constraint
  readonly value: ExactJson
  /** The path to the invalid value, innermost step first. */
  readonly path: (string | number)[]
  /** The property that is missing. */
  readonly name?: string
}

/** The schema has something that cannot be evaluated here. */
export class Undecidable extends Error {}

/** The names or indexes that keywords have looked at, for `unevaluatedProperties` and its like. */
type Evaluated = Set<string | number> | undefined

const CHARACTERS_PER_STEP = 20

/**
 * Validates with exact numbers, and without turning a schema into code. Throws `Undecidable` and
 * `TooComplex`.
 */
export class Validator {
  readonly #patterns: Patterns
  readonly #alternatives: Alternatives
  readonly #steps: Steps

  constructor(patterns: Patterns, alternatives: Alternatives, steps: Steps) {
    this.#alternatives = alternatives
    this.#patterns = patterns
    this.#steps = steps
  }

  violation(schema: Schema, value: ExactJson, outer?: Evaluated): Violation | undefined {
    this.#steps.take(1)
    const isAsked = outer !== undefined || schema.constraints.at(-1)?.kind === 'unevaluated'
    const evaluated: Evaluated = isAsked ? new Set() : undefined
    const type = typeOf(value)
    return this.#steps.deeper(() => {
      for (const constraint of schema.constraints) {
        this.#steps.take(1)
        const found =
          type & constraint.about ? this.#check(constraint, value, evaluated) : undefined
        if (found !== undefined) return found
      }
      this.#steps.take(evaluated?.size ?? 0)
      for (const key of evaluated ?? []) outer?.add(key)
      return undefined
    })
  }

  /** Reports whether a value meets a constraint, or returns undefined if that cannot be decided. */
  meets(constraint: Constraint, value: ExactJson): boolean | undefined {
    const schema =
      constraint.kind === 'unevaluated' ? constraint.owner : { constraints: [constraint] }
    try {
      return this.violation(schema, value) === undefined
    } catch (error) {
      if (error instanceof Undecidable) return undefined
      throw error
    }
  }

  #check(constraint: Constraint, value: ExactJson, evaluated: Evaluated): Violation | undefined {
    const found = this.#inner(constraint, value, evaluated)
    return found === false ? { constraint, value, path: [] } : found === true ? undefined : found
  }

  /**
   * Returns true if the value is valid, false if it violates this constraint, or an inner
   * violation.
   */
  #inner(constraint: Constraint, value: ExactJson, evaluated: Evaluated): Violation | boolean {
    const fits = (schema: Schema) => this.violation(schema, value, evaluated) === undefined
    switch (constraint.kind) {
      case 'type':
        return (constraint.types & typeOf(value)) !== 0
      case 'enum':
        return constraint.values.has(this.#keyOf(value))
      case 'bound': {
        const order = compareDecimals(this.#measureOf(value), constraint.limit)
        return order === 0 ? !constraint.isExclusive : order < 0 === constraint.isUpper
      }
      case 'multipleOf':
        return isMultiple(this.#measureOf(value), constraint.divisor)
      case 'pattern':
        return this.#matches(constraint.pattern, String(value), constraint)
      case 'allOf':
        for (const schema of constraint.schemas) {
          const found = this.violation(schema, value, evaluated)
          if (found !== undefined) return found
        }
        return true
      case 'anyOf': {
        const schemas = this.#candidates(constraint.schemas, value).map(([, each]) => each)
        return evaluated ? schemas.filter(fits).length > 0 : schemas.some(fits)
      }
      case 'oneOf':
        return (
          this.#candidates(constraint.schemas, value).filter(([, each]) => fits(each)).length === 1
        )
      case 'not':
        return this.#candidates(constraint.schemas, value).every(
          ([index, schema]) => index === constraint.except || this.violation(schema, value),
        )
      case 'if':
        return (
          this.violation(
            fits(constraint.condition) ? constraint.met : constraint.unmet,
            value,
            evaluated,
          ) ?? true
        )
      case 'unknown':
        throw new Undecidable(`${constraint.at}/${constraint.keyword}: ${constraint.why}`)
      default:
        if (isList(value)) return this.#array(constraint, value, evaluated)
        return isExactObject(value) ? this.#object(constraint, value, evaluated) : true
    }
  }

  #candidates(schemas: readonly Schema[], value: ExactJson) {
    const keysOf = (name: Discriminator) => {
      const given = name === null ? value : isExactObject(value) ? member(value, name) : undefined
      return given === undefined ? undefined : [this.#keyOf(given)]
    }
    return this.#alternatives.candidates(schemas, keysOf, this.#steps)
  }

  #array(
    constraint: Constraint,
    items: readonly ExactJson[],
    evaluated: Evaluated,
  ): Violation | boolean {
    this.#steps.take(items.length)
    switch (constraint.kind) {
      case 'uniqueItems':
        return new Set(items.map((item) => this.#keyOf(item))).size === items.length
      case 'contains': {
        const matching = [...items.entries()].filter(
          ([, item]) => !this.violation(constraint.schema, item),
        )
        if (constraint.evaluates) for (const [index] of matching) evaluated?.add(index)
        return matching.length >= constraint.least && matching.length <= constraint.most
      }
      case 'items':
        return this.#members(items.entries(), evaluated, (index) => {
          const schema = constraint.first[index] ?? constraint.rest
          return schema ? [schema] : []
        })
      case 'unevaluated':
        return this.#members(items.entries(), evaluated, (index) =>
          evaluated?.has(index) ? [] : [constraint.schema],
        )
      default:
        return true
    }
  }

  #object(constraint: Constraint, value: ExactObject, evaluated: Evaluated): Violation | boolean {
    switch (constraint.kind) {
      case 'required': {
        this.#steps.take(constraint.names.length)
        const name = constraint.names.find((each) => !Object.hasOwn(value, each))
        return name === undefined || { constraint, value, path: [], name }
      }
      case 'dependency':
        return (
          !Object.hasOwn(value, constraint.name) ||
          (this.violation(constraint.schema, value, evaluated) ?? true)
        )
      case 'propertyNames':
        return this.#members(
          this.#entries(value).map(([name]) => [name, name] as const),
          undefined,
          () => [constraint.schema],
        )
      case 'properties':
        return this.#members(this.#entries(value), evaluated, (name) =>
          this.schemasOf(constraint, name),
        )
      case 'unevaluated':
        return this.#members(this.#entries(value), evaluated, (name) =>
          evaluated?.has(name) ? [] : [constraint.schema],
        )
      default:
        return true
    }
  }

  #members<Key extends string | number>(
    entries: Iterable<readonly [Key, ExactJson]>,
    evaluated: Evaluated,
    schemasOf: (key: Key) => readonly Schema[],
  ): Violation | true {
    for (const [key, value] of entries) {
      for (const schema of schemasOf(key)) {
        const found = this.violation(schema, value)
        found?.path.push(key)
        if (found !== undefined) return found
        evaluated?.add(key)
      }
    }
    return true
  }

  /** Returns the schemas that apply to the property of this name. */
  schemasOf(constraint: Of<'properties'>, name: string): readonly Schema[] {
    const own = constraint.named.get(name)
    const schemas = own ? [own] : []
    for (const [pattern, schema] of constraint.patterns) {
      if (this.#matches(pattern, name, constraint)) schemas.push(schema)
    }
    return schemas.length === 0 && constraint.additional ? [constraint.additional] : schemas
  }

  #matches(pattern: string, text: string, { at }: Constraint): boolean {
    const isMatch = this.#patterns.matches(pattern, text, this.#steps)
    if (isMatch !== undefined) return isMatch
    throw new Undecidable(
      `${at}: RE2 cannot run the pattern ${excerpt(pattern)}, which is invalid or too large, or has lookaround or a backreference`,
    )
  }

  #entries(value: ExactObject): readonly (readonly [string, ExactJson])[] {
    const entries = Object.entries(value)
    this.#steps.take(entries.length)
    return entries
  }

  #keyOf(value: ExactJson): string {
    const key = valueKey(value)
    this.#steps.take(key.length / (typeof value === 'string' ? CHARACTERS_PER_STEP : 2))
    return key
  }

  /** Returns what a bound limits: a number itself, or the size of a string, array or object. */
  #measureOf(value: ExactJson): Decimal {
    if (value instanceof JsonNumber) {
      this.#steps.take(value.text.length)
      return decimalOf(value.text)
    }
    if (typeof value !== 'string') {
      return decimalOf(
        isList(value) ? value.length : isExactObject(value) ? this.#entries(value).length : 0,
      )
    }
    this.#steps.take(value.length / CHARACTERS_PER_STEP)
    return decimalOf(value.length - (value.match(/[\u{10000}-\u{10ffff}]/gu)?.length ?? 0))
  }
}

/** Names the field, the cause, and the place in the schema. */
export function violationText({ constraint, value, path, name }: Violation): string {
  const steps = [...(name === undefined ? [] : [name]), ...path].reverse()
  const cause =
    name === undefined ? causeOf(constraint, excerpt(value)) : 'it is required, and missing'
  return withField(steps, cause)
}

function causeOf(constraint: Constraint, value: string): string {
  const place = `${constraint.at}/${constraint.keyword}`
  switch (constraint.kind) {
    case 'type':
      if (constraint.types === 0) return `it is not allowed by ${constraint.at}`
      return `${value} is not of the type ${typeNames(constraint.types)}`
    case 'enum':
      return `${value} is none of ${excerpt([...constraint.values.values()])}`
    case 'bound':
      return `${value} violates ${place}, which is ${shortText(constraint.limit)}`
    case 'multipleOf':
      return `${value} is no multiple of ${shortText(constraint.divisor)}`
    case 'pattern':
      return `${value} does not match ${excerpt(constraint.pattern)}`
    case 'anyOf':
      return `${value} fits none of the alternatives of ${place}`
    case 'oneOf':
      return `${value} does not fit exactly one of the alternatives of ${place}`
    default:
      return `${value} violates ${place}`
  }
}

import {
  type ExactJson,
  type ExactObject,
  isExactObject,
  isList,
  JsonNumber,
} from '../../../base/json/exact-json.ts'
import { type Decimal, decimalOf, decimalText, isInteger } from './decimal.ts'
import type { Steps } from './json-schema-steps.ts'

/** A JSON schema of any draft, as the constraints that a value must all meet. */
export interface Schema {
  /** The constraints are added after the schema is created, since it may contain itself. */
  readonly constraints: Constraint[]
  /** The schema as it is written, with annotations such as `format` and `examples`. */
  readonly json?: ExactObject | undefined
}

/** Bit flags for the types of JSON values. A fraction is a number that is no integer. */
export const TYPE = {
  null: 1,
  boolean: 2,
  string: 4,
  integer: 8,
  fraction: 16,
  array: 32,
  object: 64,
} as const
export const NUMBERS = TYPE.integer | TYPE.fraction
export const ALL_TYPES = 127

export interface Bound {
  readonly limit: Decimal
  readonly isExclusive: boolean
}

/** What one keyword demands, or several that depend on each other. */
export type Demand =
  | { readonly kind: 'type'; readonly types: number }
  /** The allowed values are stored by their `valueKey`. */
  | { readonly kind: 'enum'; readonly values: ReadonlyMap<string, ExactJson> }
  /** A bound applies to a number, or to the size of a string, an array or an object. */
  | ({ readonly kind: 'bound'; readonly isUpper: boolean } & Bound)
  | { readonly kind: 'multipleOf'; readonly divisor: Decimal }
  | { readonly kind: 'pattern'; readonly pattern: string }
  | { readonly kind: 'uniqueItems' }
  | { readonly kind: 'items'; readonly first: readonly Schema[]; readonly rest: Schema | undefined }
  | {
      readonly kind: 'contains'
      readonly schema: Schema
      readonly least: number
      readonly most: number
      readonly evaluates: boolean
    }
  | {
      readonly kind: 'required'
      readonly names: readonly string[]
      readonly withDefault: ReadonlySet<string>
    }
  | {
      readonly kind: 'properties'
      readonly named: ReadonlyMap<string, Schema>
      readonly patterns: ReadonlyMap<string, Schema>
      readonly additional: Schema | undefined
    }
  | { readonly kind: 'propertyNames'; readonly schema: Schema }
  | { readonly kind: 'dependency'; readonly name: string; readonly schema: Schema }
  /** A `$ref` is an `allOf` of one schema. */
  | { readonly kind: 'allOf'; readonly schemas: readonly Schema[] }
  | { readonly kind: 'anyOf'; readonly schemas: readonly Schema[] }
  | { readonly kind: 'oneOf'; readonly schemas: readonly Schema[] }
  /** A value must fit none of the schemas, apart from the one at the index `except`. */
  | { readonly kind: 'not'; readonly schemas: readonly Schema[]; readonly except?: number }
  | {
      readonly kind: 'if'
      readonly condition: Schema
      readonly met: Schema
      readonly unmet: Schema
    }
  | { readonly kind: 'unevaluated'; readonly schema: Schema; readonly owner: Schema }
  /** A keyword that cannot be interpreted. Two of them are equal if their `text` is. */
  | { readonly kind: 'unknown'; readonly text: string; readonly why: string }

export type Constraint = Demand & {
  /** The `TYPE` flags of the values that the constraint applies to. All other values meet it. */
  readonly about: number
  /** The JSON pointer of the constraint's schema, and its keyword, for messages. */
  readonly at: string
  readonly keyword: string
}

export type Of<Kind extends Constraint['kind']> = Extract<Constraint, { readonly kind: Kind }>

export const ANYTHING: Schema = { constraints: [] }

/** Builds a constraint that follows from others, and stands in no document. */
export function deriveConstraint<Given extends Demand>(demand: Given, about: number = ALL_TYPES) {
  return { ...demand, about, at: '#', keyword: demand.kind }
}

export function typeOf(value: ExactJson): number {
  if (value === null) return TYPE.null
  if (typeof value === 'boolean') return TYPE.boolean
  if (typeof value === 'string') return TYPE.string
  if (value instanceof JsonNumber)
    return isInteger(decimalOf(value.text)) ? TYPE.integer : TYPE.fraction
  return isList(value) ? TYPE.array : TYPE.object
}

export function typeNames(types: number): string {
  if (types === ALL_TYPES) return 'any type'
  const shown = types & TYPE.fraction ? types & ~TYPE.integer : types
  const names = Object.entries(TYPE).filter(([, type]) => shown & type)
  return names.map(([name]) => (name === 'fraction' ? 'number' : name)).join(' or ') || 'nothing'
}

/** Returns a key that is equal for values that JSON Schema takes as equal, such as 1 and 1.0. */
export function valueKey(value: ExactJson): string {
  if (value instanceof JsonNumber) return decimalText(decimalOf(value.text))
  if (isList(value)) return `[${value.map(valueKey).join()}]`
  if (!isExactObject(value)) return JSON.stringify(value)
  const members = Object.entries(value).map(
    ([key, each]) => `${JSON.stringify(key)}:${valueKey(each)}`,
  )
  return `{${members.sort().join()}}`
}

export function schemasIn(constraint: Constraint): readonly Schema[] {
  switch (constraint.kind) {
    case 'items':
      return [...constraint.first, constraint.rest ?? ANYTHING]
    case 'properties':
      return [
        ...constraint.named.values(),
        ...constraint.patterns.values(),
        constraint.additional ?? ANYTHING,
      ]
    case 'if':
      return [constraint.condition, constraint.met, constraint.unmet]
    case 'unevaluated':
      return [constraint.schema, constraint.owner]
    default:
      return 'schemas' in constraint
        ? constraint.schemas
        : 'schema' in constraint
          ? [constraint.schema]
          : []
  }
}

/** The constraints with those of `allOf` and `$ref` in their place, each once. */
export function flattenConstraints(
  constraints: readonly Constraint[],
  steps: Steps,
): readonly Constraint[] {
  const all = new Set(constraints)
  for (const each of all) {
    steps.take(1)
    if (each.kind !== 'allOf') continue
    for (const { constraints: inner } of each.schemas) {
      steps.take(1 + inner.length)
      for (const one of inner) all.add(one)
    }
  }
  return [...all].filter(({ kind }) => kind !== 'allOf')
}

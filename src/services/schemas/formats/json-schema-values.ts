import type { ExactJson } from '../../../base/json/exact-json.ts'
import { compareDecimals, decimalOf, isInteger, magnitude, scaleDecimal, ZERO } from './decimal.ts'
import { Alternatives, type Discriminator, listedValues } from './json-schema-alternatives.ts'
import {
  ALL_TYPES,
  type Bound,
  type Constraint,
  deriveConstraint,
  flattenConstraints,
  NUMBERS,
  type Of,
  type Schema,
  TYPE,
  typeOf,
} from './json-schema-constraints.ts'
import { Equality } from './json-schema-equality.ts'
import { Patterns } from './json-schema-patterns.ts'
import type { Steps } from './json-schema-steps.ts'
import { asAdditional } from './json-schema-unevaluated.ts'
import { Validator } from './json-schema-validation.ts'

/** The steps that are charged for creating a `Values`, besides one for each constraint. */
const STEPS_PER_SET = 20
/** Bounds with more digits are not rounded to integers. */
const MAX_ROUNDED_DIGITS = 40
const SIZED = [NUMBERS, TYPE.string, TYPE.array, TYPE.object]

/** Interns the `Values` of one comparison, so that results about them can be cached. */
export class ValueSets {
  readonly steps: Steps
  readonly patterns = new Patterns()
  readonly alternatives = new Alternatives()
  readonly validator: Validator
  readonly equality: Equality
  readonly #ids = new Map<Constraint, number>()
  readonly #sets = new Map<string, Values>()
  readonly #ofSchemas = new Map<Schema, Values>()
  readonly #derived = new Map<string, Constraint>()

  constructor(steps: Steps) {
    this.steps = steps
    this.validator = new Validator(this.patterns, this.alternatives, steps)
    this.equality = new Equality(steps)
  }

  of(schemas: readonly Schema[]): Values {
    const make = () =>
      this.meeting(
        schemas.flatMap(({ constraints }) => constraints),
        [],
      )
    const [only, second] = schemas
    return only && !second ? this.#ofSchemas.getOrInsertComputed(only, make) : make()
  }

  /**
   * Returns the values that meet the constraints. `settled` are the choices already split into
   * cases.
   */
  meeting(constraints: readonly Constraint[], settled: readonly Constraint[]): Values {
    const all = flattenConstraints(constraints, this.steps)
    const key = [all, settled]
      .map((list) =>
        list
          .map((each) => this.idOf(each))
          .sort()
          .join(),
      )
      .join(' ')
    return this.#sets.getOrInsertComputed(key, () => {
      this.steps.take(STEPS_PER_SET + all.length)
      return new Values(this, all, settled)
    })
  }

  idOf(constraint: Constraint): number {
    return this.#ids.getOrInsertComputed(constraint, () => this.#ids.size)
  }

  typed(types: number): Constraint {
    return this.#derived.getOrInsertComputed(`type ${types}`, () =>
      deriveConstraint({ kind: 'type', types }),
    )
  }

  having(name: string): Constraint {
    return this.#derived.getOrInsertComputed(`required ${name}`, () =>
      deriveConstraint({ kind: 'required', names: [name], withDefault: new Set() }, TYPE.object),
    )
  }

  /** Returns a constraint that excludes all `schemas` of `source`, but the one at `except`. */
  noneOf(source: Constraint, schemas: readonly Schema[], except = -1): Constraint {
    return this.#derived.getOrInsertComputed(`not ${this.idOf(source)} ${except}`, () =>
      deriveConstraint({ kind: 'not', schemas, except }),
    )
  }
}

/**
 * The values that meet some constraints. What its methods report holds for all of these values, but
 * may be incomplete.
 */
export class Values {
  readonly constraints: readonly Constraint[]
  readonly required: ReadonlySet<string>
  /** All values of this set, if they can be listed. */
  readonly listed: readonly ExactJson[] | undefined
  readonly types: number
  readonly #sets: ValueSets
  readonly #settled: readonly Constraint[]
  readonly #byKind = new Map<string, Constraint[]>()
  #bySignature: Map<number, Constraint[]> | undefined
  #byDiscriminator: ReturnType<typeof listedValues> | undefined

  constructor(sets: ValueSets, constraints: readonly Constraint[], settled: readonly Constraint[]) {
    this.#sets = sets
    this.constraints = constraints
    this.#settled = settled
    for (const each of constraints) {
      const known =
        each.kind === 'unevaluated' ? asAdditional(each, 'laxer', sets.steps) : undefined
      for (const one of known ? [each, known] : [each])
        this.#byKind.getOrInsertComputed(one.kind, () => []).push(one)
    }
    this.required = new Set(this.all('required').flatMap(({ names }) => names))
    sets.steps.take(this.required.size)
    let types = this.all('type').reduce((left, each) => left & each.types, ALL_TYPES)
    if (this.all('multipleOf').some(({ divisor }) => isInteger(divisor))) types &= ~TYPE.fraction
    this.types = types
    for (const each of SIZED) if (types & each && this.#hasNoRoom(each)) types &= ~each
    this.listed = this.#list(types)
    this.types = this.listed?.reduce<number>((all, each) => all | typeOf(each), 0) ?? types
  }

  all<Kind extends Constraint['kind']>(kind: Kind): readonly Of<Kind>[] {
    const all = this.#byKind.get(kind) ?? []
    this.#sets.steps.take(all.length)
    return all.filter((each): each is Of<Kind> => each.kind === kind)
  }

  /** Reports whether this set has a constraint that equals the given one. */
  has(constraint: Constraint): boolean {
    const { equality } = this.#sets
    if (this.#bySignature === undefined) {
      this.#bySignature = new Map()
      for (const each of this.constraints)
        this.#bySignature.getOrInsertComputed(equality.signatureOf(each), () => []).push(each)
    }
    const alike = this.#bySignature.get(equality.signatureOf(constraint)) ?? []
    return alike.some((each) => equality.areEqual(each, constraint))
  }

  and(more: readonly Constraint[], settled?: Constraint): Values {
    return this.#sets.meeting(
      [...this.constraints, ...more],
      settled ? [...this.#settled, settled] : this.#settled,
    )
  }

  without(kind: Constraint['kind']): Values {
    return this.#sets.meeting(
      this.constraints.filter((each) => each.kind !== kind),
      this.#settled,
    )
  }

  /** Returns the next `anyOf`, `oneOf` or `if` that has not been split into cases yet. */
  nextChoice(): Of<'anyOf' | 'oneOf' | 'if'> | undefined {
    const settled = new Set(this.#settled)
    return [...this.all('anyOf'), ...this.all('oneOf'), ...this.all('if')].find(
      (each) => !settled.has(each),
    )
  }

  /** Splits this set into one set for each alternative of `next`. */
  *cases(next: Of<'anyOf' | 'oneOf' | 'if'>): Generator<Values> {
    const sets = this.#sets
    if (next.kind === 'if') {
      yield this.and([...next.condition.constraints, ...next.met.constraints], next)
      yield this.and([sets.noneOf(next, [next.condition]), ...next.unmet.constraints], next)
      return
    }
    for (const [index, { constraints }] of next.schemas.entries()) {
      const others = next.kind === 'oneOf' ? [sets.noneOf(next, next.schemas, index)] : []
      yield this.and([...constraints, ...others], next)
    }
  }

  /** The schemas that certainly apply to a property. */
  schemasOf(name: string): readonly Schema[] {
    return this.all('properties').flatMap((each) => {
      const { certain, possible } = schemasForProperty(each, name, this.#sets)
      const isAdditional = certain.length === 0 && possible.length === 0
      return isAdditional && each.additional ? [each.additional] : certain
    })
  }

  schemasAt(index: number): readonly Schema[] {
    return this.all('items').flatMap(({ first, rest }) => first[index] ?? rest ?? [])
  }

  /** The tightest bound on the numbers, or on the sizes of the values of another type. */
  bound(about: number, isUpper: boolean): Bound | undefined {
    const stated = this.all('bound').filter(
      (each) => each.about === about && each.isUpper === isUpper,
    )
    const sizes = this.#impliedSizes(about, isUpper).map((size) => ({
      limit: decimalOf(size),
      isExclusive: false,
    }))
    const isWhole = about === NUMBERS && !(this.types & TYPE.fraction)
    let tightest: Bound | undefined =
      about === NUMBERS || isUpper ? undefined : { limit: ZERO, isExclusive: false }
    for (const each of [...stated, ...sizes]) {
      const bound = isWhole ? rounded(each, isUpper) : each
      if (tightest === undefined || isWithin(bound, tightest, isUpper)) tightest = bound
    }
    return tightest
  }

  /** A quick test that two sets are disjoint: they differ in type, or in a discriminator. */
  #isPlainlyApartFrom(other: Values): boolean {
    const { steps } = this.#sets
    steps.take(1)
    const types = this.types & other.types
    if (types !== TYPE.object) return types === 0
    for (const [name, own] of this.#listedValues()) {
      const theirs = other.#listedValues().get(name)
      steps.take(theirs ? own.size : 1)
      const isThere = name === null || this.required.has(name) || other.required.has(name)
      if (theirs && isThere && ![...own.keys()].some((key) => theirs.has(key))) return true
    }
    return false
  }

  /** Returns the alternatives that some values of this set may fit, with their indexes. */
  near(schemas: readonly Schema[]): readonly (readonly [index: number, schema: Schema])[] {
    const { alternatives, steps } = this.#sets
    const keysOf = (name: Discriminator) => {
      const isThere = name === null || (this.types === TYPE.object && this.required.has(name))
      return isThere ? this.#listedValues().get(name)?.keys() : undefined
    }
    return alternatives
      .candidates(schemas, keysOf, steps)
      .filter(([, each]) => !this.#isPlainlyApartFrom(this.#sets.of([each])))
  }

  #listedValues(): ReturnType<typeof listedValues> {
    this.#byDiscriminator ??= listedValues(this.constraints, this.#sets.steps)
    return this.#byDiscriminator
  }

  #impliedSizes(about: number, isUpper: boolean): readonly number[] {
    if (about === TYPE.array) {
      if (!isUpper)
        return this.all('contains')
          .map(({ least }) => least)
          .filter(Number.isFinite)
      return this.all('items').flatMap(({ first, rest }) => (isFalse(rest) ? [first.length] : []))
    }
    if (about !== TYPE.object) return []
    if (!isUpper) return [this.required.size]
    return this.all('properties')
      .filter(isClosed)
      .map(({ named }) => named.size)
  }

  #hasNoRoom(about: number): boolean {
    const upper = this.bound(about, true)
    const lower = upper && this.bound(about, false)
    if (upper === undefined || lower === undefined) return false
    const order = compareDecimals(lower.limit, upper.limit)
    return order > 0 || (order === 0 && (lower.isExclusive || upper.isExclusive))
  }

  #list(types: number): readonly ExactJson[] | undefined {
    if (types === 0) return []
    const [first] = this.all('enum')
    if (first === undefined && types & ~(TYPE.null | TYPE.boolean)) return undefined
    const candidates = first ? [...first.values.values()] : [null, true, false]
    this.#sets.steps.take(candidates.length)
    const others = this.constraints.filter((each) => each !== first && each.kind !== 'type')
    return candidates.filter(
      (value) =>
        typeOf(value) & types &&
        others.every((each) => this.#sets.validator.meets(each, value) !== false),
    )
  }
}

/**
 * Returns the schemas that apply to a property by its name or by a pattern. Those in `possible`
 * have patterns that RE2 cannot run.
 */
export function schemasForProperty(
  { named, patterns }: Of<'properties'>,
  name: string,
  sets: ValueSets,
) {
  const own = named.get(name)
  const certain = own ? [own] : []
  const possible: (readonly [pattern: string, schema: Schema])[] = []
  for (const [pattern, schema] of patterns) {
    const isMatch = sets.patterns.matches(pattern, name, sets.steps)
    if (isMatch) certain.push(schema)
    else if (isMatch === undefined) possible.push([pattern, schema])
  }
  return { certain, possible }
}

export function isWithin(inner: Bound, outer: Bound, isUpper: boolean): boolean {
  const order = compareDecimals(inner.limit, outer.limit)
  return order === 0 ? inner.isExclusive || !outer.isExclusive : order < 0 === isUpper
}

export function isFalse(schema: Schema | undefined): boolean {
  const [first] = schema?.constraints ?? []
  return first?.kind === 'type' && first.types === 0
}

/** Whether an object can have only the properties that are named. */
export function isClosed({ patterns, additional }: Of<'properties'>): boolean {
  return patterns.size === 0 && isFalse(additional)
}

/** Tightens a bound to the last integer within it. */
function rounded(bound: Bound, isUpper: boolean): Bound {
  const { limit, isExclusive } = bound
  if (Math.abs(magnitude(limit)) > MAX_ROUNDED_DIGITS) return bound
  const isOutside = isInteger(limit) ? isExclusive : limit.digits < 0n === isUpper
  const inwards = isUpper ? -1n : 1n
  return {
    limit: decimalOf(scaleDecimal(limit, 0) + (isOutside ? inwards : 0n)),
    isExclusive: false,
  }
}

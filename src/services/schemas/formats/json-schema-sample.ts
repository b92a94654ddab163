import { type ExactJson, exactText, isExactObject, isList } from '../../../base/json/exact-json.ts'
import { Alternatives } from './json-schema-alternatives.ts'
import {
  ALL_TYPES,
  type Constraint,
  deriveConstraint,
  type Schema,
  TYPE,
} from './json-schema-constraints.ts'
import { Patterns } from './json-schema-patterns.ts'
import { numbers, sizesOf, strings, textMatching } from './json-schema-sample-scalars.ts'
import { Undecidable, Validator } from './json-schema-validation.ts'
import {
  type Attempt,
  MAX_SAMPLE_DEPTH,
  NoSample,
  requireSampleLength,
  SAMPLES,
  sampleWithinLimits,
} from './sample.ts'

/** The order in which types are tried. */
const TYPES = [
  TYPE.string,
  TYPE.object,
  TYPE.array,
  TYPE.fraction,
  TYPE.integer,
  TYPE.boolean,
  TYPE.null,
]
/** How many values of a member are tried if the object or array with its first is refused. */
const OTHER_VALUES = 8
const STRING: Schema = { constraints: [deriveConstraint({ kind: 'type', types: TYPE.string })] }

/** The constraints of each object and array around a value. */
type Path = readonly (readonly Constraint[])[]

/** Returns the JSON of a value that the schema accepts. Throws `NoSample`. */
export function jsonSchemaSample(schema: Schema): string {
  const patterns = new Patterns()
  return sampleWithinLimits((attempt) => {
    const search = new Search(attempt, patterns)
    const [value] = search.values([schema], [])
    if (value === undefined && search.obstacle !== undefined) throw new NoSample(search.obstacle)
    return value
  })
}

/**
 * Builds candidates from the constraints, and keeps those that the validator accepts. So it may
 * miss a value that exists, as for some uses of `not`, but it never yields an invalid one.
 */
class Search {
  /** Why a part of the schema could not be evaluated. */
  obstacle: string | undefined
  readonly #attempt: Attempt
  readonly #patterns: Patterns
  readonly #validator: Validator

  constructor(attempt: Attempt, patterns: Patterns) {
    this.#attempt = attempt
    this.#patterns = patterns
    this.#validator = new Validator(patterns, new Alternatives(), attempt.steps)
  }

  /** Yields different values that fit all of the schemas. */
  *values(schemas: readonly Schema[], outer: Path): Generator<ExactJson> {
    const seen = new Set<string>()
    for (const chosen of this.#choices(schemas, new Set())) {
      for (const value of this.#candidates(chosen, outer)) {
        const text = exactText(value)
        this.#attempt.steps.take(1 + text.length / 10)
        if (seen.has(text)) continue
        seen.add(text)
        const fits = () => schemas.every((each) => !this.#validator.violation(each, value))
        if (this.#ifDecidable(fits)) yield value
      }
    }
  }

  /** Yields the schemas with all that they refer to, once for each choice among alternatives. */
  *#choices(schemas: readonly Schema[], decided: ReadonlySet<Constraint>): Generator<Schema[]> {
    const all = new Set(schemas)
    let open: Constraint | undefined
    for (const { constraints } of all) {
      this.#attempt.steps.take(1 + constraints.length)
      for (const each of constraints) {
        if (each.kind === 'allOf') for (const inner of each.schemas) all.add(inner)
        else if (!decided.has(each) && branchesOf(each) !== undefined) open ??= each
      }
    }
    if (open === undefined) return yield [...all]
    this.#attempt.steps.take(decided.size)
    const next = new Set([...decided, open])
    for (const branch of branchesOf(open) ?? []) yield* this.#choices([...all, ...branch], next)
  }

  *#candidates(schemas: readonly Schema[], outer: Path): Generator<ExactJson> {
    const constraints = schemas.flatMap((each) => each.constraints)
    const annotations = (keyword: string) => schemas.map(({ json }) => json?.[keyword] ?? null)
    yield* annotations('examples').flatMap((each) => (isList(each) ? each : []))
    // A default that is null or empty shows nothing of the schema.
    yield* annotations('default').filter((each) => !/^(null|\[\]|\{\})$/.test(exactText(each)))
    const listed = constraints.find((each) => each.kind === 'enum')
    if (listed !== undefined) return yield* listed.values.values()
    const own = constraints.filter(({ about }) => about !== ALL_TYPES)
    const isRepeat = outer.some(
      (other) => other.length === own.length && own.every((each) => other.includes(each)),
    )
    // No object or array is put inside one with the same constraints, which ends recursion.
    const mayNest = outer.length < MAX_SAMPLE_DEPTH && !isRepeat
    for (const type of typesOf(constraints)) {
      if (type === TYPE.null) yield null
      else if (type === TYPE.boolean) yield* [true, false]
      else if (type === TYPE.string) {
        const formats = [...annotations('format'), ...annotations('contentEncoding')]
        yield* strings(own, formats, this.#patterns, this.#attempt.steps)
      } else if (type === TYPE.integer || type === TYPE.fraction) yield* numbers(own, type)
      else if (mayNest && type === TYPE.array) yield* this.#arrays(own, [...outer, own])
      else if (mayNest) yield* this.#objects(schemas, own, [...outer, own])
    }
  }

  *#arrays(constraints: readonly Constraint[], path: Path): Generator<ExactJson> {
    const [least, most] = sizesOf(constraints, TYPE.array)
    const tuples = constraints.filter((each) => each.kind === 'items')
    const contained = constraints.flatMap((each) => {
      if (each.kind !== 'contains') return []
      requireSampleLength(each.least)
      return Array.from({ length: each.least }, () => each.schema)
    })
    const schemasAt = (index: number) => {
      const own = tuples.flatMap(({ first, rest }) => first[index] ?? rest ?? [])
      const extra = contained.slice(index, index + 1)
      return [...(own.length > 0 ? own : unevaluatedOf(constraints, TYPE.array)), ...extra]
    }
    const needed = Math.max(least, contained.length)
    const full = tuples.reduce((all, { first }) => Math.max(all, first.length), 1)
    const wanted = path.length > this.#attempt.fullDepth ? needed : Math.max(needed, full)
    const isUnique = constraints.some(({ kind }) => kind === 'uniqueItems')
    const items: ExactJson[] = []
    const texts = new Set<string>()
    while (items.length < Math.min(wanted, most)) {
      const before = items.length
      for (const item of this.values(schemasAt(before), path)) {
        if (isUnique && texts.has(exactText(item))) continue
        texts.add(exactText(item))
        items.push(item)
        break
      }
      if (items.length === before) break
    }
    if (items.length < needed) return
    yield items
    yield items.slice(0, needed)
    if (items.length === 0) return
    for (const other of firstOf(this.values(schemasAt(0), path))) yield items.with(0, other)
  }

  *#objects(
    schemas: readonly Schema[],
    constraints: readonly Constraint[],
    path: Path,
  ): Generator<ExactJson> {
    const [least, most] = sizesOf(constraints, TYPE.object)
    const required = new Set(constraints.flatMap((each) => ('names' in each ? each.names : [])))
    // The names come from the text of the schema, since its constraints have them sorted.
    const declared = schemas.flatMap(({ json }) =>
      isExactObject(json?.['properties']) ? Object.keys(json['properties']) : [],
    )
    const named = [...new Set([...declared, ...required])]
    const valuesOf = (name: string) => this.values(this.#schemasOf(constraints, name), path)
    const found = new Map<string, ExactJson[]>()
    const membersOf = (names: Iterable<string>) =>
      [...names].flatMap((name) =>
        found
          .getOrInsertComputed(name, () => [...firstOf(valuesOf(name), 1)])
          .map((value) => [name, value] as const),
      )
    if ([...required].some((name) => membersOf([name]).length === 0)) return
    const objectWith = (optional: Iterable<string>, size: number) => {
      const names = new Set(required)
      for (const name of optional) {
        if (names.size >= Math.min(size, most)) break
        if (membersOf([name]).length > 0) names.add(name)
      }
      const ordered = new Set([...named.filter((name) => names.has(name)), ...names])
      return Object.fromEntries(membersOf(ordered))
    }
    const anyNames = () => this.#names(named, constraints, path)
    const isMap = named.length === 0 && constraints.some(({ kind }) => kind === 'properties')
    if (path.length <= this.#attempt.fullDepth) {
      if (named.length > 0) yield objectWith(named, Infinity)
      if (isMap) yield objectWith(anyNames(), Math.max(least, 1))
    }
    const smallest = objectWith(anyNames(), least)
    yield smallest
    for (const name of named.length > 0 ? named : [SAMPLES.key]) {
      for (const other of firstOf(valuesOf(name))) yield { ...smallest, [name]: other }
    }
  }

  /** Yields names for the properties of an object: those of the schema, and then invented ones. */
  *#names(named: readonly string[], constraints: readonly Constraint[], path: Path) {
    yield* named
    const rules = constraints.flatMap((each) => (each.kind === 'propertyNames' ? each.schema : []))
    for (const each of constraints) {
      for (const pattern of each.kind === 'properties' ? each.patterns.keys() : []) {
        yield textMatching(pattern, 1, this.#patterns, this.#attempt.steps)
      }
    }
    if (rules.length === 0) yield SAMPLES.key
    for (const name of this.values([STRING, ...rules], path)) yield String(name)
  }

  #schemasOf(constraints: readonly Constraint[], name: string): readonly Schema[] {
    const own = constraints.flatMap((each) =>
      each.kind === 'properties'
        ? (this.#ifDecidable(() => this.#validator.schemasOf(each, name)) ?? [])
        : [],
    )
    return own.length > 0 ? own : unevaluatedOf(constraints, TYPE.object)
  }

  #ifDecidable<Result>(decide: () => Result): Result | undefined {
    try {
      return decide()
    } catch (error) {
      if (!(error instanceof Undecidable)) throw error
      this.obstacle ??= error.message
      return undefined
    }
  }
}

/** Returns the ways to meet a constraint with a choice, each as the schemas that then apply. */
function branchesOf(constraint: Constraint): readonly (readonly Schema[])[] | undefined {
  switch (constraint.kind) {
    case 'anyOf':
    case 'oneOf':
      // Null comes last, since it shows nothing of the schema.
      return constraint.schemas
        .toSorted((one, other) => Number(isNull(one)) - Number(isNull(other)))
        .map((each) => [each])
    case 'if':
      // The unmet case comes first, since the conditions in a list mostly exclude each other.
      return [[constraint.unmet], [constraint.condition, constraint.met]]
    case 'dependency':
      return [[constraint.schema], []]
    default:
      return undefined
  }
}

function isNull({ constraints }: Schema): boolean {
  return constraints.some((each) => each.kind === 'type' && each.types === TYPE.null)
}

/** Returns the allowed types, beginning with those that the constraints say something about. */
function typesOf(constraints: readonly Constraint[]): readonly number[] {
  let [allowed, described] = [ALL_TYPES, 0]
  for (const each of constraints) {
    if (each.kind === 'type') allowed &= each.types
    else if (each.about !== ALL_TYPES) described |= each.about
  }
  return [described, ~described].flatMap((some) => TYPES.filter((type) => type & allowed & some))
}

function unevaluatedOf(constraints: readonly Constraint[], type: number): readonly Schema[] {
  return constraints.flatMap((each) =>
    each.kind === 'unevaluated' && each.about === type ? each.schema : [],
  )
}

function* firstOf(values: Iterable<ExactJson>, count = OTHER_VALUES): Generator<ExactJson> {
  let left = count
  for (const value of values) {
    yield value
    if (--left === 0) return
  }
}

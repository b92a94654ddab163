import { type ExactJson, excerpt } from '../../../base/json/exact-json.ts'
import { decimalOf, isMultiple, shortText } from './decimal.ts'
import {
  type Constraint,
  flattenConstraints,
  NUMBERS,
  type Of,
  type Schema,
  TYPE,
  typeNames,
} from './json-schema-constraints.ts'
import { pointer } from './json-schema-document.ts'
import { itemChecks, type MemberCheck, propertyChecks } from './json-schema-members.ts'
import { type Problems, Results } from './json-schema-results.ts'
import { Steps, TooComplex } from './json-schema-steps.ts'
import { asAdditional, conditionsOf } from './json-schema-unevaluated.ts'
import { isClosed, isFalse, isWithin, ValueSets, type Values } from './json-schema-values.ts'

/** A comparison that takes more steps is given up. */
const MAX_STEPS = 3_000_000
/** How deeply checks may nest. Each takes a dozen calls on the stack. */
const MAX_DEPTH = 250
/** The most problems kept for each subschema, since they are repeated wherever it is used. */
const MAX_PROBLEMS = 20
const MAX_PROBLEM_LENGTH = 1_000
const STEPS_PER_CHECK = 5
const SINGLE_TYPES = [TYPE.null, TYPE.boolean, TYPE.string, NUMBERS, TYPE.array, TYPE.object]

/**
 * Returns why a value that is valid for `writer` may be invalid for `reader`. It is empty only if
 * each constraint of the reader is proved from those of the writer. One exception is Confluent's:
 * a required property with a default may be missing, since its deserializer fills that in.
 */
export function problemsReading(reader: Schema, writer: Schema): Problems {
  const sets = new ValueSets(new Steps(MAX_STEPS, MAX_DEPTH))
  try {
    return new Comparison(sets).problems(reader, sets.of([writer])).map(shortened)
  } catch (error) {
    if (error instanceof TooComplex) return [`TOO_COMPLEX: the comparison ${error.message}`]
    throw error
  }
}

class Comparison {
  readonly #sets: ValueSets
  readonly #results = new Results<Values>()
  /** The constraint that no value meets. To prove it is to prove that there are no values. */
  readonly #nothing: Constraint
  /** Whether a default may replace a missing property. False while proving values excluded. */
  #fillsDefaults = true

  constructor(sets: ValueSets) {
    this.#sets = sets
    this.#nothing = sets.typed(0)
  }

  problems(reader: Schema, writer: Values): Problems {
    return collected(flattenConstraints(reader.constraints, this.#sets.steps), (each) =>
      this.#check(each, writer),
    )
  }

  #accepts(reader: Schema, writer: Values): boolean {
    return flattenConstraints(reader.constraints, this.#sets.steps).every(
      (each) => this.#check(each, writer).length === 0,
    )
  }

  #exactly<Result>(run: () => Result): Result {
    const before = this.#fillsDefaults
    this.#fillsDefaults = false
    const result = run()
    this.#fillsDefaults = before
    return result
  }

  #check(reader: Constraint, writer: Values): Problems {
    const { steps } = this.#sets
    steps.take(1)
    if (!(reader.about & writer.types) || writer.has(reader)) return []
    const question = this.#sets.idOf(reader) * 2 + Number(this.#fillsDefaults)
    return this.#results.of(
      writer,
      question,
      () => steps.deeper(() => this.#byCases(reader, writer)),
      () => [problem(reader, 'CHANGED', 'it contains itself without end')],
    )
  }

  #byCases(reader: Constraint, writer: Values): Problems {
    this.#sets.steps.take(STEPS_PER_CHECK)
    const choice = writer.nextChoice()
    if (choice === undefined) {
      const problems = this.#direct(reader, writer)
      return problems.length > 0 && reader !== this.#nothing && this.#isEmpty(writer)
        ? []
        : problems
    }
    // If both sides have alternatives, the writer is split into cases first, which is far cheaper.
    const needsCases = isChoice(reader) && isChoice(choice)
    if (!needsCases && this.#direct(reader, writer).length === 0) return []
    for (const each of writer.cases(choice)) {
      const found = this.#check(reader, each)
      if (found.length > 0) return found
    }
    return []
  }

  #direct(reader: Constraint, writer: Values): Problems {
    if (reader === this.#nothing) return this.#isContradiction(writer) ? [] : ['there are values']
    const lost = writer.listed?.filter((value) => !this.#sets.validator.meets(reader, value))
    if (lost?.length === 0) return []
    switch (reader.kind) {
      case 'items':
        return collected(itemChecks(reader, writer), (each) => this.#member(each))
      case 'properties':
        return collected(propertyChecks(reader, writer, this.#sets), (each) => this.#member(each))
      case 'unevaluated':
        return this.#unevaluated(reader, writer)
      case 'required': {
        this.#sets.steps.take(reader.names.length)
        const isGiven = (name: string) =>
          writer.required.has(name) || (this.#fillsDefaults && reader.withDefault.has(name))
        return collected(reader.names, (name) =>
          isGiven(name) ? [] : [`REQUIRED_ATTRIBUTE_ADDED at ${reader.at}/required: ${name}`],
        )
      }
      case 'dependency':
        return this.#dependency(reader, writer)
      case 'anyOf':
      case 'oneOf':
        return this.#alternatives(reader, writer)
      case 'if':
        return this.#conditional(reader, writer)
      case 'not':
        return reader.schemas.every(
          (each, index) => index === reader.except || this.#excludes(writer, each),
        )
          ? []
          : [problem(reader, 'TYPE_EXTENDED', 'it may exclude values of the other schema')]
      case 'contains':
        return this.#contains(reader, writer) ? [] : [problem(reader, 'CHANGED')]
      case 'propertyNames':
        return this.#hasNames(reader, writer) ? [] : [problem(reader, 'CHANGED')]
      default:
        return valueProblems(reader, writer, lost)
    }
  }

  #member({ reader, proofs, change }: MemberCheck): Problems {
    let problems: Problems = []
    for (const cases of proofs) {
      problems = this.#results.inMember(() =>
        collected(cases, (schemas) => this.problems(reader, this.#sets.of(schemas))),
      )
      if (problems.length === 0) return problems
    }
    if (change === undefined) return problems
    return isFalse(reader) ? [change] : [change, ...problems]
  }

  #unevaluated(reader: Of<'unevaluated'>, writer: Values): Problems {
    const { steps, equality } = this.#sets
    const wanted = asAdditional(reader, 'stricter', steps)
    if (wanted === undefined) return []
    // The writer's `unevaluated…` keywords count only if the reader has all the conditional
    // keywords, such as `if` and `anyOf`, that they depend on.
    const conditions = conditionsOf(reader, steps)
    const known = writer.all('unevaluated').flatMap((each) => {
      const isShared = conditionsOf(each, steps).every((one) =>
        conditions.some((other) => equality.areEqual(one, other)),
      )
      return (
        (isShared && each.about === reader.about && asAdditional(each, 'stricter', steps)) || []
      )
    })
    return this.#direct(wanted, writer.and(known))
  }

  #dependency(reader: Of<'dependency'>, writer: Values): Problems {
    const { name, schema, at, keyword } = reader
    const demanded = writer
      .all('dependency')
      .flatMap((each) => (each.name === name ? each.schema.constraints : []))
    const having = writer.and([this.#sets.typed(TYPE.object), this.#sets.having(name), ...demanded])
    const problems = this.problems(schema, having)
    return problems.length === 0
      ? []
      : [`DEPENDENCY_CHANGED at ${pointer(`${at}/${keyword}`, name)}`, ...problems]
  }

  #alternatives(reader: Of<'anyOf' | 'oneOf'>, writer: Values): Problems {
    const near = writer.near(reader.schemas)
    const taking = near.find(([, each]) => this.#accepts(each, writer))
    if (taking !== undefined) {
      const rival =
        reader.kind === 'oneOf' &&
        near.find((each) => each !== taking && !this.#excludes(writer, each[1]))
      if (!rival) return []
      return [
        `ONE_OF_OVERLAPS at ${reader.at}/oneOf: a value of alternative ${taking[0]} may also fit alternative ${rival[0]}, which makes it invalid; use anyOf, or a required property with a const in each`,
      ]
    }
    const types = SINGLE_TYPES.filter((type) => type & writer.types)
    if (types.length > 1) {
      return collected(types, (type) => this.#check(reader, writer.and([this.#sets.typed(type)])))
    }
    const [only, second] = near
    const causes = only && !second ? this.problems(only[1], writer) : []
    return [
      `SUM_TYPE_NARROWED at ${reader.at}/${reader.kind}: no alternative accepts all values of the type ${typeNames(writer.types)}`,
      ...causes,
    ]
  }

  #conditional(reader: Of<'if'>, writer: Values): Problems {
    const { condition, met, unmet } = reader
    const alike = writer
      .all('if')
      .filter((each) => this.#sets.equality.areEqual(each.condition, condition))
    const ifMet = writer.and(
      [condition, ...alike.map((each) => each.met)].flatMap((each) => each.constraints),
    )
    const ifUnmet = writer.and([
      this.#sets.noneOf(reader, [condition]),
      ...alike.flatMap((each) => each.unmet.constraints),
    ])
    const problems = [...this.problems(met, ifMet), ...this.problems(unmet, ifUnmet)]
    return problems.length === 0 ? [] : [problem(reader, 'CHANGED'), ...problems]
  }

  #contains({ schema, least, most }: Of<'contains'>, writer: Values): boolean {
    const includes = (outer: Schema, inner: Schema) =>
      this.#results.inMember(() =>
        this.#exactly(() => this.#accepts(outer, this.#sets.of([inner]))),
      )
    const all = writer.all('contains')
    const longest = writer.bound(TYPE.array, true)
    const isShort =
      most === Infinity ||
      (longest && isWithin(longest, { limit: decimalOf(most), isExclusive: false }, true))
    return (
      (least === 0 || all.some((each) => each.least >= least && includes(schema, each.schema))) &&
      (isShort || all.some((each) => each.most <= most && includes(each.schema, schema)))
    )
  }

  #hasNames({ schema }: Of<'propertyNames'>, writer: Values): boolean {
    const { validator } = this.#sets
    const isValid = (name: string) =>
      schema.constraints.every((each) => validator.meets(each, name))
    if (
      writer
        .all('properties')
        .some((each) => isClosed(each) && [...each.named.keys()].every(isValid))
    )
      return true
    const names = this.#sets.of(writer.all('propertyNames').map((each) => each.schema))
    return this.#results.inMember(() =>
      this.#accepts(schema, names.and([this.#sets.typed(TYPE.string)])),
    )
  }

  /** Whether none of the values is valid for the schema. */
  #excludes(values: Values, schema: Schema): boolean {
    const { equality } = this.#sets
    const isRuledOut = values
      .all('not')
      .some(({ schemas, except }) =>
        schemas.some((each, index) => index !== except && equality.areEqual(each, schema)),
      )
    return isRuledOut || this.#isEmpty(values.and(schema.constraints))
  }

  #isEmpty(values: Values): boolean {
    return this.#exactly(() => this.#check(this.#nothing, values).length === 0)
  }

  #isContradiction(values: Values): boolean {
    const sets = this.#sets
    const lacks = (name: string) =>
      this.#results.inMember(() => this.#isEmpty(sets.of(values.schemasOf(name))))
    if (values.types === TYPE.object && [...values.required].some(lacks)) return true
    const denials = values.all('not')
    if (denials.length === 0) return false
    // The `not` constraints are left out here, or proving each would try all the others again.
    const rest = values.without('not')
    const isMet = (each: Constraint) => values.has(each) || this.#check(each, rest).length === 0
    return denials.some(({ schemas, except }) =>
      values
        .near(schemas)
        .some(([index, schema]) => index !== except && sets.of([schema]).constraints.every(isMet)),
    )
  }
}

/** Compares a constraint that has no subschemas. `lost` are the writer's values that violate it. */
function valueProblems(
  reader: Constraint,
  writer: Values,
  lost: readonly ExactJson[] | undefined,
): Problems {
  switch (reader.kind) {
    case 'type':
      if (!(writer.types & ~reader.types)) return []
      if (reader.types === 0)
        return [`SCHEMA_REMOVED at ${reader.at}: no value is allowed any more`]
      return [
        problem(
          reader,
          'NARROWED',
          `${typeNames(reader.types)} instead of ${typeNames(writer.types)}`,
        ),
      ]
    case 'enum': {
      const what = lost
        ? `${excerpt(lost.slice(0, MAX_PROBLEMS))} is no longer allowed`
        : 'the other schema allows further values'
      return [`ENUM_ARRAY_NARROWED at ${reader.at}/${reader.keyword}: ${what}`]
    }
    case 'bound': {
      const given = writer.bound(reader.about, reader.isUpper)
      if (given && isWithin(given, reader, reader.isUpper)) return []
      const wasThere = writer.all('bound').some(({ keyword }) => keyword === reader.keyword)
      return [problem(reader, wasThere ? 'CHANGED' : 'ADDED', shortText(reader.limit))]
    }
    case 'multipleOf': {
      const stated = writer.all('multipleOf').map(({ divisor }) => divisor)
      const divisors = writer.types & TYPE.fraction ? stated : [...stated, decimalOf(1)]
      if (divisors.some((each) => isMultiple(each, reader.divisor))) return []
      return [problem(reader, stated.length > 0 ? 'CHANGED' : 'ADDED', shortText(reader.divisor))]
    }
    case 'uniqueItems': {
      const longest = writer.bound(TYPE.array, true)
      const isShort =
        longest && isWithin(longest, { limit: decimalOf(1), isExclusive: false }, true)
      return isShort ? [] : [problem(reader, 'ADDED')]
    }
    case 'unknown':
      return [
        `KEYWORD_NOT_COMPARABLE at ${reader.at}/${reader.keyword}: it must stay as it is, since ${reader.why}`,
      ]
    default:
      return [problem(reader, writer.all(reader.kind).length > 0 ? 'CHANGED' : 'ADDED')]
  }
}

function problem({ keyword, at }: Constraint, change: string, detail?: string): string {
  const name = keyword.replace(/[A-Z]/g, '_$&').toUpperCase()
  return `${name}_${change} at ${at}/${keyword}${detail === undefined ? '' : `: ${detail}`}`
}

function isChoice({ kind }: Constraint): boolean {
  return kind === 'anyOf' || kind === 'oneOf'
}

function shortened(problem: string): string {
  const half = MAX_PROBLEM_LENGTH / 2
  return problem.length > MAX_PROBLEM_LENGTH
    ? `${problem.slice(0, half)}…${problem.slice(-half)}`
    : problem
}

/** Collects the distinct problems of all items, up to `MAX_PROBLEMS`. */
function collected<Item>(items: Iterable<Item>, problemsOf: (item: Item) => Problems): Problems {
  let all: string[] = []
  for (const item of items) {
    const problems = problemsOf(item)
    if (problems.length > 0) all = [...new Set([...all, ...problems])]
    if (all.length >= MAX_PROBLEMS) return all.slice(0, MAX_PROBLEMS)
  }
  return all
}

import { compareDecimals, decimalOf } from './decimal.ts'
import { type Of, type Schema, TYPE } from './json-schema-constraints.ts'
import { pointer } from './json-schema-document.ts'
import { areDisjoint } from './json-schema-patterns.ts'
import { isFalse, schemasForProperty, type ValueSets, type Values } from './json-schema-values.ts'

/** A reader's schema for properties or items, and the writer's schemas that apply to them. */
export interface MemberCheck {
  readonly reader: Schema
  /**
   * Alternative proofs, of which one must hold. A proof is a list of cases, and holds if in each
   * case the writer's schemas are compatible with `reader`.
   */
  readonly proofs: readonly (readonly (readonly Schema[])[])[]
  /** Confluent's name for this change, which messages use if the check fails. */
  readonly change?: string | undefined
}

/** What must hold for the items of the writer's arrays to meet the reader's `items`. */
export function* itemChecks(reader: Of<'items'>, writer: Values): Generator<MemberCheck> {
  const most = writer.bound(TYPE.array, true)?.limit
  const count = writer
    .all('items')
    .reduce((longest, { first }) => Math.max(longest, first.length), reader.first.length)
  // The last index stands for all further ones.
  for (let index = 0; index <= count; index++) {
    if (most !== undefined && compareDecimals(decimalOf(index), most) >= 0) return
    const schema = reader.first[index] ?? reader.rest
    if (schema !== undefined) yield { reader: schema, proofs: [[writer.schemasAt(index)]] }
  }
}

/** Yields what must hold for the writer's objects to meet the reader's keywords for properties. */
export function* propertyChecks(
  reader: Of<'properties'>,
  writer: Values,
  sets: ValueSets,
): Generator<MemberCheck> {
  const shapes = writer.all('properties')
  const names = new Set([reader, ...shapes].flatMap(({ named }) => [...named.keys()]))
  sets.steps.take(names.size)
  for (const name of names) yield* namedChecks(reader, name, writer, sets)
  for (const [pattern, schema] of reader.patterns) {
    const cases = shapes.map(({ patterns, additional }) => {
      const same = patterns.get(pattern)
      if (same !== undefined) return [same]
      sets.steps.take(1 + patterns.size * (1 + pattern.length / 20))
      const overlapping = [...patterns].filter(([other]) => !areDisjoint(pattern, other))
      return [...overlapping.map(([, each]) => each), additional]
    })
    yield { reader: schema, proofs: proofsOf(cases, sets) }
  }
  if (reader.additional === undefined) return
  const cases = shapes.map(({ patterns, additional }) => {
    const left = [...patterns].filter(([pattern]) => !reader.patterns.has(pattern))
    return [...left.map(([, each]) => each), additional]
  })
  const change = isFalse(reader.additional)
    ? `ADDITIONAL_PROPERTIES_REMOVED at ${reader.at}/${reader.keyword}: the other schema allows further properties`
    : undefined
  yield { reader: reader.additional, proofs: proofsOf(cases, sets), change }
}

function* namedChecks(
  reader: Of<'properties'>,
  name: string,
  writer: Values,
  sets: ValueSets,
): Generator<MemberCheck> {
  const written = writer.schemasOf(name)
  const { certain, possible } = schemasForProperty(reader, name, sets)
  const place = pointer(`${reader.at}/properties`, name)
  const isAdded =
    written.length === 0 &&
    reader.named.has(name) &&
    !writer.all('properties').some(({ named }) => named.has(name))
  for (const schema of certain) {
    const change = isAdded
      ? `PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at ${place}: the other schema allows any value under this name`
      : undefined
    yield { reader: schema, proofs: [[written]], change }
  }
  for (const [pattern, schema] of possible) {
    const ifMatching = writer
      .all('properties')
      .flatMap(({ patterns }) => patterns.get(pattern) ?? [])
    yield { reader: schema, proofs: [[[...written, ...ifMatching]]] }
  }
  if (certain.length > 0 || reader.additional === undefined) return
  const change = isFalse(reader.additional)
    ? `PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL at ${place}: the other schema allows it`
    : undefined
  yield { reader: reader.additional, proofs: [[written]], change }
}

/**
 * Builds the proofs of a `MemberCheck`. `cases` has, for each constraint of the writer, the schemas
 * of which one applies. An undefined schema allows anything.
 */
function proofsOf(
  cases: readonly (readonly (Schema | undefined)[])[],
  sets: ValueSets,
): MemberCheck['proofs'] {
  const certain = cases.flatMap(([only, ...others]) => (only && others.length === 0 ? [only] : []))
  const choices = cases.filter((each) => each.length > 1)
  if (choices.length === 0) return [[certain]]
  return choices.map((each) => {
    sets.steps.take(each.length * (1 + certain.length))
    return each.map((schema) => (schema ? [...certain, schema] : certain))
  })
}

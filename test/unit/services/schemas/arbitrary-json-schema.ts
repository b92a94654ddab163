import * as fc from 'fast-check'
import { isObject, type Json, type JsonObject } from '../../../../src/base/json/json.ts'
import { withOneChange } from './arbitrary-change.ts'

/** Few names and numbers, so that schemas and values often meet. */
const name = fc.constantFrom('a', 'b', 'ab')
const count = fc.nat(2)
const number = fc.constantFrom(-1, -0.5, 0, 0.5, 1, 1.5, 2, 3, 4)
const pattern = fc.constantFrom('^a', 'b$', '^b', '^.$', '^ab?$')
const type = fc.constantFrom('null', 'boolean', 'string', 'integer', 'number', 'array', 'object')
const scalar = fc.oneof(number, fc.constantFrom<Json>(null, true, false, '', 'a', 'b', 'ab', 'cab'))
const byName = <Value>(value: fc.Arbitrary<Value>, key: fc.Arbitrary<string> = name) =>
  fc.dictionary(key, value, { maxKeys: 3, noNullPrototype: true })

function containing(inner: fc.Arbitrary<Json>): fc.Arbitrary<Json> {
  const key = fc.constantFrom('a', 'b', 'ab', 'c')
  return fc.oneof(scalar, fc.array(inner, { maxLength: 3 }), byName(inner, key), byName(inner, key))
}

export const jsonValue = fc.oneof(containing(scalar), containing(containing(scalar)))

function keywordsOf(
  draft: 7 | 2020,
  inner: fc.Arbitrary<Json> | undefined,
  member: fc.Arbitrary<Json> | undefined,
) {
  const some = (each: fc.Arbitrary<Json>) => fc.array(each, { minLength: 1, maxLength: 3 })
  const names = fc.uniqueArray(name, { maxLength: 2 })
  const isNew = draft === 2020
  const simple = [
    { type },
    { type },
    { type: fc.uniqueArray(type, { minLength: 1, maxLength: 3 }) },
    { enum: fc.uniqueArray(scalar, { minLength: 1, maxLength: 4 }) },
    { const: jsonValue },
    ...['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'].map((key) => ({
      [key]: number,
    })),
    ...['Length', 'Items', 'Properties'].flatMap((size) => [
      { [`min${size}`]: count },
      { [`max${size}`]: count },
    ]),
    { multipleOf: fc.constantFrom(0.5, 1, 1.5, 2, 4) },
    { pattern },
    { uniqueItems: fc.boolean() },
    { required: names },
    { [isNew ? 'dependentRequired' : 'dependencies']: byName(names) },
  ]
  if (inner === undefined || member === undefined)
    return simple.map((each) => fc.record<JsonObject>(each))
  const object = { type: fc.constant('object'), properties: byName(member), required: names }
  const nested = [
    object,
    { ...object, additionalProperties: fc.constant(false) },
    { properties: byName(member) },
    { patternProperties: byName(member, pattern) },
    { additionalProperties: member },
    { propertyNames: member },
    { items: member },
    isNew
      ? { prefixItems: some(member), items: member }
      : { items: some(member), additionalItems: member },
    { contains: member },
    { [isNew ? 'dependentSchemas' : 'dependencies']: byName(inner) },
    ...['allOf', 'anyOf', 'oneOf', 'anyOf', 'oneOf'].map((key) => ({ [key]: some(inner) })),
    { not: inner },
    Object.fromEntries(['if', 'then', 'else'].map((key) => [key, inner])),
    ...(isNew
      ? [
          { contains: member, minContains: count, maxContains: count },
          { unevaluatedProperties: member },
          { unevaluatedItems: member },
          { prefixItems: some(member) },
        ]
      : []),
  ]
  return [...simple, ...nested, ...nested].map((each) => fc.record<JsonObject>(each))
}

/** A schema leads back to the root only from a property or an item, so that validation ends. */
function schemaOf(
  draft: 7 | 2020,
  depth: number,
  references: readonly string[],
): fc.Arbitrary<Json> {
  const inner = depth === 0 ? undefined : schemaOf(draft, depth - 1, references)
  const member =
    inner &&
    fc.oneof({ arbitrary: inner, weight: 6 }, { arbitrary: fc.constant({ $ref: '#' }), weight: 1 })
  const own = fc
    .array(fc.oneof(...keywordsOf(draft, inner, member)), { minLength: 1, maxLength: 3 })
    .map((parts): JsonObject => Object.assign({}, ...parts))
  // Ajv obeys keywords beside a reference in draft 7 too, against the specification.
  const referring = references.map(($ref) =>
    draft === 7 ? fc.constant({ $ref }) : own.map((each) => ({ ...each, $ref })),
  )
  return fc.oneof(
    { arbitrary: own, weight: 7 },
    ...[fc.boolean(), ...referring].map((arbitrary) => ({ arbitrary, weight: 1 })),
  )
}

/** A schema, and the same with one part removed, replaced or extended. The second may be invalid. */
export function schemaPair(draft: 7 | 2020): fc.Arbitrary<readonly [Json, Json]> {
  const $schema =
    draft === 7
      ? 'http://json-schema.org/draft-07/schema#'
      : 'https://json-schema.org/draft/2020-12/schema'
  const references = ['#/definitions/d']
  const small = schemaOf(draft, 1, [])
  const whole = fc.record({ root: schemaOf(draft, 2, references), d: small })
  const how = fc.constantFrom('remove', 'remove', 'replace', 'extend', 'extend')
  return fc
    .tuple(whole, fc.noBias(fc.nat()), how, small, count)
    .map(([parts, index, change, other, figure]) => {
      const next = withOneChange(parts, index, (old) => {
        if (change === 'remove') return undefined
        if (typeof old === 'number') return figure
        if (change === 'extend' && Array.isArray(old)) return [...old, other]
        return change === 'extend' && isObject(old) && isObject(other) && !old['$ref']
          ? { ...old, ...other }
          : other
      })
      const documentOf = (json: Json | undefined): Json => {
        const { root = true, d = true } = isObject(json) ? json : {}
        const top = isObject(root) && !root['$ref'] ? root : { allOf: [root] }
        return { $schema, ...top, definitions: { d } }
      }
      return [documentOf(parts), documentOf(next)]
    })
}

import * as fc from 'fast-check'
import type { Json, JsonObject } from '../../../../src/base/json/json.ts'
import { withOneChange } from './arbitrary-change.ts'

/** Few names, so that they are often repeated, and used before or without a definition. */
const typeName = rarely(fc.constantFrom('A', 'B', 'C', 'D', 'n.A', 'n.E'), '1A', 'a-b.C', 'é')
const fieldName = rarely(fc.constantFrom('a', 'b', 'c', 'd'), 'a-b', '')
const symbol = rarely(fc.constantFrom('X', 'Y', 'Z'), 'x y')
const DEFAULTS: Readonly<Record<string, readonly Json[]>> = {
  null: [null],
  boolean: [true],
  int: [0, -2_147_483_648],
  long: [2_147_483_648],
  float: [1.5, 1, '2.5', 'NaN'],
  double: [0.5, '-Infinity', '3'],
  bytes: ['\0', '\x001ÿ'],
  string: ['', 'X'],
}
const primitive = fc.constantFrom(...Object.keys(DEFAULTS))
const anyDefault = fc.constantFrom<Json>(...Object.values(DEFAULTS).flat(), [], [1], {}, { a: 1 })

function rarely<Value>(usual: fc.Arbitrary<Value>, ...odd: Value[]): fc.Arbitrary<Value> {
  return fc.oneof(
    { arbitrary: usual, weight: 60 },
    { arbitrary: fc.constantFrom(...odd), weight: 1 },
  )
}

function object(
  required: Record<string, fc.Arbitrary<Json>>,
  optional: Record<string, fc.Arbitrary<Json>>,
): fc.Arbitrary<JsonObject> {
  return fc
    .tuple(
      fc.record(required),
      fc.record(optional),
      fc.subarray(Object.keys(optional), { maxLength: 1 }),
    )
    .map(([always, others, keys]) => ({
      ...always,
      ...Object.fromEntries(keys.map((key) => [key, others[key] ?? null])),
    }))
}

function named(
  type: string,
  content: Record<string, fc.Arbitrary<Json>>,
  more = {},
): fc.Arbitrary<Json> {
  const optional = {
    namespace: fc.constantFrom('n', 'm', ''),
    aliases: fc.uniqueArray(typeName, { maxLength: 2, selector: (name) => name.at(-1) }),
    doc: fc.constant('a'),
    ...more,
  }
  return object({ type: fc.constant(type), name: typeName, ...content }, optional)
}

function typeOf(depth: number): fc.Arbitrary<Json> {
  const leaves = [
    primitive,
    primitive,
    object({ type: primitive }, { tag: anyDefault }),
    named('enum', { symbols: fc.uniqueArray(symbol, { minLength: 1 }) }, { default: symbol }),
    named('fixed', { size: rarely(fc.constantFrom(1, 2), -1) }),
  ]
  if (depth === 0)
    return fc.oneof(...leaves, rarely<Json>(primitive, 'A', 'B'), fc.oneof(primitive, typeName))
  const inner = typeOf(depth - 1)
  const field = fc.oneof(
    object(
      { name: fieldName, type: inner },
      {
        default: anyDefault,
        aliases: fc.uniqueArray(fieldName, { maxLength: 2 }),
        order: rarely(fc.constantFrom('ignore', 'DESCENDING'), 'up'),
        doc: fc.constant('b'),
      },
    ),
    primitive.chain((type) =>
      fc.record({
        name: fieldName,
        type: fc.constantFrom<Json>(type, ['null', type]),
        default: fc.constantFrom(...(DEFAULTS[type] ?? [])),
      }),
    ),
  )
  const record = named('record', {
    fields: fc.uniqueArray(field, { maxLength: 3, selector: ({ name }) => name }),
  })
  return fc.oneof(
    { arbitrary: record, weight: 5 },
    { arbitrary: fc.oneof(...leaves), weight: 2 },
    { arbitrary: fc.array(inner, { maxLength: 3 }), weight: 2 },
    { arbitrary: fc.record({ type: fc.constant('array'), items: inner }), weight: 1 },
    { arbitrary: fc.record({ type: fc.constant('map'), values: inner }), weight: 1 },
  )
}

/** Most are valid. */
export const avroSchema = typeOf(3)

/** A schema, and the same with one part removed or replaced. */
export const avroPair: fc.Arbitrary<readonly [Json, Json]> = fc
  .tuple(
    avroSchema,
    fc.noBias(fc.nat()),
    fc.record({ isRemoved: fc.boolean(), type: typeOf(1), typeName, fieldName, symbol }),
  )
  .map(([schema, index, given]) => {
    const next = withOneChange(schema, index, (old, path) => {
      const [key, outer] = [path.at(-1), path.at(-2)]
      const isField = path.at(-3) === 'fields'
      if (key === 'name') return isField ? given.fieldName : given.typeName
      if (key === 'size') return 3
      if (outer === 'symbols') return given.isRemoved ? undefined : given.symbol
      if (key === 'items' || key === 'values' || (key === 'type' && isField))
        return given.isRemoved ? ['null', old] : given.type
      return key === 'symbols' || key === 'type' ? old : undefined
    })
    return [schema, next ?? schema]
  })

/** Random records and configs. They leave out most of the differences that `EXAMPLES` has. */
import * as fc from 'fast-check'
import { unscaledBytes } from '../../src/services/connect/data/decimals.ts'
import {
  DATE,
  decimalSchema,
  TIME,
  TIMESTAMP,
} from '../../src/services/connect/data/logical-types.ts'
import type { ConnectRecord } from '../../src/services/connect/data/record.ts'
import {
  type Data,
  NO_DATA,
  type Schema,
  type Value,
} from '../../src/services/connect/data/schema.ts'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import { CAST_TYPES } from '../../src/services/connect/transforms/kafka-definitions.ts'
import { asJson, TEXT } from '../../src/services/connect/transforms/structs.ts'
import { optional, struct } from '../../test/unit/services/connect/all-types.ts'
import { prefixed } from '../../test/unit/services/connect/open-plugins.ts'
import { CHANGES } from '../../test/unit/services/connect/transforms/change-events.ts'
import { configOf, recordOf } from '../../test/unit/services/connect/transforms/examples.ts'

export interface Case {
  readonly config: Config
  readonly record: ConnectRecord
}
type Typed = { readonly schema: Schema; readonly value: Value }
type Keys = Record<string, fc.Arbitrary<string>>

const of = fc.constantFrom
const mostly = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: usual, weight: 7 }, { arbitrary: rare, weight: 1 })
const typed = (schema: Schema, value: fc.Arbitrary<Value>): fc.Arbitrary<Typed> =>
  fc.record({ schema: fc.constant(schema), value })
const logical = (type: 'int32' | 'int64', name: string) => optional(type, { name, version: 1 })

/** From 1653 to 2223, often near a new year, where weeks are hard. */
const instant = fc.oneof(
  fc.integer({ min: -1e13, max: 8e12 }),
  fc.tuple(fc.nat(60), fc.nat(12e8)).map(([year, ms]) => Date.UTC(1990 + year, 11, 25) + ms),
)
const TIMES = [
  typed(logical('int32', DATE), of(1, 19_782)),
  typed(logical('int32', TIME), fc.nat(86_399_999)),
  typed(logical('int64', TIMESTAMP), of(86_400_001, 1_709_164_800_123)),
]
const PLAIN = [
  typed(optional('boolean'), fc.boolean()),
  typed(optional('int8'), of(-128, 0, 127)),
  typed(optional('int16', { doc: 'a count' }), of(-129, 1, 32_767)),
  typed(optional('int32'), fc.integer()),
  typed(optional('int64'), of<Value[]>(5, 2n ** 53n + 1n, -(2n ** 63n))),
  typed(optional('float32'), of(0.1, -7.5, 1e10).map(Math.fround)),
  typed(optional('float64'), of(0, 1 / 3, -100.9, 1e-7, 1e300)),
  typed(optional('string'), of('', 'é"😀', '12', '+7', '-1.50', '1e3', ' 4', 'True', '40000')),
  typed(optional('bytes'), of(Buffer.of(0, 255))),
  typed({ type: 'array', isOptional: true, items: TEXT }, of<Value[]>([], ['x'])),
  typed({ type: 'map', isOptional: true, keys: TEXT, values: TEXT }, of([['k', 'v']])),
]
const decimal = (scale: number) =>
  typed(
    { ...decimalSchema(scale), isOptional: true },
    of(0n, -1_250n, 10n ** 30n + 1n).map(unscaledBytes),
  )
const ALL = [...PLAIN, ...TIMES, decimal(2)]

/** Also required, null, and with a default. */
function varied(data: fc.Arbitrary<Typed>, hasDefaults: boolean): fc.Arbitrary<Typed> {
  return data.chain(({ schema, value }) => {
    const withDefault = schema.type === 'struct' ? schema : { ...schema, defaultValue: value }
    return of<Typed[]>(
      { schema, value },
      { schema: { ...schema, isOptional: false }, value },
      { schema, value: null },
      { schema: withDefault, value: hasDefaults && schema !== withDefault ? null : value },
    )
  })
}

function rows(leaves: fc.Arbitrary<Typed>[], hasDefaults = true, depth = 2): fc.Arbitrary<Typed> {
  const leaf = fc.oneof(...leaves)
  const inner = depth === 0 ? leaf : fc.oneof(leaf, leaf, rows(leaves, hasDefaults, depth - 1))
  const field = varied(inner, hasDefaults)
  const more = of({}, { name: 'shop.Row', version: 2, doc: 'a row', parameters: { p: 'q' } })
  return fc.tuple(field, field, field, more).map(([a, b, c, more]) => ({
    schema: struct({ a: a.schema, b: b.schema, 'c.d': c.schema }, { isOptional: true, ...more }),
    value: [a.value, b.value, c.value],
  }))
}

const alsoSchemaless = (data: fc.Arbitrary<Data>) =>
  data.chain((it) => of<Data[]>(it, { schema: null, value: asJson(it) }))
const anything = alsoSchemaless(
  mostly<Data>(varied(rows(ALL), true), fc.oneof(...PLAIN, of(NO_DATA))),
)
const flag = of('true', 'false')
const name = mostly(of('a', 'b', 'c.d'), of('x'))
const path = fc.oneof(name, of('a.b', 'b.a', '`c.d`', 'a.`c.d`', '`a', '`a\\`.b`', 'a.'))
const list = (item: fc.Arbitrary<string>) =>
  mostly(fc.uniqueArray(item, { minLength: 1, maxLength: 2 }).map(String), of(''))
const castType = mostly<string>(of(...CAST_TYPES), of('INT32', 'bytes', 'long'))
const letters = fc
  .tuple(of(...'GyYMLwWDdFEuaHkKhmszZX'), of(1, 2, 3, 4))
  .map(([it, count]) => it.repeat(count))
const pattern = fc
  .array(mostly(letters, of('SSS', "'T'", "'o''c'", "''", 'T', "'")), {
    minLength: 1,
    maxLength: 6,
  })
  .map((parts) => parts.join('-'))
const DEFAULTS = { 'replace.null.with.default': flag }
const PATHS = { 'field.syntax.version': of('V1', 'V2', 'v2'), ...DEFAULTS }

/** A type that ends with `$` gets `Key` or `Value`. */
function step(type: string, keys: Keys, optionalKeys: Keys = {}): fc.Arbitrary<Config> {
  const types = type.endsWith('$') ? of(`${type}Key`, `${type}Value`) : of(type)
  return fc
    .tuple(
      fc.record({ type: types, ...keys }),
      fc.record(optionalKeys),
      fc.subarray(Object.keys(optionalKeys)),
    )
    .map(([given, more, names]) => ({
      ...given,
      ...Object.fromEntries(names.map((it) => [it, more[it]!])),
    }))
}

function records(data: fc.Arbitrary<Data>): fc.Arbitrary<ConnectRecord> {
  const header = of('h', 'i').map((key) => ({ key, data: { schema: TEXT, value: key } }))
  const [headers, timestampMs] = [fc.array(header, { maxLength: 3 }), instant.map(Math.abs)]
  return fc
    .record({ key: data, value: data, headers, timestampMs })
    .map((it) => recordOf(it.value, it))
}

const cases = (one: fc.Arbitrary<Config>, data: fc.Arbitrary<Data> = anything) =>
  fc.record({ config: one.map((it) => configOf(it)), record: records(data) })

const STEPS = {
  DropHeaders: step('DropHeaders', { headers: list(of('h', 'i', 'x')) }),
  ExtractField: step('ExtractField$', { field: path }, PATHS),
  HeaderFrom: step(
    'HeaderFrom$',
    { fields: list(name), headers: list(of('h', 'x')), operation: of('move', 'copy') },
    DEFAULTS,
  ),
  HoistField: step('HoistField$', { field: name }),
  InsertField: step(
    'InsertField$',
    {},
    {
      ...{ 'topic.field': of('t', 't!', 'a'), 'partition.field': of('p?', 'p!') },
      ...{ 'offset.field': of('o', 'o!'), 'timestamp.field': of('at', 'at!') },
      ...{ 'static.field': of('s', 's!'), 'static.value': of('', '5'), ...DEFAULTS },
    },
  ),
  InsertHeader: step('InsertHeader', { header: name }, { 'value.literal': of('', 'a b', 'v1') }),
  ReplaceField: step(
    'ReplaceField$',
    {},
    {
      include: list(name),
      exclude: list(name),
      renames: of('a:y', 'a:b,b:a', 'c.d:c,x:z', 'a'),
      ...DEFAULTS,
    },
  ),
  SetSchemaMetadata: step(
    'SetSchemaMetadata$',
    {},
    { 'schema.name': of('a.B'), 'schema.version': of('1', '7', 'x'), ...DEFAULTS },
  ),
  TimestampRouter: step(
    'TimestampRouter',
    {},
    {
      'topic.format': of(`\${timestamp}$1\${topic}\${topic}`),
      'timestamp.format': of('YYYY.ww', 'yyyy-MM-dd-HH'),
    },
  ),
  ValueToKey: step('ValueToKey', { fields: list(path) }, PATHS),
}

const PREDICATES = 'org.apache.kafka.connect.transforms.predicates'
const predicate = fc.oneof(
  step(`${PREDICATES}.HasHeaderKey`, { name: mostly(of('h', 'x'), of('')) }),
  step(`${PREDICATES}.RecordIsTombstone`, {}),
  step(`${PREDICATES}.TopicNameMatches`, { pattern: of('db\\..*', 'shop', '(?i).*\\.T', '(') }),
)
const anyStep = fc.oneof(...Object.values(STEPS), step('Filter', {}))
const chain = fc.tuple(anyStep, anyStep, predicate, flag).map(([first, second, p, negate]) => ({
  predicates: 'p',
  ...prefixed('predicates.p', p),
  ...configOf(first, { predicate: 'p', negate, ...second }),
}))

const router = of('ByLogicalTableRouter', 'ToLogicalTopicRouter').chain((type) =>
  step(
    `io.debezium.transforms.${type}`,
    { 'topic.regex': of('(.*)\\.t', '(.*)', '(shop)'), 'topic.replacement': of('$1', '1-$1.all') },
    {
      ...{ 'key.enforce.uniqueness': flag, 'key.field.name': of('shard', 'id') },
      ...{ 'key.field.regex': of('db.(.*)', '(x)'), 'key.field.replacement': of('$1') },
      'schema.name.adjustment.mode': of('none', 'avro'),
    },
  ),
)
const event = fc
  .tuple(
    fc.oneof(of(...Object.values(CHANGES).map(({ value }) => value)), anything),
    fc.oneof(of(CHANGES.create.key, NO_DATA), varied(rows(ALL), true)),
  )
  .map(([value, key]) => recordOf(value, { key }))

const TIME_CONVERTER = 'TimestampConverter$Value'
const milliseconds = alsoSchemaless(typed(optional('int64'), instant))
const writtenAndRead = of(
  ...["yyyy-MM-dd'T'HH:mm:ss.SSSXXX", 'yyyyMMddHHmmssSSSZ', 'EEEE, d MMMM y G h:m a z'],
  ...['dd/MMM/yyyy:kk:mm', 'yyyy-DDD K a', 'HH:mm:ss', 'M/d/yyyy u'],
).map((format) =>
  configOf(
    ...['string', 'unix'].map((it) => ({ type: TIME_CONVERTER, 'target.type': it, format })),
  ),
)

export const RANDOM: Record<string, fc.Arbitrary<Case>> = {
  ...Object.fromEntries(Object.entries(STEPS).map(([type, one]) => [type, cases(one)])),
  'Cast of fields': cases(
    step('Cast$', { spec: list(fc.tuple(name, castType).map((it) => it.join(':'))) }, DEFAULTS),
  ),
  'Cast of the whole': cases(
    step('Cast$', { spec: castType }),
    alsoSchemaless(varied(fc.oneof(...PLAIN), true)),
  ),
  Flatten: cases(
    step('Flatten$', {}, { delimiter: of('_', '') }),
    alsoSchemaless(varied(rows(ALL, false), false)),
  ),
  MaskField: cases(
    step('MaskField$', { fields: list(name) }, { replacement: of('***', '-7'), ...DEFAULTS }),
    alsoSchemaless(rows([...PLAIN, ...TIMES, decimal(0)])),
  ),
  TimestampConverter: cases(
    step(
      'TimestampConverter$',
      { field: name, 'target.type': of('string', 'unix', 'Date', 'Time', 'Timestamp') },
      {
        format: of('dd.MM.yyyy'),
        'unix.precision': of('seconds', 'microseconds', 'nanoseconds'),
        ...DEFAULTS,
      },
    ),
    varied(
      rows(
        [
          ...TIMES,
          typed(optional('int64'), of(-1e6, 17e8)),
          typed(optional('string'), of('29.2.2024', 'soon')),
        ],
        true,
        0,
      ),
      true,
    ),
  ),
  'times as text': cases(
    step(TIME_CONVERTER, { 'target.type': of('string'), format: pattern }),
    milliseconds,
  ),
  'times from text': fc.record({ config: writtenAndRead, record: records(milliseconds) }),
  'chains with Filter and predicates': fc.record({ config: chain, record: records(anything) }),
  "Debezium's routers": fc.record({ config: router.map((it) => configOf(it)), record: event }),
}

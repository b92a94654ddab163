/** What the standard transforms make of records. The suite `transforms` gives the same to Java. */
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import { unscaledBytes } from '../../../../../src/services/connect/data/decimals.ts'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import {
  DATE,
  decimalSchema,
  TIMESTAMP,
} from '../../../../../src/services/connect/data/logical-types.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import {
  type Data,
  NO_DATA,
  type Schema,
  type Value,
} from '../../../../../src/services/connect/data/schema.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { taskSettingsOf } from '../../../../../src/services/connect/runtime/prepare.ts'
import { openTransform } from '../../../../../src/services/connect/transforms/open.ts'
import { optional, struct } from '../all-types.ts'
import { prefixed, settingsOf } from '../open-plugins.ts'

/** `result` is the payload of the value, or `bad record`. `inJava` is given where Java differs. */
type Example = readonly [type: string, config: Config, value: Data, result: string, inJava?: string]

export const BAD = 'bad record'
export const json = (text: string): Data => ({ schema: null, value: parseSchemaless(text) })

export function recordOf(value: Data, more: Partial<ConnectRecord> = {}): ConnectRecord {
  const origin = { topic: 'db.shop.t', partition: 2, offset: 7 }
  const timestampMs = 1_709_164_800_123
  return { ...origin, origin, key: NO_DATA, value, headers: [], timestampMs, ...more }
}

/** The keys of a connector for these transforms, each of which has its `type`. */
export function configOf(...steps: Config[]): Config {
  const transforms = steps.map((_, index) => `t${index}`).join()
  return Object.assign({ transforms }, ...steps.map((it, at) => prefixed(`transforms.t${at}`, it)))
}

export function chainOf(
  config: Config,
  logger = quietLogger,
): (record: ConnectRecord) => ConnectRecord | undefined {
  const steps = taskSettingsOf(settingsOf(config)).transforms.map((each) =>
    openTransform(each.className, each.config, logger, each.predicate),
  )
  return (given) => steps.reduce<ConnectRecord | undefined>((it, step) => it && step(it), given)
}

const one = (schema: Schema, value: Value): Data => ({
  schema: struct({ a: schema }),
  value: [value],
})
const decimal = (unscaled: bigint) => one(decimalSchema(2), unscaledBytes(unscaled))
const named = (type: 'int32' | 'int64', name: string, value: Value) =>
  one(optional(type, { name, version: 1 }), value)
const MICROS = named('int64', 'io.debezium.time.MicroTimestamp', 1_709_164_800_123_456)
const NULL = one(optional('int32', { defaultValue: 4 }), null)
const BIG = one(optional('int64'), 2n ** 53n + 1n)

type Results = [result: string, inJava?: string]
const cast = (spec: string, value: Data, ...results: Results): Example => [
  'Cast$Value',
  { spec },
  value,
  ...results,
]
const time = (target: string, more: Config, value: Data, ...results: Results): Example => [
  'TimestampConverter$Value',
  { 'target.type': target, ...more },
  value,
  ...results,
]
const parse = (format: string, text: string, ...results: Results) =>
  time('unix', { format }, { schema: null, value: text }, ...results)

export const EXAMPLES: readonly Example[] = [
  cast('a:string', BIG, '{"a":"9007199254740993"}'),
  cast('int64', json('"9007199254740993"'), '9007199254740993'),
  cast('a:float64', decimal(1_230n), '{"a":12.3}'),
  cast('a:float32', decimal(1_230n), '{"a":12.3}'),
  cast('a:int8', decimal(-12_800n), '{"a":-128}'),
  cast('a:string', decimal(1_230n), '{"a":"12.30"}'),
  cast('int32', json('-1.9'), '-1'),
  cast('float32', json('3.141592653589793'), '3.1415927'),
  cast('boolean', json('"TRUE"'), 'true'),
  cast('a:string', NULL, '{"a":null}'),
  cast('int8', json('128'), BAD, '-128'),
  cast('float32', json('1e300'), BAD, '"Infinity"'),
  cast('a:float64', BIG, BAD, '{"a":9.007199254740992E15}'),
  cast('a:float64', decimal(10n ** 20n + 1n), BAD, '{"a":1.0E18}'),
  cast('a:int32', decimal(1_230n), BAD, '{"a":12}'),
  cast('boolean', json('"yes"'), BAD, 'false'),
  cast('string', json('0.10000000000000000002'), '"0.10000000000000000002"', '"0.1"'),
  cast('a:string', named('int32', DATE, -1), '{"a":"1969-12-31"}', '{"a":"00:00:00.000Z"}'),
  cast(
    'a:string',
    named('int64', TIMESTAMP, 86_400_000),
    '{"a":"1970-01-02T00:00:00.000Z"}',
    '{"a":"1970-01-02"}',
  ),

  time('string', { format: "EEE d MMM ''yy h a" }, json('0'), `"Thu 1 Jan '70 12 AM"`),
  time('Date', { field: 'a', 'unix.precision': 'microseconds' }, MICROS, '{"a":19782}'),
  time('Timestamp', { field: 'a' }, MICROS, '{"a":1709164800123}', '{"a":1709164800123456}'),
  time('unix', { 'unix.precision': 'nanoseconds' }, json('1000001'), '1000001', '1000000'),
  time('string', { format: 'ss.SSSSSS' }, json('123'), '"00.123000"', '"00.000123"'),
  time('string', { format: 'y-M-d' }, json('-30610224000000'), '"1000-1-1"', '"999-12-27"'),
  time('Timestamp', {}, json('5'), '"1970-01-01T00:00:00.005Z"', BAD),
  parse("yyyy-MM-dd'T'HH:mm:ssXXX", '1970-01-01T05:30:01+05:30', '1000'),
  parse('yyMMddHHmm', '9901010001', '915148860000'),
  parse('EEE, d MMM yyyy h:mm a z', 'Thu, 1 january 1970 12:01 AM GMT', '60000'),
  parse('yyyy-MM-dd', '1970-01-02T10:00:00Z', BAD, '86400000'),
  parse('ss.SSSSSS', '00.123456', '123', '123456'),
  parse('yyyy-MM-dd', '1970-02-30', BAD, '5184000000'),
  parse('HH:mm', '01:00 PM', BAD, '3600000'),
  parse('HH:mm z', '01:00 CET', BAD, '0'),
  parse('hh:mm', '12:00', '43200000', '0'),
  parse('YYYY-MM-dd', '1970-01-02', '86400000', '-345600000'),
  parse('dd.MM.yyyy', '1970-01-01T00:00:00.005Z', '5', BAD),

  ['ExtractField$Value', { field: 'a' }, NULL, 'null'],
  ['ExtractField$Value', { field: 'a', 'replace.null.with.default': 'true' }, NULL, '4'],
  ['ExtractField$Value', { field: 'b' }, NULL, BAD],
  [
    'ExtractField$Value',
    { field: '`a.b`.c', 'field.syntax.version': 'V2' },
    json('{"a.b":{"c":1}}'),
    '1',
  ],
  ['Flatten$Value', { delimiter: '_' }, one(BIG.schema!, [1]), '{"a_a":1}'],
  ['Flatten$Value', {}, NULL, '{"a":null}', '{"a":4}'],
  ['Flatten$Value', {}, json('{"a.b":1,"a":{"b":1}}'), BAD, '{"a.b":1}'],
  ['HoistField$Value', { field: '__proto__' }, json('{}'), '{"__proto__":{}}'],
  ['InsertField$Value', { 'offset.field': 'b!' }, BIG, '{"a":9007199254740993,"b":7}'],
  ['InsertField$Value', { 'static.field': 'a', 'static.value': '' }, json('{"a":1}'), '{"a":""}'],
  ['InsertField$Value', { 'topic.field': 'a' }, BIG, BAD],
  ['MaskField$Value', { fields: 'a,b' }, json('{"a":1.5,"b":"x"}'), '{"a":0.0,"b":""}'],
  ['MaskField$Value', { fields: 'a', replacement: '-1' }, BIG, '{"a":-1}'],
  ['MaskField$Value', { fields: 'a' }, decimal(5n), '{"a":"AA=="}', BAD],
  ['MaskField$Value', { fields: 'a' }, NO_DATA, 'null', BAD],
  ['ReplaceField$Value', { exclude: 'a', renames: 'b:a' }, json('{"a":1,"b":2}'), '{"a":2}'],
  ['ReplaceField$Value', { renames: 'b:a' }, json('{"a":1,"b":2}'), BAD, '{"a":2}'],
  // Kafka 4 ignores the older names, and so lets through what should be dropped.
  ['ReplaceField$Value', { blacklist: 'a' }, json('{"a":1}'), '{}', '{"a":1}'],
  ['ReplaceField$Value', { whitelist: 'b' }, json('{"a":1}'), '{}', '{"a":1}'],
  ['SetSchemaMetadata$Value', { 'schema.name': 'n' }, json('{}'), BAD],
  ['ValueToKey', { fields: 'a' }, NO_DATA, BAD],
]

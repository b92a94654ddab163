/** Numbers of every shape keep their value, or are refused, or cause a warning. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { javaText } from '../../../../../src/services/connect/converters/java-text.ts'
import {
  unscaledBytes,
  unscaledFromText,
} from '../../../../../src/services/connect/data/decimals.ts'
import { decimalSchema } from '../../../../../src/services/connect/data/logical-types.ts'
import { memberOf } from '../../../../../src/services/connect/data/members.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import type { Data } from '../../../../../src/services/connect/data/schema.ts'
import { DataError } from '../../../../../src/services/connect/errors.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { CAST_TYPES } from '../../../../../src/services/connect/transforms/kafka-definitions.ts'
import { optional, struct } from '../all-types.ts'
import { converterOf, statusLogger } from '../open-plugins.ts'
import { eventsOf } from './change-events.ts'
import { chainOf, configOf, json, recordOf } from './examples.ts'

const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 40)
const digits = (maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...'0123456789'), minLength: 1, maxLength, size: 'max' })
const TEXTS = fc.oneof(
  fc.integer({ min: -200, max: 200 }).map(String),
  fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n }).map(String),
  fc.bigInt({ min: 2n ** 53n - 9n, max: 2n ** 53n + 9n }).map(String),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
  fc.tuple(fc.nat(999), fc.oneof(digits(3), digits(25))).map((parts) => parts.join('.')),
  fc
    .tuple(fc.nat(9), digits(18), fc.integer({ min: -400, max: 400 }))
    .map(([whole, fraction, exponent]) => `${whole}.${fraction}e${exponent}`),
)
const EDGES = [
  '0.10000000000000001',
  '1.2345678901234567e18',
  '16777217',
  '1e400',
  '1e-323',
  '1e-400',
]
const NUMBERS = [...EDGES, ...(await fc.sample(TEXTS, numRuns))]
const exact = (text: string | null | undefined) => unscaledFromText(text ?? '', 500)

/** The number as JSON, as text, and in each type that holds it. */
function formsOf(text: string): Data[] {
  const scale = text.split('.')[1]?.length ?? 0
  const [integer, unscaled] = [unscaledFromText(text, 0), unscaledFromText(text, scale)]
  const typed = [
    { schema: optional('string'), value: text },
    unscaled !== undefined && { schema: decimalSchema(scale), value: unscaledBytes(unscaled) },
    integer === BigInt.asIntN(64, integer ?? 0n) && { schema: optional('int64'), value: integer },
    { schema: optional('float64'), value: Number(text) },
    { schema: optional('float32'), value: Math.fround(Number(text)) },
  ]
  const fitting = typed
    .filter((it) => it !== false)
    .filter((it) => exact(javaText(it)) === exact(text))
  return [json(text), ...fitting]
}

const inRow = ({ schema, value }: Data): Data =>
  schema ? { schema: struct({ a: schema }), value: [value] } : { schema, value: { a: value } }
const field = (name: string) => (record: ConnectRecord) => memberOf(record.value, name)

/** Requires a warning or a refusal for exactly those numbers whose value is changed. */
async function checkAll(
  outcomesOf: (
    text: string,
  ) => ((logger: Logger) => Data | undefined | Promise<Data | undefined>)[],
) {
  let kept = 0
  for (const text of NUMBERS) {
    for (const outcome of outcomesOf(text)) {
      const { logger, warnings } = statusLogger()
      try {
        const result = javaText((await outcome(logger))!)
        const isKept = exact(result) === exact(text)
        expect(warnings.length, `${text} has become ${result}`).toBe(isKept ? 0 : 1)
        kept += Number(isKept)
      } catch (error) {
        if (!(error instanceof DataError)) throw error
      }
    }
  }
  expect(kept).toBeGreaterThan(0)
}
type Logger = ReturnType<typeof statusLogger>['logger']

it.each<[Config, (record: ConnectRecord) => Data | undefined]>([
  ...CAST_TYPES.filter((type) => type !== 'boolean').map(
    (type): [Config, ReturnType<typeof field>] => [
      { type: 'Cast$Value', spec: `a:${type}` },
      field('a'),
    ],
  ),
  [{ type: 'ExtractField$Value', field: 'a' }, ({ value }) => value],
  [{ type: 'Flatten$Value' }, field('a')],
  [{ type: 'HoistField$Value', field: 'b' }, (it) => memberOf(field('b')(it)!, 'a')],
  [{ type: 'InsertField$Value', 'topic.field': 'b' }, field('a')],
  [{ type: 'ReplaceField$Value', renames: 'a:b' }, field('b')],
  [{ type: 'ValueToKey', fields: 'a' }, ({ key }) => memberOf(key, 'a')],
  [
    { type: 'HeaderFrom$Value', fields: 'a', headers: 'h', operation: 'move' },
    ({ headers }) => headers[0]?.data,
  ],
])('%j changes no digit without a word', { tags: 'system' }, (config, read) =>
  checkAll((text) =>
    formsOf(text).map(
      (data) => (logger) => read(chainOf(configOf(config), logger)(recordOf(inRow(data)))!),
    ),
  ),
)

it('MaskField changes no digit of its replacement without a word', () =>
  checkAll((replacement) =>
    formsOf('1').map((data) => (logger) => {
      const mask = chainOf(configOf({ type: 'MaskField$Value', fields: 'a', replacement }), logger)
      return field('a')(mask(recordOf(inRow(data)))!)
    }),
  ))

const routed = (config: Config, column: Data, logger: Logger) => {
  const row = { id: optional('string'), aggregatetype: optional('string'), a: column.schema! }
  const event = eventsOf(row)('c', null, ['1', 't', column.value as string])
  const keys = { 'table.field.event.key': 'a', 'table.field.event.payload': 'a', ...config }
  return chainOf(configOf({ type: 'EventRouter', ...keys }), logger)(event)!
}
const typedFormsOf = (text: string) => formsOf(text).slice(1)

it('EventRouter keeps every number of the JSON that it expands, and drops its nulls', () => {
  for (const text of NUMBERS) {
    const { logger, warnings } = statusLogger()
    const payload = { schema: optional('string'), value: `{"a":${text},"b":null}` }
    const event = routed({ 'table.expand.json.payload': 'true' }, payload, logger)
    expect(exact(javaText(field('a')(event)!)), text).toBe(exact(text))
    expect([field('b')(event), warnings]).toEqual([undefined, []])
  }
})

it('EventRouter takes a partition and a topic from a column of any type', {
  tags: 'system',
}, async () => {
  const placement = { 'table.fields.additional.placement': 'a:partition' }
  const byColumn = { 'route.by.field': 'a', 'route.topic.replacement': '$1' }
  await checkAll((text) =>
    typedFormsOf(text).flatMap((data) => [
      (logger) => json(String(routed(placement, data, logger).partition ?? '"none"')),
      (logger) => ({ schema: null, value: routed(byColumn, data, logger).topic }),
    ]),
  )
  const { logger } = statusLogger()
  expect(typedFormsOf('2').map((it) => routed(placement, it, logger).partition)).toEqual(
    Array(5).fill(2),
  )
})

it.each<[Config, Data]>([
  [
    { 'table.fields.additional.placement': 'a:partition' },
    { schema: optional('string'), value: 'north' },
  ],
  [{ 'table.field.event.timestamp': 'a' }, { schema: optional('string'), value: 'yesterday' }],
  [
    { 'table.field.event.timestamp': 'a' },
    { schema: optional('int64', { name: 'io.debezium.time.MicroTime' }), value: 5 },
  ],
])('EventRouter with %j refuses a value that it cannot use', (config, data) => {
  expect(() => routed(config, data, statusLogger().logger)).toThrow(Object.keys(config)[0])
})

it.each<[Data, number]>([
  ...typedFormsOf('86400000').map((data): [Data, number] => [data, 86_400_000]),
  [{ schema: optional('string'), value: '1970-01-02 00:00:00.5' }, 86_400_500],
  [{ schema: optional('string'), value: '1970-01-02 01:00:00+01' }, 86_400_000],
  [{ schema: optional('string'), value: '1970-01-02' }, 86_400_000],
])('EventRouter takes a timestamp from a column: case %#', (data, timestampMs) => {
  const { logger, warnings } = statusLogger()
  const event = routed({ 'table.field.event.timestamp': 'a' }, data, logger)
  expect([event.timestampMs, warnings]).toEqual([timestampMs, []])
})

it.each<Config>([
  { 'target.type': 'Timestamp' },
  { 'target.type': 'Time' },
  ...['seconds', 'milliseconds', 'microseconds', 'nanoseconds'].map((unit) => ({
    'target.type': 'unix',
    'unix.precision': unit,
  })),
  ...['ss', 'ss.SSS', 'ss.SSSSS', 'ss.SSSSSSSSS'].map((format) => ({
    'target.type': 'string',
    format,
  })),
])('TimestampConverter with %j warns if and only if it cuts digits', (config) => {
  const schema = optional('int64', { name: 'io.debezium.time.NanoTimestamp' })
  for (let zeros = 0; zeros <= 9; zeros++) {
    const { logger, warnings } = statusLogger()
    const fives = '5'.repeat(10 - zeros)
    const convert = chainOf(configOf({ type: 'TimestampConverter$Value', ...config }), logger)
    const { value } = convert(recordOf({ schema, value: Number(fives.padEnd(10, '0')) }))!
    expect(warnings).toHaveLength(javaText(value)?.replace(/[^5]/g, '') === fives ? 0 : 1)
  }
})

it.each(['float', 'double', 'int64'])('JsonConverter reads no %s wrong without a word', (type) =>
  checkAll((text) => [
    async (logger) => {
      const { fromBytes } = await converterOf('JsonConverter', {}, { logger })
      const data = await fromBytes(
        't',
        Buffer.from(`{"schema":{"type":"${type}"},"payload":${text}}`),
      )
      // Programs print a float with more digits than it needs, and that text is no other number.
      const length = text.replace(/e.*|\D/g, '').replace(/^0+|0+$/g, '').length || 1
      const printed = type === 'int64' ? '' : Number(data.value).toPrecision(length)
      return exact(printed) === exact(text) ? json(text) : data
    },
  ]),
)

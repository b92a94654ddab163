import { describe, expect, it } from 'vitest'
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import { headerBytes } from '../../../../../src/services/connect/converters/java-text.ts'
import { schemalessText } from '../../../../../src/services/connect/data/json-text.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import { type Data, NO_DATA } from '../../../../../src/services/connect/data/schema.ts'
import { DataError } from '../../../../../src/services/connect/errors.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { asJson } from '../../../../../src/services/connect/transforms/structs.ts'
import { optional } from '../all-types.ts'
import { prefixed, transformOf } from '../open-plugins.ts'
import { CHANGES, OUTBOX } from './change-events.ts'
import { BAD, chainOf, configOf, EXAMPLES, json, recordOf } from './examples.ts'

const UNWRAP = { type: 'ExtractNewRecordState' }
const through = (record: ConnectRecord, ...steps: Config[]) => chainOf(configOf(...steps))(record)!
const textOf = (data: Data) => schemalessText(asJson(data))
const headersOf = ({ headers }: ConnectRecord) =>
  headers.map(({ key, data }) => `${key}=${headerBytes(data)}`)
const withHeader = (key: string, value: string) => ({
  ...CHANGES.create,
  headers: [{ key, data: { schema: optional('string'), value } }],
})

it.each(EXAMPLES)('%s with %j, example %#', (...[type, config, value, result]) => {
  const apply = () => textOf(transformOf(type, config)(recordOf(value))!.value)
  if (result === BAD) expect(apply).toThrow(DataError)
  else expect(apply()).toBe(result)
})

it('records of one schema keep sharing one, which converters count on', () => {
  const chain = chainOf(
    configOf(
      { type: 'ToLogicalTopicRouter', 'topic.regex': '.*', 'topic.replacement': 'all' },
      { type: 'Flatten$Value' },
      { type: 'Cast$Value', spec: 'after.id:string' },
      { type: 'SetSchemaMetadata$Value', 'schema.version': '3' },
    ),
  )
  const [first, second] = [chain(CHANGES.create)!, chain(CHANGES.update)!]
  expect(first.value.schema).toMatchObject({ name: 'all.Envelope', version: 3 })
  expect(textOf(first.key)).toBe('{"id":1,"__dbz__sourceIdentifier":"db.shop.t"}')
  expect(second.value.schema).toBe(first.value.schema)
  expect(second.key.schema).toBe(first.key.schema)
})

it('fields become the key and headers, and the timestamp a part of the topic', () => {
  const record = through(
    recordOf(json('{"id":12345678901234567890,"a":1.10,"b":2}')),
    { type: 'ValueToKey', fields: 'id' },
    { type: 'ExtractField$Key', field: 'id' },
    { type: 'HeaderFrom$Value', fields: 'id,a', headers: 'x,y', operation: 'move' },
    { type: 'InsertHeader', header: 'z', 'value.literal': '007' },
    { type: 'DropHeaders', headers: 'x' },
    { type: 'TimestampRouter' },
  )
  expect([record.key, record.value].map(textOf)).toEqual(['12345678901234567890', '{"b":2}'])
  expect([record.topic, ...headersOf(record)]).toEqual(['db.shop.t-20240229', 'y=1.10', 'z=007'])
})

it.each<[Config, ConnectRecord]>([
  [{ type: 'RecordIsTombstone' }, CHANGES.tombstone],
  [{ type: 'HasHeaderKey', name: 'h' }, withHeader('h', '')],
  [{ type: 'TopicNameMatches', pattern: 'sho.' }, recordOf(NO_DATA, { topic: 'shop' })],
])('the predicate %j limits a transform', (predicate, matching) => {
  const kept = (negate: string) =>
    [matching, CHANGES.create].filter(
      chainOf({
        predicates: 'p',
        ...prefixed('predicates.p', predicate),
        ...configOf({ type: 'Filter', predicate: 'p', negate }),
      }),
    )
  expect([kept('false'), kept('true')]).toEqual([[CHANGES.create], [matching]])
})

it('Flatten refuses names that would multiply the size of a record', () => {
  const record = recordOf(json(`{"${'a'.repeat(1_000)}":{"b":1}}`))
  expect(() => through(record, { type: 'Flatten$Value' })).toThrow('more than 1000 characters')
})

it('TimestampConverter warns once that it cuts microseconds', () => {
  let warnings = 0
  const config = { 'target.type': 'Timestamp', 'unix.precision': 'microseconds' }
  const convert = transformOf('TimestampConverter$Value', config, {
    ...quietLogger,
    warn: () => void warnings++,
  })
  expect(['1000', '1001', '1002'].map((it) => convert(recordOf(json(it))) && warnings)).toEqual([
    0, 1, 1,
  ])
})

it('UnwrapFromEnvelope drops deletes', () => {
  const records = [CHANGES.update, CHANGES.delete].map(transformOf('UnwrapFromEnvelope'))
  expect(records).toMatchObject([{ value: { value: [1, 'b', 'paid'] } }, undefined])
})

describe('the headers of the Postgres source', () => {
  const RENAME = { type: 'ReplaceField$Value', renames: 'state:s', exclude: 'id' }
  const GIVEN = '{"null":["state"],"initial":{"id":5}}'

  it.each<[Config[], string]>([
    [[UNWRAP, RENAME], '{"null":["s"],"initial":{}}'],
    [[{ ...RENAME, exclude: 'ts_us' }], GIVEN],
    [[{ type: 'ExtractField$Value', field: 'after' }], GIVEN],
    [[UNWRAP, { type: 'Cast$Value', spec: 'id:string' }], GIVEN.replace('5', '"5"')],
    [[{ type: 'Flatten$Value' }], '{"null":["after.state"],"initial":{"after.id":5}}'],
  ])('follow the columns through %j', (steps, header) => {
    const record = through(withHeader('__ottla.columns', GIVEN), ...steps)
    expect(headersOf(record)).toEqual([`__ottla.columns=${header}`])
  })

  it('do not name columns of a value that is no longer the row', () => {
    const record = { ...withHeader('__ottla.columns', GIVEN), value: OUTBOX.insert.value }
    expect(headersOf(through(record, { type: 'EventRouter' }))).toEqual(['id=e1'])
    expect(headersOf(through(record, { type: 'ExtractField$Value', field: 'before' }))).toEqual([])
  })

  it('do not keep a key in a form that keys no longer have', () => {
    const record = withHeader('__debezium.newkey', '{"id":2}')
    expect(through(record, { type: 'MaskField$Key', fields: 'id' }).headers).toEqual([])
    expect(through(record, { type: 'Cast$Key', spec: 'id:int64' }).headers).toHaveLength(1)
  })
})

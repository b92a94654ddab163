import { afterAll, beforeAll, expect, it } from 'vitest'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { schemaText } from '../../../../../src/services/connect/converters/registry/protobuf-meta.ts'
import { decimalSchema } from '../../../../../src/services/connect/data/logical-types.ts'
import type { Data } from '../../../../../src/services/connect/data/schema.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { optional, struct } from '../all-types.ts'
import { converterOf } from '../open-plugins.ts'
import { EVENTS } from './protobuf-events.ts'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ schemaRegistry: true })
})
afterAll(() => broker.close())

const open = (config: Config = {}) =>
  converterOf('ProtobufConverter', { 'schema.registry.url': broker.schemaRegistryUrl!, ...config })
const write = async (topic: string, data: Data, config: Config = {}) =>
  (await (await open(config)).toBytes(topic, data))!
const read = async (bytes: Buffer) => (await open()).fromBytes('any', bytes)

it.each(['false', 'true'])(
  'a change event comes back as it was, with wrappers %s',
  async (wraps) => {
    const rowOf = ({ schema }: Data) =>
      schema?.type === 'struct' && JSON.parse(schemaText(schema.fields[1]!.schema))
    for (const event of EVENTS) {
      const back = await read(await write(wraps, event, { 'wrapper.for.nullables': wraps }))
      expect(back.value).toEqual(event.value)
      expect(back.schema?.name).toBe('db.shop.t.Envelope')
      expect(rowOf(back)).toEqual(rowOf(event))
    }
  },
)

it.each([
  { schema: optional('int64'), value: 0 },
  { schema: decimalSchema(2), value: Buffer.of(5) },
])('a plain key of $schema.type gets a wrapper', async ({ schema, value }) => {
  const back = await read(await write(schema.type, { schema, value }))
  expect([back.schema?.type, back.schema?.name, back.value]).toEqual([
    schema.type,
    schema.name,
    value,
  ])
})

it('a field keeps its number, and that of a dropped one is never used again', async () => {
  const hexOf = async (names: string, config: Config = {}) => {
    const schema = struct(Object.fromEntries([...names].map((name) => [name, optional('int32')])))
    return (await write('changing', { schema, value: [7, 7, 7] }, config)).toString('hex', 6)
  }
  expect(await hexOf('abc')).toBe('080710071807')
  expect(await hexOf('b')).toBe('1007')
  expect(await hexOf('b', { 'auto.register.schemas': 'false' })).toBe('1007')
  expect(await hexOf('bd')).toBe('10072007')
})

it('refuses what Protobuf cannot hold or name', async () => {
  const schema = struct({ 'a b': { type: 'array', isOptional: true, items: optional('int32') } })
  const data = { schema, value: [[1, null]] }
  await expect(write('unfit', data)).rejects.toThrow('scrub.invalid.names=true')
  await expect(write('unfit', data, { 'scrub.invalid.names': 'true' })).rejects.toThrow(
    'field "a b": Protobuf cannot hold null in an array',
  )
})

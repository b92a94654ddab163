import { Kafka, logLevel, Partitioners } from 'kafkajs'
import protobuf from 'protobufjs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'

const ORDER = {
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'note', type: ['null', 'bytes'], default: null },
  ],
}
const PROTO =
  'syntax = "proto3"; message A { bool a = 1; } message B { string sku = 1; int32 n = 2; }'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ schemaRegistry: true })
})
afterAll(() => broker.close())

describe('produce', () => {
  it('stores texts, bytes, objects and headers, and creates the topic', async () => {
    const positions = await broker.produce('plain', [
      'text',
      Uint8Array.of(1, 2),
      { key: { id: 1 }, value: { n: 1 }, headers: { a: ['x', null] }, timestamp: 5 },
      { key: 'gone' },
    ])
    expect(positions.map(({ offset }) => offset)).toEqual([0, 1, 2, 3])
    const [text, bytes, object, tombstone] = await broker.records('plain')
    expect([text?.text(), bytes?.value, tombstone?.value]).toEqual(['text', Buffer.of(1, 2), null])
    expect([object?.json('key'), object?.json(), object?.timestamp]).toEqual([
      { id: 1 },
      { n: 1 },
      5,
    ])
    expect(object?.headers).toEqual([
      { key: 'a', value: Buffer.from('x') },
      { key: 'a', value: null },
    ])
  })

  it('gives a key the partition that a client gives it', async () => {
    await broker.createTopics([{ name: 'keyed', partitions: 7 }])
    const messages = ['ann', 'bob', 'cy', 'dee', 'é'].map((key) => ({ key, value: 'v' }))
    const positions = await broker.produce('keyed', messages)
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const createPartitioner = Partitioners.DefaultPartitioner
    const producer = await connected(kafka.producer({ createPartitioner }))
    for (const [index, message] of messages.entries()) {
      const [sent] = await producer.send({ topic: 'keyed', messages: [message] })
      expect(sent?.partition).toBe(positions[index]?.partition)
    }
  })

  it('keeps the order across the batches that max.message.bytes allows', async () => {
    await broker.createTopics([{ name: 'small', configs: { 'max.message.bytes': 1_000 } }])
    const values = Array.from({ length: 2_000 }, (_, index) => `value ${index}`)
    expect((await broker.produce('small', values)).at(-1)).toEqual({ partition: 0, offset: 1_999 })
    expect((await broker.records('small')).map((record) => record.text())).toEqual(values)
    await expect(broker.produce('small', ['x'.repeat(1_000)])).rejects.toThrow(/max.message.bytes/)
  })

  it('keeps the order of calls that run at the same time', async () => {
    const values = Array.from({ length: 50 }, (_, index) => String(index))
    await Promise.all(values.map((value) => broker.produce('hasty', [value])))
    expect((await broker.records('hasty')).map((record) => record.text())).toEqual(values)
  })

  it.each([
    [{ id: 1 }, /records\[1\] has the field id.*its data in value/],
    [null, /records\[1\]: a record is/],
    [{ value: 1n }, /records\[1\]\.value: .*BigInt/],
    [{ value: () => 1 }, /a function cannot be written/],
    [{ value: { tags: new Set(['a']) } }, /a Set cannot be written/],
    [{ partition: 1 }, /no partition 1 of topic refused/],
    [{ timestamp: '2024' }, /timestamp must be milliseconds/],
  ])('stores nothing if a record is %o', async (record, reason) => {
    await broker.createTopics(['refused'])
    await expect(broker.produce('refused', ['good', record as never])).rejects.toThrow(reason)
    expect(await broker.records('refused')).toEqual([])
  })

  it('needs no login, meets no fault, is not recorded, and works while time stands still', {
    tags: 'system',
  }, async () => {
    const users = [{ username: 'ann', password: 'secret' }]
    const properties = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    }
    const locked = await startBroker({ users, properties })
    onTestFinished(() => locked.close())
    const fault = locked.faults.add({ action: { drop: 'before' } })
    locked.clock.freeze()
    await locked.produce('orders', [{ value: { id: 1 } }], { valueSchema: { schema: ORDER } })
    const [record] = await locked.waitForRecords('orders')
    expect([record?.json(), record?.timestamp]).toEqual([{ id: 1, note: null }, locked.clock.now()])
    expect([fault.fired, locked.recorder.requests]).toEqual([0, []])
  })
})

describe('schemas', () => {
  async function registered(subject: string, body: object): Promise<number> {
    const url = `${broker.schemaRegistryUrl}/subjects/${subject}/versions`
    return (await (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json()).id
  }

  it('of Avro are registered once, where the registry finds them', { tags: 'system' }, async () => {
    const value = { id: 3n, note: Buffer.of(255) }
    for (const _ of [1, 2]) {
      await broker.produce('avro', [{ value }], { valueSchema: { schema: ORDER } })
    }
    const id = await registered('avro-value', { schema: JSON.stringify(ORDER) })
    const versions = await fetch(`${broker.schemaRegistryUrl}/subjects/avro-value/versions`)
    expect(await versions.json()).toEqual([1])
    const [record] = await broker.records('avro')
    expect(record?.value).toEqual(Buffer.of(0, 0, 0, 0, id, 6, 2, 2, 255))
    expect(record?.json()).toEqual({ id: 3, note: 'ÿ' })
    const unfit = broker.produce('avro', [{ value: { id: 'x' } }], { valueSchema: 'avro-value' })
    await expect(unfit).rejects.toThrow(/records\[0\]\.value: field id/)
  })

  it('of Protobuf encode as another library does, and are used for keys too', {
    tags: 'system',
  }, async () => {
    const id = await registered('items', { schemaType: 'PROTOBUF', schema: PROTO })
    const item = { sku: 'tea', n: 2 }
    const data = protobuf.parse(PROTO).root.lookupType('B').encode(item).finish()
    const bytes = Buffer.concat([Buffer.of(0, 0, 0, 0, id, 2, 2), data])
    await broker.produce('proto', [{ key: item, value: bytes }], {
      keySchema: { subject: 'items', messageName: 'B' },
    })
    const [record] = await broker.records('proto')
    expect([record?.key, record?.json('key'), record?.json()]).toEqual([bytes, item, item])
    // As the usual library for kafkajs writes it: without the index of the message.
    await broker.produce('proto', [Buffer.of(0, 0, 0, 0, id, 8, 1)])
    expect((await broker.records('proto'))[1]?.json()).toEqual({ a: true })
  })

  it('that cannot be used are explained', async () => {
    const using = (valueSchema: object | string) => broker.produce('why', [], { valueSchema })
    await registered('why-value', { schema: '"string"' })
    await expect(using('why-valu')).rejects.toThrow(/did you mean why-value/)
    await expect(using({ version: 2 })).rejects.toThrow(/why-value has no version 2/)
    await expect(using(ORDER)).rejects.toThrow(/the schema itself belongs in \{ schema \}/)
    await expect(using({ schema: PROTO })).rejects.toThrow(/the AVRO schema for why-value cannot/)
    await expect(using({ schema: '"int"' })).rejects.toThrow(/incompatible/)
    await broker.produce('why', [Buffer.of(0, 0, 0, 0, 99, 1)])
    const [record] = await broker.records('why')
    expect(() => record?.json()).toThrow(/names schema 99, but no schema has this id/)
  })
})

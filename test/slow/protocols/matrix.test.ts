import { CompressionTypes, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { HOST } from '../../host.ts'
import {
  type Client,
  kafkaOf,
  NAMES,
  PROTOCOLS,
  type Protocol,
  type Seen,
  SUBSCRIPTION,
  TOPIC,
} from './clients.ts'

function start(configs = {}): Promise<EmbeddedBroker> {
  return startBroker({
    host: HOST,
    topics: [{ name: TOPIC, configs }],
    http: true,
    kinesis: true,
    pubsub: { subscriptions: [{ name: SUBSCRIPTION, topic: TOPIC, enableMessageOrdering: true }] },
    mqtt: true,
    eventHubs: true,
    properties: { 'ottla.mqtt.topic': TOPIC },
  })
}

async function reader(broker: EmbeddedBroker, name: Protocol) {
  const client = await PROTOCOLS[name](broker, 'reader')
  const seen: Seen[] = []
  const errors: unknown[] = []
  await client.read(
    {},
    (record) => seen.push(record),
    (error) => errors.push(error),
  )
  const upTo = async (count: number) => {
    await expect.poll(() => errors.length > 0 || seen.length >= count).toBe(true)
    expect(errors).toEqual([])
    return seen
  }
  return { upTo, close: client.close }
}

/** Pub/Sub's client fails on a subscription that is not there yet. */
async function subscriptionExists({ pubsubUrl }: EmbeddedBroker) {
  const response = await fetch(`${pubsubUrl}/v1/projects/default/subscriptions/${SUBSCRIPTION}`)
  expect(response.status).toBe(200)
}

const VALUES = [
  Buffer.from('21.5 °C'),
  Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)),
  Buffer.alloc(900_000, 'large '),
]
const HEADERS = { unit: '°C', 'Trace-Id': 'a b=c' }
const keyOf = (writer: Protocol) => `plänt/${NAMES.indexOf(writer)}`

describe('a record that is written', () => {
  let broker: EmbeddedBroker
  const open: Pick<Client, 'close'>[] = []
  let readers: Awaited<ReturnType<typeof reader>>[]
  beforeAll(async () => {
    broker = await start()
    await subscriptionExists(broker)
    readers = await Promise.all(NAMES.map((name) => reader(broker, name)))
    open.push(...readers)
    for (const name of NAMES) {
      const writer = await PROTOCOLS[name](broker, 'writer')
      open.push(writer)
      for (const value of VALUES) await writer.write({ key: keyOf(name), value, headers: HEADERS })
    }
  })
  afterAll(async () => {
    await Promise.all(open.map((each) => each.close()))
    await broker.close()
  })

  describe.each(NAMES)('through %s', (writer) => {
    it.each(NAMES)('is read through %s with its key, its bytes and its headers', async (name) => {
      const all = await readers[NAMES.indexOf(name)]!.upTo(NAMES.length * VALUES.length)
      const seen = all.filter(({ key }) => key === keyOf(writer))
      expect(seen.map(({ value }, at) => value!.equals(VALUES[at]!))).toEqual([true, true, true])
      // Kinesis has no headers.
      if (writer === 'Kinesis' || name === 'Kinesis') return
      for (const { headers } of seen) expect(headers).toMatchObject(HEADERS)
    })
  })
})

const NOT_UTF8 = Buffer.from([0xff, 0xfe])
const text = ({ value }: Seen) => value?.toString() ?? null

describe('records that only Kafka can write', () => {
  let broker: EmbeddedBroker
  let readers: Awaited<ReturnType<typeof reader>>[]
  beforeAll(async () => {
    broker = await start()
    await subscriptionExists(broker)
    readers = await Promise.all(NAMES.map((name) => reader(broker, name)))
    const kafka = kafkaOf(broker.bootstrapServers)
    const createPartitioner = Partitioners.DefaultPartitioner
    const producer = kafka.producer({ createPartitioner, transactionalId: 'matrix' })
    await producer.connect()
    const first = await producer.transaction()
    await first.send({
      topic: TOPIC,
      messages: [
        { key: null, value: 'no key' },
        { key: 'a', value: null },
        { key: 'a', value: 'repeated', headers: { twice: ['1', '2'] } },
        { key: 'a', value: 'binary header', headers: { raw: NOT_UTF8, plain: 'text' } },
        { key: NOT_UTF8, value: 'binary key' },
        { key: `#\0${'k'.repeat(2_000)}`, value: 'no name' },
      ],
    })
    const messages = ['zipped 1', 'zipped 2'].map((value) => ({ key: 'a', value }))
    await first.send({ topic: TOPIC, compression: CompressionTypes.GZIP, messages })
    await first.commit()
    const aborted = await producer.transaction()
    await aborted.send({ topic: TOPIC, messages: [{ key: 'a', value: 'aborted' }] })
    await aborted.abort()
    await producer.disconnect()
    await broker.produce(TOPIC, [{ key: 'a', value: 'last' }])
  })
  afterAll(async () => {
    await Promise.all(readers.map((each) => each.close()))
    await broker.close()
  })

  it.each(NAMES)('are read through %s, but for the aborted one', async (name) => {
    const seen = await readers[NAMES.indexOf(name)]!.upTo(9)
    const tombstone = ['Kafka', 'Event Hubs', 'AMQP', 'HTTP'].includes(name) ? null : ''
    expect(seen.filter(({ key }) => key === 'a').map(text)).toEqual([
      ...[tombstone, 'repeated', 'binary header'],
      ...['zipped 1', 'zipped 2', 'last'],
    ])
    const others = seen.filter(({ key }) => key !== 'a')
    expect(others.map(text).sort()).toEqual(['binary key', 'no key', 'no name'])
    const of = (value: string) => seen.find((record) => text(record) === value)!
    // These two cannot do without a key.
    if (name === 'Kinesis' || name === 'MQTT') {
      for (const { key } of others) expect(key).toMatch(/^.{1,256}$/s)
    } else expect(of('no key').key).toBeUndefined()
    if (name === 'Kinesis') return
    expect(String(of('repeated').headers!['twice'])).toContain('2')
    expect(of('binary header').headers).toMatchObject({ plain: 'text' })
  })
})

it('each protocol reads across the gaps of compaction', async () => {
  const compacted = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0 }
  const broker = await start({ ...compacted, 'segment.ms': 1_000 })
  onTestFinished(() => broker.close())
  await subscriptionExists(broker)
  // Its session keeps the position.
  await (await reader(broker, 'MQTT')).close()
  const write = (...pairs: string[]) =>
    broker.produce(
      TOPIC,
      pairs.map((value) => ({ key: value[0], value })),
    )
  await write('a1', 'b1', 'a2', 'c1')
  await write('c2')
  await write('a3', 'c3')
  await broker.clock.advance('1m')
  await write('d1')
  await expect
    .poll(() => broker.clock.advance('1m').then(() => broker.records(TOPIC)))
    .toHaveLength(4)
  for (const name of NAMES) {
    const { upTo, close } = await reader(broker, name)
    const seen = await upTo(4).finally(close)
    expect([name, ...seen.map(text).sort()]).toEqual([name, 'a3', 'b1', 'c3', 'd1'])
  }
})

import '../../../cloud-sdks.ts'
import { randomBytes } from 'node:crypto'
import {
  EventHubBufferedProducerClient,
  EventHubConsumerClient,
  EventHubProducerClient,
  earliestEventPosition,
  type ReceivedEventData,
  type SubscribeOptions,
} from '@azure/event-hubs'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { startGateway, type TestGateway } from '../gateway.ts'

let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGateway({ http: false, eventHubs: true })
})
afterAll(() => gateway.close())

/** With the SDK's own retries, which would outlast a test. */
function producerOf(hub: string, broker = gateway.broker, options = {}) {
  const producer = new EventHubProducerClient(broker.eventHubsConnectionString!, hub, options)
  onTestFinished(() => producer.close())
  return producer
}

function receive(
  hub: string,
  count: number,
  more: SubscribeOptions = {},
  broker = gateway.broker,
  options = {},
) {
  const client = new EventHubConsumerClient(
    '$default',
    broker.eventHubsConnectionString!,
    hub,
    options,
  )
  const events: ReceivedEventData[] = []
  return new Promise<{ events: ReceivedEventData[]; last: unknown }>((resolve, reject) => {
    const handlers = {
      processEvents: async (batch, { lastEnqueuedEventProperties: last }) => {
        if (events.push(...batch) >= count) resolve({ events, last })
      },
      processError: async (error) => reject(error),
    }
    const maxBatchSize = Math.min(count, 1_000)
    client.subscribe('0', handlers, { startPosition: earliestEventPosition, maxBatchSize, ...more })
  }).finally(() => client.close())
}

it('stores an event as a plain record, and delivers it with its types', async () => {
  const hub = await gateway.topic()
  const properties = { unit: '°C', count: -7, share: 0.1, on: true, at: new Date(5), none: null }
  const sent = { body: { a: 1 }, properties, messageId: 'm', correlationId: 7, contentType: 'a/b' }
  await producerOf(hub).sendBatch([sent], { partitionKey: 'plänt' })
  const [record] = await gateway.broker.records(hub)
  expect([String(record.key), record.text()]).toEqual(['plänt', '{"a":1}'])
  const headers = Object.fromEntries(
    record.headers.map(({ key, value }) => [key, value?.toString()]),
  )
  expect(headers).toMatchObject({ unit: '°C', count: '-7', share: '0.1', 'amqp.message-id': 'm' })
  expect((await receive(hub, 1)).events).toMatchObject([
    {
      ...sent,
      // The SDK turns dates into numbers.
      properties: { ...properties, at: 5 },
      partitionKey: 'plänt',
      offset: '0',
      enqueuedTimeUtc: new Date(record.timestamp),
    },
  ])
})

it('stores a batch that the SDK has filled, although its records are larger', {
  tags: 'system',
}, async () => {
  const hub = await gateway.topic()
  const producer = producerOf(hub)
  const batch = await producer.createBatch()
  expect(batch.maxSizeInBytes).toBe(1_048_576)
  while (batch.tryAdd({ body: randomBytes(300), properties: { number: batch.count } }));
  await producer.sendBatch(batch)
  const { events } = await receive(hub, batch.count, { maxWaitTimeInSeconds: 0.2 })
  expect(events.map(({ properties }) => properties.number)).toEqual([...Array(batch.count).keys()])
})

it('puts a key where the buffered producer does, and takes turns without one', {
  tags: 'system',
}, async () => {
  const hub = await gateway.topic(7)
  const producer = producerOf(hub)
  const buffered = new EventHubBufferedProducerClient(
    gateway.broker.eventHubsConnectionString!,
    hub,
    {
      onSendEventsErrorHandler: ({ error }) => expect.soft(error).toBeUndefined(),
      maxWaitTimeInMs: 50,
    },
  )
  const keys = Array.from({ length: 40 }, (_, length) => `${'device/'.repeat(6).slice(0, length)}ü`)
  for (const partitionKey of keys) {
    await producer.sendBatch([{ body: partitionKey }], { partitionKey })
    await buffered.enqueueEvent({ body: partitionKey }, { partitionKey })
  }
  await buffered.close()
  for (let turn = 0; turn < 7; turn++) await producer.sendBatch([{ body: 'none' }])
  const records = await gateway.broker.waitForRecords(hub, { count: 87 })
  const places = new Set(records.map((record) => `${record.text()} ${record.partition}`))
  expect(places.size).toBe(keys.length + 7)
})

it('starts at an offset, a sequence number or a time', { tags: 'system' }, async () => {
  const hub = await gateway.topic()
  const start = Date.now() - 100
  await gateway.broker.produce(
    hub,
    [0, 1, 2, 3].map((n) => ({ value: 'x', timestamp: start + n })),
  )
  const first = async (startPosition) =>
    (await receive(hub, 1, { startPosition })).events[0].sequenceNumber
  expect(await first({ offset: '1' })).toBe(2)
  expect(await first({ offset: '1', isInclusive: true })).toBe(1)
  expect(await first({ sequenceNumber: 0 })).toBe(1)
  expect(await first({ enqueuedOn: new Date(start + 2) })).toBe(3)
  await expect(first({ sequenceNumber: 4 })).rejects.toMatchObject({ code: 'ArgumentError' })
})

it('describes a partition by its last event, and not by what a transaction has left', async () => {
  const topic = await gateway.topic(2)
  const producer = producerOf(topic)
  expect(await producer.getPartitionIds()).toEqual(['0', '1'])
  const writer = new TransactionalProducer(gateway.client, { transactionalId: topic })
  await writer.init()
  for (const end of ['commit', 'abort', 'abort', 'abort'] as const) {
    await writer.begin()
    for (const value of [Buffer.from('a'), Buffer.from('b')]) {
      await (await writer.send({ topic, partition: 0, key: null, value })).delivery
    }
    await writer[end]()
  }
  const { events, last } = await receive(topic, 2, { trackLastEnqueuedEventProperties: true })
  expect(last).toMatchObject({ sequenceNumber: 1, enqueuedOn: events[1].enqueuedTimeUtc })
  expect(await producer.getPartitionProperties('0')).toMatchObject({
    ...{ isEmpty: false, beginningSequenceNumber: 0, lastEnqueuedSequenceNumber: 1 },
    lastEnqueuedOnUtc: events[1].enqueuedTimeUtc,
  })
  const empty = { isEmpty: true, lastEnqueuedSequenceNumber: -1, lastEnqueuedOffset: '-1' }
  expect(await producer.getPartitionProperties('1')).toMatchObject(empty)
})

it('refuses with errors after which the SDK does not try again', { tags: 'system' }, async () => {
  const hub = await gateway.topic(1, { 'cleanup.policy': 'compact' })
  const codeOf = (call: Promise<unknown>) => call.catch(({ code, retryable }) => retryable || code)
  const send = (name: string, options = {}, body: unknown = 'x') =>
    codeOf(producerOf(name).sendBatch([{ body }], options))
  expect(await send('missing')).toBe('MessagingEntityNotFoundError')
  expect(await codeOf(producerOf('missing').getPartitionIds())).toBe('MessagingEntityNotFoundError')
  expect(await codeOf(receive('missing', 1))).toBe('MessagingEntityNotFoundError')
  expect(await send(hub, { partitionId: '1' })).toBe('ArgumentOutOfRangeError')
  expect(await send(hub, {}, Buffer.alloc(1_100_000))).toBe('MessageTooLargeError')
  // A compacted topic needs a key.
  expect(await send(hub)).toBe('InvalidOperationError')
  expect(await send(`${hub}/Publishers/a`)).toBe('InvalidOperationError')
  expect(await gateway.broker.records(hub)).toEqual([])
})

it('serves a user over TLS and WebSocket', { tags: 'system' }, async () => {
  const users = [{ username: 'ann', password: 'c2VjcmV0+/==' }]
  const broker = await startBroker({ eventHubs: true, tls: true, users, topics: ['hub'] })
  onTestFinished(() => broker.close())
  expect(broker.eventHubsConnectionString).not.toContain('UseDevelopmentEmulator')
  const webSocketOptions = { webSocket: WebSocket, webSocketConstructorOptions: { ca: broker.ca } }
  const body = randomBytes(900_000)
  await producerOf('hub', broker, { webSocketOptions }).sendBatch([{ body }])
  const { events } = await receive('hub', 1, {}, broker, { webSocketOptions })
  expect(body.equals(events[0].body)).toBe(true)
})

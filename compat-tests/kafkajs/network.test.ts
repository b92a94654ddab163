import { connect } from 'node:net'
import { type ISocketFactory, Kafka, logLevel, type RequestEvent } from 'kafkajs'
import { describe, expect, inject, it, onTestFinished } from 'vitest'
import { until } from '../servers/until.ts'
import { createTopic, fresh, newKafka, openAdmin, openConsumer, openProducer } from './clients.ts'
import { listen, numbered, readFromBeginning } from './inbox.ts'
import { LossyProxy } from './lossy-proxy.ts'

/**
 * Counts sockets, so that tests can wait until they are closed before they reconnect: kafkajs'
 * disconnect does not. It reuses the Connection object for the next connect, and when the old
 * socket ends, `onEnd` (network/connection.js) only checks whether that object is connected: the
 * new connection is treated as closed, and its requests are sent again. In 800 immediate
 * reconnects, that duplicated messages 28 times with Kafka and 8 times with Ottla.
 */
class CountedSockets {
  opened = 0
  nowOpen = 0

  readonly open: ISocketFactory = ({ host, port, onConnect }) => {
    this.opened++
    this.nowOpen++
    return connect({ host, port }, onConnect).once('close', () => this.nowOpen--)
  }
}

describe('network', () => {
  it('a client emits connect and disconnect events, and can reconnect', async () => {
    const topic = await createTopic()
    const sockets = new CountedSockets()
    const producer = newKafka({ socketFactory: sockets.open }).producer()
    const events: string[] = []
    producer.on(producer.events.CONNECT, () => events.push('connect'))
    producer.on(producer.events.DISCONNECT, () => events.push('disconnect'))
    for (const value of ['first', 'second']) {
      await producer.connect()
      await producer.send({ topic, messages: [{ value }] })
      await producer.disconnect()
      await until('the sockets are closed', () => sockets.opened > 0 && sockets.nowOpen === 0)
    }
    expect(events).toEqual(['connect', 'disconnect', 'connect', 'disconnect'])
    const values = (await readFromBeginning(topic, 2)).map(({ value }) => value?.toString())
    expect(values).toEqual(['first', 'second'])
  })

  it('kafkajs negotiates the latest versions it supports', async () => {
    const topic = await createTopic()
    const requests: RequestEvent['payload'][] = []
    const kafka = newKafka()
    const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
    producer.on(producer.events.REQUEST, ({ payload }) => requests.push(payload))
    onTestFinished(() => producer.disconnect())
    await producer.connect()
    const consumer = await openConsumer({}, kafka)
    consumer.on(consumer.events.REQUEST, ({ payload }) => requests.push(payload))
    await producer.send({ topic, messages: [{ value: 'a' }] })
    const inbox = await listen(consumer, { topics: [topic] })
    await inbox.holds(1)
    await consumer.commitOffsets([{ topic, partition: 0, offset: '1' }])
    const versions = new Map(requests.map(({ apiName, apiVersion }) => [apiName, apiVersion]))
    expect(Object.fromEntries(versions)).toMatchObject({
      Produce: 7,
      Metadata: 6,
      InitProducerId: 1,
      ListOffsets: 3,
      Fetch: 11,
      GroupCoordinator: 2,
      JoinGroup: 5,
      SyncGroup: 3,
      OffsetCommit: 5,
      OffsetFetch: 4,
    })
  })

  it('a wrong address is tolerated as long as one address is right', async () => {
    // Tests never get port 1 for a server.
    const kafka = newKafka({ brokers: ['127.0.0.1:1', inject('address')] })
    const admin = await openAdmin(kafka)
    const { brokers } = await admin.describeCluster()
    expect(brokers.map(({ host, port }) => `${host}:${port}`)).toContain(inject('address'))
  })

  it('sixty concurrent clients each read all they sent', async () => {
    const topic = await createTopic({ partitions: 4 })
    const clients = numbered(60, 'client')
    await Promise.all(
      clients.map(async (name) => {
        const producer = await openProducer()
        await Promise.all(
          numbered(10, name).map((value) =>
            producer.send({ topic, messages: [{ key: name, value }] }),
          ),
        )
      }),
    )
    const deliveries = await readFromBeginning(topic, 600)
    expect(new Set(deliveries.map(({ value }) => value?.toString())).size).toBe(600)
  })

  it('twenty groups of one member each read the same topic side by side', async () => {
    const topic = await createTopic({ partitions: 2 })
    const inboxes = await Promise.all(
      Array.from({ length: 20 }, async () => listen(await openConsumer(), { topics: [topic] })),
    )
    const producer = await openProducer()
    const values = numbered(50)
    await producer.send({
      topic,
      messages: values.map((value, index) => ({ value, partition: index % 2 })),
    })
    await Promise.all(inboxes.map((inbox) => inbox.holds(50)))
    for (const inbox of inboxes) expect([...inbox.values].sort()).toEqual([...values].sort())
  })

  it('a long poll on one connection does not delay requests on another', async () => {
    const [busy, quiet] = [await createTopic(), await createTopic()]
    await listen(await openConsumer({ maxWaitTimeInMs: 5_000 }), { topics: [quiet] })
    const producer = await openProducer({ maxInFlightRequests: 5 })
    const responses = await Promise.all(
      numbered(100).map((value) => producer.send({ topic: busy, messages: [{ value }] })),
    )
    const offsets = responses.map(([response]) => Number(response?.baseOffset))
    expect(new Set(offsets).size).toBe(100)
  })

  it('a consumer whose connection is cut in the middle of a fetch goes on without a gap', async () => {
    const topic = await createTopic()
    const proxy = new LossyProxy()
    await proxy.listen()
    const inbox = await listen(await openConsumer({}, proxy.kafka()), { topics: [topic] })
    const producer = await openProducer()
    const values = numbered(300)
    for (const [index, value] of values.entries()) {
      await producer.send({ topic, messages: [{ value }] })
      if (index % 100 === 50) proxy.loseNextResponseTo(1)
    }
    await inbox.holdsAll(values)
    await until('a connection was cut', () => proxy.responsesLost > 0)
    expect(inbox.values).toEqual(values)
  })

  it('a lost JoinGroup answer does not block the group', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const proxy = new LossyProxy()
    await proxy.listen()
    proxy.loseNextResponseTo(11)
    const unlucky = await openConsumer({ groupId, sessionTimeout: 2_000 }, proxy.kafka())
    const inbox = await listen(unlucky, { topics: [topic] })
    expect(proxy.responsesLost).toBe(1)
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'all is well', partition: 1 }] })
    await inbox.holdsAll(['all is well'])
  })

  it('a connection without requests does not affect others', async () => {
    const topic = await createTopic()
    const silent = new Kafka({ brokers: [inject('address')], logLevel: logLevel.NOTHING })
    const admin = await openAdmin(silent)
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'a' }] })
    expect(await admin.listTopics()).toContain(topic)
  })
})

import { ConfigResourceTypes, type Kafka } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Server } from '../servers/server.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'
import { createTopic, fresh, newKafka, openAdmin, openConsumer, openProducer } from './clients.ts'
import { Inbox, listen, numbered, readFromBeginning } from './inbox.ts'

describe('restart', () => {
  let server: Server
  let kafka: Kafka

  beforeAll(async () => {
    server = await startServer()
    kafka = newKafka({
      clientId: 'compat-restart',
      brokers: [server.address],
      retry: { initialRetryTime: 50, maxRetryTime: 1_000, retries: 100 },
    })
  })

  afterAll(() => server?.dispose())

  const stops = [
    ['a clean stop', () => server.stop()],
    ['kill -9', () => server.kill()],
  ] as const

  for (const [how, end] of stops) {
    it(`after ${how} topics, records and configurations are still there`, async () => {
      const topic = await createTopic(
        { partitions: 3, config: { 'retention.ms': '777777777' } },
        kafka,
      )
      const producer = await openProducer({}, kafka)
      const values = numbered(300)
      await producer.send({
        topic,
        messages: values.map((value, index) => ({ value, partition: index % 3 })),
      })
      await producer.disconnect()
      await end()
      await server.start()
      const admin = await openAdmin(kafka)
      const { resources } = await admin.describeConfigs({
        includeSynonyms: false,
        resources: [
          { type: ConfigResourceTypes.TOPIC, name: topic, configNames: ['retention.ms'] },
        ],
      })
      expect(resources[0]?.configEntries[0]?.configValue).toBe('777777777')
      const deliveries = await readFromBeginning(topic, 300, kafka)
      expect(deliveries.map(({ value }) => value?.toString()).sort()).toEqual([...values].sort())
    })

    it(`after ${how} committed offsets count and the group goes on there`, async () => {
      const topic = await createTopic({}, kafka)
      const groupId = fresh('group')
      const producer = await openProducer({}, kafka)
      await producer.send({ topic, messages: numbered(10).map((value) => ({ value })) })
      const consumer = await openConsumer({ groupId }, kafka)
      const inbox = await listen(consumer, { topics: [topic], run: { autoCommit: false } })
      await inbox.holds(10)
      await consumer.commitOffsets([{ topic, partition: 0, offset: '7', metadata: 'seven' }])
      await consumer.disconnect()
      await end()
      await server.start()
      const admin = await openAdmin(kafka)
      // kafkajs does not retry while the coordinator is loading. Once loaded, it must return the
      // offset.
      const [entry] = await until('the coordinator has loaded', () =>
        admin.fetchOffsets({ groupId, topics: [topic] }).catch((error: Error) => {
          if (/coordinator/i.test(error.message)) return undefined
          throw error
        }),
      )
      expect(entry?.partitions[0]).toMatchObject({ offset: '7', metadata: 'seven' })
      const successor = await openConsumer({ groupId }, kafka)
      const later = await listen(successor, { topics: [topic] })
      await later.holds(3)
      expect(later.values).toEqual(numbered(10).slice(7))
    })

    it(`a running group survives ${how} of the broker`, async () => {
      const topic = await createTopic({ partitions: 2 }, kafka)
      const inbox = new Inbox()
      const groupId = fresh('group')
      for (const _ of [1, 2]) {
        const consumer = await openConsumer({ groupId }, kafka)
        await listen(consumer, { topics: [topic] }, inbox)
      }
      const producer = await openProducer({}, kafka)
      const send = (value: string, partition: number) =>
        producer.send({ topic, messages: [{ value, partition }] })
      await send('before-0', 0)
      await send('before-1', 1)
      await inbox.holdsAll(['before-0', 'before-1'])
      await end()
      await server.start()
      await send('after-0', 0)
      await send('after-1', 1)
      await inbox.holdsAll(['after-0', 'after-1'])
    })

    it(`sends with acks=-1 during ${how}: all acknowledged records are stored in order`, async () => {
      const topic = await createTopic({}, kafka)
      const producer = await openProducer({}, kafka)
      const acknowledged: { value: string; offset: number }[] = []
      let going = true
      let sent = 0
      onTestFinished(() => {
        going = false
      })
      const loop = (async () => {
        while (going) {
          const value = `value-${sent}`
          sent += 1
          const [response] = await producer.send({ topic, acks: -1, messages: [{ value }] })
          acknowledged.push({ value, offset: Number(response?.baseOffset) })
        }
      })()
      for (const _ of [1, 2]) {
        const before = acknowledged.length
        await until('traffic', () => acknowledged.length >= before + 100)
        await end()
        await server.start()
      }
      const before = acknowledged.length
      await until('traffic again', () => acknowledged.length >= before + 50)
      going = false
      await loop
      const admin = await openAdmin(kafka)
      const [end0] = await admin.fetchTopicOffsets(topic)
      const deliveries = await readFromBeginning(topic, Number(end0?.high), kafka)
      for (const { value, offset } of acknowledged) {
        expect(deliveries[offset]?.value?.toString()).toBe(value)
      }
      const numbers = deliveries.map(({ value }) => Number(value?.toString().slice(6)))
      expect(numbers.every((n, index) => index === 0 || n >= numbers[index - 1]!)).toBe(true)
    })

    it(`an idempotent producer writes every message once across ${how}`, async () => {
      const topic = await createTopic({}, kafka)
      const producer = await openProducer({ idempotent: true, maxInFlightRequests: 1 }, kafka)
      let going = true
      let sent = 0
      onTestFinished(() => {
        going = false
      })
      const loop = (async () => {
        while (going) {
          await producer.send({ topic, messages: [{ value: String(sent) }] })
          sent += 1
        }
      })()
      await until('traffic', () => sent >= 100)
      await end()
      await server.start()
      const before = sent
      await until('traffic again', () => sent >= before + 50)
      going = false
      await loop
      const deliveries = await readFromBeginning(topic, sent, kafka)
      expect(deliveries.map(({ value }) => Number(value?.toString()))).toEqual(
        Array.from({ length: sent }, (_, index) => index),
      )
    })
  }
})

import { randomUUID } from 'node:crypto'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test, vi } from 'vitest'

const brokers = process.env.KAFKA_BROKERS.split(',')
const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
const eventually = (check) => vi.waitFor(check, { timeout: 30_000 })

async function connected(client) {
  await client.connect()
  onTestFinished(() => client.disconnect())
  return client
}

test('a group reads the orders of each customer in order', async () => {
  const topic = `orders-${randomUUID()}`
  const admin = await connected(kafka.admin())
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }], waitForLeaders: false })
  const { topics } = await eventually(() => admin.fetchTopicMetadata({ topics: [topic] }))
  expect(topics[0].partitions).toHaveLength(3)

  const producer = await connected(kafka.producer({ idempotent: true }))
  const messages = [
    { key: 'alice', value: 'tea' },
    { key: 'bob', value: 'coffee' },
    { key: 'alice', value: 'cake' },
  ]
  await producer.send({ topic, messages })

  // Sets, because Kafka may deliver a record twice.
  const orders = { alice: new Set(), bob: new Set() }
  const consumer = await connected(kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 }))
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => orders[message.key].add(String(message.value)),
  })
  await eventually(() =>
    expect([...orders.alice, ...orders.bob]).toEqual(['tea', 'cake', 'coffee']),
  )
})

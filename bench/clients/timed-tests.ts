/**
 * The tests of `../test-times.ts` for kafkajs. Each argument is a numeric option of the consumers,
 * as NAME=VALUE.
 */
import assert from 'node:assert/strict'
import { type Consumer, Kafka, logLevel } from 'kafkajs'

const brokers = process.env['KAFKA_BROKERS']?.split(',') ?? assert.fail('KAFKA_BROKERS is not set')
const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
const pairs = process.argv.slice(2).map((setting) => setting.split('='))
const options = Object.fromEntries(pairs.map(([name = '', value]) => [name, Number(value)]))
const VALUES = Array.from({ length: 10 }, (_, at) => `order ${at}`)
const messages = VALUES.map((value) => ({ value, partition: 0 }))

async function subscribe(topic: string): Promise<Consumer> {
  const consumer = kafka.consumer({ groupId: topic, ...options })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  return consumer
}

async function expectValues(topic: string): Promise<void> {
  const consumer = await subscribe(topic)
  const values: string[] = []
  await new Promise<void>((resolve) =>
    consumer.run({
      eachMessage: async ({ message }) => {
        if (values.push(String(message.value)) === VALUES.length) resolve()
      },
    }),
  )
  await consumer.disconnect()
  assert.deepEqual(values, VALUES)
}

async function testRoundTrip(topic: string): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages })
  await producer.disconnect()
  await expectValues(topic)
}

async function testTransaction(topic: string): Promise<void> {
  const producer = kafka.producer({ transactionalId: topic, idempotent: true })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic, messages })
  await transaction.commit()
  await producer.disconnect()
  await expectValues(topic)
}

async function testRebalance(topic: string): Promise<void> {
  const nextAssignment = (consumer: Consumer) =>
    new Promise<number[] | undefined>((resolve) =>
      consumer.on(consumer.events.GROUP_JOIN, ({ payload }) =>
        resolve(payload.memberAssignment[topic]),
      ),
    )
  const members: Consumer[] = []
  for (const share of [2, 1]) {
    const consumer = await subscribe(topic)
    members.push(consumer)
    const assigned = Promise.all(members.map(nextAssignment))
    await consumer.run({ eachMessage: async () => assert.fail('the topic must be empty') })
    const assignments = await assigned
    assert.deepEqual(assignments.flat().sort(), [0, 1])
    assert.equal(assignments[0]?.length, share)
  }
  await Promise.all(members.map((consumer) => consumer.disconnect()))
}

for (const test of [testRoundTrip, testTransaction, testRebalance]) {
  const topic = crypto.randomUUID()
  const startMs = performance.now()
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] })
  await test(topic)
  await admin.deleteTopics({ topics: [topic] })
  await admin.disconnect()
  console.log(performance.now() - startMs)
}

/**
 * A group member in its own process, so that a test can kill it. Arguments: address, group, topic,
 * session timeout. Prints `joined` with its partitions, then every message that it processed.
 */
import { Kafka, logLevel } from 'kafkajs'
import { accessProfile } from '../servers/nodes.ts'

const [address, groupId, topic, sessionTimeoutMs] = process.argv.slice(2)
const kafka = new Kafka({
  brokers: [address!],
  logLevel: logLevel.NOTHING,
  clientId: 'doomed',
  ...accessProfile()?.kafkajs,
})
const consumer = kafka.consumer({
  groupId: groupId!,
  sessionTimeout: Number(sessionTimeoutMs),
  heartbeatInterval: 100,
  maxWaitTimeInMs: 200,
})
consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  const partitions = payload.memberAssignment[topic!] ?? []
  process.stdout.write(`joined ${partitions.join(',')}\n`)
})
await consumer.connect()
await consumer.subscribe({ topics: [topic!], fromBeginning: true })
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ message }) => {
    process.stdout.write(`message ${message.value?.toString()}\n`)
  },
})

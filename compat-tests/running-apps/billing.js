// The service of this suite, on kafkajs.
import { setTimeout as pause } from 'node:timers/promises'
import { Kafka } from 'kafkajs'

const kafka = new Kafka({ brokers: process.env.KAFKA_BROKERS.split(',') })
const [consumer, producer] = [kafka.consumer({ groupId: 'billing' }), kafka.producer()]
await producer.connect()
await consumer.subscribe({ topic: 'orders' })
await consumer.run({
  async eachMessage({ message: { value } }) {
    await producer.send({ topic: 'invoices', messages: [{ value }] })
    await pause(400)
    await producer.send({ topic: 'mails', messages: [{ value }] })
  },
})

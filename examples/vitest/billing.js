import { Kafka, logLevel, Partitioners } from 'kafkajs'

/** Writes an invoice for each order. Resolves to a function that stops the service. */
export async function startBilling(brokers) {
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const producer = kafka.producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  const consumer = kafka.consumer({ groupId: 'billing' })
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({
    async eachMessage({ message }) {
      const { id, quantity, price } = JSON.parse(message.value)
      const value = JSON.stringify({ order: id, total: quantity * price })
      await producer.send({ topic: 'invoices', messages: [{ value }] })
    },
  })
  return async () => {
    await consumer.disconnect()
    await producer.disconnect()
  }
}

import { Kafka, logLevel, Partitioners } from 'kafkajs'

const brokers = (process.env.KAFKA_BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ brokers, logLevel: logLevel.WARN })
const orders = [
  { key: 'alice', value: 'tea' },
  { key: 'bob', value: 'coffee' },
  { key: 'alice', value: 'cake' },
]

const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
await producer.connect()
await producer.send({ topic: 'orders', messages: orders })
await producer.disconnect()

// kafkajs waits for its last fetch before it disconnects, by default for 5 s.
const consumer = kafka.consumer({ groupId: 'kitchen', maxWaitTimeInMs: 100 })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await new Promise((resolve, reject) => {
  // A retry or a rebalance may deliver an order twice.
  const served = new Set()
  const eachMessage = async ({ message }) => {
    const order = `${message.key} ${message.value}`
    if (!served.has(order)) console.log(`${message.offset} ${order}`)
    if (served.add(order).size === orders.length) resolve()
  }
  consumer.run({ eachMessage }).catch(reject)
})
await consumer.disconnect()

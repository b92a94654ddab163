// Runs the shop on the broker in KAFKA_BROKERS, places three orders, and prints the mails.
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { startShop, TOPICS } from './shop.js'
import { systemsInMemory } from './systems.js'

const orders = [
  { id: '1', customer: 'alice', sku: 'tea', quantity: 2, amount: 8 },
  { id: '2', customer: 'bob', sku: 'teapot', quantity: 1, amount: 120 },
  { id: '3', customer: 'carol', sku: 'tea', quantity: 20, amount: 80 },
]
const brokers = (process.env.KAFKA_BROKERS ?? 'localhost:9092').split(',')
const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })

const admin = kafka.admin()
await admin.connect()
await admin.createTopics({ topics: TOPICS })
await admin.disconnect()

const systems = systemsInMemory({ tea: 10, teapot: 1 })
const stop = await startShop(kafka, systems)

const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
await producer.connect()
const messages = orders.map((order) => ({ key: order.id, value: JSON.stringify(order) }))
await producer.send({ topic: 'orders', messages })
await producer.disconnect()

const { mails } = systems.mailer
while (mails.length < orders.length) await sleep(50)
await stop()
for (const line of mails.map(({ to, text }) => `${to}: ${text}`).sort()) console.log(line)

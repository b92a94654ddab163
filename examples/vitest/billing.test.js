import { Kafka, Partitioners } from 'kafkajs'
import { startBroker } from 'ottla'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startBilling } from './billing.js'

let broker
let stopBilling

beforeEach(async () => {
  broker = await startBroker({ topics: ['orders', 'invoices'] })
  stopBilling = await startBilling(broker.brokers)
  await broker.waitForGroup('billing', 'Stable')
})

afterEach(async () => {
  await stopBilling()
  await broker.close()
})

async function place(order) {
  const kafka = new Kafka({ brokers: broker.brokers })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: JSON.stringify(order) }] })
  await producer.disconnect()
}

test('an order is billed', async () => {
  await place({ id: 1, quantity: 3, price: 4 })

  const [invoice] = await broker.waitForRecords('invoices')
  expect(invoice.json()).toEqual({ order: 1, total: 12 })
}, 20_000)

test('an order is billed once, although a response is lost', async () => {
  // The broker stores the first invoice, and closes the connection instead of responding.
  const fault = broker.faults.add({
    api: 'Produce',
    topic: 'invoices',
    nth: 1,
    action: { drop: 'after' },
  })

  await place({ id: 1, quantity: 3, price: 4 })

  await broker.caughtUp('billing', { topic: 'orders' })
  expect(fault.fired).toBe(1)
  expect(await broker.records('invoices')).toHaveLength(1)
}, 20_000)

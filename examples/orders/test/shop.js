import { Kafka, logLevel } from 'kafkajs'
import * as ottla from 'ottla/vitest'
import { startShop, TOPICS } from '../src/shop.js'
import { systemsInMemory } from '../src/systems.js'

// Each test gets a broker or a cluster of its own with the topics of production, and a shop on it.
export const test = ottla.test.extend({
  brokerOptions: { topics: TOPICS, anyReplicationFactor: true },
  shop: ({ broker }, use) => runShop(broker, use),
})
export const clusterTest = ottla.clusterTest.extend({
  clusterOptions: { topics: TOPICS },
  shop: ({ cluster }, use) => runShop(cluster, use),
})

export const PATIENT = { timeoutMs: 40_000 }

/** As a fixture, the services stop before their broker does. */
async function runShop({ brokers }, use) {
  const retry = { retries: 20, initialRetryTime: 50, maxRetryTime: 500 }
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry })
  const systems = systemsInMemory({ tea: 100 })
  let stop
  async function start() {
    stop = await startShop(kafka, systems)
  }
  await start()
  await use({ ...systems, start, stop: () => stop() })
  await stop()
}

/** Returns a record for `produce`. */
export function order(id, fields = {}) {
  return {
    key: id,
    value: { id, customer: 'alice', sku: 'tea', quantity: 2, amount: 8, ...fields },
  }
}

/** Resolves when the orders so far have passed all services, in the order of their way. */
export async function settled(broker) {
  await broker.caughtUp('inventory', { topic: 'orders', ...PATIENT })
  await broker.caughtUp('payment', { topic: 'reservations', ...PATIENT })
  await broker.caughtUp('inventory', { topic: 'payments', ...PATIENT })
  await broker.caughtUp('notification', { topic: 'reservations', ...PATIENT })
  await broker.caughtUp('notification', { topic: 'payments', ...PATIENT })
}

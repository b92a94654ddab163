import { Kafka, logLevel } from 'kafkajs'
import * as ottla from 'ottla/vitest'
import { onTestFinished } from 'vitest'
import { startShop, TOPICS } from '../src/shop.js'
import { systemsInMemory } from '../src/systems.js'

// Each test gets a broker or a cluster of its own, with the topics of production.
export const test = ottla.test.extend({
  brokerOptions: { topics: TOPICS, anyReplicationFactor: true },
})
export const clusterTest = ottla.clusterTest.extend({ clusterOptions: { topics: TOPICS } })

export const PATIENT = { timeoutMs: 40_000 }

/** Runs the services until the end of the test, or until `stop`. */
export async function openShop(broker, systems = systemsInMemory({ tea: 100 })) {
  const retry = { retries: 20, initialRetryTime: 50, maxRetryTime: 500 }
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING, retry })
  const stop = await startShop(kafka, systems)
  onTestFinished(stop)
  return { ...systems, stop }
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

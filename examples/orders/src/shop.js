import { startInventory } from './inventory.js'
import { startNotification } from './notification.js'
import { startPayment } from './payment.js'

const DAY_MS = 24 * 60 * 60 * 1000

/** As in production: three replicas, two of which must have a record before it counts. */
function topic(name, days) {
  return {
    topic: name,
    numPartitions: 3,
    replicationFactor: 3,
    configEntries: [
      { name: 'min.insync.replicas', value: '2' },
      { name: 'retention.ms', value: String(days * DAY_MS) },
    ],
  }
}

export const TOPICS = [
  ...['orders', 'reservations', 'payments'].map((name) => topic(name, 14)),
  // Someone has to look at these, so they stay longer.
  ...['inventory', 'payment', 'notification'].map((name) => topic(`${name}.dead-letters`, 90)),
]

/** Starts the three services, and resolves to a function that stops them. */
export async function startShop(kafka, systems) {
  const services = [startInventory, startPayment, startNotification]
  const stops = await Promise.all(services.map((start) => start(kafka, systems)))
  return () => Promise.all(stops.map((stop) => stop()))
}

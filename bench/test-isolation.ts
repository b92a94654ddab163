/**
 * The time of `clearRecords` and of `reset({ declared: true })`, with a service on kafkajs that has
 * handled a record. It has then been idle for 0.3 s, or not at all.
 *
 *   node bench/test-isolation.ts [ROUNDS]
 */
import { createRequire } from 'node:module'
import { Kafka, logLevel } from 'kafkajs'
import { median, pause, printLine } from './measuring.ts'

const library: typeof import('../src/embed/index.ts') = createRequire(import.meta.url)(
  '../dist/index.js',
)
const rounds = Number(process.argv[2] ?? 9)

for (const start of ['startBroker', 'startCluster'] as const) {
  const broker = await library[start]({ topics: [{ name: 'orders', partitions: 3 }, 'invoices'] })
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
  const [consumer, producer] = [kafka.consumer({ groupId: 'billing' }), kafka.producer()]
  await producer.connect()
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({
    async eachMessage({ message: { value } }) {
      await producer.send({ topic: 'invoices', messages: [{ value }] })
    },
  })
  const measure = async (idleMs: number, isolate: () => Promise<void>) => {
    const times: number[] = []
    for (let round = 0; round < rounds; round++) {
      await broker.waitForConsumer('orders', { timeoutMs: 30_000 })
      await broker.produce('orders', ['tea'])
      await broker.waitForRecords('invoices')
      await pause(idleMs)
      const beganMs = performance.now()
      await isolate()
      times.push(performance.now() - beganMs)
    }
    return median(times)
  }
  for (const idleMs of [300, 0]) {
    const clearMs = await measure(idleMs, () => broker.clearRecords())
    const resetMs = await measure(idleMs, () => broker.reset({ declared: true }))
    printLine({ start, idleMs, clearMs, resetMs, ratio: clearMs / resetMs })
  }
  await Promise.all([consumer.disconnect(), producer.disconnect()])
  await broker.close()
}

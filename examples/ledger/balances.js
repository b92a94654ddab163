// A read model: the balance of each account, from an ordinary consumer. It is only a cache of the
// topic, so it is rebuilt by reading that again.
import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { evolve, NO_ACCOUNT } from './account.js'
import { TOPIC } from './ledger.js'

export async function buildBalances(kafka) {
  const accounts = new Map()
  /** The next offset of each partition. A model in a database keeps them in the same transaction. */
  const positions = new Map()
  let eventCount = 0
  // A new group, since a model in memory starts empty.
  const consumer = kafka.consumer({ groupId: `balances-${randomUUID()}`, maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => {
      const offset = Number(message.offset)
      // After a rebalance, an event may come again.
      if (offset < (positions.get(partition) ?? 0)) return
      const name = message.key.toString()
      accounts.set(name, evolve(accounts.get(name) ?? NO_ACCOUNT, JSON.parse(message.value)))
      positions.set(partition, offset + 1)
      eventCount++
    },
  })
  return {
    /** Waits until the model has reached these ends of the partitions, and describes it. */
    async at(ends) {
      const isBehind = ({ partition, high }) => (positions.get(partition) ?? 0) < Number(high)
      while (ends.some(isBehind)) await setTimeout(20)
      const balances = [...accounts].map(([name, { balance }]) => `${name} ${balance}`)
      return `${balances.sort().join(', ')} from ${eventCount} events`
    },
    close: () => consumer.disconnect(),
  }
}

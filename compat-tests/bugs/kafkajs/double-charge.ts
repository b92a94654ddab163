/**
 * Billing adds each payment to a total, so it counts a payment twice if a rebalance delivers it
 * again. After https://github.com/faust-streaming/faust/issues/502
 */
import assert from 'node:assert/strict'
import { names, type Test } from './testing.ts'

async function startBilling(test: Test) {
  const ledger = { cents: 0, payments: new Set<string>() }
  const consumer = await test.consumer('payments', { groupId: 'billing' })
  await consumer.run({
    async eachMessage({ message }) {
      const payment = `${message.key}`
      if (test.mended && ledger.payments.has(payment)) return
      ledger.payments.add(payment)
      ledger.cents += Number(message.value)
    },
  })
  return ledger
}

export default async function chargesEachPayment(test: Test): Promise<void> {
  const ledger = await startBilling(test)
  await test.send('payments', names('payment', 20), '250')
  await test.until('all payments are booked', () => ledger.payments.size === 20)
  assert.equal(ledger.cents, 5_000, `charged ${ledger.cents} cents instead of 5000`)
}

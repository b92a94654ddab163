import { test as base } from 'ottla/vitest'
import { expect } from 'vitest'
import { startBilling } from './billing.js'

const test = base.extend({ brokerOptions: { topics: ['orders', 'invoices'] } })

test('an order is billed', async ({ broker, onTestFinished }) => {
  const app = await startBilling(broker.brokers)
  onTestFinished(() => app.close())

  await broker.produce('orders', [{ value: { id: 1, quantity: 3, price: 4 } }])

  await expect(broker).toReceiveRecord('invoices', { value: { order: 1, total: 12 } })
  // NestJS adds "-server" to the name of the group.
  await expect(broker).toHaveCaughtUp('billing-server')
})

// Services whose handlers are slow, stuck or crash at a gift, under both waits for no record. Each
// test expects no invoice. `../recipes.ts` says which of them may pass.
const { setTimeout: pause } = require('node:timers/promises')
const { startBroker } = require('ottla')
const { startApp } = require('./apps.cjs')

expect.extend(require('ottla/matchers').matchers)

const billsAfter =
  (ms) =>
  ({ bill, ended }) =>
    Promise.race([pause(ms).then(bill), ended])

/** What each service does with a gift. It finishes any other order at once. */
const SERVICES = {
  'is right': () => pause(500),
  'bills after 1 s': billsAfter(1_000),
  'bills after 3.5 s': billsAfter(3_500),
  'bills after 8 s': billsAfter(8_000),
  'bills after 20 s': billsAfter(20_000),
  hangs: ({ ended }) => ended,
  'hangs at its second order': ({ ended }) => ended,
  throws: () => Promise.reject(new Error('a planted bug')),
  'throws a TypeError at its second order': () => Promise.reject(new TypeError('a planted bug')),
  'throws, and bills at the next try': ({ bill, tries }) =>
    tries > 1 ? bill() : Promise.reject(new Error('a planted bug')),
  'shuts down as it throws'({ stop }) {
    stop()
    throw new Error('a planted bug')
  },
}

const WAITS = {
  'not.toReceiveRecord': (broker, expect) => expect(broker).not.toReceiveRecord('invoices'),
  async waitForIdle(broker, expect) {
    await broker.waitForIdle()
    expect(await broker.records('invoices')).toEqual([])
  },
}

for (const [wait, expectNoInvoice] of Object.entries(WAITS)) {
  for (const [service, onGift] of Object.entries(SERVICES)) {
    test.concurrent(`${wait}, if it ${service}`, async ({ expect, onTestFinished }) => {
      const broker = await startBroker({ topics: ['orders', 'invoices'] })
      const { promise: ended, resolve: end } = Promise.withResolvers()
      let tries = 0
      let hasEnded = false
      let stopping
      // Platformatic's client rejects a stop that meets the error of its handler.
      const stop = () => (stopping ??= Promise.allSettled([app.stop()]))
      const handle = async (value, send) => {
        if (`${value}` !== 'gift' || hasEnded) return
        const bill = () => hasEnded || send(value)
        await onGift({ bill, ended, stop, tries: ++tries })
      }
      const app = await startApp(broker.brokers, { handle })
      onTestFinished(async () => {
        hasEnded = true
        end()
        await stop()
        await broker.close()
      })
      await broker.waitForConsumer('orders', { timeoutMs: 30_000 })
      if (service.includes('second order')) {
        await broker.produce('orders', ['tea'])
        await broker.caughtUp('billing', { timeoutMs: 30_000 })
      }
      await broker.produce('orders', ['gift'])
      await expectNoInvoice(broker, expect)
    })
  }
}

// The recipes of docs/testing.md and docs/guides/isolating-tests.md, for Vitest and Jest. Each runs
// on a right handler, and as its twin on one with a bug. `../recipes.ts` has the twins' verdicts.
const { setTimeout: pause } = require('node:timers/promises')
const { connectBroker, startBroker } = require('ottla')
const { startApp } = require('./apps.cjs')

expect.extend(require('ottla/matchers').matchers)

const options = { topics: ['orders', 'invoices', 'refunds'] }
const openBroker = () =>
  process.env.OTTLA_ADMIN_URL ? connectBroker({ newBroker: options }) : startBroker(options)

/** Works for a while, so that a test which does not wait sees no invoice. */
const billing =
  (isBilled, workMs = 500) =>
  async (value, bill) => {
    await pause(workMs)
    if (isBilled(`${value}`)) await bill(value)
  }

/** Each gets a promise that resolves at the end of the test. */
const APPLICATIONS = {
  'is right': () => ({ handle: billing((order) => order !== 'gift') }),
  'bills nothing': () => ({ handle: billing(() => false) }),
  'bills only tea': () => ({ handle: billing((order) => order === 'tea') }),
  'bills gifts': () => ({ handle: billing(() => true) }),
  'bills gifts late': () => ({ handle: billing(() => true, 5_000) }),
  'reads another topic': () => ({ topic: 'refunds' }),
  hangs: (ended) => ({ handle: () => ended }),
  throws(ended) {
    let hasEnded = false
    ended.then(() => (hasEnded = true))
    return { handle: () => (hasEnded ? undefined : Promise.reject(new Error('a planted bug'))) }
  },
}

/** Starts an application, and returns the function that stops it. */
async function start(broker, application) {
  let end
  const ended = new Promise((resolve) => (end = resolve))
  const { stop } = await startApp(broker.brokers, APPLICATIONS[application](ended))
  return () => {
    end()
    return stop()
  }
}

/** Defines the same tests for the right application, and for each one with a bug. */
function withTwins(recipe, bugs, define) {
  for (const application of ['is right', ...bugs]) {
    describe(`${recipe}, if it ${application}:`, () => {
      const scene = { application }
      beforeAll(async () => {
        scene.broker = await openBroker()
      })
      define(scene)
      afterAll(async () => {
        await scene.stop?.()
        await scene.broker.close()
      })
    })
  }
}

/** A recipe for one test, which writes `order` and then makes its assertion. */
function onOwnBroker(recipe, bugs, order, assert) {
  withTwins(recipe, bugs, (scene) =>
    test(order, async () => {
      const { broker, application } = scene
      scene.stop = await start(broker, application)
      await broker.waitForConsumer('orders')
      await broker.produce('orders', [order])
      await assert(broker)
    }),
  )
}

const expectNoInvoice = (waitOptions) => async (broker) => {
  await broker.waitForIdle(waitOptions)
  expect(await broker.records('invoices')).toEqual([])
}

onOwnBroker('toReceiveRecord', ['bills nothing', 'reads another topic'], 'tea', (broker) =>
  expect(broker).toReceiveRecord('invoices', { value: 'tea' }),
)
onOwnBroker('waitForRecords', ['bills nothing'], 'tea', (broker) =>
  broker.waitForRecords('invoices'),
)
onOwnBroker('toHaveCaughtUp', ['hangs', 'throws'], 'tea', (broker) =>
  expect(broker).toHaveCaughtUp('billing'),
)
onOwnBroker(
  'waitForIdle',
  ['bills gifts', 'bills gifts late', 'hangs', 'throws'],
  'gift',
  expectNoInvoice(),
)
onOwnBroker('quietMs', ['bills gifts late'], 'gift', expectNoInvoice({ quietMs: 7_000 }))
onOwnBroker('not.toReceiveRecord', ['bills gifts', 'bills gifts late', 'hangs'], 'gift', (broker) =>
  expect(broker).not.toReceiveRecord('invoices'),
)

/** The first test leaves an invoice, on which the second one of a twin must not pass. */
function defineTwoTests(scene, finishFirst) {
  test('tea', async () => {
    await scene.broker.produce('orders', ['tea'])
    await finishFirst?.()
  })
  test('rum', async () => {
    await scene.broker.produce('orders', ['rum'])
    await expect(scene.broker).toReceiveRecord('invoices')
    expect((await scene.broker.records('invoices')).map((it) => it.text())).toEqual(['rum'])
  })
}

// The first test ends while its handler still works.
withTwins('clearRecords', ['bills only tea'], (scene) => {
  beforeAll(async () => {
    scene.stop = await start(scene.broker, scene.application)
  })
  beforeEach(async () => {
    await scene.broker.clearRecords()
    await scene.broker.waitForConsumer('orders')
  })
  defineTwoTests(scene)
})

withTwins('reset', ['bills only tea'], (scene) => {
  let stop
  beforeEach(async () => {
    await scene.broker.reset({ declared: true })
    stop = await start(scene.broker, scene.application)
    await scene.broker.waitForConsumer('orders')
  })
  afterEach(() => stop())
  defineTwoTests(scene, () => expect(scene.broker).toReceiveRecord('invoices'))
})

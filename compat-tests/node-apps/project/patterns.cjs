// The patterns of docs/testing.md. Each gets a broker with the two topics, the running
// application, and the `expect` of its test runner.

const PATIENT = { timeoutMs: 20_000 }

/** Writes an order, and expects exactly these invoices in the end. */
async function billed({ broker, app, expect }, value, invoices = [value]) {
  await broker.produce('orders', [value])
  await expect(broker).toReceiveRecord('invoices', { value }, PATIENT)
  await expect(broker).toHaveCaughtUp(app.group)
  expect((await broker.records('invoices')).map((record) => record.text())).toEqual(invoices)
}

exports.topics = ['orders', 'invoices']
exports.billed = billed
/** A stream of Platformatic's client ends with an error when a reset or restore replaces its topic. */
exports.survivesReset = !process.env.APP.startsWith('platformatic')

const RESET = {
  async 'a reset'(scene) {
    await billed(scene, 'tea')
    await scene.broker.reset({ declared: true })
    await billed(scene, 'rum')
  },
}

/** These work with `connectBroker` too. */
exports.ON_ANY_BROKER = {
  'the first record': (scene) => billed(scene, 'tea'),
  ...(exports.survivesReset && RESET),

  async 'a record of the application itself'({ broker, app, expect }) {
    await app.order('tea')
    expect((await broker.waitForRecords('invoices'))[0].text()).toBe('tea')
  },

  async 'a jump of the clock'(scene) {
    await scene.broker.clock.advance('1h')
    await billed(scene, 'tea')
  },

  async 'a fault'(scene) {
    const action = { error: 'NOT_LEADER_OR_FOLLOWER' }
    const fault = scene.broker.faults.add({ api: 'Produce', topic: 'invoices', nth: 1, action })
    await billed(scene, 'tea')
    scene.expect(fault.fired).toBe(1)
  },

  async 'a schema'({ broker, expect }) {
    const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] }
    await broker.produce('orders', [{ value: { id: 1 } }], { valueSchema: { schema } })
    await expect(broker).toReceiveRecord('invoices', { value: { id: 1 } }, PATIENT)
  },
}

const DELETIONS = {
  async 'a reset that deletes the topics'(scene) {
    await billed(scene, 'tea')
    await scene.broker.reset()
    await billed(scene, 'rum')
  },

  async 'a restore'(scene) {
    await billed(scene, 'seed')
    const seeded = scene.broker.snapshot()
    await billed(scene, 'tea', ['seed', 'tea'])
    await scene.broker.restore(seeded)
    await billed(scene, 'rum', ['seed', 'rum'])
  },
}

exports.ON_OWN_BROKER = { ...exports.ON_ANY_BROKER, ...(exports.survivesReset && DELETIONS) }

exports.withKilledLeader = async ({ broker: cluster, app, expect }) => {
  await cluster.produce('orders', ['tea'])
  await cluster.caughtUp(app.group, PATIENT)
  const leader = await cluster.leaderOf('orders', 0)
  await leader.kill()
  await cluster.produce('orders', ['rum'])
  await expect(cluster).toReceiveRecord('invoices', { value: 'rum' }, { timeoutMs: 45_000 })
  if (app.outlivesCoordinator) await cluster.caughtUp(app.group, PATIENT)
}

/** Runs `work` while msw refuses all HTTP requests of this thread. */
exports.besideMsw = async (work) => {
  const server = require('msw/node').setupServer()
  server.listen({ onUnhandledRequest: 'error' })
  await work().finally(() => server.close())
}

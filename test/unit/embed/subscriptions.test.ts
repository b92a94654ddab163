import { describe, expect, it, onTestFinished } from 'vitest'
import { type StartBrokerOptions, startBroker } from '../../../src/embed/index.ts'
import { HOST } from '../../host.ts'
import { startReceiver } from '../../receiver.ts'

async function started(options: StartBrokerOptions = {}) {
  const broker = await startBroker({ host: HOST, topics: ['orders'], ...options })
  onTestFinished(() => broker.close())
  return broker
}

describe('the subscriptions of a broker', () => {
  it('retry when the clock advances, and are dropped by a reset', async () => {
    const users = [{ username: 'alice', password: 'secret' }]
    const broker = await started({ http: true, tls: true, users })
    const receiver = await startReceiver()
    onTestFinished(() => receiver.close())
    const hook = receiver.hook(() => (hook.requests.length === 1 ? 500 : 204))
    const { subscriptions } = broker
    const settings = { topic: 'orders', url: hook.url, retryDelaysMs: [3_600_000] }
    await subscriptions.create({ name: 'billing', ...settings })
    await broker.produce('orders', [{ value: { id: 1 } }])
    await hook.received(1)
    await expect
      .poll(() => subscriptions.describe('billing'), { interval: 5 })
      .toMatchObject({ lastFailure: { attempt: 1 } })
    expect(hook.requests).toHaveLength(1)

    await broker.clock.advance('2h')
    await hook.received(2)
    expect(hook.values()).toEqual([{ id: 1 }, { id: 1 }])

    await broker.reset()
    expect(await subscriptions.list()).toEqual([])
  })

  it('say that they need the gateway, and a broker that is open', async () => {
    const broker = await started()
    await expect(broker.subscriptions.list()).rejects.toThrow('`http: true`')
    await broker.close()
    await expect(broker.subscriptions.list()).rejects.toThrow('the broker is closed')
  })
})

import { expect, test } from 'bun:test'
import { startBroker, startCluster } from 'ottla'
import { matchers } from 'ottla/matchers'
import uses from './uses.cjs'

expect.extend(matchers)

for (const [name, use] of uses) test(name, () => use({ startBroker, startCluster }))

test('has matchers', async () => {
  const broker = await startBroker()
  await broker.produce('orders', [{ value: { id: 1 } }])
  await expect(broker).toReceiveRecord('orders', { value: { id: 1 } })
  await broker.close()
})

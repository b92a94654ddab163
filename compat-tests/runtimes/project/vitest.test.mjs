import { createRequire } from 'node:module'
import { startBroker, startCluster } from 'ottla'
import { clusterTest, test } from 'ottla/vitest'
import { expect, inject } from 'vitest'

const uses = createRequire(`${process.cwd()}/`)('./uses.cjs')

for (const [name, use] of uses) test(name, () => use({ startBroker, startCluster }))

test('has the broker of the global setup', () => {
  expect(inject('ottla').bootstrapServers).toMatch(/^127\.0\.0\.1:\d+$/)
})

test('has matchers, and values of the realm of the test', async ({ broker }) => {
  await broker.produce('orders', [{ value: { id: 1 } }, new Uint8Array([1, 2])])
  await expect(broker).toReceiveRecord('orders', { value: { id: expect.any(Number) } })
  await expect(broker).toReceiveRecord('orders', { value: new Uint8Array([1, 2]) })
  const [order] = await broker.records('orders')
  // In the vm pools, edge-runtime gets objects of the main realm, which have other prototypes.
  expect(order.json())['EdgeRuntime' in globalThis ? 'toEqual' : 'toStrictEqual']({ id: 1 })
})

clusterTest('has a cluster', async ({ cluster }) => {
  await cluster.produce('orders', ['tea'])
  await expect(cluster).toReceiveRecord('orders', { value: 'tea' })
})

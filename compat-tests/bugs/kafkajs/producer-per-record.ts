/**
 * A web shop makes a producer for each request. Each costs connections, and an id that the broker
 * remembers for a day. After https://github.com/tulios/kafkajs/issues/894
 */
import assert from 'node:assert/strict'
import { names, type Test } from './testing.ts'

async function startShop(test: Test) {
  const shared = test.mended ? await test.producer() : undefined
  return async (order: string) => {
    const producer = shared ?? (await test.producer())
    await producer.send({ topic: 'orders', messages: [{ key: order, value: order }] })
    if (producer !== shared) await producer.disconnect()
  }
}

export default async function publishesEachOrder(test: Test): Promise<void> {
  const placeOrder = await startShop(test)
  const orders = names('order', 20)
  for (const order of orders) await placeOrder(order)
  assert.deepEqual(await test.read('orders', 20), orders)
}

const ottla = require('ottla')
const { matchers } = require('ottla/matchers')
const uses = require('./uses.cjs')

expect.extend(matchers)

for (const [name, use] of uses) test(name, () => use(ottla))

test('has the broker of the global setup', () => {
  expect(process.env.KAFKA_BROKERS).toMatch(/^127\.0\.0\.1:\d+$/)
})

test('has matchers, and values and errors of the realm of the test', async () => {
  const broker = await ottla.startBroker()
  try {
    await broker.produce('orders', [{ value: { id: 1 } }, new Uint8Array([1, 2])])
    await expect(broker).toReceiveRecord('orders', { value: { id: expect.any(Number) } })
    await expect(broker).toReceiveRecord('orders', { value: new Uint8Array([1, 2]) })
    expect((await broker.records('orders'))[0].json()).toStrictEqual({ id: 1 })
    await expect(broker.produce('orders', [{ valu: 1 }])).rejects.toBeInstanceOf(TypeError)
  } finally {
    await broker.close()
  }
})

import { expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { HOST } from '../../host.ts'
import { THROUGH_GATEWAYS, throughGateways } from '../../through-gateways.ts'

const GATEWAYS = {
  host: HOST,
  kinesis: { streams: ['orders', { name: 'clicks', shards: 2 }] },
  pubsub: { project: 'shop', subscriptions: [{ name: 'billing', topic: 'orders' }] },
  mqtt: true,
  eventHubs: true,
}

it('env leads the SDKs to what is declared, also after a reset and a restore', async () => {
  const broker = await startBroker(GATEWAYS)
  onTestFinished(() => broker.close())
  const empty = broker.snapshot()
  for (const change of [() => {}, () => broker.reset(), () => broker.restore(empty)]) {
    await change()
    expect(await throughGateways(broker.env)).toEqual(THROUGH_GATEWAYS)
    expect(await broker.records('orders')).toHaveLength(2)
    expect(await broker.records('mqtt')).toHaveLength(1)
  }
})

it.each([startBroker, startCluster])('topics keep their partitions in %o', async (start) => {
  const topics = [{ name: 'orders', partitions: 3 }]
  const broker = await start({ ...GATEWAYS, topics })
  onTestFinished(() => broker.close())
  expect(await throughGateways(broker.env)).toEqual(THROUGH_GATEWAYS)
  await broker.produce('orders', [{ value: 'last', partition: 2 }])
  await broker.produce('clicks', [{ value: 'last', partition: 1 }])
})

it('says what the options of a gateway must be', async () => {
  await expect(startBroker({ kinesis: { streams: 'orders' } })).rejects.toThrow(
    'kinesis.streams must be a list',
  )
  await expect(startBroker({ pubsub: { subscriptions: ['billing'] } })).rejects.toThrow(
    'pubsub.subscriptions[0] must be { name, topic }',
  )
})

import { expect, it, onTestFinished } from 'vitest'
import { Consumer } from '../../../src/client/consumer.ts'
import { Producer } from '../../../src/client/producer.ts'
import { createPartitions } from '../../../src/client/topics.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { clusterClient } from '../../cluster-client.ts'
import { clientOf, produce, valuesOf } from './with-client.ts'

it('received records are returned although a new partition is found in the meantime', async () => {
  const broker = await startBroker({ topics: [{ name: 'orders', partitions: 2 }] })
  onTestFinished(() => broker.close())
  const clock = new ControllableClock(new NodeClock())
  const cluster = await clusterClient(broker.bootstrapServers, { clock })
  onTestFinished(() => cluster.close())
  const producer = new Producer(cluster)
  for (const partition of [0, 1]) {
    await producer.send({ topic: 'orders', partition, key: null, value: Buffer.from('a') })
  }
  await producer.flush()

  const consumer = new Consumer(cluster, { topics: ['orders'], start: 'earliest' })
  // One response contains both partitions; this is the first.
  const [first] = await consumer.next(5_000)
  await createPartitions(cluster, [{ name: 'orders', partitionCount: 3 }])
  await clock.advance(10_000)
  const [second] = await consumer.next(5_000)

  expect([first?.partition, second?.partition]).toEqual([0, 1])
})

it('the first topic that matches a pattern is read from its start if it appears later', async () => {
  const broker = await startBroker()
  const clock = new ControllableClock(new NodeClock())
  const client = await clientOf(broker, { clock })
  const consumer = new Consumer(client, { topics: (name) => name === 'late', start: 'latest' })
  onTestFinished(() => consumer.close())
  expect(await consumer.next(0)).toEqual([])
  await produce(client, 'late', ['first'])
  await clock.advance(10_000)
  expect(valuesOf(await consumer.next(5_000))).toEqual(['first'])
})

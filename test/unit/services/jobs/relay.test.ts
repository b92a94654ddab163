import { expect, it, onTestFinished } from 'vitest'
import { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { recordsFrom } from '../../../../src/client/received-records.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { ANYBODY, type Quota } from '../../../../src/http/listener-security.ts'
import { Relay } from '../../../../src/services/jobs/relay.ts'
import { RelayedDial } from '../../../../src/services/jobs/relayed-dial.ts'
import { clusterClient } from '../../../cluster-client.ts'

it('a relay fetches no more than fits the quota, and holds it back until it passes', async () => {
  const broker = await startBroker({ topics: ['orders'] })
  onTestFinished(() => broker.close())
  for (let count = 0; count < 10; count++) await broker.produce('orders', ['x'.repeat(1_000)])
  const charged: number[] = []
  const quota: Quota = {
    ...{ produced: () => undefined, mayCreate: () => true, throttleMs: 0 },
    maxFetchedBytes: 10_000,
    fetched: (bytes) => charged.push(bytes) > 1,
  }
  const own = await clusterClient(broker.bootstrapServers)
  const { world, settings } = own
  const relay = new Relay(own, { ...ANYBODY, quota: () => quota }, (each) => relayed.heard(each))
  const relayed = new RelayedDial(world.clock, (each) => relay.heard(each))
  const client = new KafkaClient({ world, settings, dial: relayed.dial })
  onTestFinished(() => {
    for (const each of [client, relay, own]) each.close()
  })
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }]
  const { responses } = await (await client.anyBroker()).request('Fetch', {
    ...{ maxWaitMs: 0, minBytes: 0, maxBytes: 1_000_000, forgottenTopicsData: [] },
    topics: [{ topic: 'orders', partitions }],
  })
  const fetched = responses.flatMap((each) => each.partitions)
  expect(fetched.flatMap((each) => recordsFrom('orders', each, 0).records)).toHaveLength(2)
  expect(charged.map((bytes) => bytes > 2_000)).toEqual([true, true])
})

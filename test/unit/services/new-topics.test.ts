import { expect, it, onTestFinished } from 'vitest'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { StateTopic } from '../../../src/services/state/state-topic.ts'
import { ensureTopic } from '../../../src/services/state/topics.ts'
import { clusterClient } from '../../cluster-client.ts'
import { HOST } from '../../host.ts'

const USERS = {
  'a compacted log': (client: KafkaClient) => {
    const state = { apply: () => {}, clear: () => {} }
    const log = new StateTopic({ client, topic: 'state', transactionalId: 'state', state })
    return log.change(() => ({ records: [{ key: 'a', value: '1' }], result: undefined }))
  },
  'IoT Hub': (client: KafkaClient) => ensureTopic(client, { name: 'state' }),
}

it.each(Object.entries(USERS))('%s waits for a topic of another node', async (_, use) => {
  const broker = await startBroker({ host: HOST })
  onTestFinished(() => broker.close())
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => client.close())
  // The controller has it, and the metadata of this broker does not yet.
  const action = { error: 'TOPIC_ALREADY_EXISTS' }
  const lag = broker.faults.add({ api: 'CreateTopics', times: 1, action })
  await use(client)
  const [topic] = (await client.metadata(['state'])).topics
  expect([lag.fired, topic?.partitions.length]).toEqual([1, 1])
})

it('the state of a gateway gets all replicas while a node is away', async () => {
  const cluster = await startCluster({ host: HOST, pubsub: true })
  onTestFinished(() => cluster.close())
  await cluster.nodes[2]!.stop()
  const client = await clusterClient(cluster.nodes[0]!.bootstrapServers)
  onTestFinished(() => client.close())
  await expect.poll(async () => (await client.metadata([])).brokers.length).toBe(2)
  const url = `${cluster.pubsubUrl}/v1/projects/default/topics/orders`
  await expect.poll(async () => (await fetch(url, { method: 'PUT' })).status).not.toBe(503)
  const [topic] = (await client.metadata(['_ottla_pubsub'])).topics
  expect(topic?.partitions[0]?.replicaNodes).toHaveLength(3)
})

it('a compacted log is not read from a new leader that does not know its end yet', async () => {
  const cluster = await startCluster({ host: HOST, topics: ['state'] })
  onTestFinished(() => cluster.close())
  const client = await clusterClient(cluster.bootstrapServers)
  onTestFinished(() => client.close())
  const keys: string[] = []
  const state = { apply: ({ key }: { key: string }) => keys.push(key), clear: () => {} }
  const log = new StateTopic({ client, topic: 'state', transactionalId: 'state', state })
  await log.catchUp()
  await cluster.moveLeader('state')
  // Such a leader answers Fetch with an old end, and only ListOffsets with an error (KIP-207).
  const isNew = cluster.faults.add({
    api: 'ListOffsets',
    action: { error: 'OFFSET_NOT_AVAILABLE' },
  })
  const reading = log.catchUp()
  await Promise.race([reading, expect.poll(() => isNew.fired).toBeGreaterThan(0)])
  await cluster.produce('state', [{ key: 'late', value: '' }])
  isNew.remove()
  await reading
  expect(keys).toEqual(['late'])
})

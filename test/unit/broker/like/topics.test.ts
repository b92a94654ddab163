import { expect, it, onTestFinished, vi } from 'vitest'
import { ZERO_UUID } from '#protocol'
import { Controller } from '../../../../src/broker/controller/controller.ts'
import { startCluster } from '../../../../src/embed/index.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { ReplicaCluster } from '../replica/replica-cluster.ts'
import { errorOf, started, testBothWays } from './both-ways.ts'

async function create(client: BrokerClient, names: string[], timeoutMs = 5_000) {
  const size = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const topics = names.map((name) => ({ name, ...size }))
  const response = await client.send('CreateTopics', 7, { topics, timeoutMs, validateOnly: false })
  return response.topics.map(errorOf)
}

async function onDemand(client: BrokerClient, clientId?: string) {
  const request = {
    topics: [{ name: 'new', topicId: ZERO_UUID }],
    allowAutoTopicCreation: true,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  return errorOf((await client.send('Metadata', 12, request, clientId)).topics[0])
}

const batch = buildBatch({ records: [{ key: null, value: Buffer.alloc(100) }], timestampMs: 1 })

testBothWays({
  'any client name': {
    async observe(like) {
      const { client } = await started(like)
      const names = ['my-app', 'my_app', 'app-', 'ottla-service-a_-']
      const asked = names.map((clientSoftwareName) =>
        client.send('ApiVersions', 3, { clientSoftwareName, clientSoftwareVersion: '1.0' }),
      )
      return (await Promise.all(asked)).map(errorOf)
    },
    ottla: ['NONE', 'NONE', 'NONE', 'NONE'],
    kafka: ['NONE', 'INVALID_REQUEST', 'INVALID_REQUEST', 'NONE'],
  },
  'applied everywhere': {
    async observe(properties) {
      const cluster = await startCluster({ properties })
      onTestFinished(() => cluster.close())
      const waits = vi.spyOn(Controller.prototype, 'appliedEverywhere')
      for (const address of cluster.brokers) {
        const client = await BrokerClient.connect(Number(address.split(':')[1]))
        expect(await create(client, [address.replace(':', '-')])).toEqual(['NONE'])
        client.close()
      }
      const count = waits.mock.calls.length
      waits.mockRestore()
      return count
    },
    ottla: 3,
    kafka: 0,
  },
  'metadata waits': {
    async observe(like) {
      const { client } = await started(like)
      const first = await onDemand(client)
      await expect.poll(() => onDemand(client), { interval: 5 }).toBe('NONE')
      return first
    },
    ottla: 'NONE',
    kafka: 'UNKNOWN_TOPIC_OR_PARTITION',
  },
  'timeout of 0': {
    async observe(like) {
      const { client, context } = await started(like)
      const topics = [{ name: 'a', count: 3, assignments: null }]
      const topicPartitions = [{ topic: 'a', partitions: [0] }]
      const moves = [{ name: 'a', partitions: [{ partitionIndex: 0, replicas: [1] }] }]
      const timeoutMs = 0
      await create(client, ['b'], timeoutMs)
      await client.send('CreatePartitions', 3, { topics, timeoutMs, validateOnly: false })
      const count = context.metadata.current.topicsByName.get('a')?.partitions.length
      const answers = [
        await client.send('ElectLeaders', 2, { electionType: 0, topicPartitions, timeoutMs }),
        await client.send('AlterPartitionReassignments', 0, { topics: moves, timeoutMs }),
        (await client.send('DeleteTopics', 5, { topicNames: ['a'], timeoutMs })).responses[0],
      ]
      return [[...context.metadata.current.topicsByName.keys()], count, ...answers.map(errorOf)]
    },
    ottla: [['b'], 3, 'NONE', 'NONE', 'NONE'],
    kafka: [['a'], 2, 'REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT'],
  },
  'no creation of internal topics': {
    observe: async (like) => create((await started(like)).client, ['__consumer_offsets']),
    ottla: ['INVALID_TOPIC_EXCEPTION'],
    kafka: ['NONE'],
  },
  'collisions in one request': {
    observe: async (like) => create((await started(like)).client, ['b.c', 'b_c']),
    ottla: ['NONE', 'INVALID_TOPIC_EXCEPTION'],
    kafka: ['NONE', 'NONE'],
  },
  'whole batches': {
    async observe(like) {
      const { client } = await started(like)
      const topicData = [{ name: 'a', partitionData: [{ index: 0, records: batch }] }]
      for (const _ of [0, 1])
        await client.send('Produce', 9, { acks: 1, timeoutMs: 5_000, topicData })
      const fetched = async (partitionMaxBytes: number) => {
        const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes }]
        const topics = [{ topic: 'a', partitions }]
        const { responses } = await client.send('Fetch', 11, { maxWaitMs: 0, minBytes: 1, topics })
        return Buffer.concat(responses[0]?.partitions[0]?.records ?? [])
      }
      const [all, cut, first] = [
        await fetched(999),
        await fetched(batch.length + 70),
        await fetched(1),
      ]
      expect(cut).toEqual(all.subarray(0, cut.length))
      return [all.length, cut.length, first.length]
    },
    ottla: [2 * batch.length, batch.length, batch.length],
    kafka: [2 * batch.length, batch.length + 70, batch.length],
  },
  'error after append': {
    async observe(like) {
      const cluster = await ReplicaCluster.start(5, 3, {
        'replica.lag.time.max.ms': '2000',
        ...like,
      })
      cluster.controller.create('t', [[1, 2, 3]], { 'min.insync.replicas': '2' })
      await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
      cluster.isolate(1)
      return errorOf(await cluster.finish(cluster.node(1).produce('t', ['x']), 'append'))
    },
    ottla: 'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
    kafka: 'REQUEST_TIMED_OUT',
    keptBy: 'kafka-3.6',
  },
})

it("Ottla's own clients keep a departure", async () => {
  const like = { 'ottla.like': 'kafka-4.4' }
  expect(await onDemand((await started(like)).client, '__ottla-library')).toBe('NONE')
  const { client } = await started(like)
  const software = { clientSoftwareName: 'ottla-service-', clientSoftwareVersion: '1' }
  await client.send('ApiVersions', 3, software)
  expect(await onDemand(client)).toBe('NONE')
})

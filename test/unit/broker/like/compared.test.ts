// The departures that the suite `like` of compat-tests compares with real brokers.
import { expect } from 'vitest'
import { HEADER_BYTES } from '../../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { compressedAs } from '../../../../src/records/decompress.ts'
import type { BrokerClient } from '../../../broker-client.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

const [TOPIC, BROKER] = [2, 4]

async function set(
  client: BrokerClient,
  type: number,
  of: string,
  name: string,
  value: string | null,
) {
  const configs = [{ name, value, configOperation: value === null ? 1 : 0 }]
  const resources = [{ resourceType: type, resourceName: of, configs }]
  const { responses } = await client.send('IncrementalAlterConfigs', 1, {
    resources,
    validateOnly: true,
  })
  return errorOf(responses[0])
}

async function produce(
  client: BrokerClient,
  batch: Partial<BatchToBuild> = {},
  { codec = 0, transactionalId = null as string | null } = {},
) {
  const plain = buildBatch({
    records: [{ key: null, value: Buffer.from('v') }],
    timestampMs: Date.now(),
    ...batch,
  })
  const records = compressedAs(codec, plain.subarray(HEADER_BYTES), plain, 1)
  const topicData = [{ name: 'a', partitionData: [{ index: 0, records }] }]
  const request = { transactionalId, acks: -1, timeoutMs: 5_000, topicData }
  return errorOf((await client.send('Produce', 9, request)).responses[0]?.partitionResponses[0])
}

async function fetch(
  client: BrokerClient,
  version: number,
  fetchOffset = 0,
  partitionMaxBytes = 999,
) {
  const topics = [{ topic: 'a', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }] }]
  const { responses } = await client.send('Fetch', version, { maxWaitMs: 0, minBytes: 0, topics })
  return errorOf(responses[0]?.partitions[0])
}

async function inTransaction(like: Settings) {
  const { client } = await started(like)
  await client.send('FindCoordinator', 3, { key: 't', keyType: 1 })
  const init = async (given = {}) => {
    for (;;) {
      const request = { transactionalId: 't', transactionTimeoutMs: 60_000, ...given }
      const response = await client.send('InitProducerId', 4, request)
      if (!/COORDINATOR|CONCURRENT/.test(errorOf(response) ?? '')) return response
    }
  }
  const { producerId, producerEpoch } = await init()
  await client.send('AddPartitionsToTxn', 3, {
    v3AndBelowTransactionalId: 't',
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 'a', partitions: [0] }],
  })
  return { client, init, producer: { producerId, producerEpoch } }
}

testBothWays({
  'conversion for any old client': {
    async observe(like) {
      const { client } = await started(like)
      await produce(client)
      await produce(client, {}, { codec: 4 })
      const zstd = await started({ 'compression.type': 'zstd', ...like })
      const closed = await started({ 'log.message.downconversion.enable': 'false', ...like })
      return [
        ...[await fetch(client, 3), await fetch(client, 3, 1)],
        ...[await fetch(zstd.client, 9), await fetch(closed.client, 3)],
      ]
    },
    ottla: ['NONE', 'NONE', 'NONE', 'NONE'],
    kafka: [
      'NONE',
      'UNSUPPORTED_COMPRESSION_TYPE',
      'UNSUPPORTED_COMPRESSION_TYPE',
      'UNSUPPORTED_VERSION',
    ],
    like: 'kafka-3.9',
  },
  'any change of brokers': {
    async observe(like) {
      const { client } = await started(like)
      return [
        await set(client, BROKER, '1', 'num.io.threads', '16'),
        await set(client, BROKER, '1', 'num.io.threads', '17'),
        await set(client, BROKER, '', 'group.consumer.assignment.interval.ms', '15001'),
        await set(client, BROKER, '', 'sasl.login.refresh.window.factor', '1'),
        await set(client, BROKER, '', 'log.local.retention.ms', '1000'),
        await set(client, BROKER, '', 'log.local.retention.ms', '-1'),
      ]
    },
    ottla: Array(6).fill('NONE'),
    kafka: ['NONE', ...Array(3).fill('INVALID_REQUEST'), 'NONE', 'INVALID_REQUEST'],
  },
  'any format version': {
    async observe(like) {
      const { client } = await started(like)
      const name = 'message.format.version'
      return [
        await set(client, TOPIC, 'a', name, '2.8-IV1'),
        await set(client, TOPIC, 'a', name, '2'),
      ]
    },
    ottla: ['NONE', 'NONE'],
    kafka: ['NONE', 'INVALID_CONFIG'],
    like: 'kafka-3.6',
  },
  'no common timestamp limit': {
    async observe(like) {
      const { client } = await started({
        'log.message.timestamp.difference.max.ms': '60000',
        ...like,
      })
      const after = (ms: number) => produce(client, { timestampMs: Date.now() + ms })
      return [await after(0), await after(-600_000), await after(600_000)]
    },
    ottla: ['NONE', 'NONE', 'NONE'],
    kafka: ['NONE', 'INVALID_TIMESTAMP', 'INVALID_TIMESTAMP'],
    like: 'kafka-3.9',
    keptBy: 'kafka-4.0',
  },
  'minimum of one broker': {
    async observe(like) {
      const { client } = await started(like)
      const minimum = (of: string, value: string | null) =>
        set(client, BROKER, of, 'min.insync.replicas', value)
      return [await minimum('', '1'), await minimum('', null), await minimum('1', '1')]
    },
    ottla: ['NONE', 'NONE', 'NONE'],
    kafka: ['NONE', 'INVALID_CONFIG', 'INVALID_CONFIG'],
    keptBy: 'kafka-4.0',
  },
  'transactional id once': {
    async observe(like) {
      const { client, producer } = await inTransaction(like)
      const batch = { ...producer, transactional: true }
      return [
        await produce(client, { ...batch, baseSequence: 0 }, { transactionalId: 't' }),
        await produce(client, { ...batch, baseSequence: 1 }),
      ]
    },
    ottla: ['NONE', 'NONE'],
    kafka: ['NONE', 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'],
  },
  'minimum above the replicas': {
    observe: async (like) =>
      produce((await started({ 'min.insync.replicas': '2', ...like })).client),
    ottla: 'NONE',
    kafka: 'NOT_ENOUGH_REPLICAS',
    like: 'kafka-3.6',
    keptBy: 'kafka-3.9',
  },
  'negative fetch size': {
    async observe(like) {
      const { client } = await started(like)
      await produce(client)
      return fetch(client, 11, 0, -1)
    },
    ottla: 'NONE',
    kafka: 'UNKNOWN_SERVER_ERROR',
  },
  'new epoch after an abort': {
    async observe(like) {
      const { init, producer } = await inTransaction(like)
      return errorOf(await init(producer))
    },
    ottla: 'NONE',
    kafka: 'PRODUCER_FENCED',
    like: 'kafka-3.9',
    keptBy: 'kafka-4.0',
  },
  'abort after a new epoch': {
    async observe(like) {
      const { client, init, producer } = await inTransaction(like)
      const { producerId, producerEpoch } = await init(producer)
      const request = { transactionalId: 't', producerId, producerEpoch, committed: false }
      return errorOf(await client.send('EndTxn', 3, request))
    },
    ottla: 'NONE',
    kafka: 'INVALID_TXN_STATE',
  },
  'group without offsets': {
    async observe(like) {
      const { client } = await started(like)
      await client.send('FindCoordinator', 3, { key: 'g', keyType: 0 })
      const offsets = [0, 1].map((partitionIndex) => ({
        partitionIndex,
        committedOffset: 1,
        committedMetadata: '',
      }))
      const commit = { groupId: 'g', topics: [{ name: 'a', partitions: offsets }] }
      const committed = async () =>
        errorOf((await client.send('OffsetCommit', 8, commit)).topics[0]?.partitions[0])
      await expect.poll(committed).toBe('NONE')
      const remove = async (...indexes: number[]) => {
        const topics = [
          { name: 'a', partitions: indexes.map((partitionIndex) => ({ partitionIndex })) },
        ]
        return errorOf(await client.send('OffsetDelete', 0, { groupId: 'g', topics }))
      }
      return [await remove(0, 0), await remove(1), await remove(1)]
    },
    ottla: ['NONE', 'NONE', 'NONE'],
    kafka: ['NONE', 'NONE', 'GROUP_ID_NOT_FOUND'],
    like: 'kafka-3.9',
    keptBy: 'kafka-4.0',
  },
  'odd share requests': {
    async observe(like) {
      const { client } = await started(like)
      const member = { groupId: 'g', memberId: 'a'.repeat(37), shareSessionEpoch: 1, topics: [] }
      const groups = [{ groupId: 'g', topics: [{ topicName: 'a', partitions: [-1] }] }]
      const described = await client.send('DescribeShareGroupOffsets', 1, { groups })
      return [
        errorOf(await client.send('ShareAcknowledge', 1, member)),
        errorOf(described.groups[0]),
      ]
    },
    ottla: ['SHARE_SESSION_NOT_FOUND', 'NOT_COORDINATOR'],
    kafka: ['INVALID_REQUEST', 'UNKNOWN_SERVER_ERROR'],
  },
})

import { afterEach, beforeEach, expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { NODE_CLIENT_ID } from '../../../../src/broker/peer/peer.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { SOFTWARE_OF_SERVICES } from '../../../../src/security/principal.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { waitedMs } from '../../waited-ms.ts'
import { ShareClient } from '../share/share-client.ts'

let broker: TestBroker
let client: BrokerClient
let clock: ControllableClock

beforeEach(async () => {
  clock = new ControllableClock(new NodeClock())
  broker = await startTestBroker({}, undefined, clock)
  client = await BrokerClient.connect(broker.port)
  await create('orders')
})
afterEach(async () => {
  client.close()
  await broker.close()
})

function create(name: string) {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  return client.send('CreateTopics', 7, { topics, timeoutMs: 10_000, validateOnly: false })
}

async function setQuota(key: string, value: number): Promise<void> {
  const entity = [{ entityType: 'user', entityName: 'ANONYMOUS' }]
  const entries = [{ entity, ops: [{ key, value, remove: false }] }]
  const response = await client.send('AlterClientQuotas', 1, { entries, validateOnly: false })
  expect(response.entries[0]).toMatchObject({ errorCode: ErrorCode.NONE })
}

function produce(bytes: number, clientId?: string) {
  const records = buildBatch({
    records: [{ key: null, value: Buffer.alloc(bytes) }],
    timestampMs: 1,
  })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  return client.send('Produce', 9, { acks: 1, timeoutMs: 10_000, topicData }, clientId)
}

function fetch() {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }]
  const topics = [{ topic: 'orders', partitions }]
  return client.send('Fetch', 12, { maxWaitMs: 0, minBytes: 1, topics })
}

test('Produce above the quota is stored and answered at once; then the connection pauses', async () => {
  await setQuota('producer_byte_rate', 1_000)
  clock.freeze()
  const { throttleTimeMs, responses } = await produce(10_200)
  expect(responses[0]!.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 })
  // 10,200 bytes and the request around them, averaged over ten seconds.
  expect(throttleTimeMs).toBeGreaterThan(200)
  const pausedMs = await waitedMs(clock, () => client.send('ApiVersions', 0, {}))
  expect(pausedMs).toBeGreaterThanOrEqual(throttleTimeMs)
})

test.each(['', 'AAAAAAAAAAAAAAAAAAAAAA'])(
  'a client that calls itself a service is charged (%#)',
  async (id) => {
    await setQuota('producer_byte_rate', 1_000)
    const software = { clientSoftwareName: SOFTWARE_OF_SERVICES + id, clientSoftwareVersion: '1' }
    expect(await client.send('ApiVersions', 3, software)).toMatchObject({ errorCode: 0 })
    expect((await produce(50_000)).throttleTimeMs).toBeGreaterThan(0)
  },
)

test('batches that another node passes on are not charged again', async () => {
  await setQuota('producer_byte_rate', 1_000)
  expect((await produce(50_000, `${NODE_CLIENT_ID}1`)).throttleTimeMs).toBe(0)
  expect((await produce(50_000)).throttleTimeMs).toBeGreaterThan(0)
})

test('batches of a client that calls itself a node are charged if its listener is not for nodes', async () => {
  await broker.close()
  broker = await startTestBroker({
    listeners: 'CLIENTS://127.0.0.1:0,NODES://127.0.0.1:0',
    'listener.security.protocol.map': 'CLIENTS:PLAINTEXT,NODES:PLAINTEXT',
    'inter.broker.listener.name': 'NODES',
  })
  client = await BrokerClient.connect(broker.port)
  await create('orders')
  await setQuota('producer_byte_rate', 1_000)
  expect((await produce(50_000, `${NODE_CLIENT_ID}1`)).throttleTimeMs).toBeGreaterThan(0)
})

test('Fetch above the quota returns no records', async () => {
  await produce(6_000)
  await setQuota('consumer_byte_rate', 1_000)
  expect((await fetch()).responses[0]!.partitions[0]!.records).toHaveLength(1)
  const refused = await fetch()
  expect(refused).toMatchObject({ errorCode: 0, responses: [] })
  expect(refused.throttleTimeMs).toBeGreaterThan(1_000)
})

test('ShareFetch above the quota returns its records, and a pause', async () => {
  await setQuota('consumer_byte_rate', 100)
  const member = await ShareClient.join(broker.port, 'a')
  await member.fetch()
  await produce(6_000)
  const names = { groupId: 'group', memberId: 'a', shareSessionEpoch: member.epoch }
  const limits = { maxWaitMs: 10_000, minBytes: 1, maxBytes: 10_000, maxRecords: 1, batchSize: 1 }
  const request = { topics: [], forgottenTopicsData: [], ...names, ...limits }
  const { responses, throttleTimeMs } = await member.connection.send('ShareFetch', 1, request)
  expect(responses[0]!.partitions[0]!.acquiredRecords).toHaveLength(1)
  expect(throttleTimeMs).toBeGreaterThan(1_000)
})

test('changes above the quota fail with THROTTLING_QUOTA_EXCEEDED', async () => {
  // Allows one partition now and one in advance.
  await setQuota('controller_mutation_rate', 0.1)
  expect((await create('a')).topics[0]).toMatchObject({ errorCode: 0 })
  expect((await create('b')).topics[0]).toMatchObject({ errorCode: 0 })
  const refused = await create('c')
  expect(refused.topics[0]).toMatchObject({ errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED })
  expect(refused.throttleTimeMs).toBeGreaterThan(0)
})

test('topics created on demand count towards the quota', async () => {
  await setQuota('controller_mutation_rate', 0.1)
  const requested = (name: string) =>
    client.send('Metadata', 9, { topics: [{ name }], allowAutoTopicCreation: true })
  expect((await requested('a')).topics[0]).toMatchObject({ errorCode: 0 })
  expect((await requested('b')).topics[0]).toMatchObject({ errorCode: 0 })
  const refused = await requested('c')
  expect(refused.topics[0]).toMatchObject({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
  // Not throttled, so that requests for other topics on the same connection continue.
  expect(refused.throttleTimeMs).toBe(0)
})

test('a quota or an entity that a request names twice is refused, and others are set', async () => {
  const admin = await BrokerClient.connect(broker.port)
  const quota = (entityName: string, ...keys: string[]) => ({
    entity: [{ entityType: 'user', entityName }],
    ops: keys.map((key, index) => ({ key, value: 1_000 + index, remove: false })),
  })
  const { entries } = await admin.send('AlterClientQuotas', 1, {
    entries: [
      quota('ann', 'producer_byte_rate', 'producer_byte_rate'),
      quota('ben', 'producer_byte_rate'),
      quota('cat', 'producer_byte_rate'),
      quota('ben', 'consumer_byte_rate'),
    ],
    validateOnly: false,
  })
  const { INVALID_REQUEST, NONE } = ErrorCode
  expect(entries.map(({ errorCode }) => errorCode)).toEqual([
    INVALID_REQUEST,
    INVALID_REQUEST,
    NONE,
    INVALID_REQUEST,
  ])
  const described = await admin.send('DescribeClientQuotas', 1, { components: [], strict: false })
  expect(described.entries?.map(({ entity }) => entity[0]?.entityName)).toEqual(['cat'])
  admin.close()
})

test('responses have the client id of an entity before its user', async () => {
  const entity = ['user', 'client-id'].map((entityType) => ({ entityType, entityName: 'a' }))
  const entries = [{ entity, ops: [{ key: 'producer_byte_rate', value: 1_000, remove: false }] }]
  const altered = await client.send('AlterClientQuotas', 1, { entries, validateOnly: false })
  const described = await client.send('DescribeClientQuotas', 1, { components: [], strict: false })
  expect(altered.entries[0]?.entity).toEqual(entity.toReversed())
  expect(described.entries?.[0]?.entity).toEqual(entity.toReversed())
})

test("the quotas of an entity are described in Kafka's order", async () => {
  const keys = ['consumer_byte_rate', 'request_percentage', 'producer_byte_rate']
  const ops = keys.toReversed().map((key) => ({ key, value: 1_000, remove: false }))
  const entries = [{ entity: [{ entityType: 'user', entityName: 'ann' }], ops }]
  await client.send('AlterClientQuotas', 1, { entries, validateOnly: false })
  const described = await client.send('DescribeClientQuotas', 1, { components: [], strict: false })
  expect(described.entries?.[0]?.values.map(({ key }) => key)).toEqual(keys)
})

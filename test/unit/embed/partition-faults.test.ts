import { describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { GROUP_READERS } from '../../../src/embed/faults/named-groups.ts'
import { PARTITION_APIS } from '../../../src/embed/faults/rule-apis.ts'
import { connectBroker, startCluster } from '../../../src/embed/index.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { apiDefinitions } from '../../api-definitions.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { RawClient, requestFrame } from '../../raw-client.ts'
import { OttlaProcess } from '../cli/process.ts'
import { clientOf, PATIENT, started } from './billing.ts'

const name = 'orders'
const topics = [{ name, partitions: 2 }]
const groupId = 'billing'
const BOTH = [0, 1]
const { NONE, NOT_LEADER_OR_FOLLOWER: FAILED } = ErrorCode
const action = { error: 'NOT_LEADER_OR_FOLLOWER' }
const RULE = { topic: name, partition: 1, scope: 'partition', action }
const each = (fields = {}) => BOTH.map((partitionIndex) => ({ partitionIndex, ...fields }))

function batch(baseSequence?: number) {
  const records = [{ key: null, value: Buffer.from(`${baseSequence}`) }]
  const producer =
    baseSequence === undefined ? {} : { producerId: 7, producerEpoch: 0, baseSequence }
  return buildBatch({ records, timestampMs: Date.now(), ...producer })
}

/** A broker with a record in each of two partitions, and a bare connection to it. */
async function scene() {
  const broker = await started({ topics })
  await broker.produce(
    name,
    BOTH.map((partition) => ({ partition, value: 'seed' })),
  )
  const client = await clusterClient(broker.bootstrapServers, PATIENT)
  onTestFinished(() => client.close())
  const link = await client.coordinator(groupId)
  const { topicId } = (await link.request('Metadata', { topics: [{ name }] })).topics[0]
  const topic = { name, topic: name, topicId }
  const committing = {
    groupId,
    topics: [{ ...topic, partitions: each({ committedOffset: 1, committedMetadata: '' }) }],
  }
  const fetching = { groups: [{ groupId, topics: [{ ...topic, partitionIndexes: BOTH }] }] }
  return {
    ...{ broker, client, link, topic, committing, fetching },
    stored: async () => (await broker.records(name)).map((it) => it.partition).sort(),
    async committed() {
      const { groups } = await link.request('OffsetFetch', fetching)
      return groups[0].topics[0].partitions.map((it) => it.committedOffset)
    },
  }
}

function producing(topic, acks = -1, baseSequence?: number) {
  const partitionData = BOTH.map((index) => ({ index, records: batch(baseSequence) }))
  return { acks, timeoutMs: 30_000, topicData: [{ ...topic, partitionData }] }
}

/** Returns the error codes of the partitions 0 and 1, wherever a response has them. */
function codesIn(value, codes = [], field = 'errorCode') {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return codes
  const index = value.partitionIndex ?? value.partition ?? value.index
  if (index !== undefined) codes[index] = value[field]
  else for (const inner of Object.values(value)) codesIn(inner, codes, field)
  return codes
}

function fetchOf(topic, fetchOffset: number) {
  const partitions = BOTH.map((partition) => ({ partition, fetchOffset, partitionMaxBytes: 999 }))
  return { maxWaitMs: 0, minBytes: 1, topics: [{ ...topic, partitions }] }
}

function delivered({ responses }) {
  const partitions = responses.flatMap((it) => it.partitions)
  return partitions.flatMap((it) =>
    it.records?.some((bytes) => bytes.length > 0) ? it.partitionIndex : [],
  )
}

describe("a rule with scope 'partition' fails one partition and serves the other", () => {
  it.each([7, 13])('in Produce v%i, where later batches do not overtake', async (version) => {
    const { broker, link, topic, stored } = await scene()
    broker.faults.add({ api: 'Produce', times: 1, ...RULE })
    const send = async (sequence) =>
      codesIn(await link.requestIn(version, 'Produce', producing(topic, -1, sequence)))
    expect([await send(0), await send(1)]).toEqual([
      [NONE, FAILED],
      [NONE, FAILED],
    ])
    expect(await stored()).toEqual([0, 0, 0, 1])
    expect([await send(0), await send(1)]).toEqual([
      [NONE, NONE],
      [NONE, NONE],
    ])
    expect(await stored()).toEqual([0, 0, 0, 1, 1, 1])
    expect(broker.faults.log).toMatchObject([{ api: 'Produce', partitions: ['orders-1'] }])
  })

  const RETRIED = ['REQUEST_TIMED_OUT', 'CORRUPT_MESSAGE', 'FENCED_LEADER_EPOCH'] as const
  it.each(RETRIED)('in Produce with %s, whose retry no later batch overtakes', async (error) => {
    const { broker, link, topic } = await scene()
    broker.faults.add({ ...RULE, api: 'Produce', times: 1, action: { error } })
    await link.request('Produce', producing(topic, -1, 0))
    const behind = await link.request('Produce', producing(topic, -1, 1))
    expect(codesIn(behind)).toEqual([NONE, ErrorCode[error]])
  })

  it('in Produce with acks=0, which closes the connection', async () => {
    const { broker, topic, stored } = await scene()
    broker.faults.add({ api: 'Produce', ...RULE })
    const raw = await RawClient.connect(broker.port, broker.host)
    onTestFinished(() => raw.destroy())
    raw.send(requestFrame('Produce', 9, 1, producing(topic, 0)))
    await raw.closing()
    await expect.poll(stored).toEqual([0, 0, 1])
  })

  it.each([4, 12, 17])('in Fetch v%i', async (version) => {
    const { broker, link, topic } = await scene()
    broker.faults.add({ api: 'Fetch', ...RULE })
    const response = await link.requestIn(version, 'Fetch', fetchOf(topic, 0))
    expect([codesIn(response), delivered(response)]).toEqual([[NONE, FAILED], [0]])
  })

  it('in a fetch session whose requests name no partition', async () => {
    const { broker, link, topic } = await scene()
    const opening = { ...fetchOf(topic, 1), sessionEpoch: 0 }
    const { sessionId } = await link.requestIn(17, 'Fetch', opening)
    let sessionEpoch = 1
    const next = () =>
      link.requestIn(17, 'Fetch', {
        ...opening,
        topics: [],
        sessionId,
        sessionEpoch: sessionEpoch++,
      })
    expect([await next(), await next()].map((it) => it.responses)).toEqual([[], []])
    const fault = broker.faults.add({ api: 'Fetch', ...RULE })
    expect(codesIn(await next())[1]).toBe(FAILED)
    await broker.produce(
      name,
      BOTH.map((partition) => ({ partition, value: 'new' })),
    )
    expect(delivered(await next())).toEqual([0])
    fault.remove()
    expect(delivered(await next())).toContain(1)
  })

  it('in a fetch that was waiting when the rule was added', async () => {
    const { broker, link, topic } = await scene()
    const waiting = link.requestIn(17, 'Fetch', { ...fetchOf(topic, 1), maxWaitMs: 20_000 })
    await broker.waitForConsumer(name, PATIENT)
    broker.faults.add({ api: 'Fetch', ...RULE })
    await broker.produce(name, [{ partition: 1, value: 'new' }])
    expect([codesIn(await waiting), delivered(await waiting)]).toEqual([[NONE, FAILED], []])
  })

  it.each([2, 10])('in OffsetCommit v%i, and only for its group', async (version) => {
    const { broker, link, committing, committed } = await scene()
    broker.faults.add({ api: 'OffsetCommit', group: groupId, ...RULE })
    const commit = async (groupId) =>
      codesIn(await link.requestIn(version, 'OffsetCommit', { ...committing, groupId }))
    expect([await commit(groupId), await commit('audit')]).toEqual([
      [NONE, FAILED],
      [NONE, NONE],
    ])
    expect(await committed()).toEqual([1, -1])
  })

  it('in TxnOffsetCommit', async () => {
    const { broker, link, committing, committed } = await scene()
    const transactionalId = 'billing-1'
    await connected(clientOf(broker).producer({ transactionalId })).then((it) => it.transaction())
    const starting = { transactionalId, transactionTimeoutMs: 60_000 }
    const producer = { transactionalId, ...(await link.request('InitProducerId', starting)) }
    broker.faults.add({ api: 'TxnOffsetCommit', ...RULE })
    const response = await link.requestIn(5, 'TxnOffsetCommit', { ...producer, ...committing })
    expect(codesIn(response)).toEqual([NONE, FAILED])
    await link.request('EndTxn', { ...producer, committed: true })
    await expect.poll(committed).toEqual([1, -1])
  })

  it('in OffsetDelete and DeleteRecords', async () => {
    const { broker, link, committing, committed, stored } = await scene()
    await link.request('OffsetCommit', committing)
    broker.faults.add({ api: ['OffsetDelete', 'DeleteRecords'], ...RULE })
    const request = {
      groupId,
      timeoutMs: 30_000,
      topics: [{ name, partitions: each({ offset: 1 }) }],
    }
    expect(codesIn(await link.request('OffsetDelete', request))).toEqual([NONE, FAILED])
    expect(codesIn(await link.request('DeleteRecords', request))).toEqual([NONE, FAILED])
    expect([await committed(), await stored()]).toEqual([[-1, 1], [1]])
  })

  it('in OffsetFetch, and only for one of the groups of a request', async () => {
    const { broker, link, fetching } = await scene()
    broker.faults.add({ api: 'OffsetFetch', group: groupId, ...RULE })
    const groups = [...fetching.groups, { ...fetching.groups[0], groupId: 'audit' }]
    const response = await link.requestIn(10, 'OffsetFetch', { groups })
    expect(response.groups.map((it) => codesIn(it))).toEqual([
      [NONE, FAILED],
      [NONE, NONE],
    ])
  })

  it.each(['ListOffsets', 'OffsetForLeaderEpoch', 'DescribeProducers'])('in %s', async (api) => {
    const { broker, link, topic } = await scene()
    broker.faults.add({ api, ...RULE })
    const partitions = each({ timestamp: -1, leaderEpoch: 0 }).map((it) => ({
      ...it,
      partition: it.partitionIndex,
    }))
    const request = { replicaId: -1, topics: [{ ...topic, partitions, partitionIndexes: BOTH }] }
    expect(codesIn(await link.request(api, request))).toEqual([NONE, FAILED])
  })

  it('in ShareFetch and ShareAcknowledge', async () => {
    const { broker, link, topic } = await scene()
    const member = { groupId, memberId: 'AAAAAAAAAAAAAAAAAAAAAQ' }
    await link.request('ShareGroupHeartbeat', {
      ...member,
      memberEpoch: 0,
      subscribedTopicNames: [name],
    })
    let shareSessionEpoch = 0
    const ask = (api, acknowledgementBatches = []) =>
      link.request(api, {
        ...{ ...member, shareSessionEpoch: shareSessionEpoch++, forgottenTopicsData: [] },
        ...{ maxWaitMs: 20, minBytes: 1, maxRecords: 9, batchSize: 9 },
        topics: [{ ...topic, partitions: each({ acknowledgementBatches }) }],
      })
    await ask('ShareFetch')
    await broker.waitForConsumer(name, PATIENT)
    await broker.produce(
      name,
      BOTH.map((partition) => ({ partition, value: 'new' })),
    )
    broker.faults.add({ api: 'ShareFetch', times: 1, ...RULE })
    const response = await ask('ShareFetch')
    expect([codesIn(response), delivered(response)]).toEqual([[NONE, FAILED], [0]])
    expect(delivered(await ask('ShareFetch'))).toEqual([1])
    broker.faults.add({ api: 'ShareAcknowledge', ...RULE })
    const accepted = [{ firstOffset: 1, lastOffset: 1, acknowledgeTypes: [1] }]
    expect(codesIn(await ask('ShareAcknowledge', accepted))).toEqual([NONE, FAILED])
    await expect(broker.waitForIdle({ quietMs: 0, timeoutMs: 0 })).rejects.toThrow(
      /finished:\ngroup billing has not acknowledged orders-1, at offset 1 of 2$/,
    )
  })
})

it('each partition of a request gets the error of its own rule, also behind a delay', async () => {
  const { broker, link, topic } = await scene()
  broker.faults.add({ api: 'Produce', action: { delayMs: 1 } })
  broker.faults.add({ api: 'Produce', ...RULE })
  broker.faults.add({ api: 'Produce', scope: 'partition', action: { error: 'INVALID_RECORD' } })
  const response = await link.request('Produce', producing(topic))
  expect(codesIn(response)).toEqual([ErrorCode.INVALID_RECORD, FAILED])
})

it('a rule without a scope fails the whole request that names its partition', async () => {
  const { broker, link, topic, stored } = await scene()
  broker.faults.add({ api: 'Produce', topic: name, partition: 1, action })
  expect(codesIn(await link.request('Produce', producing(topic)))).toEqual([FAILED, FAILED])
  expect(await stored()).toEqual(BOTH)
})

it('a rule with a group spares other groups, and requests without one', async () => {
  const { broker, link, committing, topic } = await scene()
  const fault = broker.faults.add({ group: groupId, action })
  const commit = (groupId) => link.request('OffsetCommit', { ...committing, groupId })
  await link.request('Produce', producing(topic))
  expect(codesIn([await commit('audit')])).toEqual([NONE, NONE])
  expect([codesIn(await commit(groupId)), fault.fired]).toEqual([[FAILED, FAILED], 1])
})

it.each([
  [{ api: 'Fetch', group: groupId, action }, 'Fetch names no group, so select it by clientId'],
  [{ ...RULE, api: 'Produce', action: { hang: true } }, 'needs the action { error }'],
  [{ ...RULE, api: ['Produce', 'JoinGroup'] }, 'needs an api among Produce, Fetch'],
  [RULE, 'needs an api among Produce, Fetch'],
])('a rule that could not do what it says is refused: %j', async (rule, reason) => {
  const broker = await started()
  expect(() => broker.faults.add(rule)).toThrow(reason)
})

describe('the protocol', () => {
  const pathsOf = (fields = [], before = '') =>
    fields.flatMap((it) => [before + it.name, ...pathsOf(it.fields, `${before}${it.name}.`)])
  const apisWith = (side: string, path: RegExp) =>
    apiDefinitions.flatMap((it) =>
      pathsOf(it[side].fields).some((p) => path.test(p)) ? it.name : [],
    )

  it('has no API with a group that a rule cannot select', () => {
    const ofGroups = apisWith('request', /^(GroupIds?|Groups|GroupsNames|CoordinatorKeys)$/)
    expect(Object.keys(GROUP_READERS).sort()).toEqual(ofGroups.sort())
  })

  it('has errors for single partitions only in the APIs of a scope, and in these', () => {
    const others = apisWith('response', /Partition.*\.ErrorCode$/).filter(
      (it) => !PARTITION_APIS.has(it),
    )
    expect(others.sort()).toEqual([
      ...['AlterPartitionReassignments', 'AlterReplicaLogDirs', 'AlterShareGroupOffsets'],
      ...['DescribeQuorum', 'DescribeShareGroupOffsets', 'DescribeTopicPartitions'],
      ...['ElectLeaders', 'Metadata', 'WriteTxnMarkers'],
    ])
  })
})

async function adminUrlOf(broker) {
  const { url, close } = await broker[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  return url
}

/** `faults.add` blocks the thread, so the broker needs a process of its own. */
async function remote() {
  const words = ['serve', '--memory', '--host', HOST, '-p', '0', '--admin-port', '0']
  const node = new OttlaProcess(words, '.')
  onTestFinished(() => void node.process.kill('SIGKILL'))
  const broker = await connectBroker({ adminUrl: (await node.ready()).admin })
  await broker.createTopics(topics)
  return broker
}

/** kafkajs sends a record to each partition, and does not retry. */
async function sendToBoth(broker) {
  const producer = await connected(clientOf(broker).producer({ retry: { retries: 0 } }))
  const messages = BOTH.map((partition) => ({ partition, value: 'tea' }))
  await expect(producer.send({ topic: name, messages })).rejects.toThrow('not the leader')
}

it.each([
  ['startBroker', () => started({ topics })],
  ['startCluster', () => started({ topics }, startCluster)],
  ['connectBroker', remote],
])('waitForFault of %s waits until a rule has fired', { tags: 'system' }, async (_, open) => {
  const broker = await open()
  const fault = broker.faults.add({ api: 'Produce', ...RULE })
  await expect(broker.waitForFault(fault, { timeoutMs: 0 })).rejects.toThrow('fired 0 of 1 times')
  await Promise.all([broker.waitForFault(fault, PATIENT), sendToBoth(broker)])
  await expect(broker.waitForFault(fault, { count: 2, timeoutMs: 0 })).rejects.toThrow('1 of 2')
  expect(await broker.waitForRecords(name, PATIENT)).toMatchObject([{ partition: 0 }])
})

it('the admin port numbers each rule, and waits until it has fired', async () => {
  const broker = await started({ topics })
  const url = await adminUrlOf(broker)
  const post = async (path, body) => {
    const response = await fetch(`${url}/v1/test${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    return [response.status, await response.json()]
  }
  await post('/faults', { api: 'Heartbeat', group: groupId, action })
  expect(await post('/faults', { api: 'Produce', ...RULE })).toEqual([200, { rule: 1 }])
  expect(await Promise.all([post('/faults/1/wait', PATIENT), sendToBoth(broker)])).toContainEqual([
    200,
    {},
  ])
  expect(await post('/faults/0/wait', { timeoutMs: 0 })).toEqual([
    409,
    { error: expect.stringContaining('fired 0 of 1') },
  ])
  expect(await post('/faults/2/wait', {})).toEqual([400, { error: 'there is no fault rule 2' }])
})

it('a cluster does not repeat the failed TxnOffsetCommit of kafkajs', {
  tags: 'system',
  timeout: 15_000,
}, async () => {
  const cluster = await started({ topics }, startCluster)
  const producer = await connected(clientOf(cluster).producer({ transactionalId: 'billing-1' }))
  const transaction = await producer.transaction()
  cluster.faults.add({
    ...RULE,
    api: 'TxnOffsetCommit',
    times: 1,
    action: { error: 'NOT_COORDINATOR' },
  })
  const offsets = [{ topic: name, partitions: [{ partition: 1, offset: '1' }] }]
  await Promise.allSettled([transaction.sendOffsets({ consumerGroupId: groupId, topics: offsets })])
  const first = cluster.recorder.requests.find(({ api }) => api === 'TxnOffsetCommit')
  expect(codesIn(first.response)[1]).toBe(ErrorCode.NOT_COORDINATOR)
})

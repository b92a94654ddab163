import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startCluster } from '../../../src/embed/index.ts'
import { HostileClient } from '../../hostile/hostile-client.ts'
import { billing, PATIENT, started } from './billing.ts'

describe('a consumer that has to join again gets each new record once', () => {
  it.each([
    ['reset', (broker) => broker.reset()],
    ['a reset to what was declared', (broker) => broker.reset({ declared: true })],
    ['restore', (broker, snapshot) => broker.restore(snapshot)],
    ['clock.advance', (broker) => broker.clock.advance('1h')],
  ])('after %s', async (_, change) => {
    const broker = await started()
    const { handled } = await billing(broker)
    await broker.produce('orders', ['seed'])
    await broker.caughtUp('billing', PATIENT)
    const snapshot = broker.snapshot()
    await broker.produce('orders', ['old'])
    await broker.caughtUp('billing', PATIENT)
    await change(broker, snapshot)
    await broker.produce('orders', ['a', 'b', 'c'])
    await broker.caughtUp('billing', PATIENT)
    expect(handled).toEqual(['seed', 'old', 'a', 'b', 'c'])
  })

  it('under a fixed date, which stops its heartbeats', async () => {
    vi.setSystemTime('2020-01-01')
    onTestFinished(() => void vi.useRealTimers())
    const broker = await started()
    const { handled } = await billing(broker)
    await broker.produce('orders', ['old'])
    const complaint = () => broker.waitForGroup('billing', 'Dead', { timeoutMs: 0 }).catch(String)
    await expect.poll(complaint).toContain('heartbeats are late')
    await broker.reset()
    await broker.produce('orders', ['new'])
    await expect.poll(() => handled).toEqual(['old', 'new'])
  })

  it('in a cluster', async () => {
    const cluster = await started({ topics: [{ name: 'orders', partitions: 3 }] }, startCluster)
    const { handled } = await billing(cluster)
    await cluster.produce('orders', ['a', 'b', 'c'])
    await cluster.caughtUp('billing', PATIENT)
    await cluster.clock.advance('1h')
    await cluster.produce('orders', ['d', 'e', 'f'])
    await cluster.caughtUp('billing', PATIENT)
    expect(handled.toSorted().join('')).toBe('abcdef')
  })
})

it('a broker from a snapshot has the offsets of a group, and none of its members', async () => {
  const broker = await started()
  await billing(broker)
  await broker.produce('orders', ['seed'])
  await broker.caughtUp('billing', PATIENT)
  const copy = await started({ snapshot: broker.snapshot() })
  await copy.caughtUp('billing', { timeoutMs: 0 })
  expect((await copy.waitForGroup('billing', 'Empty', { timeoutMs: 0 })).members).toEqual([])
})

it('produce gives up on a member that is stuck, and warns if that skips the record', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warned.mockRestore())
  const broker = await started()
  broker.faults.add({ api: 'ListOffsets', action: { hang: true } })
  await billing(broker)
  await broker.produce('orders', ['tea'])
  broker.faults.clear()
  await expect
    .poll(() => warned.mock.calls.join())
    .toMatch(/stopped waiting.*billing started behind/)
})

it('a member that joins while the clock advances keeps its new id', async () => {
  const broker = await started()
  const client = await HostileClient.connect(broker.port)
  onTestFinished(() => client.raw.destroy())
  const join = (memberId: string) =>
    client.send('JoinGroup', 5, {
      ...{ groupId: 'billing', memberId, sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000 },
      ...{ protocolType: 'consumer', protocols: [{ name: 'range', metadata: Buffer.alloc(0) }] },
    })
  const [{ errorCode }] = await Promise.all([
    join('').then(({ memberId }) => join(memberId)),
    broker.clock.advance('1d'),
  ])
  expect(errorCode).toBe(0)
})

it('produce waits for the first fetch of a share group', async () => {
  const broker = await started()
  const client = await HostileClient.connect(broker.port)
  onTestFinished(() => client.raw.destroy())
  const member = { groupId: 'jobs', memberId: 'AAAAAAAAAAAAAAAAAAAAAQ' }
  let memberEpoch = 0
  const topicId = await vi.waitUntil(async () => {
    const request = { ...member, memberEpoch, subscribedTopicNames: ['orders'] }
    const response = await client.send('ShareGroupHeartbeat', 1, request)
    memberEpoch = response.memberEpoch
    return response.assignment?.topicPartitions[0]?.topicId
  }, PATIENT.timeoutMs)
  const producing = broker.produce('orders', ['tea'])
  const { responses } = await client.send('ShareFetch', 1, {
    ...member,
    ...{ shareSessionEpoch: 0, maxWaitMs: 20_000, minBytes: 1, maxRecords: 1, batchSize: 1 },
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
  })
  await producing
  expect(responses[0].partitions[0].acquiredRecords).toMatchObject([{ firstOffset: 0 }])
})

it.each([
  [{}, {}, true],
  [{}, { maxWaitTimeInMs: 4_000 }, false],
  [{ like: 'kafka-4.4' }, {}, false],
])('with %o and %o, idle fetches end early: %s', async (options, settings, isEarly) => {
  const broker = await started(options)
  await billing(broker, settings)
  const apis = () => broker.recorder.requests.map(({ api }) => api).join()
  await expect.poll(apis).toMatch(/,Fetch.*Heartbeat/)
  // A whole wait is longer than the interval of the heartbeats.
  expect(apis().includes(',Fetch,Fetch')).toBe(isEarly)
})

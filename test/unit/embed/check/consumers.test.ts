import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import type { EmbeddedBroker, EmbeddedKafka } from '../../../../src/embed/contract/contract.ts'
import { connected } from '../../../connected.ts'
import { adviceOf, Consumer, checked, faultsOf, kafkajs } from './scene.ts'

/** Stores a batch of each size. */
async function fill(kafka: EmbeddedKafka, sizes: readonly number[], partition = 0): Promise<void> {
  for (const length of sizes) {
    await kafka.produce(
      'orders',
      Array.from({ length }, () => ({ value: 'x', partition })),
    )
  }
}

async function transact(kafka: EmbeddedKafka, length: number, end: 'commit' | 'abort') {
  const producer = await connected(
    kafkajs(kafka, 'writer').producer({ transactionalId: 'writer', idempotent: true }),
  )
  const transaction = await producer.transaction()
  const messages = Array.from({ length }, () => ({ value: 'x', partition: 0 }))
  await transaction.send({ topic: 'orders', messages })
  await transaction[end]()
  // A new producer is answered only when the marker is written.
  await (
    await connected(
      kafkajs(kafka, 'writer').producer({ transactionalId: 'writer', idempotent: true }),
    )
  ).transaction()
}

/** Lets a member take steps such as `fetch 0, commit 2, join`. A fetch gets one batch. */
async function play(broker: EmbeddedBroker, steps: string, given?: Consumer): Promise<Consumer> {
  const consumer = given ?? (await (await Consumer.of(broker)).join())
  for (const [verb, ...offsets] of steps.split(', ').map((step) => step.split(' '))) {
    if (verb === 'fetch') await consumer.fetch(Number(offsets[0]), { maxBytes: 1 })
    else if (verb === 'commit') await consumer.commit(offsets.map(Number))
    else await (verb === 'join' ? consumer.join() : consumer.leave())
  }
  return consumer
}

describe('commit-one-short', () => {
  const SHORT = ['commit-one-short app billing orders']

  it.each([
    ['each record, one short', [0, 1, 2, 3, 4, 5], SHORT],
    ['the batch, one short', [5], SHORT],
    ['every second record, one short', [1, 3, 5], SHORT],
    ['each record', [1, 2, 3, 4, 5, 6], []],
    ['each record, and is killed before the last', [1, 2, 3, 4, 5], []],
    ['some records twice, as they come again, and is killed', [2, 1, 2, 3, 4], []],
    ['half, and stops', [3], []],
    ['all but one, and later the rest', [5, 6], []],
  ])('of six records, a consumer commits %s', async (_, offsets, faults) => {
    const broker = await checked()
    await fill(broker, [6])
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.fetch(0)
    await consumer.commit(offsets)
    expect(await faultsOf(broker)).toEqual(faults)
  })

  it('spares a consumer that stops midway, and has fetched one record ahead', async () => {
    const broker = await checked()
    await fill(broker, [1, 1, 1, 1, 1])
    const consumer = await (await Consumer.of(broker)).join()
    for (const offset of [0, 1, 2]) {
      await consumer.fetch(offset, { maxBytes: 1 })
      await consumer.commit([offset])
    }
    expect(await broker.findings()).toEqual([])
  })

  it('is advice for one of two records, and a fault once two partitions show it', async () => {
    const broker = await checked()
    const consumer = await (await Consumer.of(broker)).join()
    for (const [partition, severity] of ['advice', 'fault'].entries()) {
      await fill(broker, [2], partition)
      await consumer.fetch(0, { partition })
      await consumer.commit([1], partition)
      expect(await broker.findings()).toMatchObject([{ kind: 'commit-one-short', severity }])
    }
  })

  it.each([
    [4, SHORT],
    [5, []],
    [6, []],
  ])('with a marker at offset 5, a commit of %i', async (offset, faults) => {
    const broker = await checked()
    await transact(broker, 5, 'commit')
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.fetch(0, { isolationLevel: 1 })
    await consumer.commit([offset])
    expect(await faultsOf(broker)).toEqual(faults)
  })
})

describe('skipped-records', () => {
  const SKIPPED = ['skipped-records app billing orders']

  it.each([
    [2, []],
    [4, SKIPPED],
    [5, SKIPPED],
  ])('after a fetch of two of four records, a commit of %i', async (offset, faults) => {
    const broker = await checked()
    await fill(broker, [2, 2])
    await (await Consumer.of(broker, 'other')).fetch(0)
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.fetch(0, { maxBytes: 1 })
    await consumer.commit([offset])
    expect(await faultsOf(broker)).toEqual(faults)
  })

  it('spares a start at the end, markers, aborted records, and resets by tools', async () => {
    const broker = await checked()
    await fill(broker, [2])
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.commit([2])
    await consumer.fetch(2)
    await transact(broker, 2, 'abort')
    await consumer.commit([5])
    await consumer.leave()
    await fill(broker, [2, 2])
    await (await Consumer.of(broker)).commit([7])
    const admin = await connected(kafkajs(broker).admin())
    await admin.setOffsets({
      groupId: 'billing',
      topic: 'orders',
      partitions: [{ partition: 0, offset: '9' }],
    })
    expect(await faultsOf(broker)).toEqual([])
  })

  it('advises a member that begins by moving the group to the end', async () => {
    const broker = await checked()
    await fill(broker, [4])
    await (await Consumer.of(broker, 'tool')).commit([1])
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.commit([4])
    await consumer.fetch(4)
    expect(await adviceOf(broker, 'skipped-records')).toEqual(SKIPPED)
  })

  it.each([
    ['seeks, and then commits', 'fetch 4, commit 6', 'advice'],
    ['commits, and then seeks', 'commit 4, fetch 4', 'advice'],
    ['commits ahead, and reads on', 'commit 4, fetch 2, fetch 4', 'fault'],
  ])('a consumer %s', async (_, steps, severity) => {
    const broker = await checked()
    await fill(broker, [2, 2, 2])
    const consumer = await play(broker, 'fetch 0, commit 2')
    for (const step of steps.split(', ')) {
      await play(broker, step, consumer)
      await broker.findings()
    }
    expect(await broker.findings()).toMatchObject([{ kind: 'skipped-records', severity }])
  })
})

describe('backward-commit', () => {
  it.each([
    ['fetch 0, commit 1 3 6 2, fetch 6', 1],
    ['fetch 0, commit 3 2 6 5, join, fetch 5', 1],
    ['fetch 0, commit 6, join, fetch 0, commit 1 4 3 6', 1],
  ])('advises after %s', async (steps, count) => {
    const broker = await checked()
    await fill(broker, [6])
    await play(broker, steps)
    expect(await broker.findings()).toMatchObject([
      { kind: 'backward-commit', severity: 'advice', group: 'billing', topic: 'orders', count },
    ])
  })

  it.each([
    ['a retry', 'fetch 0, commit 3 6 3'],
    ['a seek', 'fetch 0, commit 6, fetch 1, commit 2'],
    ['a seek that commits first', 'fetch 0, commit 6 2, fetch 2'],
    ['a reset by a tool', 'fetch 0, commit 6, leave, commit 2'],
    ['records that come again', 'fetch 0, commit 6, join, fetch 0, commit 1 2 3 4 5 6'],
    ['a late commit among those', 'fetch 0, join, fetch 0, commit 6 1 2'],
  ])('finds nothing in %s', async (_, steps) => {
    const broker = await checked()
    await fill(broker, [6])
    await play(broker, steps)
    expect(await broker.findings()).toEqual([])
  })
})

it('advises a group whose member never came back while its lag grew', async () => {
  const broker = await checked({ topics: ['orders', 'quiet'] })
  const evicted = async (groupId: string, topics: string[]) => {
    const consumer = await Consumer.of(broker)
    consumer.member.groupId = groupId
    await consumer.join({ topics })
    broker.faults.add({ api: 'Heartbeat', times: 1, action: { error: 'REBALANCE_IN_PROGRESS' } })
    expect(await consumer.heartbeat()).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    return consumer
  }
  await (await evicted('back', ['orders'])).join()
  await (await evicted('closed', ['quiet'])).leave()
  await (await evicted('crashed', ['orders'])).leave()
  await fill(broker, [2])
  expect(await broker.findings()).toEqual([])
  await expect
    .poll(() => adviceOf(broker, 'stopped-consumer'), { timeout: 15_000, interval: 200 })
    .toEqual(['stopped-consumer app crashed'])
  expect((await broker.findings())[0]?.what).toMatch(/got REBALANCE_IN_PROGRESS.* by 2 records/)
}, 20_000)

it('advises a group that reads and never commits', async () => {
  const broker = await checked()
  await fill(broker, [1])
  const consumer = await (await Consumer.of(broker)).join()
  await consumer.fetch(0)
  expect(await broker.findings()).toMatchObject([{ kind: 'no-commits', group: 'billing' }])
  await consumer.commit([1])
  expect(await broker.findings()).toEqual([])
})

describe('mixed-subscriptions', () => {
  const topics = ['orders', 'refunds']

  it.each([
    ['range', ['refunds'], ['mixed-subscriptions one billing']],
    ['range', topics, ['mixed-subscriptions two billing']],
    ['range', ['orders'], []],
    ['stream', ['refunds'], []],
  ])('a classic member joins with %s and %j', async (protocol, other, advice) => {
    const broker = await checked({ topics })
    const one = await (await Consumer.of(broker, 'one')).join({ protocol })
    const joining = (await Consumer.of(broker, 'two')).join({ protocol, topics: other })
    await vi.waitUntil(async () => (await one.heartbeat()) === ErrorCode.REBALANCE_IN_PROGRESS)
    await Promise.all([one.join({ protocol }), joining])
    expect(await adviceOf(broker, 'mixed-subscriptions')).toEqual(advice)
    expect(await faultsOf(broker)).toEqual([])
  })

  it.each([
    ['range', ['refunds'], 'advice', 'It subscribed to'],
    ['range', ['orders'], 'fault', 'gave partition 0 of "orders" to a member'],
    ['range', [], 'fault', '"refunds", to which another member has subscribed, to nobody'],
    ['cooperative-sticky', [], 'advice', 'It subscribed to'],
  ])('with %s, the reader of refunds is given %j', async (protocol, others, severity, what) => {
    const broker = await checked({ topics })
    await broker.produce('refunds', ['x'])
    const one = await (await Consumer.of(broker, 'one')).join({ protocol })
    const joining = (await Consumer.of(broker, 'two')).join({ protocol, topics: ['refunds'] })
    await vi.waitUntil(async () => (await one.heartbeat()) === ErrorCode.REBALANCE_IN_PROGRESS)
    await Promise.all([one.join({ protocol, gives: { own: ['orders'], others } }), joining])
    expect(await broker.findings()).toMatchObject([
      { kind: 'mixed-subscriptions', severity, what: expect.stringContaining(what) },
    ])
  })

  it('spares members that follow each other, and those that come to agree (KIP-848)', async () => {
    const broker = await checked({ topics })
    const consumer = await (await Consumer.of(broker)).join()
    await consumer.leave()
    const beat = async (memberId: string, memberEpoch: number, name: string) => {
      const joining = {
        rebalanceTimeoutMs: 30_000,
        topicPartitions: [],
        subscribedTopicNames: [name],
      }
      const request = { groupId: 'billing', memberId, memberEpoch, ...joining }
      const response = await consumer.send('ConsumerGroupHeartbeat', 1, request)
      expect(response.errorCode).toBe(0)
      return response.memberEpoch
    }
    let epoch = await beat('one', 0, 'refunds')
    await beat('two', 0, 'orders')
    expect(await broker.findings()).toEqual([])
    epoch = await beat('one', epoch, 'refunds')
    expect(await adviceOf(broker, 'mixed-subscriptions')).toHaveLength(1)
    await beat('one', epoch, 'orders')
    expect(await broker.findings()).toEqual([])
  })
})

describe('member-timeout', () => {
  const TIMEOUT = ['member-timeout app billing']

  async function afterSilentSession() {
    const broker = await checked({ properties: { 'group.min.session.timeout.ms': '1' } })
    const consumer = await (await Consumer.of(broker)).join({ sessionTimeoutMs: 300 })
    await broker.waitForGroup('billing', 'Empty')
    // The check counts from the last response, which is a little later than the coordinator does.
    // Once another member's session is over too, both have seen a whole session of silence.
    await (await Consumer.of(broker)).join({ sessionTimeoutMs: 300 })
    await broker.waitForGroup('billing', 'Empty')
    return { broker, consumer }
  }

  it('finds a member that speaks again after its session, and not one that has ended', async () => {
    const { broker, consumer } = await afterSilentSession()
    expect(await faultsOf(broker)).toEqual([])
    expect(await consumer.heartbeat()).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await faultsOf(broker)).toEqual(TIMEOUT)
  })

  it('advises a member that only leaves after its session', async () => {
    const { broker, consumer } = await afterSilentSession()
    await consumer.leave()
    expect(await broker.findings()).toMatchObject([{ kind: 'member-timeout', severity: 'advice' }])
  })

  it.each(['rebalance', 'redelivery'])(
    'finds a fetch of kafkajs that outlasts its session under the chaos of %s',
    async (kind) => {
      const properties = { 'group.min.session.timeout.ms': '1' }
      const broker = await checked({ chaos: { only: [kind] }, seed: 1, properties })
      const times = { maxWaitTimeInMs: 1_200, sessionTimeout: 1_000, heartbeatInterval: 50 }
      const consumer = await connected(kafkajs(broker).consumer({ groupId: 'billing', ...times }))
      await consumer.subscribe({ topic: 'orders' })
      await consumer.run({ eachMessage: async () => {} })
      await expect.poll(() => faultsOf(broker), { timeout: 10_000 }).toEqual(TIMEOUT)
    },
  )

  it('spares a member that is silent while the response to its fetch is held back', async () => {
    const broker = await checked({ properties: { 'group.min.session.timeout.ms': '1' } })
    const consumer = await (await Consumer.of(broker)).join({ sessionTimeoutMs: 600 })
    broker.faults.add({ api: 'Fetch', times: 1, action: { delayMs: 800 } })
    await consumer.fetch(0)
    await consumer.heartbeat()
    expect(await broker.findings()).toEqual([])
  })

  it('spares a member that the clock of the test evicts', async () => {
    const broker = await checked()
    const consumer = await (await Consumer.of(broker)).join()
    await broker.clock.advance(60_000)
    expect(await consumer.heartbeat()).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await faultsOf(broker)).toEqual([])
  })

  it.each([
    ['consumer poll timeout has expired.', TIMEOUT],
    ['the consumer is being closed', []],
    [null, []],
  ])('a member leaves with the reason %s, and rejoins', async (reason, faults) => {
    const broker = await checked()
    const consumer = await (await Consumer.of(broker, reason ? 'app' : 'rdkafka')).join()
    await consumer.leave(reason)
    await consumer.join()
    expect(await faultsOf(broker)).toEqual(faults)
  })

  it('advises a member that leaves without a reason after its poll interval, and rejoins', async () => {
    const broker = await checked()
    const consumer = await (await Consumer.of(broker, 'rdkafka')).join({ pollMs: 200 })
    const overdueMs = performance.now() + 200
    await vi.waitUntil(() => performance.now() > overdueMs)
    await consumer.leave()
    await consumer.join()
    expect(await adviceOf(broker, 'member-timeout')).toEqual(['member-timeout rdkafka billing'])
  })
})

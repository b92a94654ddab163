import { setImmediate } from 'node:timers/promises'
import type { Admin } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { alterConfigs, ResourceType } from '../../../../src/client/configs.ts'
import { connected } from '../../../connected.ts'
import { ShareConsumer } from '../../../share-consumer.ts'
import { clientOf as ownClientOf, take } from '../../client/with-client.ts'
import { Consumer } from '../check/scene.ts'
import { nextWarning } from '../next-warning.ts'
import { COUNT, copyNumbers } from './copy-numbers.ts'
import { clientOf, consuming, started, valuesIn, WAIT } from './scene.ts'

describe('redelivery', { timeout: 60_000 }, () => {
  it.each([
    [1, 1],
    [2, 1],
    [3, 3],
  ])('brings each record of each test twice, with seed %i on %i nodes', async (seed, brokers) => {
    const kafka = await started(['redelivery'], seed, brokers)
    await kafka.createTopics([{ name: 't', partitions: 3 }])
    const { batches } = await consuming(kafka, ['t'])
    for (const test of [0, 1, 2, 3, 4]) {
      await kafka.produce('t', [{ partition: test % 3, value: `${test}` }])
      await kafka.caughtUp('g')
      expect(batches.splice(0).flat()).toEqual([`${test}`, `${test}`])
    }
    expect(kafka.chaos()?.summary).toBe(
      `chaos with --seed ${seed}: 5 redelivery\n  group "g" got 5 of 5 records of "t" twice`,
    )
  })

  it('repeats the records of many partitions with one rebalance', async () => {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics([{ name: 't', partitions: 30 }])
    await kafka.produce(
      't',
      Array.from({ length: 30 }, (_, partition) => ({ partition, value: 'a' })),
    )
    const { batches } = await consuming(kafka, ['t'])
    await kafka.caughtUp('g')
    expect([batches.length, kafka.chaos()?.counts]).toEqual([60, { redelivery: 1 }])
  })

  it('leaves a fixture alone that has the same client id and topic, and starts at the same time', async () => {
    const kafka = await started(['redelivery'], 1, 1, ['bill*'])
    await kafka.createTopics(['t'])
    const groups = ['fixture', 'billing', 'other fixture']
    const consumers = await Promise.all(
      groups.map((groupId) => consuming(kafka, ['t'], { groupId })),
    )
    for (const value of ['a', 'b']) {
      await kafka.produce('t', [value])
      for (const group of groups) await kafka.caughtUp(group)
    }
    expect(consumers.map(({ batches }) => batches.join(''))).toEqual(['ab', 'aabb', 'ab'])
    expect(kafka.chaos()?.spared.join()).toMatch(/group "fixture".*--chaos-on does not match/)
  })

  it('waits for a handler that sends heartbeats, so that its records come only twice', async () => {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['a', 'b'])
    const consumer = await connected(
      clientOf(kafka).consumer({ groupId: 'g', heartbeatInterval: 1 }),
    )
    const values: string[] = []
    await consumer.subscribe({ topics: ['t'], fromBeginning: true })
    await consumer.run({
      async eachMessage({ message, heartbeat }) {
        values.push(`${message.value}`)
        const beats = () => kafka.recorder.requests.filter(({ api }) => api === 'Heartbeat').length
        for (const before = beats(); beats() < before + 3; await setImmediate()) await heartbeat()
      },
    })
    await kafka.caughtUp('g')
    expect(values.join('')).toBe('abab')
  })

  it('repeats nothing from before the start of a consumer of the latest records', async () => {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['old'])
    const { batches } = await consuming(kafka, ['t'], { fromBeginning: false, autoCommit: false })
    await kafka.produce('t', ['a'])
    await vi.waitFor(() => expect(batches).toEqual([['a'], ['a']]), WAIT)
  })

  it('counts only the repeats that the group has committed', async () => {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['a', 'b', 'c'])
    const consumer = await connected(clientOf(kafka).consumer({ groupId: 'g' }))
    const offsets = ['3', '1']
    await consumer.subscribe({ topics: ['t'], fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      async eachBatch() {
        await consumer.commitOffsets([{ topic: 't', partition: 0, offset: offsets[0] }])
        offsets.shift()
      },
    })
    await vi.waitFor(() => expect(offsets).toEqual([]), WAIT)
    expect(kafka.chaos()?.summary).toMatch(/got 1 of 3 records.*\n.*not every record came again/)
  })

  it.each<[string, string, (admin: Admin) => Promise<unknown>]>([
    ['nothing else', 'bb', async () => {}],
    ['the deletion of its group', 'abab', (admin) => admin.deleteGroups(['g'])],
    [
      'a reset of its offsets',
      'abab',
      (admin) =>
        admin.setOffsets({ groupId: 'g', topic: 't', partitions: [{ partition: 0, offset: '0' }] }),
    ],
    [
      'a new topic of the same name',
      'bb',
      async (admin) => {
        await admin.deleteTopics({ topics: ['t'] })
        await admin.createTopics({ topics: [{ topic: 't' }] })
      },
    ],
  ])(
    'repeats the records of a successor that comes after %s',
    { tags: 'system' },
    async (_, values, change) => {
      const kafka = await started(['redelivery'], 1)
      await kafka.createTopics(['t'])
      await kafka.produce('t', ['a'])
      const { consumer } = await consuming(kafka, ['t'])
      await kafka.caughtUp('g')
      await consumer.disconnect()
      await change(await connected(clientOf(kafka).admin()))
      await kafka.produce('t', ['b'])
      const { batches } = await consuming(kafka, ['t'])
      await kafka.caughtUp('g')
      expect(batches.flat().join('')).toBe(values)
      expect(kafka.chaos()).toMatchObject({
        deliveries: [{ records: 2, repeated: 2 }],
        warnings: [],
      })
    },
  )

  it('keeps a pipeline with transactions exact, and says that it has spared it', {
    tags: 'system',
  }, async () => {
    const kafka = await started(['redelivery', 'member-join'], 1)
    await copyNumbers(kafka.brokers, 'transaction')
    await kafka.waitForRecords('out', { count: COUNT })
    expect(await valuesIn(kafka, 'out')).toHaveLength(COUNT)
    expect(kafka.chaos()).toMatchObject({
      counts: {},
      spared: [expect.stringContaining('transactions')],
      warnings: [],
    })
  })

  it('gives an accepted record back to its share group once', async () => {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['a'])
    const client = await ownClientOf(kafka)
    await alterConfigs(client, { type: ResourceType.group, name: 'g' }, [
      { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
    ])
    const consumer = new ShareConsumer(client, { groupId: 'g', topics: ['t'], maxWaitMs: 20 })
    onTestFinished(() => consumer.close())
    for (const deliveryCount of [1, 2]) {
      const [record] = await take(consumer, 1)
      expect(record).toMatchObject({ offset: 0, deliveryCount })
      await consumer.acknowledge(record!)
    }
    expect(kafka.chaos()?.deliveries).toEqual([{ group: 'g', topic: 't', records: 1, repeated: 1 }])
  })

  it.each([
    [['biling'], /pattern "biling": --chaos-on has matched no group/],
    [[], /No member of a chosen group was sent a record/],
  ])('warns if it has reached nobody with the patterns %j', async (patterns, warning) => {
    const kafka = await started(['redelivery'], 1, 1, patterns)
    const warned = nextWarning()
    await kafka.close()
    expect((await warned).message).toMatch(warning)
  })
})

describe('redelivery to a member that learns of rebalances from heartbeats', {
  timeout: 60_000,
}, () => {
  const gives = { own: ['orders'], others: [] }

  /** Returns a member that has been sent one record, and what its heartbeat is answered. */
  async function withOneRecord() {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['orders'])
    await kafka.produce('orders', ['a'])
    const [member, fetcher] = [await Consumer.of(kafka), await Consumer.of(kafka)]
    for (const each of [member, fetcher]) await each.send('ApiVersions', 0, {})
    await member.join({ gives })
    const hasRecordAt = async (fetchOffset: number) => {
      const topics = [
        { topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1e6 }] },
      ]
      const { responses } = await fetcher.send('Fetch', 11, { maxWaitMs: 0, minBytes: 0, topics })
      return Buffer.concat(responses[0].partitions[0].records).length > 0
    }
    const offsetTold = async (consumer = member) => {
      const request = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] }
      return (await consumer.send('OffsetFetch', 5, request)).topics[0].partitions[0]
        .committedOffset
    }
    expect([await offsetTold(), await hasRecordAt(0)]).toEqual([-1, false])
    const answer = member.heartbeat()
    await vi.waitFor(async () => expect(await hasRecordAt(0)).toBe(true), WAIT)
    expect(await hasRecordAt(1)).toBe(false)
    expect(await answer).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    await member.commit([1])
    return { kafka, member, hasRecordAt, offsetTold }
  }

  it('lets a record wait for a heartbeat, and takes back its commit in the same generation', async () => {
    const { kafka, member, hasRecordAt, offsetTold } = await withOneRecord()
    const [before, observer] = [member.member, await Consumer.of(kafka, 'test')]
    expect([await offsetTold(), await offsetTold(observer)]).toEqual([1, 0])
    await member.join({ gives })
    expect([member.member, await offsetTold(), await hasRecordAt(0)]).toEqual([before, 0, true])
    await member.commit([1])
    expect(await offsetTold(observer)).toBe(1)
  })

  it('lets the coordinator rebalance if the topic has grown meanwhile', async () => {
    const { kafka, member, offsetTold } = await withOneRecord()
    const { generationId } = member.member
    const admin = await connected(clientOf(kafka).admin())
    await admin.createPartitions({ topicPartitions: [{ topic: 'orders', count: 2 }] })
    await member.join({ gives })
    expect([member.member.generationId, await offsetTold()]).toEqual([generationId + 1, 0])
  })

  it('keeps the lag of a group whose members leave, until one commits the repeat', async () => {
    const { kafka, member, hasRecordAt, offsetTold } = await withOneRecord()
    const observer = await Consumer.of(kafka, 'test')
    for (const _ of ['before the repeat', 'during the repeat']) {
      await member.leave()
      expect(await offsetTold(observer)).toBe(0)
      await expect(kafka.caughtUp('billing', { timeoutMs: 50 })).rejects.toThrow('come again')
      await member.join({ gives })
      expect([await offsetTold(), await hasRecordAt(0)]).toEqual([0, true])
      expect(kafka.chaos()?.summary).toMatch(/got 0 of 1 record.*\n.*not every record came again/)
    }
    await member.commit([1])
    await member.leave()
    expect(await offsetTold(observer)).toBe(1)
    expect(kafka.chaos()).toMatchObject({ deliveries: [{ records: 1, repeated: 1 }], warnings: [] })
  })

  it('does not take a late commit of the first delivery for that of the repeat', async () => {
    const { kafka, member, offsetTold } = await withOneRecord()
    await member.join({ gives })
    expect(await offsetTold()).toBe(0)
    await member.commit([1])
    expect(await offsetTold(await Consumer.of(kafka, 'test'))).toBe(0)
    await member.join({ gives })
    expect(await offsetTold()).toBe(0)
  })

  it('lets a tool set the offset of a group that owes a repeat, and still warns', async () => {
    const { kafka, member, offsetTold } = await withOneRecord()
    await member.leave()
    await kafka.produce('orders', ['skipped'])
    await member.commit([2])
    await member.join({ gives })
    expect(await offsetTold()).toBe(2)
    expect(kafka.chaos()?.summary).toMatch(/not every record came again/)
  })
})

it('waits for a partition whose connection comes back late, and gives up one that is read past its records', {
  tags: 'system',
  timeout: 60_000,
}, async () => {
  const kafka = await started(['redelivery'], 1)
  const own = ['orders', 'skipped']
  await kafka.createTopics(own)
  for (const topic of own) await kafka.produce(topic, ['a'])
  const [member, late, skipping] = await Promise.all([1, 2, 3].map(() => Consumer.of(kafka)))
  for (const each of [member, late, skipping]) await each.send('ApiVersions', 0, {})
  const join = () => member.join({ topics: own, gives: { own, others: [] } })
  const fetchBoth = (offset: number) =>
    Promise.all([late.fetch(offset), skipping.fetch(offset, { topic: 'skipped' })])
  await join()
  await fetchBoth(0)
  const answer = member.heartbeat()
  await vi.waitFor(async () => {
    await fetchBoth(0)
    expect(kafka.chaos()?.deliveries).toHaveLength(2)
  }, WAIT)
  await fetchBoth(1)
  expect(await answer).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  await member.commit([1])
  await join()
  await vi.waitFor(async () => {
    await skipping.fetch(1, { topic: 'skipped' })
    await member.heartbeat()
    expect(kafka.chaos()?.summary).toMatch(/did not read from its committed offsets/)
  }, WAIT)
  const request = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] }
  const { topics } = await member.send('OffsetFetch', 5, request)
  expect(topics[0].partitions[0].committedOffset).toBe(0)
})

it('lets only the last record wait for a member that may rejoin between two records', async () => {
  const kafka = await started(['redelivery'], 1)
  await kafka.createTopics(['orders'])
  await kafka.produce('orders', ['a', 'b', 'c'])
  const [member, fetcher] = [await Consumer.of(kafka), await Consumer.of(kafka)]
  const software = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2' }
  for (const each of [member, fetcher]) await each.send('ApiVersions', 3, software)
  await member.join({ gives: { own: ['orders'], others: [] } })
  const sentUpTo = async (offset: number) => {
    await fetcher.fetch(offset)
    return kafka.chaos()?.deliveries[0]?.records
  }
  expect([await sentUpTo(0), await sentUpTo(2)]).toEqual([2, 2])
  await member.commit([1, 2])
  const answer = member.heartbeat()
  await vi.waitFor(async () => expect(await sentUpTo(2)).toBe(3), WAIT)
  await fetcher.fetch(3)
  expect(await answer).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
}, 60_000)

describe('member-join', { timeout: 60_000 }, () => {
  it('takes half of the partitions for a moment, and skips no record of them', {
    tags: 'system',
  }, async () => {
    const kafka = await started(['member-join'], 1)
    await kafka.createTopics([{ name: 't', partitions: 4 }])
    const { batches, shares } = await consuming(kafka, ['t'], { fromBeginning: false })
    await kafka.produce('t', [{ partition: 0, value: 'first' }])
    await vi.waitFor(() => expect(shares).toContain(2), WAIT)
    await kafka.produce(
      't',
      [0, 1, 2, 3].map((partition) => ({ partition, value: `${partition}` })),
    )
    await kafka.caughtUp('g')
    expect([shares.slice(0, 3), batches.flat().sort()]).toEqual([
      [4, 2, 4],
      ['0', '1', '2', '3', 'first'],
    ])
  })
})

describe('backlog', { timeout: 60_000 }, () => {
  it('holds records, and then sends them as one batch that small-fetch does not cut', {
    tags: 'system',
  }, async () => {
    const kafka = await started(['backlog', 'small-fetch'], 1)
    await kafka.createTopics(['t'])
    const { batches } = await consuming(kafka, ['t'])
    await kafka.produce('t', ['a'])
    await vi.waitFor(() => expect(kafka.chaos()?.counts).toEqual({ backlog: 1 }), WAIT)
    await kafka.produce('t', ['b', 'c', 'd'])
    await kafka.caughtUp('g')
    expect(batches).toEqual([['a', 'b', 'c', 'd']])
  })
})

import { CompressionTypes } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { alterConfigs, ResourceType } from '../../../../src/client/configs.ts'
import { USUAL_CHAOS_KINDS } from '../../../../src/config/chaos-kinds.ts'
import { type EmbeddedKafka, startBroker } from '../../../../src/embed/index.ts'
import { scan } from '../../../../src/services/console/record-scan.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { ShareConsumer } from '../../../share-consumer.ts'
import { clientOf as ownClientOf, take } from '../../client/with-client.ts'
import { Consumer } from '../check/scene.ts'
import { COUNT, copyNumbers } from './copy-numbers.ts'
import { clientOf, consuming, producerOf, started, valuesIn, WAIT } from './scene.ts'

const NUMBERS = Array.from({ length: COUNT }, (_, number) => `${number}`)

async function batchesOf(kafka: EmbeddedKafka, topics: string[], fromBeginning = true) {
  return (await consuming(kafka, topics, { fromBeginning })).batches
}

describe('chaos', { timeout: 60_000 }, () => {
  it.each([
    ['auto', 1, 3],
    ['manual', 1, 1],
    ['transaction', 3, 2],
  ])('lets a right program pass that commits by %s, on %i nodes', async (mode, brokers, seed) => {
    const kafka = await started(USUAL_CHAOS_KINDS, seed, brokers)
    await copyNumbers(kafka.brokers, mode)
    const copies = (await kafka.waitForRecords('out', { count: COUNT })).map((each) => each.text())
    expect((mode === 'transaction' ? copies : [...new Set(copies)]).sort()).toEqual(
      NUMBERS.toSorted(),
    )
    expect(Object.keys(kafka.chaos()?.counts ?? {}).length).toBeGreaterThan(4)
  })

  it('does nothing of a kind that is switched off', async () => {
    await using kafka = await startBroker({
      host: HOST,
      chaos: { without: USUAL_CHAOS_KINDS },
      seed: 1,
    })
    await copyNumbers(kafka.brokers, 'auto')
    expect(kafka.chaos()?.text).toMatch(/^chaos with --seed 1 has disturbed nothing\n.*got 0 of 12/)
    expect(await valuesIn(kafka, 'out')).toHaveLength(COUNT)
  })

  it('delivers records again, from where a consumer of the latest ones began', async () => {
    const kafka = await started(['rebalance', 'small-fetch'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['old'])
    await kafka.clock.freeze()
    const batches = await batchesOf(kafka, ['t'], false)
    await kafka.produce('t', ['a', 'b'])
    await kafka.caughtUp('g')
    expect(batches.flat()).toEqual(['a', 'a', 'b'])
    expect(kafka.chaos()?.text).toContain('group g lost its partitions before its commit of t-0')
  })

  it('helps no later consumer with the offset at which its group began', async () => {
    const kafka = await started(['rebalance'], 2)
    await kafka.createTopics(['t'])
    const options = { fromBeginning: false, autoCommit: false, heartbeatInterval: 50 }
    const first = await consuming(kafka, ['t'], options)
    await kafka.produce('t', ['before'])
    await vi.waitFor(() => expect(first.batches).toHaveLength(2), WAIT)
    await first.consumer.disconnect()
    await kafka.produce('t', ['while down'])
    const { batches } = await consuming(kafka, ['t'], options)
    await kafka.produce('t', ['after'])
    await vi.waitFor(() => expect(batches[0]).toEqual(['after']), WAIT)
  })

  it('disturbs only the clients and topics that it is aimed at', async () => {
    const kafka = await started(['lost-produce-response'], 1, 1, ['shop-*', 'orders'])
    await kafka.createTopics(['orders', 'of-shop', 'of-fixture'])
    const [shop, fixture] = [await producerOf(kafka, 'shop-1'), await producerOf(kafka, 'fixture')]
    const sends = [
      [shop, 'of-shop'],
      [fixture, 'of-fixture'],
      [fixture, 'orders'],
    ] as const
    for (const [producer, topic] of sends)
      await producer.send({ topic, messages: [{ value: 'a' }] })
    const stored = await Promise.all(sends.map(([, topic]) => valuesIn(kafka, topic)))
    expect(stored).toEqual([['a', 'a'], ['a'], ['a', 'a']])
    expect(kafka.chaos()?.text).toMatch(
      /^ {2}topic "of-shop", [\d:.]{12}: 1 lost-produce-response$/m,
    )
  })

  it('cuts no batch with one seed in three', async () => {
    const kafka = await started(['small-fetch', 'lost-produce-response'], 3)
    await kafka.createTopics(['t'])
    await kafka.produce('t', NUMBERS)
    const batches = await batchesOf(kafka, ['t'])
    await kafka.caughtUp('g')
    expect(batches).toEqual([NUMBERS])
  })

  it('lets a partition lag once for a reader that keeps making new connections', async () => {
    const kafka = await started(['partition-lag'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['a'])
    const topics = [
      { topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }] },
    ]
    await vi.waitFor(async () => {
      const answer = await (await Consumer.of(kafka)).send('Fetch', 4, {
        maxWaitMs: 0,
        minBytes: 1,
        topics,
      })
      expect(Buffer.concat(answer.responses[0].partitions[0].records).length).toBeGreaterThan(0)
    }, WAIT)
    expect(kafka.chaos()?.counts).toEqual({ 'partition-lag': 1 })
    expect(kafka.chaos()?.summary).toContain('not tested: topic "t": order among partitions')
  })

  it('delivers a record of a share group again although it was accepted', async () => {
    const kafka = await started(['rebalance'], 1)
    await kafka.createTopics(['t'])
    await kafka.produce('t', ['a'])
    const client = await ownClientOf(kafka)
    await alterConfigs(client, { type: ResourceType.group, name: 'g' }, [
      { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
    ])
    const consumer = new ShareConsumer(client, { groupId: 'g', topics: ['t'], maxWaitMs: 20 })
    onTestFinished(() => consumer.close())
    const [first] = await take(consumer, 1)
    await consumer.acknowledge(first!).catch(() => undefined)
    expect(await take(consumer, 1)).toMatchObject([{ offset: 0, deliveryCount: 2 }])
  })

  it.each([
    [1, 'JoinGroup of group g got NOT_COORDINATOR'],
    [3, 'took over group g'],
  ])('moves the coordinator on %i nodes', async (brokers, text) => {
    const kafka = await started(['coordinator-move'], 2, brokers)
    await kafka.createTopics(['t'])
    await batchesOf(kafka, ['t'])
    expect(kafka.chaos()?.text).toContain(text)
  })

  it('leaves the coordinator where it is while the group has another member', async () => {
    const kafka = await started(['coordinator-move'], 3, 3)
    await kafka.createTopics(['t'])
    const group = { groupId: 'g', maxWaitTimeInMs: 50, heartbeatInterval: 50 }
    for (let count = 0; count < 3; count++) {
      const consumer = await connected(clientOf(kafka).consumer(group))
      await consumer.subscribe({ topics: ['t'] })
      await consumer.run({ eachMessage: async () => undefined })
      // The second member leaves, so that the third finds only one.
      if (count === 1) await consumer.disconnect()
    }
    expect(kafka.chaos()?.text).toContain('JoinGroup of group g got NOT_COORDINATOR')
  })

  it('stores a commit whose response it loses, and keeps the member in its group', async () => {
    const kafka = await started(['lost-commit-response'], 3)
    await kafka.createTopics(['t'])
    const batches = await batchesOf(kafka, ['t'])
    const before = await kafka.waitForGroup('g', 'Stable')
    for (const value of ['a', 'b']) {
      await kafka.produce('t', [value])
      await kafka.caughtUp('g')
    }
    expect(kafka.chaos()?.counts).toEqual({ 'lost-commit-response': 1 })
    expect(batches).toEqual([['a'], ['b']])
    expect((await kafka.waitForGroup('g', 'Stable')).members).toEqual(before.members)
  })

  it('duplicates the same records for the same seed, whatever the names and the rules', async () => {
    const duplicated = async (kafka: EmbeddedKafka, topic: string) => {
      await kafka.reset()
      await kafka.createTopics([topic])
      const producer = await producerOf(kafka, `writer of ${topic}`)
      kafka.faults.clear()
      for (const value of NUMBERS) await producer.send({ topic, messages: [{ value }] })
      expect(kafka.faults.log).toEqual([])
      return (await valuesIn(kafka, topic)).filter((value, at, all) => all[at - 1] === value)
    }
    const kafka = await started(['lost-produce-response'], 2)
    expect(await duplicated(kafka, 'one')).toEqual(['1'])
    expect(await duplicated(kafka, 'two')).toEqual(['1'])
    expect(await duplicated(await started(['lost-produce-response'], 3), 'one')).toEqual(['2'])
  })

  it('spares a producer with acks=0', async () => {
    const kafka = await started(['lost-produce-response', 'leader-move'], 1)
    await kafka.createTopics(['t'])
    const producer = await producerOf(kafka)
    for (const value of NUMBERS) await producer.send({ topic: 't', acks: 0, messages: [{ value }] })
    await kafka.waitForRecords('t', { count: COUNT })
    expect(kafka.chaos()?.counts).toEqual({})
  })

  it.each([
    [1, true],
    [-1, false],
  ])('says whether a real move can lose records with acks=%i', async (acks, isNoted) => {
    const kafka = await started(['leader-move'], 3, 3)
    await kafka.createTopics(['t'])
    await (await producerOf(kafka)).send({ topic: 't', acks, messages: [{ value: 'a' }] })
    expect(kafka.chaos()?.counts).toEqual({ 'leader-move': 1 })
    expect(kafka.chaos()?.text.includes('Set acks=all')).toBe(isNoted)
  })

  it('really swaps two leaders in a cluster, and keeps the order of the replicas', async () => {
    const kafka = await started(['leader-move'], 3, 3)
    await kafka.createTopics([{ name: 't', partitions: 3 }])
    const admin = await connected(clientOf(kafka).admin())
    const placed = async () => {
      const { partitions } = (await admin.fetchTopicMetadata({ topics: ['t'] })).topics[0]!
      return {
        leaders: partitions.map(({ leader }) => leader),
        replicas: partitions.map(({ replicas }) => replicas),
      }
    }
    const { replicas } = await placed()
    await (await producerOf(kafka)).send({ topic: 't', messages: [{ partition: 0, value: 'a' }] })
    const after = await placed()
    expect([after.leaders[0], new Set(after.leaders).size]).toEqual([replicas[0]![1], 3])
    expect(after.replicas).toEqual(replicas)
  })

  it.each([CompressionTypes.None, CompressionTypes.GZIP])(
    'cuts a batch of codec %i',
    async (compression) => {
      const kafka = await started(['small-fetch'], 1)
      const messages = NUMBERS.map((value) => ({ value }))
      await (await producerOf(kafka)).send({ topic: 't', compression, messages })
      const batches = await batchesOf(kafka, ['t'])
      await kafka.caughtUp('g')
      expect([batches[0], batches.flat()]).toEqual([['0'], NUMBERS])
    },
  )

  it('delivers two topics in each order within three seeds', async () => {
    const orders = [1, 2, 3].map(async (seed) => {
      const kafka = await started(['partition-lag'], seed)
      await kafka.createTopics(['a', 'b'])
      for (const topic of ['a', 'b']) await kafka.produce(topic, [topic])
      const batches = await batchesOf(kafka, ['a', 'b'])
      await vi.waitFor(() => expect(batches).toHaveLength(2), WAIT)
      return batches.join('')
    })
    expect(new Set(await Promise.all(orders))).toEqual(new Set(['ab', 'ba']))
  })

  it.each([1, 3])(
    'lets no lagging partition pass for a compacted one, on %i nodes',
    async (brokers) => {
      const kafka = await started(USUAL_CHAOS_KINDS, 2, brokers)
      await kafka.createTopics(['t'])
      await kafka.produce('t', NUMBERS)
      const client = await ownClientOf(kafka)
      const offsets: number[] = []
      for await (const { records } of scan(client, 't', [{ partition: 0, start: 0, end: COUNT }])) {
        offsets.push(...records.map(({ offset }) => offset))
      }
      expect(offsets).toHaveLength(COUNT)
      expect(kafka.chaos()?.counts).toEqual({ 'partition-lag': 1 })
    },
  )

  it('lists a topic late, says what kafkajs makes of that, and escapes the client id', async () => {
    const kafka = await started(['late-topic'], 1)
    const admin = await connected(clientOf(kafka).admin())
    const consumer = await connected(clientOf(kafka, '\u009b2J').consumer({ groupId: 'g' }))
    await admin.createTopics({ topics: [{ topic: 'waited' }] })
    await consumer.subscribe({ topics: ['waited'] })
    expect(kafka.chaos()?.notes).toEqual([])
    // A busy machine may take longer than one topic is late.
    let count = 0
    await vi.waitFor(async () => {
      const topic = `new-${count++}`
      await admin.createTopics({ topics: [{ topic }], waitForLeaders: false })
      await expect(consumer.subscribe({ topics: [topic] })).rejects.toThrow('does not host')
    }, WAIT)
    expect(kafka.chaos()?.text).toMatch(/\\u009b2J.*kafkajs itself.*--chaos-without late-topic/s)
  })
})

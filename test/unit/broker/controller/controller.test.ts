import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError, type MetadataRecord, ZERO_UUID } from '#protocol'
import { BrokenInvariant } from '../../../../src/base/assert.ts'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import { AlterOperation } from '../../../../src/config/alter.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { codeOf } from '../../code-of.ts'
import { now, startNode, topic } from './fixtures.ts'

const error = (code: ErrorCode) => expect.objectContaining({ code })
const partitionOf = (node: Awaited<ReturnType<typeof startNode>>, name: string, index = 0) =>
  node.store.current.topicsByName.get(name)?.partitions[index]

describe('the controller', () => {
  it('registers the broker with the offset of the registration as its broker epoch', async () => {
    const durable = { batches: [] }
    const first = await startNode({ durable })
    const { offset } = first.store.current
    expect(first.store.current.brokers.get(1)).toMatchObject({
      brokerEpoch: offset - 1,
      fenced: false,
    })
    const second = await startNode({ durable, seed: 2 })
    const [before, after] = [first, second].map(({ store }) => store.current.brokers.get(1))
    expect(after?.brokerEpoch).toBe(offset)
    expect(after?.incarnationId).not.toBe(before?.incarnationId)
  })

  it('is announced as active with the complete image', async () => {
    const durable = { batches: [] }
    const first = await startNode({ durable })
    await first.controller.topics.createTopics([topic('a'), topic('b')], now)
    const second = await startNode({ durable })
    expect(second.store.current.controllerId).toBe(1)
    expect([...second.store.current.topicsByName.keys()]).toEqual(['a', 'b'])
  })

  it('decides on the image with all pending operations, not only committed ones', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.held = true
    const first = controller.topics.createTopics([topic('a')], now)
    const second = controller.topics.createTopics([topic('a')], now)
    const deletion = controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    const third = controller.topics.createTopics([topic('a', { partitionCount: 2 })], now)
    expect(metadataLog.waitingCount).toBe(3)
    metadataLog.commit(3)
    expect((await first).get('a')?.error).toBeUndefined()
    expect((await second).get('a')?.error?.code).toBe(ErrorCode.TOPIC_ALREADY_EXISTS)
    expect((await deletion)[0]?.error).toBeUndefined()
    expect((await third).get('a')?.value?.partitionCount).toBe(2)
  })

  it('delays an error that depends on an uncommitted operation until that is committed', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.held = true
    const creation = controller.topics.createTopics([topic('a')], now)
    let refused = false
    const refusal = controller.topics.createTopics([topic('a')], now).then(() => {
      refused = true
    })
    await Promise.resolve()
    await Promise.resolve()
    expect(refused).toBe(false)
    metadataLog.commit(1)
    await Promise.all([creation, refusal])
    expect(refused).toBe(true)
  })

  it('logs each topic that is created or deleted, and many of them in one line', async () => {
    const lines: [string, object][] = []
    const info = (fields: object, message: string) => void lines.push([message, fields])
    const { controller } = await startNode({ logger: { ...quietLogger, info } })
    const change = async (names: readonly string[]) => {
      lines.length = 0
      const created = await controller.topics.createTopics(
        names.map((name) => topic(name)),
        now,
      )
      await controller.topics.deleteTopics(names.map((name) => ({ name, topicId: ZERO_UUID })))
      return names.map((name) => created.get(name)?.value?.topicId)
    }
    const [topicId] = await change(['a'])
    expect(lines).toEqual([
      ['topic created', { topic: 'a', topicId, partitionCount: 1 }],
      ['topic deleted', { topic: 'a', topicId }],
    ])
    const names = Array.from({ length: 200 }, (_, index) => `t${index}`)
    await change(names)
    expect(lines).toEqual([
      ['topics created', { topics: names }],
      ['topics deleted', { topics: names }],
    ])
  })

  it('logs many added partitions and altered configs in one line each', async () => {
    const lines: string[] = []
    const info = (_fields: object, message: string) => void lines.push(message)
    const { controller } = await startNode({ logger: { ...quietLogger, info } })
    const names = Array.from({ length: 200 }, (_, index) => `t${index}`)
    await controller.topics.createTopics(
      names.map((name) => topic(name)),
      now,
    )
    await controller.topics.createPartitions(
      names.map((name) => ({ name, partitionCount: 2, assignments: null })),
      now,
    )
    const alterations = [{ name: 'retention.ms', operation: AlterOperation.set, value: '1000' }]
    await controller.alterConfigs(
      names.map((name) => {
        const resource = { type: ConfigResourceType.TOPIC, name }
        return { resource, alterations, replaceAll: false }
      }),
      false,
    )
    expect(lines).toEqual(['topics created', 'partitions added', 'configs altered'])
  })

  it('writes all records of an operation as one batch', async () => {
    const durable: { batches: MetadataRecord[][] } = { batches: [] }
    const { controller } = await startNode({ durable })
    const before = durable.batches.length
    await controller.topics.createTopics([topic('a', { partitionCount: 50 }), topic('b')], now)
    expect(durable.batches).toHaveLength(before + 1)
  })

  it('loses an operation completely if it crashes before the commit, and keeps it completely after that', async () => {
    const durable = { batches: [] }
    const { controller, metadataLog } = await startNode({ durable })
    metadataLog.held = true
    const lost = controller.topics.createTopics([topic('a')], now)
    const afterLoss = await startNode({ durable })
    expect(afterLoss.store.current.topicsByName.size).toBe(0)
    // The batch reaches the disk, but the response is lost.
    metadataLog.commit(1)
    await lost
    const afterCommit = await startNode({ durable })
    expect([...afterCommit.store.current.topicsByName.keys()]).toEqual(['a'])
  })

  it('refuses and reverts pending operations when the metadata log fails', async () => {
    const { controller, metadataLog, store } = await startNode()
    metadataLog.held = true
    const first = controller.topics.createTopics([topic('a')], now)
    const second = controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    metadataLog.fail()
    await expect(first).rejects.toEqual(error(ErrorCode.KAFKA_STORAGE_ERROR))
    await expect(second).rejects.toEqual(error(ErrorCode.KAFKA_STORAGE_ERROR))
    expect(store.current.topicsByName.size).toBe(0)
    await expect(controller.topics.createTopics([topic('b')], now)).rejects.toEqual(
      error(ErrorCode.KAFKA_STORAGE_ERROR),
    )
  })

  it('finalizes features in a new cluster, and keeps them', async () => {
    const initial = [
      ['metadata.version', 25],
      ['transaction.version', 2],
      ['group.version', 1],
      ['share.version', 1],
      ['streams.version', 1],
    ]
    const durable = { batches: [] }
    const first = await startNode({ durable })
    const { levels, epoch } = first.controller.finalizedFeatures()
    expect([...levels]).toEqual(initial)
    await first.controller.topics.createTopics([topic('a')], now)
    expect(first.controller.finalizedFeatures().epoch).toBeGreaterThan(epoch)
    const second = await startNode({ durable })
    expect([...second.controller.finalizedFeatures().levels]).toEqual(initial)
  })

  it('refuses downgrades below a level that changed the metadata, as Kafka does', async () => {
    const { controller } = await startNode()
    const change = (feature: string, level: number, upgradeType: number) =>
      controller.updateFeatures([{ feature, level, upgradeType }], false)
    const refused = { code: ErrorCode.INVALID_UPDATE_VERSION }
    await change('metadata.version', 31, 1)
    await expect(change('metadata.version', 29, 2)).rejects.toMatchObject(refused)
    await expect(change('metadata.version', 29, 3)).rejects.toMatchObject(refused)
    await change('metadata.version', 30, 2)
    await change('kraft.version', 1, 1)
    await expect(change('kraft.version', 0, 3)).rejects.toMatchObject(refused)
    await change('group.version', 0, 2)
    const { levels } = controller.finalizedFeatures()
    expect([...levels]).toEqual([
      ['metadata.version', 30],
      ['transaction.version', 2],
      ['share.version', 1],
      ['streams.version', 1],
      ['kraft.version', 1],
    ])
  })

  it.each([
    ['4.2', 29, 1],
    ['4.3', 30, 1],
    ['4.4', 33, 2],
  ])(
    'accepts the levels that kafka-features upgrade --release-version %s sets',
    async (_release, metadata, share) => {
      const { controller } = await startNode()
      const levels = new Map([
        ['metadata.version', metadata],
        ['kraft.version', 1],
        ['transaction.version', 2],
        ['group.version', 1],
        ['eligible.leader.replicas.version', 1],
        ['share.version', share],
        ['streams.version', 1],
      ])
      const updates = [...levels].map(([feature, level]) => ({ feature, level, upgradeType: 1 }))
      await controller.updateFeatures(updates, false)
      expect(new Map(controller.finalizedFeatures().levels)).toEqual(levels)
    },
  )
})

describe('leader epochs', () => {
  it('stay the same after a clean shutdown, and rise after an unclean one, so that clients notice lost records', async () => {
    const durable = { batches: [] }
    const first = await startNode({ durable })
    await first.controller.topics.createTopics([topic('a')], now)
    expect(partitionOf(first, 'a')).toMatchObject({ leaderEpoch: 0, partitionEpoch: 0 })
    const second = await startNode({ durable, cleanShutdown: true })
    expect(partitionOf(second, 'a')).toMatchObject({ leaderEpoch: 0, partitionEpoch: 0 })
    const third = await startNode({ durable, cleanShutdown: false })
    expect(partitionOf(third, 'a')).toMatchObject({ leaderEpoch: 1, partitionEpoch: 1 })
    const fourth = await startNode({ durable, cleanShutdown: false })
    expect(partitionOf(fourth, 'a')).toMatchObject({ leaderId: 1, leaderEpoch: 2 })
  })

  it('of a topic that is created again start above those of the deleted one, so that consumers start again', async () => {
    const node = await startNode()
    const make = (name: string) => node.controller.topics.createTopics([topic(name)], now)
    await make('a')
    await node.controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    await make('a')
    expect(partitionOf(node, 'a')).toMatchObject({ leaderEpoch: 1, partitionEpoch: 0 })
    const more = { name: 'a', partitionCount: 2, assignments: null }
    await node.controller.topics.createPartitions([more], now)
    expect(partitionOf(node, 'a', 1)).toMatchObject({ leaderEpoch: 1, partitionEpoch: 0 })
    await node.controller.removeEverything()
    await make('a')
    await make('b')
    expect(partitionOf(node, 'a')?.leaderEpoch).toBe(2)
    expect(partitionOf(node, 'b')?.leaderEpoch).toBe(0)
  })

  it('also do so if another controller has deleted the topic, and while a deletion is pending', async () => {
    const node = await startNode()
    const { controller, metadataLog } = node
    const remove = () => controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    await controller.topics.createTopics([topic('a')], now)
    await Promise.all([remove(), controller.topics.createTopics([topic('a')], now)])
    expect(partitionOf(node, 'a')?.leaderEpoch).toBe(1)
    const { topicId = '' } = node.store.current.topicsByName.get('a') ?? {}
    metadataLog.loseLead(2)
    metadataLog.receive({ type: 'RemoveTopicRecord', topicId })
    metadataLog.winLead()
    await expect.poll(() => controller.isActive).toBe(true)
    await controller.topics.createTopics([topic('a')], now)
    expect(partitionOf(node, 'a')?.leaderEpoch).toBe(2)
  })
})

describe('producer ids', () => {
  it('are never allocated twice, even after restarts', async () => {
    const durable = { batches: [] }
    const seen = new Set<number>()
    let count = 0
    for (const wanted of [1, 1000, 1, 2500, 999]) {
      const { controller } = await startNode({ durable })
      const ids = await Promise.all(
        Array.from({ length: wanted }, () => controller.allocateProducerId()),
      )
      for (const id of ids) seen.add(id)
      count += wanted
    }
    expect(seen.size).toBe(count)
    expect(Math.min(...seen)).toBe(0)
  })

  it('are not returned before their block is committed', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.held = true
    let given = false
    const ids = Promise.all([1, 2, 3].map(() => controller.allocateProducerId())).then((all) => {
      given = true
      return all
    })
    await Promise.resolve()
    expect(metadataLog.waitingCount).toBe(1)
    expect(given).toBe(false)
    metadataLog.commit(1)
    expect(await ids).toEqual([0, 1, 2])
  })

  it('fail if their block cannot be allocated, and are retried with the next request', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.held = true
    const first = controller.allocateProducerId()
    metadataLog.fail()
    await expect(first).rejects.toBeInstanceOf(KafkaError)
    metadataLog.failed = false
    metadataLog.held = false
    metadataLog.endOffset--
    expect(await controller.allocateProducerId()).toBe(0)
  })

  it('fail with a retriable error when another node takes over the metadata log (KAFKA-14417)', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.held = true
    const id = controller.allocateProducerId()
    await Promise.resolve()
    metadataLog.loseLead(2)
    expect(await codeOf(id)).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  })
})

describe('internal topics', () => {
  it('are created once, compacted and with the configured number of partitions', async () => {
    const configs = {
      'offsets.topic.num.partitions': '7',
      'offsets.topic.replication.factor': '3',
      'offsets.topic.segment.bytes': '1048576',
    }
    const { controller, store, metadataLog } = await startNode({ configs })
    const counts = await Promise.all([
      controller.topics.ensureInternalTopic('__consumer_offsets'),
      controller.topics.ensureInternalTopic('__consumer_offsets'),
    ])
    expect(counts).toEqual([7, 7])
    expect(
      Object.fromEntries(store.current.topicsByName.get('__consumer_offsets')!.configs),
    ).toEqual({
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      'segment.bytes': '1048576',
    })
    const { endOffset } = metadataLog
    expect(await controller.topics.ensureInternalTopic('__consumer_offsets')).toBe(7)
    expect(metadataLog.endOffset).toBe(endOffset)
  })

  it('make the coordinator unavailable if they cannot be created', async () => {
    const { controller, metadataLog } = await startNode()
    metadataLog.fail()
    await expect(controller.topics.ensureInternalTopic('__consumer_offsets')).rejects.toEqual(
      error(ErrorCode.COORDINATOR_NOT_AVAILABLE),
    )
  })

  it('are the only topics that ensureInternalTopic creates', async () => {
    const { controller } = await startNode()
    await expect(controller.topics.ensureInternalTopic('orders')).rejects.toBeInstanceOf(
      BrokenInvariant,
    )
  })

  it('are ready when their partitions are open, even if another request has created them', async () => {
    const { controller, partitions } = await startNode()
    await controller.topics.ensureInternalTopic('__consumer_offsets')
    partitions.slow = true
    let ready = false
    const second = controller.topics.ensureInternalTopic('__consumer_offsets').then(() => {
      ready = true
    })
    await Promise.resolve()
    await Promise.resolve()
    expect(ready).toBe(false)
    partitions.openAll()
    await second
  })
})

describe('topics created on demand', () => {
  it('have default settings, and are created once for all concurrent requests', async () => {
    const durable: { batches: MetadataRecord[][] } = { batches: [] }
    const { controller, store } = await startNode({ durable, configs: { 'num.partitions': '3' } })
    const before = durable.batches.length
    await Promise.all([
      controller.topics.createTopicsOnDemand(['a', 'b']),
      controller.topics.createTopicsOnDemand(['b', 'a']),
      controller.topics.createTopicsOnDemand(['a']),
    ])
    expect(store.current.topicsByName.get('a')?.partitions).toHaveLength(3)
    expect(store.current.topicsByName.has('b')).toBe(true)
    expect(durable.batches).toHaveLength(before + 1)
  })

  it('are omitted without an error if they cannot be created', async () => {
    const { controller, store } = await startNode()
    await controller.topics.createTopicsOnDemand(['a.b'])
    await controller.topics.createTopicsOnDemand(['a_b', 'not valid', '__cluster_metadata', 'c'])
    expect([...store.current.topicsByName.keys()].sort()).toEqual(['a.b', 'c'])
  })

  it('have their own settings if they are internal', async () => {
    const { controller, store } = await startNode()
    await controller.topics.createTopicsOnDemand(['__consumer_offsets', 'a'])
    const offsets = store.current.topicsByName.get('__consumer_offsets')
    expect(offsets?.configs.get('cleanup.policy')).toBe('compact')
    expect(offsets?.partitions).toHaveLength(50)
  })
})

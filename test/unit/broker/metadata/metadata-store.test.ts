import { describe, expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { BrokenInvariant } from '../../../../src/base/assert.ts'
import type { ImageDelta } from '../../../../src/broker/metadata/image.ts'
import { collisionKey, type MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'

const topicA = Buffer.alloc(16, 0xa).toString('base64url')
const topicB = Buffer.alloc(16, 0xb).toString('base64url')

function topic(name: string, topicId: string): MetadataRecord {
  return { type: 'TopicRecord', name, topicId }
}

function partition(topicId: string, partitionIndex: number): MetadataRecord {
  const epochs = { leaderId: 1, leaderEpoch: 0, partitionEpoch: 0 }
  const brokers = { replicas: [1], inSyncReplicas: [1] }
  return { type: 'PartitionRecord', topicId, partitionIndex, ...brokers, ...epochs }
}

function config(resourceName: string, key: string, value: string | null, resourceType = 2) {
  return { type: 'ConfigRecord', resourceType, resourceName, key, value } as const
}

function watched() {
  const store = new MetadataStore('cluster')
  const deltas: ImageDelta[] = []
  store.subscribe((_image, delta) => deltas.push(delta))
  store.announce()
  return { store, deltas, last: () => deltas.at(-1)! }
}

/** Returns everything except the order of the maps, on which clients cannot rely. */
function content(image: MetadataImage) {
  return {
    ...image,
    topicsById: new Map(image.topicsById),
    topicsByName: new Map(image.topicsByName),
    collidingNames: new Map(image.collidingNames),
  }
}

describe('MetadataStore', () => {
  it('finds a new topic by name and by id, and reports it as created', () => {
    const { store, last } = watched()
    store.committed([topic('a', topicA), partition(topicA, 0), partition(topicA, 1)], 5)
    expect(store.current.offset).toBe(8)
    expect(store.current.topicsByName.get('a')).toBe(store.current.topicsById.get(topicA))
    expect(store.current.topicsByName.get('a')?.partitions).toHaveLength(2)
    expect(last().created.map(({ name }) => name)).toEqual(['a'])
    expect(last().changed).toEqual([])
  })

  it('calls no listeners during a start, so that topics the log also deletes are never reported', () => {
    const store = new MetadataStore('cluster')
    const deltas: ImageDelta[] = []
    store.subscribe((_image, delta) => deltas.push(delta))
    store.committed([topic('gone', topicA)], 0)
    store.committed([{ type: 'RemoveTopicRecord', topicId: topicA }, topic('b', topicB)], 1)
    expect(deltas).toEqual([])
    store.announce()
    expect(deltas.map(({ created }) => created.map(({ name }) => name))).toEqual([['b']])
  })

  it('counts the replicas on each broker', () => {
    const { store } = watched()
    store.committed([topic('a', topicA), partition(topicA, 0), partition(topicA, 1)], 0)
    store.committed([topic('b', topicB), partition(topicB, 0)], 3)
    expect(store.current.replicaCounts).toEqual(new Map([[1, 3]]))
    const elsewhere = { topicId: topicA, partitionIndex: 1, replicas: [2] }
    store.committed([{ type: 'PartitionChangeRecord', ...elsewhere }], 5)
    store.committed([{ type: 'RemoveTopicRecord', topicId: topicB }], 6)
    expect(store.current.replicaCounts).toEqual(
      new Map([
        [1, 1],
        [2, 1],
      ]),
    )
  })

  it('leaves older images unchanged', () => {
    const { store } = watched()
    store.committed([topic('a', topicA), partition(topicA, 0)], 0)
    const before = store.current
    store.committed([partition(topicA, 1), config('a', 'retention.ms', '5')], 2)
    store.committed([{ type: 'RemoveTopicRecord', topicId: topicA }], 4)
    expect(before.topicsByName.get('a')?.partitions).toHaveLength(1)
    expect(before.topicsByName.get('a')?.configs.size).toBe(0)
    expect(store.current.topicsByName.has('a')).toBe(false)
  })

  it('reports added partitions, and changes of configs and leaders, as changed topics', () => {
    const { store, last } = watched()
    store.committed([topic('a', topicA), partition(topicA, 0)], 0)
    store.committed([partition(topicA, 1)], 2)
    expect(last().changed.map(({ partitions }) => partitions.length)).toEqual([2])
    store.committed([config('a', 'retention.ms', '5')], 3)
    expect(last().changed[0]?.configs.get('retention.ms')).toBe('5')
    store.committed([config('a', 'retention.ms', null)], 4)
    expect(last().changed[0]?.configs.size).toBe(0)
  })

  it('raises the leader epoch when a leader is named, even the same one, and the partition epoch always', () => {
    const { store } = watched()
    store.committed([topic('a', topicA), partition(topicA, 0)], 0)
    const change = { type: 'PartitionChangeRecord', topicId: topicA, partitionIndex: 0 } as const
    store.committed([{ ...change, leaderId: 1 }], 2)
    expect(store.current.topicsById.get(topicA)?.partitions[0]).toMatchObject({
      leaderEpoch: 1,
      partitionEpoch: 1,
    })
    store.committed([{ ...change, inSyncReplicas: [] }], 3)
    expect(store.current.topicsById.get(topicA)?.partitions[0]).toMatchObject({
      leaderEpoch: 1,
      partitionEpoch: 2,
      inSyncReplicas: [],
    })
  })

  it('a topic deleted and created again in one batch is deleted with the old id and created with the new one', () => {
    const { store, last } = watched()
    store.committed([topic('a.b', topicA), partition(topicA, 0)], 0)
    store.committed(
      [{ type: 'RemoveTopicRecord', topicId: topicA }, topic('a.b', topicB), partition(topicB, 0)],
      2,
    )
    expect(last().deleted.map(({ topicId }) => topicId)).toEqual([topicA])
    expect(last().created.map(({ topicId }) => topicId)).toEqual([topicB])
    expect(store.current.topicsByName.get('a.b')?.topicId).toBe(topicB)
    expect(store.current.collidingNames.get(collisionKey('a_b'))).toBe('a.b')
  })

  it('a topic created and deleted in one batch is not reported', () => {
    const { store, last } = watched()
    store.committed([topic('a_b', topicA), { type: 'RemoveTopicRecord', topicId: topicA }], 0)
    expect(last()).toMatchObject({ created: [], changed: [], deleted: [] })
    expect(store.current.topicsByName.size).toBe(0)
    expect(store.current.collidingNames.size).toBe(0)
  })

  it('removes the collision key of a deleted topic', () => {
    const { store } = watched()
    store.committed([topic('a.b', topicA)], 0)
    expect(store.current.collidingNames.get('a_b')).toBe('a.b')
    store.committed([{ type: 'RemoveTopicRecord', topicId: topicA }], 1)
    expect(store.current.collidingNames.size).toBe(0)
  })

  it('marks internal topics', () => {
    const { store } = watched()
    store.committed([topic('__consumer_offsets', topicA), topic('__mine', topicB)], 0)
    expect(store.current.topicsById.get(topicA)?.internal).toBe(true)
    expect(store.current.topicsById.get(topicB)?.internal).toBe(false)
  })

  it('uses the offset of a registration as the broker epoch', () => {
    const { store } = watched()
    const incarnationId = Buffer.alloc(16, 1).toString('base64url')
    const broker = { brokerId: 1, rack: null, fenced: false, incarnationId, brokerEpoch: undefined }
    store.committed([{ type: 'NoOpRecord' }, { type: 'RegisterBrokerRecord', ...broker }], 7)
    expect(store.current.brokers.get(1)?.brokerEpoch).toBe(8)
  })

  it('keeps the registration of a broker through later changes, which apply to a single broker epoch', () => {
    const { store, last } = watched()
    const registration: MetadataRecord = {
      type: 'RegisterBrokerRecord',
      brokerId: 1,
      brokerEpoch: undefined,
      incarnationId: Buffer.alloc(16, 1).toString('base64url'),
      rack: 'r1',
      fenced: true,
      endPoints: [{ name: 'PLAINTEXT', host: 'one', port: 9092, securityProtocol: 0 }],
    }
    const change = { type: 'BrokerRegistrationChangeRecord', brokerId: 1 } as const
    store.committed([registration], 5)
    expect(last().brokersChanged).toBe(true)
    store.committed([{ ...change, brokerEpoch: 5, fenced: false }], 6)
    store.committed([{ ...change, brokerEpoch: 5, inControlledShutdown: true }], 7)
    expect(store.current.brokers.get(1)).toMatchObject({
      brokerEpoch: 5,
      rack: 'r1',
      fenced: false,
      inControlledShutdown: true,
      endpoints: new Map([['PLAINTEXT', { host: 'one', port: 9092, securityProtocol: 0 }]]),
    })
    const stale: MetadataRecord = { ...change, brokerEpoch: 4, fenced: true }
    expect(() => store.committed([stale], 8)).toThrow(BrokenInvariant)
    store.committed([{ type: 'UnregisterBrokerRecord', brokerId: 1, brokerEpoch: 5 }], 8)
    expect(store.current.brokers.size).toBe(0)
    store.committed([{ type: 'NoOpRecord' }], 9)
    expect(last().brokersChanged).toBe(false)
  })

  it('reports changes of dynamic broker configs', () => {
    const { store, last } = watched()
    store.committed([config('', 'log.retention.ms', '5', 4), config('1', 'x', 'y', 4)], 0)
    expect(last().brokerConfigsChanged).toBe(true)
    expect(store.current.brokerConfigs.get('')?.get('log.retention.ms')).toBe('5')
    store.committed([config('', 'log.retention.ms', null, 4)], 2)
    expect([...store.current.brokerConfigs.keys()]).toEqual(['1'])
    store.committed([{ type: 'NoOpRecord' }], 3)
    expect(last().brokerConfigsChanged).toBe(false)
  })

  it('throws on a log that contradicts itself, and applies none of the batch', () => {
    const { store } = watched()
    store.committed([topic('a', topicA)], 0)
    const broken: MetadataRecord[][] = [
      [topic('a', topicB)],
      [partition(topicA, 1)],
      [partition(topicB, 0)],
      [config('b', 'retention.ms', '5')],
      [{ type: 'RemoveTopicRecord', topicId: topicB }],
    ]
    for (const records of broken) {
      expect(() => store.committed(records, 1)).toThrow(BrokenInvariant)
    }
    expect(store.current.offset).toBe(1)
  })

  describe('snapshots', () => {
    const records: MetadataRecord[] = [
      { type: 'FeatureLevelRecord', name: 'metadata.version', level: 25 },
      {
        type: 'RegisterBrokerRecord',
        brokerId: 1,
        brokerEpoch: undefined,
        incarnationId: Buffer.alloc(16, 9).toString('base64url'),
        rack: 'r1',
        fenced: false,
        inControlledShutdown: true,
        endPoints: [{ name: 'PLAINTEXT', host: 'one', port: 9092, securityProtocol: 0 }],
        features: [{ name: 'f', minSupportedVersion: 1, maxSupportedVersion: 3 }],
        logDirs: [topicB],
      },
      topic('a.b', topicA),
      config('a.b', 'cleanup.policy', 'compact'),
      partition(topicA, 0),
      partition(topicA, 1),
      topic('__consumer_offsets', topicB),
      partition(topicB, 0),
      {
        type: 'PartitionChangeRecord',
        topicId: topicA,
        partitionIndex: 1,
        leaderId: 1,
        addingReplicas: [4],
        removingReplicas: [1],
        elr: [2],
        lastKnownElr: [3],
        leaderRecoveryState: 1,
      },
      config('', 'log.retention.ms', '77', 4),
      { type: 'ProducerIdsRecord', brokerId: 1, brokerEpoch: 1, nextProducerId: 3000 },
      {
        type: 'ConfigRecord',
        resourceType: 2,
        resourceName: 'a.b',
        key: 'retention.ms',
        value: '1',
        unknownFields: [Uint8Array.of(0x7a, 1, 65)],
      },
    ]

    it('a loaded snapshot gives the same image as the records', () => {
      const { store } = watched()
      store.committed(records, 0)
      const { endOffset, records: snapshot } = store.snapshot()
      const loaded = new MetadataStore('cluster')
      loaded.load(snapshot, endOffset)
      expect(content(loaded.current)).toEqual(content(store.current))
    })

    it('fields written by newer brokers are included in later snapshots until their owner is deleted', () => {
      const { store } = watched()
      store.committed(records, 0)
      const unknown = () => [...store.snapshot().records].filter((record) => record.unknownFields)
      expect(unknown()).toEqual([records.at(-1)])
      store.committed([{ type: 'RemoveTopicRecord', topicId: topicA }], records.length)
      expect(unknown()).toEqual([])
      expect(store.current.unknownFields.size).toBe(0)
    })

    it('loading a snapshot over an older image reports what was created, changed and deleted', () => {
      const { store, last } = watched()
      store.committed([topic('gone', Buffer.alloc(16, 0xc).toString('base64url'))], 0)
      const other = new MetadataStore('cluster')
      other.committed(records, 0)
      store.load(other.snapshot().records, 100)
      expect(last().deleted.map(({ name }) => name)).toEqual(['gone'])
      expect(
        last()
          .created.map(({ name }) => name)
          .sort(),
      ).toEqual(['__consumer_offsets', 'a.b'])
      expect(store.current.offset).toBe(100)
    })
  })
})

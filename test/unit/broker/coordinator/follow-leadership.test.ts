import { describe, expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { followLeadership } from '../../../../src/broker/coordinator/follow-leadership.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'

const TOPIC = '__consumer_offsets'
const topicId = Buffer.alloc(16, 0xa).toString('base64url')
const otherId = Buffer.alloc(16, 0xb).toString('base64url')

function topic(name: string, id: string): MetadataRecord {
  return { type: 'TopicRecord', name, topicId: id }
}

function partition(
  id: string,
  partitionIndex: number,
  leaderId: number,
  leaderEpoch: number,
): MetadataRecord {
  return {
    type: 'PartitionRecord',
    topicId: id,
    partitionIndex,
    replicas: [1, 2],
    inSyncReplicas: [1, 2],
    leaderId,
    leaderEpoch,
    partitionEpoch: leaderEpoch,
  }
}

function watched(prepare: (store: MetadataStore) => void = () => {}) {
  const store = new MetadataStore('cluster')
  prepare(store)
  const events: string[] = []
  followLeadership(store, TOPIC, 1, {
    lead: (index, epoch) => events.push(`lead ${index} @${epoch}`),
    resign: (index, epoch) => events.push(`resign ${index} @${epoch}`),
    forget: (index) => events.push(`forget ${index}`),
  })
  store.announce()
  return { store, events }
}

describe('followLeadership', () => {
  it('reports partitions that exist already', () => {
    const { events } = watched((store) => {
      store.committed([topic(TOPIC, topicId), partition(topicId, 0, 1, 4)], 0)
    })
    expect(new Set(events)).toEqual(new Set(['lead 0 @4']))
  })

  it('reports new partitions and changes of leaders, for its topic only', () => {
    const { store, events } = watched()
    store.committed(
      [
        topic(TOPIC, topicId),
        partition(topicId, 0, 1, 0),
        partition(topicId, 1, 2, 0),
        topic('other', otherId),
        partition(otherId, 0, 1, 0),
      ],
      0,
    )
    expect(events).toEqual(['lead 0 @0', 'resign 1 @0'])
    events.length = 0
    store.committed(
      [
        { type: 'PartitionChangeRecord', topicId, partitionIndex: 0, leaderId: 2 },
        { type: 'PartitionChangeRecord', topicId, partitionIndex: 1, leaderId: -1 },
      ],
      5,
    )
    expect(events).toEqual(['resign 0 @1', 'resign 1 @1'])
  })

  it('forgets the partitions of a deleted topic', () => {
    const { store, events } = watched()
    store.committed([topic(TOPIC, topicId), partition(topicId, 0, 1, 3)], 0)
    events.length = 0
    store.committed([{ type: 'RemoveTopicRecord', topicId }], 2)
    store.committed([topic(TOPIC, otherId), partition(otherId, 0, 1, 0)], 3)
    expect(events).toEqual(['forget 0', 'lead 0 @0'])
  })
})

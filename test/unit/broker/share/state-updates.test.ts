import { expect, test } from 'vitest'
import type { ShardHost } from '../../../../src/broker/coordinator/coordinator-shard.ts'
import { Deadlines } from '../../../../src/broker/coordinator/deadlines.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { Delivery } from '../../../../src/broker/share/delivery.ts'
import { ShareCoordinatorShard } from '../../../../src/broker/share/share-coordinator-shard.ts'
import {
  applyUpdate,
  type ShareStateRecord,
  type StoredShareState,
  shareStateCodec,
} from '../../../../src/broker/share/state-records.ts'
import { ManualClock } from '../../manual-clock.ts'

/**
 * Records of Apache Kafka 4.4 for a group that has finished the first seven records: a snapshot and
 * two updates.
 */
const ofKafka = [
  [
    '00000007776f726b657273458bf6c015634c16838f0481240ca73a00000000',
    '0000000000000000000200000000ffffffffffffffff000001a29e0a92d2000001a29e0a92d20100',
  ],
  [
    '00010007776f726b657273458bf6c015634c16838f0481240ca73a00000000',
    '00000000000000000000000000000000000002000000000000000000000000000000060200010001000400000007',
  ],
  [
    '00010007776f726b657273458bf6c015634c16838f0481240ca73a00000000',
    '00000000000000000000000000000000000702000000000000000700000000000000130000010001000400000000',
  ],
] as const

test('updates of Kafka change the state, which is then stored as a whole', () => {
  const deadlines = new Deadlines<ShareStateRecord>()
  const host: ShardHost<ShareStateRecord> = {
    leaderEpoch: 0,
    deadlines,
    park: () => expect.unreachable(),
    whenCommitted: () => expect.unreachable(),
    fits: () => true,
  }
  const clock = new ManualClock()
  const metadata = new MetadataStore('cluster')
  const shard = new ShareCoordinatorShard({ host, clock, metadata, states: { count: 0 } })
  const records = ofKafka.map(([key, value]) => {
    const bytes = { key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') }
    const record = shareStateCodec.decode(bytes)
    if (record === undefined) throw new Error(`${key} is not understood`)
    return record
  })
  const [{ groupId, topicId, partition } = expect.unreachable()] = records
  metadata.committed([{ type: 'TopicRecord', name: 'jobs', topicId }], 0)
  for (const record of records) shard.replay(record)
  shard.loaded()
  const batches = [
    { firstOffset: 7, lastOffset: 19, deliveryState: Delivery.available, deliveryCount: 1 },
  ]
  const stored = deadlines.popDue(clock.monotonicMs())?.expire() ?? []
  expect(stored).toMatchObject([{ groupId, partition, value: { startOffset: 7, batches } }])
  expect(stored[0]).not.toHaveProperty('isUpdate')
})

test('an update replaces the batches that it overlaps, and keeps the others', () => {
  const batch = (firstOffset: number, lastOffset: number, deliveryState: Delivery) => ({
    ...{ firstOffset, lastOffset, deliveryState, deliveryCount: 1 },
  })
  const state: StoredShareState = {
    ...{ stateEpoch: 3, leaderEpoch: 5, snapshotEpoch: 2, startOffset: 10, completeCount: 0 },
    ...{ createdMs: 1, writtenMs: 1 },
    batches: [batch(10, 19, Delivery.available), batch(20, 29, Delivery.archived)],
  }
  const change = [batch(15, 16, Delivery.acknowledged)]
  const unchanged = { ...state, leaderEpoch: -1, startOffset: -1, stateEpoch: 0 }
  expect(applyUpdate(state, { ...unchanged, batches: change, completeCount: 2 })).toEqual({
    ...state,
    completeCount: 2,
    batches: [
      batch(10, 14, Delivery.available),
      batch(15, 16, Delivery.acknowledged),
      batch(17, 19, Delivery.available),
      batch(20, 29, Delivery.archived),
    ],
  })
  const advanced = applyUpdate(state, { ...unchanged, batches: [], startOffset: 25 })
  expect(advanced.batches).toEqual([batch(25, 29, Delivery.archived)])
})

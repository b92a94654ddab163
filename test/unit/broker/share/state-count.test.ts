import { expect, test } from 'vitest'
import type { ShardHost } from '../../../../src/broker/coordinator/coordinator-shard.ts'
import { Deadlines } from '../../../../src/broker/coordinator/deadlines.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ShareCoordinatorShard } from '../../../../src/broker/share/share-coordinator-shard.ts'
import type { ShareStateRecord } from '../../../../src/broker/share/state-records.ts'
import { ManualClock } from '../../manual-clock.ts'

test('a broker stores at most a million states, over all partitions', () => {
  const states = { count: 999_999 }
  const host: ShardHost<ShareStateRecord> = {
    leaderEpoch: 0,
    deadlines: new Deadlines(),
    park: () => expect.unreachable(),
    whenCommitted: () => expect.unreachable(),
    fits: () => true,
  }
  const clock = new ManualClock()
  const metadata = new MetadataStore('cluster')
  const [one, other] = [0, 1].map(
    () => new ShareCoordinatorShard({ host, clock, metadata, states }),
  )
  const begin = (shard: ShareCoordinatorShard, partition: number) =>
    shard.carryOut(
      { groupId: 'g', topicId: 't', partition },
      { do: 'initialize', stateEpoch: 1, startOffset: 0 },
    )
  for (const record of begin(one!, 0).records) one!.replay(record)
  expect(() => begin(other!, 1)).toThrow('too many')
  expect(begin(one!, 0).records).toEqual([])
  one!.dropped()
  expect(begin(other!, 1).records).toHaveLength(1)
})

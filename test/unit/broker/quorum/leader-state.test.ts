import { expect, it } from 'vitest'
import { LeaderState } from '../../../../src/broker/quorum/leader-state.ts'
import { VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import { voterOf } from './raft-world.ts'

const voters = new VoterSet([1, 2, 3].map((id) => voterOf(id, `disk-${id}`)))
const newLeader = () => new LeaderState(voterOf(1, 'disk-1'), () => voters, 0, 1_000)

function fetchOf(id: number, offset: number, followedAtMs = 0) {
  return { replica: { id, directoryId: `disk-${id}` }, offset, highWatermark: offset, followedAtMs }
}

it('fetches that waited during a hold-up do not prove that the voters still follow', () => {
  const leader = newLeader()
  leader.fetched(fetchOf(2, 10, 1_900), 10, 2_000)
  leader.forgive(8_000, 10_000)
  for (const nowMs of [10_001, 10_002]) {
    leader.fetched(fetchOf(2, 10, 2_000), 10, nowMs)
    leader.fetched(fetchOf(3, 10), 10, nowMs)
  }
  expect(leader.majorityFollowedAtMs(10_003)).toBe(2_000)
  leader.fetched(fetchOf(2, 10, 10_002), 10, 10_004)
  expect(leader.majorityFollowedAtMs(10_005)).toBe(10_002)
})

it('a leader remembers its voters, however many observers fetch from it', () => {
  const leader = newLeader()
  leader.fetched(fetchOf(2, 10), 10, 2_000)
  for (let id = 100; id < 1_200; id++) {
    leader.fetched(fetchOf(id, 5), 10, 2_001)
  }
  expect(leader.majorityOffset(10)).toBe(10)
  expect(leader.majorityMissedAtMs(() => 1_500)).toBe(3_500)
  expect([...leader.replicas].length).toBeLessThanOrEqual(1_000)
})

it('a time from the future extends no lease', () => {
  const leader = newLeader()
  leader.fetched(fetchOf(2, 10, 9_000), 10, 2_000)
  leader.heard(fetchOf(3, 10).replica, 2_000, 9_000)
  expect(leader.majorityFollowedAtMs(5_000)).toBe(1_000)
})

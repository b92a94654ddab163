import { expect, it } from 'vitest'
import { LeaderState } from '../../../../src/broker/quorum/leader-state.ts'
import { VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import { voterOf } from './raft-world.ts'

it('a leader remembers its voters, however many observers fetch from it', () => {
  const voters = new VoterSet([1, 2, 3].map((id) => voterOf(id, `disk-${id}`)))
  const leader = new LeaderState(voterOf(1, 'disk-1'), () => voters, 0, 1_000)
  leader.fetched({ id: 2, directoryId: 'disk-2' }, 10, 10, 10, 2_000)
  for (let id = 100; id < 1_200; id++) {
    leader.fetched({ id, directoryId: `disk-${id}` }, 5, 5, 10, 2_001)
  }
  expect(leader.majorityOffset(10)).toBe(10)
  expect(leader.majorityHeardAtMs(2_002)).toBe(2_000)
  expect([...leader.replicas].length).toBeLessThanOrEqual(1_000)
})

import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { decideAlterPartition } from '../../../../src/broker/controller/alter-partition.ts'
import { decideCreatePartitions } from '../../../../src/broker/controller/create-partitions.ts'
import {
  decideReassignments,
  ongoingReassignments,
} from '../../../../src/broker/controller/reassignments.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { DecidedCluster, TOPIC } from './decided-cluster.ts'

const five = () => new DecidedCluster().withBrokers(1, 2, 3, 4, 5).withPartition([1, 2, 3])

function move(cluster: DecidedCluster, replicas: number[] | null, allow = true): ErrorCode {
  const outcomes = cluster.apply(
    decideReassignments(
      cluster.image,
      cluster.config,
      [{ topic: 'a', partitionIndex: 0, replicas }],
      { allowReplicationFactorChange: allow },
    ),
  )
  return outcomes[0]?.error?.code ?? ErrorCode.NONE
}

/** The leader proposes an ISR. */
function inSync(cluster: DecidedCluster, ...members: number[]) {
  const { leaderId, leaderEpoch, partitionEpoch } = cluster.partition
  const newIsr = members.map((brokerId) => ({ brokerId, brokerEpoch: cluster.epochOf(brokerId) }))
  const alteration = { topicId: TOPIC, index: 0, leaderEpoch, partitionEpoch, newIsr }
  return cluster.apply(
    decideAlterPartition(cluster.image, cluster.config, {
      brokerId: leaderId,
      brokerEpoch: cluster.epochOf(leaderId),
      partitions: [{ ...alteration, recoveryState: 0 }],
    }),
  )[0]!
}

describe('reassignments (KIP-455)', () => {
  it('give partitions that are added meanwhile the final replication factor', () => {
    const cluster = five()
    move(cluster, [4, 5, 1])
    const options = { random: new SeededRandom(1), validateOnly: false }
    const more = { name: 'a', partitionCount: 2, assignments: null }
    cluster.apply(decideCreatePartitions(cluster.image, cluster.config, [more], options))
    expect(cluster.image.topicsById.get(TOPIC)!.partitions[1]?.replicas).toHaveLength(3)
  })

  it('cannot remove the last known leader while no other replica can be elected', () => {
    const cluster = new DecidedCluster().withBrokers(1, 2, 3).withPartition([1, 2], {
      addingReplicas: [1],
      removingReplicas: [2],
      leaderId: -1,
      inSyncReplicas: [],
      lastKnownElr: [1],
    })
    expect(move(cluster, null)).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [3])).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [1, 3])).toBe(ErrorCode.NONE)
  })

  it('do not raise the required ISR size from one replica to three before they are complete', () => {
    const cluster = new DecidedCluster().withBrokers(1, 2, 3).withPartition([1])
    move(cluster, [1, 2, 3])
    inSync(cluster, 1, 2)
    inSync(cluster, 1)
    expect(cluster.partition).toMatchObject({
      addingReplicas: [2, 3],
      inSyncReplicas: [1],
      elr: [],
    })
  })

  it('complete when all added replicas are in sync, and tell removed ones by a new leader epoch', () => {
    const cluster = five()
    expect(move(cluster, [4, 5, 1])).toBe(ErrorCode.NONE)
    expect(cluster.partition).toMatchObject({
      leaderId: 1,
      leaderEpoch: 5,
      replicas: [4, 5, 1, 2, 3],
      addingReplicas: [4, 5],
      removingReplicas: [2, 3],
      inSyncReplicas: [1, 2, 3],
    })
    expect(ongoingReassignments(cluster.image, null)).toEqual([
      {
        name: 'a',
        partitions: [
          {
            partitionIndex: 0,
            replicas: [4, 5, 1, 2, 3],
            addingReplicas: [4, 5],
            removingReplicas: [2, 3],
          },
        ],
      },
    ])
    inSync(cluster, 1, 2, 3, 4)
    expect(cluster.partition.addingReplicas).toEqual([4, 5])
    const altered = inSync(cluster, 1, 2, 3, 4, 5)
    expect(altered).toMatchObject({
      errorCode: ErrorCode.NEW_LEADER_ELECTED,
      leaderId: 1,
      leaderEpoch: 6,
      inSyncReplicas: [1, 4, 5],
    })
    expect(cluster.partition).toMatchObject({
      leaderId: 1,
      leaderEpoch: 6,
      replicas: [4, 5, 1],
      addingReplicas: [],
      removingReplicas: [],
      inSyncReplicas: [1, 4, 5],
    })
    expect(ongoingReassignments(cluster.image, [{ name: 'a', partitionIndexes: [0, 9] }])).toEqual(
      [],
    )
  })

  it('elect another leader at the end if they remove the current one', () => {
    const cluster = five()
    move(cluster, [4, 2, 3])
    inSync(cluster, 1, 2, 3, 4)
    expect(cluster.partition).toMatchObject({ leaderId: 4, replicas: [4, 2, 3], leaderEpoch: 6 })
  })

  it('take effect at once if they only reorder or remove replicas', () => {
    const cluster = five()
    expect(move(cluster, [3, 2, 1])).toBe(ErrorCode.NONE)
    expect(cluster.partition).toMatchObject({ replicas: [3, 2, 1], leaderId: 1, leaderEpoch: 5 })
    expect(move(cluster, [3, 2])).toBe(ErrorCode.NONE)
    expect(cluster.partition).toMatchObject({ replicas: [3, 2], leaderId: 3, leaderEpoch: 6 })
  })

  it('are cancelled by null, even if new replicas are in sync already', () => {
    const cluster = five()
    move(cluster, [4, 5, 1])
    inSync(cluster, 1, 2, 3, 4)
    expect(move(cluster, null)).toBe(ErrorCode.NONE)
    expect(cluster.partition).toMatchObject({
      addingReplicas: [],
      removingReplicas: [],
      inSyncReplicas: [1, 2, 3],
    })
    expect([...cluster.partition.replicas].sort()).toEqual([1, 2, 3])
    expect(move(cluster, null)).toBe(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
  })

  it.each([
    { target: [1, 3], before: [1, 2] },
    { target: [4, 3], before: [1, 2, 4] },
  ])('to fewer replicas wait until all of $target are in sync', ({ target, before }) => {
    const cluster = five()
    inSync(cluster, 1, 2)
    move(cluster, target)
    inSync(cluster, ...before)
    expect(cluster.partition.inSyncReplicas).toEqual(before)
    inSync(cluster, ...before, 3)
    expect(cluster.partition.replicas).toEqual(target)
  })

  it('to as many replicas do not wait for one that was out of sync before', () => {
    const cluster = five()
    inSync(cluster, 1, 2)
    move(cluster, [1, 4, 3])
    inSync(cluster, 1, 2, 4)
    expect(cluster.partition.replicas).toEqual([1, 4, 3])
  })

  it.each([
    { next: null, end: [1, 2, 3] },
    { next: [1, 2, 5], end: [1, 2, 5] },
  ])('keep the only second copy if they are changed to $next', ({ next, end }) => {
    const cluster = five()
    move(cluster, [4, 5, 1])
    inSync(cluster, 1, 4)
    for (const _ of ['once', 'again']) expect(move(cluster, next, false)).toBe(ErrorCode.NONE)
    expect(cluster.partition.inSyncReplicas).toEqual([1, 4])
    inSync(cluster, ...end)
    expect(cluster.partition).toMatchObject({ replicas: end, removingReplicas: [] })
  })

  it('are replaced by a later one', () => {
    const cluster = five()
    move(cluster, [4, 5, 1])
    move(cluster, [5, 2, 3])
    expect(cluster.partition).toMatchObject({ addingReplicas: [5], removingReplicas: [1] })
    inSync(cluster, 1, 2, 3, 5)
    expect(cluster.partition.replicas).toEqual([5, 2, 3])
  })

  it('are refused if they are invalid or would lose records', () => {
    const cluster = five()
    const { image } = cluster
    expect(move(cluster, [])).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [1, 1])).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [1, 9])).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [1, 2], false)).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
    expect(cluster.image).toBe(image)
    move(cluster, [4, 5])
    cluster.fence(1)
    inSync(cluster, 2, 4)
    cluster.fence(2)
    // Only replica 4 is in sync, and it would be removed.
    expect(cluster.partition.inSyncReplicas).toEqual([4])
    expect(move(cluster, null)).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    expect(move(cluster, [4, 5])).toBe(ErrorCode.NONE)
  })
})

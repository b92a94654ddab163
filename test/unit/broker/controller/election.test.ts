import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { decideAlterPartition } from '../../../../src/broker/controller/alter-partition.ts'
import {
  brokerLeaves,
  endEligibility,
  shutdownRecords,
} from '../../../../src/broker/controller/broker-changes.ts'
import {
  decideBalancing,
  decideElectLeaders,
  haveCaughtUp,
} from '../../../../src/broker/controller/elect-leaders.ts'
import { ElectionRules } from '../../../../src/broker/controller/election.ts'
import { supportedFeatures } from '../../../../src/broker/controller/features.ts'
import { newPartitionRecord } from '../../../../src/broker/controller/partition-records.ts'
import {
  decideRegistration,
  decideUnregistration,
} from '../../../../src/broker/controller/registration.ts'
import { placeReplicas } from '../../../../src/broker/controller/replica-placement.ts'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import { DecidedCluster, TOPIC } from './decided-cluster.ts'
import { registration } from './fixtures.ts'

const three = (settings: Record<string, string> = {}) =>
  new DecidedCluster(settings).withBrokers(1, 2, 3).withPartition([1, 2, 3])

describe('leader election', () => {
  it('elects the next in-sync replica when the leader leaves service', () => {
    const cluster = three()
    cluster.fence(1)
    expect(cluster.partition).toMatchObject({
      leaderId: 2,
      leaderEpoch: 6,
      partitionEpoch: 10,
      inSyncReplicas: [2, 3],
      elr: [],
    })
  })

  it('keeps the leader epoch when a follower leaves', () => {
    const cluster = three()
    cluster.fence(3)
    expect(cluster.partition).toMatchObject({
      leaderId: 1,
      leaderEpoch: 5,
      partitionEpoch: 10,
      inSyncReplicas: [1, 2],
    })
  })

  it('keeps replicas eligible that leave below min.insync.replicas, and remembers the last leader', () => {
    const cluster = three()
    cluster.fence(1, 2)
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [3], elr: [2] })
    cluster.fence(3)
    expect(cluster.partition).toMatchObject({
      leaderId: -1,
      inSyncReplicas: [],
      elr: [2, 3],
      lastKnownElr: [3, 2],
    })
  })

  it('elects an eligible replica as soon as it returns, but never one that lacks records', () => {
    const cluster = three()
    cluster.fence(1, 2, 3)
    cluster.unfence(1)
    expect(cluster.partition.leaderId).toBe(-1)
    cluster.unfence(2)
    expect(cluster.partition).toMatchObject({
      leaderId: 2,
      inSyncReplicas: [2],
      elr: [3],
      recovering: false,
    })
  })

  it.each([
    [{ uncompared: [3] }, 105],
    [{ usedEpoch: 5 }, 105],
    [{ usedEpoch: 300 }, 400],
    [{ usedEpoch: 4 }, 5],
    [{ usedEpoch: 2 ** 31 - 1 }, 5],
  ])('gives a leader in epoch 5 that reports %o the epoch %i', (report, expected) => {
    const cluster = three()
    cluster.fence(3)
    const { leaderEpoch, partitionEpoch } = cluster.partition
    const newIsr = [1, 2].map((brokerId) => ({ brokerId, brokerEpoch: -1 }))
    const place = { topicId: TOPIC, index: 0, leaderEpoch, partitionEpoch }
    const partitions = [{ ...place, newIsr, recoveryState: 0, ...report }]
    const request = { brokerId: 1, brokerEpoch: cluster.epochOf(1), partitions }
    cluster.apply(decideAlterPartition(cluster.image, cluster.config, request))
    expect(cluster.partition).toMatchObject({ leaderId: 1, leaderEpoch: expected })
  })

  it('clears the eligible replicas when enough replicas are in sync again', () => {
    const cluster = three()
    cluster.fence(1, 2, 3)
    cluster.unfence(2, 3)
    const { leaderEpoch, partitionEpoch } = cluster.partition
    const newIsr = [2, 3].map((brokerId) => ({ brokerId, brokerEpoch: cluster.epochOf(brokerId) }))
    cluster.apply(
      decideAlterPartition(cluster.image, cluster.config, {
        brokerId: 2,
        brokerEpoch: cluster.epochOf(2),
        partitions: [
          { topicId: TOPIC, index: 0, leaderEpoch, partitionEpoch, newIsr, recoveryState: 0 },
        ],
      }),
    )
    expect(cluster.partition).toMatchObject({ inSyncReplicas: [2, 3], elr: [], lastKnownElr: [] })
  })

  it('ends eligibility after a crash that may have lost records, but may elect the last known leader', () => {
    const cluster = three()
    cluster.fence(1, 2, 3)
    for (const brokerId of [2, 3]) {
      cluster.write(...brokerLeaves(cluster.image, cluster.config, brokerId, 'some'))
    }
    expect(cluster.partition).toMatchObject({ leaderId: -1, elr: [], lastKnownElr: [3] })
    cluster.unfence(2)
    expect(cluster.partition.leaderId).toBe(-1)
    cluster.unfence(3)
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [3], recovering: true })
  })

  it('elects any replica if the topic allows it, and marks the partition as recovering', () => {
    const cluster = three({ 'unclean.leader.election.enable': 'true' })
    cluster.fence(2, 3)
    cluster.unfence(2, 3)
    expect(cluster.partition).toMatchObject({ leaderId: 1, inSyncReplicas: [1] })
    const crash = (brokerId: number) => {
      const again = registration(brokerId, { incarnationId: TOPIC, mayHaveLost: true })
      cluster.apply(decideRegistration(cluster.image, cluster.config, again, true))
    }
    crash(1)
    // Replica 3 left the ISR last, and nothing was acknowledged since. Replica 2 left earlier, and
    // may lack records.
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [3], recovering: false })
    crash(3)
    expect(cluster.partition).toMatchObject({ leaderId: 2, inSyncReplicas: [2], recovering: true })
  })

  it('prefers existing replicas to those being added in an unclean election', () => {
    const cluster = new DecidedCluster({ 'unclean.leader.election.enable': 'true' })
    const moving = { addingReplicas: [3], removingReplicas: [1], inSyncReplicas: [1], leaderId: 1 }
    cluster.withBrokers(1, 2, 3).withPartition([3, 1, 2], moving)
    cluster.fence(1)
    expect(cluster.partition).toMatchObject({ leaderId: 2, recovering: true })
  })

  it('can replace the leader of an unclean election by a replica with more records, which is also recovering', () => {
    const cluster = new DecidedCluster()
      .withBrokers(1, 2, 3)
      .withPartition([1, 2, 3], { inSyncReplicas: [1], recovering: true })
    const { leaderEpoch, partitionEpoch } = cluster.partition
    const newIsr = [{ brokerId: 2, brokerEpoch: cluster.epochOf(2) }]
    const alteration = { topicId: TOPIC, index: 0, leaderEpoch, partitionEpoch, newIsr }
    cluster.apply(
      decideAlterPartition(cluster.image, cluster.config, {
        brokerId: 1,
        brokerEpoch: cluster.epochOf(1),
        partitions: [{ ...alteration, recoveryState: 1, lacking: 1 }],
      }),
    )
    expect(cluster.partition).toMatchObject({
      leaderId: 2,
      leaderEpoch: leaderEpoch + 1,
      inSyncReplicas: [2],
      elr: [],
      recovering: true,
    })
  })

  it('moves leaderships in a controlled shutdown, while the broker still serves followers', () => {
    const cluster = three()
    cluster.write(...shutdownRecords(cluster.image, cluster.config, cluster.image.brokers.get(1)!))
    expect(cluster.partition).toMatchObject({ leaderId: 2, inSyncReplicas: [2, 3] })
    expect(cluster.image.brokers.get(1)).toMatchObject({
      fenced: false,
      inControlledShutdown: true,
    })
  })

  it('treats a broker with a new disk as one that has lost all records', () => {
    const cluster = three()
    cluster.fence(3, 1)
    expect(cluster.partition).toMatchObject({ leaderId: 2, inSyncReplicas: [2], elr: [1] })
    const wiped = registration(1, { incarnationId: TOPIC, directoryIds: [TOPIC] })
    cluster.apply(decideRegistration(cluster.image, cluster.config, wiped, false))
    expect(cluster.partition.elr).toEqual([])
  })

  it('does not elect the last known leader with a new disk, since the others would discard their records', () => {
    const cluster = three()
    cluster.fence(1, 2, 3)
    expect(cluster.partition.lastKnownElr).toEqual([3, 2])
    const { image } = cluster
    const restart = (brokerId: number, change: object) => {
      const request = registration(brokerId, { incarnationId: TOPIC, ...change })
      cluster.apply(decideRegistration(cluster.image, cluster.config, request, false))
      cluster.unfence(brokerId)
    }
    for (const brokerId of [2, 3]) restart(brokerId, { mayHaveLost: true })
    expect(cluster.partition).toMatchObject({ leaderId: 3, recovering: true })
    cluster.image = image
    restart(3, { directoryIds: [TOPIC] })
    restart(1, {})
    expect(cluster.partition).toMatchObject({ leaderId: -1, elr: [2] })
    restart(2, { mayHaveLost: true })
    expect(cluster.partition).toMatchObject({ leaderId: 2, recovering: true })
  })

  it.each([
    [true, 1],
    [false, -1],
  ])(
    'elects another if the last leader, down or empty, has reported its commits: %s',
    (has, id) => {
      const cluster = three({ 'min.insync.replicas': '1' })
      for (const brokerId of [1, 2, 3]) {
        const broker = cluster.image.brokers.get(brokerId)!
        cluster.write(...shutdownRecords(cluster.image, cluster.config, broker, has))
      }
      cluster.fence(1, 2, 3)
      const restart = (brokerId: number, change: object) => {
        const request = registration(brokerId, { incarnationId: TOPIC, ...change })
        cluster.apply(decideRegistration(cluster.image, cluster.config, request, false))
        cluster.unfence(brokerId)
      }
      restart(1, {})
      expect(cluster.partition).toMatchObject({ leaderId: id, elr: has ? [] : [3] })
      restart(3, { directoryIds: [TOPIC] })
      expect(cluster.partition.leaderId).toBe(id)
    },
  )

  it('counts a partition as caught up unless a replica in service is outside its ISR', () => {
    const cluster = three()
    cluster.fence(3)
    expect(haveCaughtUp(cluster.image)).toBe(true)
    cluster.unfence(3)
    expect(haveCaughtUp(cluster.image)).toBe(false)
  })

  it('remembers no replica that a leader of an older release may have left behind', () => {
    const cluster = new DecidedCluster({ 'min.insync.replicas': '1' }).withBrokers(2, 3)
    const old = registration(1, { supportedFeatures })
    cluster.apply(decideRegistration(cluster.image, cluster.config, old, false))
    cluster.unfence(1)
    cluster.withPartition([1, 2, 3]).fence(3, 2, 1)
    expect(cluster.partition.lastKnownElr).toEqual([1])
  })

  it('does not elect a new node with the id of an unregistered one', () => {
    const cluster = three({ 'min.insync.replicas': '1' })
    cluster.fence(1, 2, 3)
    expect(cluster.partition).toMatchObject({ elr: [3], lastKnownElr: [3, 2] })
    cluster.apply(decideUnregistration(cluster.image, cluster.config, 3))
    const another = registration(3, { incarnationId: TOPIC, directoryIds: [TOPIC] })
    cluster.apply(decideRegistration(cluster.image, cluster.config, another, false))
    cluster.unfence(3)
    expect(cluster.partition).toMatchObject({ leaderId: -1, inSyncReplicas: [] })
  })

  it('does not elect a new node in place of a live broker that was unregistered, but elects that broker when it returns', () => {
    const cluster = three({ 'min.insync.replicas': '1' })
    cluster.fence(1, 2)
    cluster.apply(decideUnregistration(cluster.image, cluster.config, 3))
    const { image } = cluster
    const another = registration(3, { incarnationId: TOPIC, directoryIds: [TOPIC] })
    cluster.apply(decideRegistration(image, cluster.config, another, false))
    cluster.unfence(3)
    expect(cluster.partition).toMatchObject({ leaderId: -1, inSyncReplicas: [] })
    cluster.image = image
    const itself = registration(3, { livesOn: true })
    cluster.apply(decideRegistration(image, cluster.config, itself, false))
    cluster.unfence(3)
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [3] })
  })

  it('ends eligibility when min.insync.replicas is lowered, since fewer replicas may have acknowledged', () => {
    const cluster = three()
    cluster.fence(3, 2)
    expect(cluster.partition).toMatchObject({ leaderId: 1, inSyncReplicas: [1], elr: [2] })
    const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: 'a' }
    cluster.write({ type: 'ConfigRecord', ...resource, key: 'min.insync.replicas', value: '1' })
    const rules = new ElectionRules(cluster.image, cluster.config)
    cluster.write(...endEligibility(cluster.image.topicsById.values(), rules))
    cluster.unfence(2)
    cluster.fence(1)
    expect(cluster.partition).toMatchObject({ leaderId: -1, elr: [1] })
  })
})

describe('a broker without disk space', () => {
  it('leads no partitions, and leaves an ISR that has enough other members', () => {
    const cluster = three()
    cluster.changeRoom(1)
    expect(cluster.partition).toMatchObject({ leaderId: 2, inSyncReplicas: [2, 3], elr: [] })
    expect(newPartitionRecord(cluster.image, TOPIC, 1, [1, 2])).toMatchObject({
      leaderId: 2,
      inSyncReplicas: [2],
    })
    expect(placeReplicas(cluster.image, 6, 2, 0).flat()).not.toContain(1)
    cluster.changeRoom(1)
    expect(placeReplicas(cluster.image, 6, 2, 0).flat()).toContain(1)
  })

  it('stays in an ISR with too few other members, and leads only if all of them lack disk space', () => {
    const cluster = three()
    cluster.changeRoom(1, 2)
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [2, 3] })
    cluster.changeRoom(3)
    expect(cluster.partition).toMatchObject({ leaderId: 3, inSyncReplicas: [2, 3] })
    cluster.changeRoom(2)
    expect(cluster.partition.leaderId).toBe(2)
  })
})

it('too high a replication factor blames cordoned brokers only if there are some', () => {
  const cluster = new DecidedCluster().withBrokers(1, 2)
  const place = () => placeReplicas(cluster.image, 1, 3, 0)
  expect(place).toThrow('only 2 broker(s) are registered (lower the factor or add brokers)')
  const type = 'BrokerRegistrationChangeRecord'
  cluster.write({ type, brokerId: 1, brokerEpoch: cluster.epochOf(1), isCordoned: true })
  expect(place).toThrow('only 1 broker(s) are registered (cordoned brokers, which do not count: 1;')
})

it('a cordoned broker stays cordoned while it restarts', () => {
  const cluster = new DecidedCluster().withBrokers(1)
  const brokerEpoch = cluster.epochOf(1)
  const type = 'BrokerRegistrationChangeRecord'
  cluster.write({ type, brokerId: 1, brokerEpoch, isCordoned: true })
  const again = registration(1, { incarnationId: TOPIC })
  cluster.apply(decideRegistration(cluster.image, cluster.config, again, true))
  expect(cluster.image.brokers.get(1)).toMatchObject({ fenced: true, isCordoned: true })
})

describe('AlterPartition', () => {
  const member = (cluster: DecidedCluster, brokerId: number) => ({
    brokerId,
    brokerEpoch: cluster.epochOf(brokerId),
  })

  function alter(cluster: DecidedCluster, change: object = {}, from = 1) {
    const alteration = {
      topicId: TOPIC,
      index: 0,
      leaderEpoch: cluster.partition.leaderEpoch,
      partitionEpoch: cluster.partition.partitionEpoch,
      newIsr: [member(cluster, 1), member(cluster, 2)],
      recoveryState: 0,
      ...change,
    }
    const request = { brokerId: from, brokerEpoch: cluster.epochOf(from), partitions: [alteration] }
    return cluster.apply(decideAlterPartition(cluster.image, cluster.config, request))[0]!
  }

  it('returns the resulting state', () => {
    const cluster = three()
    expect(alter(cluster)).toEqual({
      errorCode: ErrorCode.NONE,
      leaderId: 1,
      leaderEpoch: 5,
      partitionEpoch: 10,
      inSyncReplicas: [1, 2],
    })
    expect(cluster.partition).toMatchObject({ inSyncReplicas: [1, 2], partitionEpoch: 10 })
    expect(alter(cluster)).toMatchObject({ errorCode: ErrorCode.NONE, partitionEpoch: 10 })
  })

  it('validates in this order, and changes nothing on an error', () => {
    const cluster = three()
    const { image } = cluster
    const bad = { newIsr: [] }
    const codes = [
      alter(cluster, { ...bad, topicId: ZERO, leaderEpoch: 99 }),
      alter(cluster, { ...bad, index: 7, leaderEpoch: 99 }),
      alter(cluster, { ...bad, leaderEpoch: 6, partitionEpoch: 8 }),
      alter(cluster, { ...bad, leaderEpoch: 4, partitionEpoch: 10 }),
      alter(cluster, { ...bad, leaderEpoch: 4 }, 2),
      alter(cluster, { ...bad, partitionEpoch: 8 }, 2),
      alter(cluster, { ...bad, partitionEpoch: 8 }),
      alter(cluster, bad),
      alter(cluster, { recoveryState: 1 }),
      alter(cluster, { newIsr: [member(cluster, 1), { brokerId: 2, brokerEpoch: 0 }] }),
    ].map(({ errorCode }) => errorCode)
    expect(codes).toEqual([
      ErrorCode.UNKNOWN_TOPIC_ID,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.NOT_CONTROLLER,
      ErrorCode.NOT_CONTROLLER,
      ErrorCode.FENCED_LEADER_EPOCH,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_UPDATE_VERSION,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INELIGIBLE_REPLICA,
    ])
    expect(cluster.image).toBe(image)
  })

  it('lets a leader with a failed disk leave, which is not elected again', () => {
    const cluster = three()
    cluster.fence(3)
    const other = { newIsr: [member(cluster, 2)] }
    expect(alter(cluster, other).errorCode).toBe(ErrorCode.INVALID_REQUEST)
    expect(alter(cluster, { ...other, lacking: 1 })).toMatchObject({
      errorCode: ErrorCode.NEW_LEADER_ELECTED,
      leaderId: 2,
      leaderEpoch: 6,
    })
    cluster.fence(2)
    expect(cluster.partition).toMatchObject({ leaderId: -1, elr: [2] })
  })

  it('makes a replica ineligible that has lost records', () => {
    const cluster = three()
    cluster.fence(3)
    const alone = { newIsr: [member(cluster, 1)] }
    alter(cluster, alone)
    expect(cluster.partition).toMatchObject({ inSyncReplicas: [1], elr: [2] })
    alter(cluster, { ...alone, lacking: 2 })
    expect(cluster.partition).toMatchObject({ inSyncReplicas: [1], elr: [] })
  })

  it('refuses replicas that would rejoin without disk space: INELIGIBLE_REPLICA', () => {
    const cluster = three()
    cluster.changeRoom(3)
    const withThree = { newIsr: [1, 2, 3].map((brokerId) => member(cluster, brokerId)) }
    expect(alter(cluster, withThree).errorCode).toBe(ErrorCode.INELIGIBLE_REPLICA)
    cluster.changeRoom(3)
    expect(alter(cluster, withThree).errorCode).toBe(ErrorCode.NONE)
  })

  it('refuses replicas that are out of service or shutting down: INELIGIBLE_REPLICA', () => {
    const cluster = three()
    cluster.fence(3)
    const withThree = { newIsr: [1, 2, 3].map((brokerId) => member(cluster, brokerId)) }
    expect(alter(cluster, withThree).errorCode).toBe(ErrorCode.INELIGIBLE_REPLICA)
    cluster.unfence(3)
    cluster.write(...shutdownRecords(cluster.image, cluster.config, cluster.image.brokers.get(3)!))
    expect(alter(cluster, withThree).errorCode).toBe(ErrorCode.INELIGIBLE_REPLICA)
  })

  it('refuses a leader with an old broker epoch: STALE_BROKER_EPOCH', () => {
    const cluster = three()
    const request = { brokerId: 1, brokerEpoch: cluster.epochOf(1) - 1, partitions: [] }
    expect(() => decideAlterPartition(cluster.image, cluster.config, request)).toThrow(
      expect.objectContaining({ code: ErrorCode.STALE_BROKER_EPOCH }),
    )
  })

  it('ends the recovery of a leader', () => {
    const cluster = new DecidedCluster()
      .withBrokers(1, 2, 3)
      .withPartition([1, 2, 3], { inSyncReplicas: [1], recovering: true })
    const alone = [member(cluster, 1)]
    expect(alter(cluster, { newIsr: alone, recoveryState: 1 }).errorCode).toBe(ErrorCode.NONE)
    expect(cluster.partition.recovering).toBe(true)
    expect(alter(cluster, { newIsr: alone }).errorCode).toBe(ErrorCode.NONE)
    expect(cluster.partition.recovering).toBe(false)
  })
})

describe('ElectLeaders and balancing', () => {
  const elect = (cluster: DecidedCluster, electionType: number, partitions: number[] | null) =>
    cluster
      .apply(
        decideElectLeaders(cluster.image, cluster.config, {
          electionType,
          topics: partitions === null ? null : [{ topic: 'a', partitions }],
        }),
      )
      .map(({ error }) => error?.code ?? ErrorCode.NONE)

  it('elects the preferred replica if it is in sync', () => {
    const cluster = new DecidedCluster()
      .withBrokers(1, 2, 3)
      .withPartition([1, 2, 3], { leaderId: 2 })
    expect(elect(cluster, 0, [0, 5])).toEqual([
      ErrorCode.NONE,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ])
    expect(cluster.partition).toMatchObject({ leaderId: 1, leaderEpoch: 6 })
    expect(elect(cluster, 0, [0])).toEqual([ErrorCode.ELECTION_NOT_NEEDED])
    expect(elect(cluster, 0, null)).toEqual([])
    cluster.fence(1)
    cluster.unfence(1)
    expect(elect(cluster, 0, [0])).toEqual([ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE])
  })

  it('elects any replica in an unclean election of a partition without a leader, whatever the config', () => {
    const cluster = three()
    expect(elect(cluster, 1, [0])).toEqual([ErrorCode.ELECTION_NOT_NEEDED])
    cluster.fence(1, 2, 3)
    expect(elect(cluster, 1, [0])).toEqual([ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE])
    cluster.unfence(1)
    expect(elect(cluster, 1, [0])).toEqual([ErrorCode.NONE])
    expect(cluster.partition).toMatchObject({ leaderId: 1, inSyncReplicas: [1], recovering: true })
  })

  it('returns leaderships to the preferred replicas above the configured imbalance', () => {
    const led = { leaderId: 2 }
    const cluster = new DecidedCluster().withBrokers(1, 2, 3).withPartition([1, 2, 3], led)
    expect(cluster.apply(decideBalancing(cluster.image, cluster.config))).toBe(1)
    expect(cluster.partition.leaderId).toBe(1)
    expect(cluster.apply(decideBalancing(cluster.image, cluster.config))).toBe(0)
    const tolerant = new DecidedCluster({ 'leader.imbalance.per.broker.percentage': '100' })
      .withBrokers(1, 2, 3)
      .withPartition([1, 2, 3], led)
    expect(tolerant.apply(decideBalancing(tolerant.image, tolerant.config))).toBe(0)
  })
})

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA'

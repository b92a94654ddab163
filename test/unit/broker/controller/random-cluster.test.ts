import { describe, expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { decideAlterPartition } from '../../../../src/broker/controller/alter-partition.ts'
import { fenceRecords } from '../../../../src/broker/controller/broker-changes.ts'
import { BrokerSessions } from '../../../../src/broker/controller/broker-sessions.ts'
import { decideCreateTopics } from '../../../../src/broker/controller/create-topics.ts'
import {
  decideBalancing,
  decideElectLeaders,
} from '../../../../src/broker/controller/elect-leaders.ts'
import { decideHeartbeat } from '../../../../src/broker/controller/heartbeat.ts'
import { isInService } from '../../../../src/broker/controller/partition-records.ts'
import { decideReassignments } from '../../../../src/broker/controller/reassignments.ts'
import {
  decideRegistration,
  decideUnregistration,
} from '../../../../src/broker/controller/registration.ts'
import type { PartitionImage, TopicImage } from '../../../../src/broker/metadata/image.ts'
import type { MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { applyRecords } from '../../../../src/broker/metadata/metadata-store.ts'
import { controllerRulesOf } from '../../../../src/config/like/rules/controller.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { DecidedCluster } from './decided-cluster.ts'
import { registration, topic } from './fixtures.ts'

const BROKERS = [1, 2, 3, 4, 5]
const MIN_IN_SYNC = 2
const STEPS = 300
const SEEDS = 30

/** Checks the rules for every image, and for each change from one to the next. */
function checkImage(before: MetadataImage, after: MetadataImage): void {
  for (const [topicId, { partitions }] of after.topicsById) {
    for (const [index, partition] of partitions.entries()) {
      checkPartition(after, partition)
      const old = before.topicsById.get(topicId)?.partitions[index]
      if (old !== undefined) checkStep(old, partition)
    }
  }
}

function checkPartition(image: MetadataImage, partition: PartitionImage): void {
  const { leaderId, replicas, inSyncReplicas, elr, addingReplicas, removingReplicas } = partition
  const check = (holds: boolean, rule: string) => require(holds, rule, partition)
  for (const list of [replicas, inSyncReplicas, elr]) {
    check(new Set(list).size === list.length, 'no broker is listed twice')
  }
  check(leaderId === -1 || inSyncReplicas.includes(leaderId), 'the leader is in the ISR')
  check(leaderId !== -1 || inSyncReplicas.length === 0, 'somebody in sync leads')
  for (const list of [inSyncReplicas, elr, addingReplicas, removingReplicas]) {
    check(
      list.every((brokerId) => replicas.includes(brokerId)),
      'all are replicas',
    )
  }
  check(!inSyncReplicas.some((brokerId) => elr.includes(brokerId)), 'ISR and ELR are disjoint')
  check(
    inSyncReplicas.every((brokerId) => isInService(image.brokers.get(brokerId))),
    'who is in sync is in service',
  )
  const isEnough = inSyncReplicas.length >= Math.min(MIN_IN_SYNC, replicas.length)
  check(!isEnough || elr.length === 0, 'no ELR beside enough in sync')
}

function checkStep(old: PartitionImage, now: PartitionImage): void {
  if (old === now) return
  const check = (holds: boolean, rule: string) => require(holds, rule, [old, now])
  const { leaderEpoch, partitionEpoch, ...state } = now
  const { leaderEpoch: oldLeaderEpoch, partitionEpoch: oldPartitionEpoch, ...oldState } = old
  const steps = partitionEpoch - oldPartitionEpoch
  const isChanged = JSON.stringify(state) !== JSON.stringify(oldState)
  check(steps === 1 || (steps === 0 && !isChanged), 'the partition epoch counts changes')
  const risen = leaderEpoch - oldLeaderEpoch
  check(
    risen === 1 || (risen === 0 && state.leaderId === oldState.leaderId),
    'the leader epoch counts leaders',
  )
  check(risen <= steps, 'a new leader epoch is a change')
}

function require(holds: boolean, rule: string, what: unknown): void {
  if (!holds) throw new Error(`${rule}: ${JSON.stringify(what)}`)
}

/**
 * Tracks for each partition the replicas that have all records acknowledged with acks=all. The
 * leader acknowledges when enough replicas are in sync, and only those are sure to have the
 * records. A leader elected without loss must be one of them.
 */
class Acknowledged {
  readonly #whole = new Map<string, Set<number>>()

  check(image: MetadataImage): void {
    for (const [topicId, { partitions }] of image.topicsById) {
      for (const [index, partition] of partitions.entries()) {
        this.#checkPartition(`${topicId}/${index}`, partition)
      }
    }
  }

  /** Called when a leader proposes an ISR, whose members have caught up. */
  proposed(topicId: string, index: number, members: readonly number[]): void {
    for (const brokerId of members) this.#whole.get(`${topicId}/${index}`)?.add(brokerId)
  }

  lost(brokerId: number): void {
    for (const whole of this.#whole.values()) whole.delete(brokerId)
  }

  #checkPartition(key: string, { leaderId, inSyncReplicas, replicas, recovering }: PartitionImage) {
    const whole = this.#whole.get(key) ?? new Set(inSyncReplicas)
    const lacksNothing = leaderId === -1 || recovering || whole.has(leaderId)
    require(lacksNothing, 'an elected leader has all acknowledged records', {
      key,
      leaderId,
      whole: [...whole],
    })
    if (leaderId !== -1) {
      const isAcknowledging = inSyncReplicas.length >= Math.min(MIN_IN_SYNC, replicas.length)
      if (isAcknowledging || recovering) whole.clear()
      for (const brokerId of inSyncReplicas) whole.add(brokerId)
    }
    this.#whole.set(key, whole)
  }
}

/** Brokers join and leave and partitions move, in an order determined by the seed. */
class RandomCluster extends DecidedCluster {
  readonly #random: SeededRandom
  readonly #sessions = new BrokerSessions()
  readonly #acknowledged = new Acknowledged()
  #life = 0

  constructor(seed: number) {
    super()
    this.#random = new SeededRandom(seed)
  }

  begin(): void {
    for (const brokerId of BROKERS) this.#register(brokerId, false)
    for (const brokerId of BROKERS) this.#heartbeat(brokerId, false)
    const formerEpochs = { firstEpoch: () => 0 }
    const { config } = this
    const rules = { config, random: this.#random, formerEpochs, ...controllerRulesOf(config) }
    const options = { validateOnly: false, internal: false }
    const topics = [1, 2, 3].map((replicationFactor) =>
      topic(`t${replicationFactor}`, { partitionCount: 4, replicationFactor }),
    )
    this.#step(() => this.apply(decideCreateTopics(this.image, rules, topics, options)))
  }

  step(): void {
    const brokerId = this.#one(BROKERS)
    const broker = this.image.brokers.get(brokerId)
    const kind = this.#random.below(100)
    if (kind < 12) this.#register(brokerId, this.#random.below(2) === 0)
    else if (kind < 40) this.#heartbeat(brokerId, this.#random.below(6) === 0)
    else if (kind < 46) {
      if (broker !== undefined) this.#write(fenceRecords(this.image, this.config, broker))
    } else if (kind < 75) this.#alterPartition()
    else if (kind < 90) this.#reassign()
    else if (kind < 94) this.#elect()
    else if (kind < 98) this.#step(() => this.apply(decideBalancing(this.image, this.config)))
    else if (broker?.fenced) this.#unregister(brokerId)
  }

  /** All brokers return. Every partition that can have a leader without loss gets one. */
  heal(): void {
    for (const brokerId of BROKERS) this.#register(brokerId, false)
    for (const brokerId of BROKERS) this.#heartbeat(brokerId, false)
    for (const { partitions } of this.image.topicsById.values()) {
      for (const { leaderId, elr, lastKnownElr } of partitions) {
        const canBeLed = elr.length > 0 || lastKnownElr.length > 0
        require(leaderId !== -1 || !canBeLed, 'a leader after healing', partitions)
      }
    }
  }

  #step(run: () => void): void {
    const before = this.image
    run()
    checkImage(before, this.image)
    this.#acknowledged.check(this.image)
  }

  #write(records: MetadataRecord[]): void {
    this.#step(() => this.apply({ records, response: undefined }))
  }

  #register(brokerId: number, mayHaveLost: boolean): void {
    const incarnationId = Buffer.alloc(16, ++this.#life).toString('base64url')
    const request = registration(brokerId, { incarnationId, mayHaveLost })
    if (mayHaveLost) this.#acknowledged.lost(brokerId)
    this.#step(() => this.apply(decideRegistration(this.image, this.config, request, false)))
  }

  #heartbeat(brokerId: number, wantShutDown: boolean): void {
    const broker = this.image.brokers.get(brokerId)
    if (broker === undefined) return
    const { brokerEpoch } = broker
    const metadataOffset = this.image.offset - this.#random.below(3)
    this.#sessions.heard(brokerId, brokerEpoch, metadataOffset, 0)
    const heartbeat = { brokerId, brokerEpoch, metadataOffset, wantFence: false, wantShutDown }
    this.#step(() =>
      this.apply(decideHeartbeat(this.image, this.config, this.#sessions, heartbeat)),
    )
  }

  #alterPartition(): void {
    const [{ topicId }, index, partition] = this.#onePartition()
    const { leaderId, leaderEpoch, partitionEpoch, recovering } = partition
    if (leaderId === -1) return
    const members = partition.replicas.filter(
      (brokerId) => brokerId === leaderId || this.#random.below(3) > 0,
    )
    const newIsr = members.map((brokerId) => ({ brokerId, brokerEpoch: this.#epoch(brokerId) }))
    const recoveryState = recovering && members.length === 1 ? this.#random.below(2) : 0
    const request = {
      brokerId: leaderId,
      brokerEpoch: this.#epoch(leaderId),
      partitions: [{ topicId, index, leaderEpoch, partitionEpoch, newIsr, recoveryState }],
    }
    this.#step(() => {
      const [altered] = this.apply(decideAlterPartition(this.image, this.config, request))
      if (altered?.leaderId !== -1) this.#acknowledged.proposed(topicId, index, members)
    })
  }

  #reassign(): void {
    const [{ name }, partitionIndex] = this.#onePartition()
    const registered = BROKERS.filter((brokerId) => this.image.brokers.has(brokerId))
    const target = registered.filter(() => this.#random.below(2) === 0)
    const replicas = this.#random.below(4) === 0 ? null : target
    const rules = { allowReplicationFactorChange: true }
    const move = { topic: name, partitionIndex, replicas }
    this.#step(() => this.apply(decideReassignments(this.image, this.config, [move], rules)))
  }

  #elect(): void {
    const request = { electionType: 0, topics: null }
    this.#step(() => this.apply(decideElectLeaders(this.image, this.config, request)))
  }

  #unregister(brokerId: number): void {
    this.#acknowledged.lost(brokerId)
    this.#step(() => this.apply(decideUnregistration(this.image, this.config, brokerId)))
  }

  #epoch(brokerId: number): number {
    return this.image.brokers.get(brokerId)?.brokerEpoch ?? -1
  }

  #onePartition(): [TopicImage, number, PartitionImage] {
    const chosen = this.#one([...this.image.topicsByName.values()])
    const index = this.#random.below(chosen.partitions.length)
    return [chosen, index, chosen.partitions[index]!]
  }

  #one<Element>(list: readonly Element[]): Element {
    return list[this.#random.below(list.length)]!
  }
}

describe('a cluster with random events', () => {
  it('keeps partition states valid, and elects only complete replicas, in every decision', {
    tags: 'system',
  }, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const cluster = new RandomCluster(seed)
      try {
        cluster.begin()
        for (let step = 0; step < STEPS; step++) cluster.step()
        cluster.heal()
      } catch (error) {
        throw new Error(`SEED=${seed}`, { cause: error })
      }
    }
  })
})

describe('the checks fail', () => {
  const three = () => new DecidedCluster().withBrokers(1, 2, 3).withPartition([1, 2, 3])

  function forged(cluster: DecidedCluster, change: Partial<MetadataRecord>): MetadataImage {
    const [topicId] = [...cluster.image.topicsById.keys()]
    const base = { type: 'PartitionChangeRecord', topicId, partitionIndex: 0 }
    const record = { ...base, ...change } as MetadataRecord
    return applyRecords(cluster.image, [record], cluster.image.offset).image
  }

  it('for a leader outside the ISR', () => {
    const cluster = three()
    const broken = forged(cluster, { inSyncReplicas: [2, 3] } as Partial<MetadataRecord>)
    expect(() => checkImage(cluster.image, broken)).toThrow()
  })

  it('for a fenced broker in the ISR', () => {
    const cluster = three()
    cluster.fence(3)
    const broken = forged(cluster, { inSyncReplicas: [1, 2, 3] } as Partial<MetadataRecord>)
    expect(() => checkImage(cluster.image, broken)).toThrow()
  })

  it('for an election that ignores which replicas are complete', () => {
    const cluster = three()
    const acknowledged = new Acknowledged()
    acknowledged.check(cluster.image)
    cluster.fence(3)
    acknowledged.check(cluster.image)
    cluster.fence(1, 2)
    cluster.unfence(3)
    const change = { leaderId: 3, inSyncReplicas: [3], elr: [] } as Partial<MetadataRecord>
    expect(() => acknowledged.check(forged(cluster, change))).toThrow()
  })
})

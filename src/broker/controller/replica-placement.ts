import { ErrorCode, KafkaError, Phrase, phrased } from '#protocol'
import { lacksRack } from '../../base/racks.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { BrokerImage, ClusterImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { isInService, preferRoom } from './partition-records.ts'

/** The replicas of one new partition, starting with the preferred leader. */
export type ReplicaAssignment = readonly number[]

/**
 * A broker with this many more replicas of a topic than another is passed over as a follower.
 * Without a limit, racks of different sizes fill some brokers faster than others. With 0, most
 * leaderships of a failed broker would move to the same one.
 */
const TOLERATED_EXCESS = 2
const CAP_ADVICE = 'for tests, ottla.replication.factor.cap.enable=true accepts such topics'

/**
 * Distributes new partitions over the brokers. Those in service become leaders in turn, and each
 * partition uses as many racks as possible before two of its replicas share one. Brokers that are
 * out of service get replicas only if the others or their racks are too few, those without disk
 * space only if the others are, and cordoned ones get none. `firstBroker` rotates the start, so that
 * topics with a single partition are spread, too.
 *
 * A partition with fewer than `minInService` replicas in service gets further ones, which
 * `newPartitionRecord` makes temporary.
 */
export function placeReplicas(
  image: MetadataImage,
  partitionCount: number,
  replicationFactor: number,
  firstBroker: number,
  minInService = 1,
): ReplicaAssignment[] {
  const { openCount, living, others } = candidatesIn(image)
  if (replicationFactor < 1 || replicationFactor > 32_767) {
    throw new KafkaError(
      ErrorCode.INVALID_REPLICATION_FACTOR,
      'the replication factor must be above 0, or -1 for the default of the broker',
    )
  }
  if (living.length === 0 || replicationFactor > openCount) {
    const advice = image.brokers.size === 1 ? `; ${CAP_ADVICE}` : ''
    const cordonedCount = image.brokers.size - openCount
    const uncounted =
      cordonedCount > 0 ? `cordoned brokers, which do not count: ${cordonedCount}; ` : ''
    const reason =
      living.length === 0
        ? 'no broker that may get replicas is in service'
        : phrased(
            Phrase.tooFewBrokers(replicationFactor, openCount),
            `${uncounted}lower the factor or add brokers${advice}`,
          )
    throw new KafkaError(ErrorCode.INVALID_REPLICATION_FACTOR, reason)
  }
  const spare = living.length < replicationFactor ? others : inAbsentRacks(image)
  const counts = new Map<number, number>()
  const countOf = (brokerId: number) => counts.get(brokerId) ?? 0
  return Array.from({ length: partitionCount }, (_, partition) => {
    const position = firstBroker + partition
    const leader = living[position % living.length]!
    const rest = rotated(living, position + 1).filter((brokerId) => brokerId !== leader)
    // The followers rotate with each pass over the brokers, so that the leaderships of a failed
    // broker are spread over all others.
    const followers = rotated(rest, Math.floor(position / living.length))
    const held = living.map(countOf)
    const tolerated = Math.min(...held) + TOLERATED_EXCESS
    if (Math.max(...held) > tolerated) {
      const excess = (brokerId: number) => Math.max(countOf(brokerId), tolerated)
      followers.sort((left, right) => excess(left) - excess(right))
    }
    const all = [leader, ...followers, ...rotated(spare, position)]
    const replicas = overRacks(image, all, replicationFactor)
    for (const brokerId of replicas) counts.set(brokerId, countOf(brokerId) + 1)
    const inService = replicas.filter((brokerId) => !spare.includes(brokerId)).length
    const missing = Math.min(minInService, replicationFactor) - inService
    if (missing <= 0) return replicas
    return [...replicas, ...followers.filter((id) => !replicas.includes(id)).slice(0, missing)]
  })
}

/**
 * Returns how many replicas of a new partition should be in service: enough for acks=all, and more
 * than one. A controller that is no broker may lack the brokers' setting, and then asks for all.
 */
export function minInServiceOf(
  image: MetadataImage,
  config: BrokerConfig,
  topicConfigs: ReadonlyMap<string, string>,
): number {
  const key = 'min.insync.replicas'
  const isKnown =
    topicConfigs.has(key) || config.isSet(key) || image.brokers.has(config.get('node.id'))
  return isKnown ? Math.max(2, config.topicConfig(topicConfigs)[key]) : Infinity
}

const absent = new WeakMap<MetadataImage, readonly number[]>()

/**
 * Returns the brokers that are expected back in racks where none takes replicas now. One without
 * replicas is not, if partitions do without its rack: it was drained when it could not be cordoned.
 */
function inAbsentRacks(image: MetadataImage): readonly number[] {
  return absent.getOrInsertComputed(image, () => {
    const { living, others } = candidatesIn(image)
    const present = new Set(living.map((brokerId) => rackOf(image, brokerId)))
    return others.filter((brokerId) => {
      const { rack, lacksRoom } = image.brokers.get(brokerId)!
      if (rack === null || lacksRoom || present.has(rackOf(image, brokerId))) return false
      return (image.replicaCounts.get(brokerId) ?? 0) > 0 || countLackingRacks(image, [rack]) === 0
    })
  })
}

/** Counts the partitions that, after their moves, could still gain one of these racks. */
export function countLackingRacks(
  { topicsById, brokers }: ClusterImage,
  racks: readonly (string | null)[],
): number {
  if (racks.every((rack) => rack === null)) return 0
  let count = 0
  for (const { partitions } of topicsById.values()) {
    for (const { replicas, removingReplicas } of partitions) {
      const staying = replicas.filter((id) => !removingReplicas.includes(id))
      const used = staying.map((id) => brokers.get(id)?.rack)
      if (lacksRack(used, racks)) count++
    }
  }
  return count
}

export function takesReplicas(broker: BrokerImage): boolean {
  return isInService(broker) && !broker.isCordoned && !broker.lacksRoom
}

/**
 * Appends brokers to the replicas of a partition until it has `count`, or none is left that takes
 * replicas. Racks without a replica come first, even absent ones. `position` rotates the choice.
 */
export function withMoreReplicas(
  image: MetadataImage,
  replicas: ReplicaAssignment,
  count: number,
  position: number,
): ReplicaAssignment {
  const isNew = (brokerId: number) => !replicas.includes(brokerId)
  const able = [...image.brokers.values()].filter(takesReplicas).map(({ brokerId }) => brokerId)
  const lists = [rackByRack(image, able.filter(isNew)), inAbsentRacks(image).filter(isNew)]
  const all = [...replicas, ...lists.flatMap((list) => rotated(list, position))]
  const added = overRacks(image, all, all.length).filter(isNew)
  return [...replicas, ...added.slice(0, Math.max(0, count - replicas.length))]
}

/** Lowers a replication factor to the number of brokers that may get replicas. */
export function cappedReplicas(image: MetadataImage, replicationFactor: number): number {
  return Math.min(replicationFactor, Math.max(1, candidatesIn(image).openCount))
}

/** The brokers that are not cordoned, both lists sorted by `rackByRack`. */
interface Candidates {
  readonly openCount: number
  /** Brokers in service, without those that lack disk space if any other has some. */
  readonly living: readonly number[]
  readonly others: readonly number[]
}

/** The candidates, cached for each set of brokers: one request may create thousands of topics. */
const candidates = new WeakMap<MetadataImage['brokers'], Candidates>()

function candidatesIn(image: MetadataImage): Candidates {
  const known = candidates.get(image.brokers)
  if (known !== undefined) return known
  const open = [...image.brokers.values()].filter(({ isCordoned }) => !isCordoned)
  const idsOf = (brokers: readonly BrokerImage[]) => brokers.map(({ brokerId }) => brokerId)
  const able = preferRoom(image, idsOf(open.filter(isInService)))
  const others = idsOf(open).filter((id) => !able.includes(id))
  const found = {
    openCount: open.length,
    living: rackByRack(image, able),
    others: rackByRack(image, others),
  }
  candidates.set(image.brokers, found)
  return found
}

/**
 * Sorts brokers so that neighbours are on different racks where possible. A broker without a rack
 * counts as a rack of its own.
 */
function rackByRack(image: MetadataImage, brokerIds: readonly number[]): number[] {
  const ascending = [...brokerIds].sort((left, right) => left - right)
  const lists = [...Map.groupBy(ascending, (brokerId) => rackOf(image, brokerId)).values()]
  const longest = Math.max(0, ...lists.map(({ length }) => length))
  return Array.from({ length: longest }, (_, place) =>
    lists.flatMap((list) => list.slice(place, place + 1)),
  ).flat()
}

function rackOf(image: MetadataImage, brokerId: number): string {
  const rack = image.brokers.get(brokerId)?.rack
  return rack === undefined || rack === null ? `broker ${brokerId}` : `rack ${rack}`
}

function rotated(list: readonly number[], by: number): number[] {
  const start = list.length === 0 ? 0 : by % list.length
  return [...list.slice(start), ...list.slice(0, start)]
}

/** Selects the first `count` candidates, but uses no rack twice while another one is unused. */
function overRacks(image: MetadataImage, candidates: readonly number[], count: number): number[] {
  const chosen: number[] = []
  let left = [...candidates]
  while (chosen.length < count) {
    const racks = new Set<string>()
    const later: number[] = []
    for (const brokerId of left) {
      const rack = rackOf(image, brokerId)
      if (chosen.length < count && !racks.has(rack)) {
        racks.add(rack)
        chosen.push(brokerId)
      } else later.push(brokerId)
    }
    left = later
  }
  return chosen
}

/**
 * Validates manual assignments: known brokers that are not cordoned, none repeated, the same number
 * of replicas for each partition, and at least one of them in service.
 */
export function checkAssignments(
  image: MetadataImage,
  assignments: readonly ReplicaAssignment[],
  replicationFactor: number,
  firstPartition = 0,
): void {
  for (const [index, brokerIds] of assignments.entries()) {
    const refuse = (reason: string) => {
      throw new KafkaError(
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        `the assignment of partition ${firstPartition + index} ${reason}`,
      )
    }
    if (brokerIds.length === 0) refuse('is empty')
    if (new Set(brokerIds).size !== brokerIds.length) refuse('names a broker twice')
    const unknown = brokerIds.find((brokerId) => !image.brokers.has(brokerId))
    if (unknown !== undefined) refuse(`names the unknown broker ${unknown}`)
    const cordoned = brokerIds.find((brokerId) => image.brokers.get(brokerId)?.isCordoned)
    if (cordoned !== undefined) refuse(`names the cordoned broker ${cordoned}`)
    if (brokerIds.length !== replicationFactor) {
      refuse(`has ${brokerIds.length} replicas where others have ${replicationFactor}`)
    }
    if (!brokerIds.some((brokerId) => isInService(image.brokers.get(brokerId)))) {
      refuse('names no live broker')
    }
  }
}

/**
 * Throws if a broker would have more replicas than the key allows, or than its own memory holds.
 * `placed` counts those of this request. Groups and transactions need the internal topics, so these
 * are created whatever the memory.
 */
export function checkRoom(
  image: MetadataImage,
  assignments: readonly ReplicaAssignment[],
  placed: Map<number, number>,
  config: BrokerConfig,
  isInternal = false,
): void {
  const key = 'ottla.partitions.per.broker.max'
  const maxPerBroker = config.get(key)
  const added = new Map(placed)
  for (const brokerId of assignments.flat()) {
    const count = (added.get(brokerId) ?? 0) + 1
    added.set(brokerId, count)
    if ((image.replicaCounts.get(brokerId) ?? 0) + count > maxPerBroker) {
      throw new KafkaError(
        ErrorCode.INVALID_PARTITIONS,
        `broker ${brokerId} would have more than ${maxPerBroker} partitions (ottla.partitions.per.broker.max)`,
      )
    }
  }
  for (const brokerId of isInternal ? [] : new Set(assignments.flat())) {
    const max = config.memory.maxPartitionsOf(brokerId)
    if ((image.replicaCounts.get(brokerId) ?? 0) + added.get(brokerId)! <= max) continue
    throw new KafkaError(
      ErrorCode.INVALID_PARTITIONS,
      `the memory of broker ${brokerId} holds ${max} partitions (${key}): delete unused topics or groups, or raise its ottla.memory.bytes and its heap`,
    )
  }
  for (const [brokerId, count] of added) placed.set(brokerId, count)
}

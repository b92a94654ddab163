import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import { keyOfPartition } from '../../base/partition-key.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision } from './decision.ts'
import { changePartition, ElectionRules } from './election.ts'
import { isInService } from './partition-records.ts'

/** Election types of ElectLeaders (KIP-460). */
export const ElectionType = { preferred: 0, unclean: 1 } as const

export interface ElectionRequest {
  readonly electionType: number
  /** The partitions in which to elect leaders, or null for all partitions. */
  readonly topics:
    | readonly { readonly topic: string; readonly partitions: readonly number[] }[]
    | null
}

export interface Election {
  readonly topic: string
  readonly partitionIndex: number
  readonly error: KafkaError | undefined
}

// These errors are shared: a request may name 100,000 partitions, and creating an error takes
// longer than the decision.
const { UNKNOWN_TOPIC_OR_PARTITION, ELECTION_NOT_NEEDED } = ErrorCode
const { ELIGIBLE_LEADERS_NOT_AVAILABLE, PREFERRED_LEADER_NOT_AVAILABLE } = ErrorCode
const NO_SUCH_PARTITION = new KafkaError(UNKNOWN_TOPIC_OR_PARTITION, 'there is no such partition')
const NEEDLESS = new KafkaError(ELECTION_NOT_NEEDED, 'the partition needs no election')
const NO_REPLICA = new KafkaError(ELIGIBLE_LEADERS_NOT_AVAILABLE, 'no replica is in service')
const NOT_PREFERRED = new KafkaError(
  PREFERRED_LEADER_NOT_AVAILABLE,
  'the preferred replica is not in sync or not in service',
)

/**
 * Elects leaders. If the request names partitions, the response
 * contains each of them; otherwise only those that needed an election.
 */
export function decideElectLeaders(
  image: MetadataImage,
  config: BrokerConfig,
  { electionType, topics }: ElectionRequest,
): Decision<readonly Election[]> {
  if (electionType !== ElectionType.preferred && electionType !== ElectionType.unclean) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, `there is no election type ${electionType}`)
  }
  const rules = new ElectionRules(image, config)
  const records: MetadataRecord[] = []
  const response: Election[] = []
  const seen = new Set<string>()
  const elect = (name: string, partitionIndex: number): Election => {
    const topic = image.topicsByName.get(name)
    const partition = topic?.partitions[partitionIndex]
    if (topic === undefined || partition === undefined) {
      return { topic: name, partitionIndex, error: NO_SUCH_PARTITION }
    }
    const key = keyOfPartition(name, partitionIndex)
    const outcome = seen.has(key)
      ? NEEDLESS
      : elected({ topic, partition }, partitionIndex, rules, electionType)
    if (outcome instanceof KafkaError) return { topic: name, partitionIndex, error: outcome }
    seen.add(key)
    records.push(outcome)
    return { topic: name, partitionIndex, error: undefined }
  }
  if (topics === null) {
    for (const { name, partitions } of image.topicsByName.values()) {
      for (const partitionIndex of partitions.keys()) {
        const election = elect(name, partitionIndex)
        if (election.error?.code !== ErrorCode.ELECTION_NOT_NEEDED) response.push(election)
      }
    }
  } else {
    for (const { topic, partitions } of topics) {
      for (const partitionIndex of partitions) response.push(elect(topic, partitionIndex))
    }
  }
  return { records, response }
}

function elected(
  { topic, partition }: { topic: TopicImage; partition: PartitionImage },
  partitionIndex: number,
  rules: ElectionRules,
  electionType: number,
): MetadataRecord | KafkaError {
  if (electionType === ElectionType.unclean) {
    if (partition.leaderId !== -1) return NEEDLESS
    const record = changePartition(topic, partitionIndex, rules, { election: 'unclean' })
    return record?.leaderId === undefined ? NO_REPLICA : record
  }
  const preferred = partition.replicas[0]
  if (partition.leaderId === preferred) return NEEDLESS
  const record = changePartition(topic, partitionIndex, rules, { election: 'preferred' })
  return record?.leaderId !== undefined && record.leaderId === preferred ? record : NOT_PREFERRED
}

/** Reports whether each partition has a leader, and its preferred replica is in sync. */
export function arePreferredInSync(image: MetadataImage): boolean {
  return [...image.topicsById.values()].every(({ partitions }) =>
    partitions.every(
      ({ leaderId, replicas: [first = -1], inSyncReplicas }) =>
        leaderId !== -1 && inSyncReplicas.includes(first),
    ),
  )
}

/** Reports whether each replica on a broker in service is in sync, if its partition has a leader. */
export function haveCaughtUp(image: MetadataImage): boolean {
  return [...image.topicsById.values()].every(({ partitions }) =>
    partitions.every(
      ({ leaderId, replicas, inSyncReplicas, addingReplicas }) =>
        leaderId === -1 ||
        replicas.every(
          (id) =>
            inSyncReplicas.includes(id) ||
            addingReplicas.includes(id) ||
            !isInService(image.brokers.get(id)),
        ),
    ),
  )
}

/** The most leaderships that one run of the periodic balancing moves. */
const MOVES_PER_STEP = 1_000

/**
 * Returns leaderships to the preferred replicas of each broker for which other brokers lead more
 * than `leader.imbalance.per.broker.percentage` of its preferred partitions.
 */
export function decideBalancing(image: MetadataImage, config: BrokerConfig): Decision<number> {
  const rules = new ElectionRules(image, config)
  const shares = new Map<number, { preferred: number; elsewhere: [TopicImage, number][] }>()
  for (const topic of image.topicsById.values()) {
    for (const [index, { replicas, leaderId, inSyncReplicas }] of topic.partitions.entries()) {
      const [first] = replicas
      if (first === undefined) continue
      const share = shares.getOrInsertComputed(first, () => ({ preferred: 0, elsewhere: [] }))
      share.preferred++
      if (leaderId === first || !inSyncReplicas.includes(first)) continue
      share.elsewhere.push([topic, index])
    }
  }
  const limit = config.get('leader.imbalance.per.broker.percentage')
  const records: MetadataRecord[] = []
  for (const { preferred, elsewhere } of shares.values()) {
    if ((elsewhere.length * 100) / preferred <= limit) continue
    for (const [topic, index] of elsewhere) {
      if (records.length === MOVES_PER_STEP) break
      const record = changePartition(topic, index, rules, { election: 'preferred' })
      if (record !== undefined) records.push(record)
    }
  }
  return { records, response: records.length }
}

import type { PartitionChangeRecord } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { SKIPPED_EPOCHS } from '../metadata/partition-alteration.ts'
import { COMMIT_REPORTS_FEATURE } from './features.ts'
import { isInService, preferRoom } from './partition-records.ts'

/** An epoch above this comes from a damaged log. Going on from it would use up the epochs. */
const MAX_USED_EPOCH = 2 ** 30

/** Determines which brokers can be leaders, according to an image. */
export class ElectionRules {
  readonly #image: MetadataImage
  readonly #config: BrokerConfig

  /** `change` is a change of a broker that is in the same batch of records, and not in `image`. */
  constructor(image: MetadataImage, config: BrokerConfig, change?: BrokerChange) {
    this.#image = change === undefined ? image : changedImage(image, change)
    this.#config = config
  }

  /**
   * Reports whether the broker is registered, not fenced and not shutting down. Only such brokers
   * can be leaders or in the ISR.
   */
  inService(brokerId: number): boolean {
    return isInService(this.#image.brokers.get(brokerId))
  }

  /** Returns those of the brokers that have disk space, or all if none has. */
  preferRoom(brokerIds: readonly number[]): readonly number[] {
    return preferRoom(this.#image, brokerIds)
  }

  lacksRoom(brokerId: number): boolean {
    return this.#image.brokers.get(brokerId)?.lacksRoom === true
  }

  minInSyncReplicas({ configs }: TopicImage): number {
    return this.#config.topicConfig(configs)['min.insync.replicas']
  }

  /** False if the broker has last run a release before 0.8.0, which told nobody of its commits. */
  reportsCommits(brokerId: number): boolean {
    return this.#image.brokers.get(brokerId)?.supportedFeatures.has(COMMIT_REPORTS_FEATURE) ?? false
  }

  allowsUnclean({ configs }: TopicImage): boolean {
    return this.#config.topicConfig(configs)['unclean.leader.election.enable']
  }
}

export interface BrokerChange {
  readonly brokerId: number
  readonly fenced?: boolean
  readonly inControlledShutdown?: boolean
  readonly lacksRoom?: boolean
}

function changedImage(image: MetadataImage, change: BrokerChange): MetadataImage {
  const broker = image.brokers.get(change.brokerId)
  if (broker === undefined) return image
  const brokers = new Map(image.brokers).set(change.brokerId, { ...broker, ...change })
  return { ...image, brokers }
}

/** The desired state of a partition. Omitted fields change only as a result of other changes. */
export interface PartitionTarget {
  readonly replicas?: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly removingReplicas?: readonly number[]
  readonly inSyncReplicas?: readonly number[]
  /** A broker that may have lost records, and so is no longer an eligible leader replica. */
  readonly mayHaveLost?: number
  /**
   * A broker that has certainly lost its replica. As last known leader, it would make the others
   * discard their records.
   */
  readonly hasLost?: number
  /** A broker that may lack the whole log. It stays only as last known leader, and is not elected now. */
  readonly mayLack?: number
  /** True if the leader has committed records without the replicas of `lastKnownElr`. */
  readonly hasCommitted?: boolean | undefined
  /** A broker that has stopped, and has reported all such commits before. */
  readonly hasReported?: number
  /**
   * True if the ISR may have died. The ELR then stays beside it, whatever its size, and a leader that
   * is alive after all commits nothing until the controller has heard it.
   */
  readonly keepsElr?: boolean
  /**
   * `preferred` elects the first replica if possible; `unclean` elects any replica if no complete
   * one is available.
   */
  readonly election?: 'preferred' | 'unclean'
  /** True if the leader has recovered from an unclean election. */
  readonly recovered?: boolean
  /** Replicas whose logs the leader could not compare with its own. */
  readonly uncompared?: readonly number[] | undefined
  /** An epoch of the leader's log, above which the leader epoch must be. */
  readonly usedEpoch?: number | undefined
}

/**
 * Returns the records that bring the partitions of the topics to their targets. Those for which
 * `targetOf` returns undefined stay as they are.
 */
export function changePartitions(
  topics: Iterable<TopicImage>,
  rules: ElectionRules,
  targetOf: (
    partition: PartitionImage,
    topic: TopicImage,
    index: number,
  ) => PartitionTarget | undefined,
): PartitionChangeRecord[] {
  const records: PartitionChangeRecord[] = []
  for (const topic of topics) {
    for (const [index, partition] of topic.partitions.entries()) {
      const target = targetOf(partition, topic, index)
      const record = target && changePartition(topic, index, rules, target)
      if (record !== undefined) records.push(record)
    }
  }
  return records
}

/**
 * Returns the record that brings a partition to its target, or undefined if nothing changes.
 * Completes a finished reassignment, elects a leader, and maintains the eligible leader replicas
 * (KIP-966).
 */
export function changePartition(
  topic: TopicImage,
  partitionIndex: number,
  rules: ElectionRules,
  target: PartitionTarget,
): PartitionChangeRecord | undefined {
  const before = topic.partitions[partitionIndex]!
  const members = reassigned({
    replicas: target.replicas ?? before.replicas,
    addingReplicas: target.addingReplicas ?? before.addingReplicas,
    removingReplicas: target.removingReplicas ?? before.removingReplicas,
    inSyncReplicas: target.inSyncReplicas ?? before.inSyncReplicas,
  })
  const hasEnough = members.inSyncReplicas.length >= enough(topic, members, rules)
  let elr = hasEnough && !target.keepsElr ? [] : eligibleReplicas(before, members, target)
  const allowUnclean = target.election === 'unclean' || rules.allowsUnclean(topic)
  let lastKnownElr = lastKnownReplicas(before, members, rules, target)
  const [lastLeaderId] = lastKnownElr
  const candidates = { leaderId: before.leaderId, ...members, elr, lastKnownElr }
  // A last known leader that is in service, and does not lead, has resigned for lack of its log.
  const hasResigned = target.election === 'unclean' && elr.length === 0
  const { leaderId, isUnclean } = elect(candidates, rules, {
    preferred: target.election === 'preferred',
    allowUnclean,
    lacking: hasResigned ? lastLeaderId : target.mayLack,
  })
  let { inSyncReplicas } = members
  if (leaderId !== -1 && !inSyncReplicas.includes(leaderId)) {
    inSyncReplicas = [leaderId]
    elr = isUnclean ? [] : elr.filter((brokerId) => brokerId !== leaderId)
    if (inSyncReplicas.length >= enough(topic, members, rules)) elr = []
  }
  if (leaderId !== -1) {
    const complete =
      leaderId === lastLeaderId || leaderId === before.leaderId
        ? lastKnownElr
        : completeReplicas(before, target)
    lastKnownElr = lastKnownElr.filter(
      (id) => id !== leaderId && id !== target.mayHaveLost && complete.includes(id),
    )
  }
  const recovering = isUnclean || (before.recovering && target.recovered !== true)
  const removed = before.replicas.some((brokerId) => !members.replicas.includes(brokerId))
  const uncomparedReplicas = [
    ...new Set([...before.uncomparedReplicas, ...(target.uncompared ?? [])]),
  ].filter((id) => members.replicas.includes(id) && !inSyncReplicas.includes(id))
  const goesOnWithout = uncomparedReplicas.some((id) => !before.uncomparedReplicas.includes(id))
  const { usedEpoch = -1 } = target
  const isUsed = usedEpoch >= before.leaderEpoch && usedEpoch <= MAX_USED_EPOCH
  const record = recordOf(
    { topicId: topic.topicId, partitionIndex, before },
    { elr, lastKnownElr, uncomparedReplicas, leaderId, recovering, ...members, inSyncReplicas },
    // A new leader epoch tells a removed replica, and everybody who still uses it, that it has been
    // removed. An uncompared replica thus learns of that state before it truncates.
    leaderId !== before.leaderId || removed || isUnclean || goesOnWithout || isUsed,
  )
  if (record === undefined || !(goesOnWithout || isUsed)) return record
  return { ...record, leaderEpoch: (isUsed ? usedEpoch : before.leaderEpoch) + SKIPPED_EPOCHS }
}

interface Members {
  readonly replicas: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
  readonly inSyncReplicas: readonly number[]
}

/**
 * Completes a reassignment if all added replicas are in sync. One that removes more replicas than
 * it adds waits for all that stay, as in Kafka, so that no copy goes without a replacement.
 */
function reassigned(members: Members): Members {
  const { replicas, addingReplicas, removingReplicas, inSyncReplicas } = members
  if (addingReplicas.length === 0 && removingReplicas.length === 0) return members
  const stays = (brokerId: number) => !removingReplicas.includes(brokerId)
  const added = addingReplicas.filter(stays)
  const awaited = added.length < removingReplicas.length ? replicas.filter(stays) : added
  if (!awaited.every((brokerId) => inSyncReplicas.includes(brokerId))) return members
  return {
    replicas: replicas.filter(stays),
    addingReplicas: [],
    removingReplicas: [],
    inSyncReplicas: inSyncReplicas.filter(stays),
  }
}

/**
 * Returns the effective `min.insync.replicas`. While the ISR is smaller, no write with acks=all is
 * acknowledged, so replicas that leave it stay complete. Replicas that are being added do not raise
 * the value.
 */
function enough(
  topic: TopicImage,
  { replicas, addingReplicas }: Pick<Members, 'replicas' | 'addingReplicas'>,
  rules: ElectionRules,
): number {
  return Math.min(rules.minInSyncReplicas(topic), replicas.length - addingReplicas.length)
}

/**
 * Returns the replicas without which nothing has been committed. Of those that have left the ISR and
 * the ELR, only the last leader knows that, until it reports its commits.
 */
function completeReplicas(before: PartitionImage, { hasReported }: PartitionTarget): number[] {
  const reported = hasReported === lastLeaderOf(before) ? before.lastKnownElr : []
  return [...before.elr, ...before.inSyncReplicas, ...reported]
}

/** Returns the ELR for an ISR that is too small, or that may have died. */
function eligibleReplicas(
  before: PartitionImage,
  { replicas, inSyncReplicas }: Members,
  target: PartitionTarget,
): readonly number[] {
  // While the ISR has a member, the ELR is that of Kafka.
  const elr = new Set(completeReplicas(before, inSyncReplicas.length === 0 ? target : {}))
  return [...elr].filter(
    (id) => replicas.includes(id) && !inSyncReplicas.includes(id) && id !== target.mayHaveLost,
  )
}

/** Returns `PartitionImage.lastKnownElr` for an election: the last to leave the ISR comes first. */
function lastKnownReplicas(
  before: PartitionImage,
  { replicas, inSyncReplicas }: Members,
  rules: ElectionRules,
  target: PartitionTarget,
): readonly number[] {
  const { mayHaveLost = -1, hasLost, mayLack, hasCommitted } = target
  const last = lastLeaderOf(before)
  const isUnknown = before.leaderId !== -1 && !rules.reportsCommits(before.leaderId)
  const former = hasCommitted || isUnknown ? [] : before.lastKnownElr
  const all = [...new Set([before.leaderId, ...before.inSyncReplicas, ...former])].filter(
    (id) =>
      replicas.includes(id) && !inSyncReplicas.includes(id) && (id === last || id !== mayHaveLost),
  )
  const complete = completeReplicas(before, target)
  // With all its disks, the last leader has lost any sign of records that it has committed alone.
  if (last === hasLost && replicas.length > 1)
    return all.filter((id) => id !== last && complete.includes(id))
  // The last replica to leave the ELR with its log stands for the last leader, which may lack its own.
  const hasLog = mayHaveLost !== hasLost && mayHaveLost !== mayLack
  if (before.leaderId === -1 && mayHaveLost !== last && hasLog && before.elr.includes(mayHaveLost))
    return [mayHaveLost, ...all.filter((id) => complete.includes(id))]
  return all
}

function lastLeaderOf({ leaderId, lastKnownElr }: PartitionImage): number {
  return leaderId === -1 ? (lastKnownElr[0] ?? -1) : leaderId
}

interface Choice {
  readonly preferred: boolean
  readonly allowUnclean: boolean
  /** A broker in service that cannot lead. */
  readonly lacking: number | undefined
}

interface Candidates extends Members {
  readonly leaderId: number
  readonly elr: readonly number[]
  readonly lastKnownElr: readonly number[]
}

function elect(
  { replicas, addingReplicas, inSyncReplicas, elr, lastKnownElr, leaderId }: Candidates,
  rules: ElectionRules,
  { preferred, allowUnclean, lacking }: Choice,
): { leaderId: number; isUnclean: boolean } {
  const inService = (brokerId: number) => rules.inService(brokerId)
  const inSync = replicas.filter(
    (brokerId) => inSyncReplicas.includes(brokerId) && inService(brokerId),
  )
  const able = rules.preferRoom(inSync)
  const first = able[0]
  if (first !== undefined) {
    const mayStay = able.includes(leaderId) && !(preferred && first === replicas[0])
    return { leaderId: mayStay ? leaderId : first, isUnclean: false }
  }
  const eligible = replicas.find((brokerId) => elr.includes(brokerId) && inService(brokerId))
  if (eligible !== undefined) return { leaderId: eligible, isUnclean: false }
  // If no replica is known to be complete, the last known leader is the best choice: it was
  // complete, and has reported no loss.
  const isKnown = elr.length === 0 && inSyncReplicas.length === 0
  const mayLead = (brokerId: number) => brokerId !== lacking && inService(brokerId)
  const last = isKnown ? lastKnownElr.slice(0, 1).find(mayLead) : undefined
  // Replicas that are being added may have few records yet, so they come last.
  const settled = replicas.filter((brokerId) => !addingReplicas.includes(brokerId))
  const anybody = allowUnclean ? [...settled, ...addingReplicas].find(mayLead) : undefined
  const chosen = last ?? anybody
  return { leaderId: chosen ?? -1, isUnclean: chosen !== undefined }
}

function recordOf(
  { before, ...partition }: { topicId: string; partitionIndex: number; before: PartitionImage },
  after: Omit<PartitionImage, 'leaderEpoch' | 'partitionEpoch'>,
  newLeaderEpoch: boolean,
): PartitionChangeRecord | undefined {
  const changes = {
    ...changedList('replicas', before, after),
    ...changedList('inSyncReplicas', before, after),
    ...changedList('addingReplicas', before, after),
    ...changedList('removingReplicas', before, after),
    ...changedList('elr', before, after),
    ...changedList('lastKnownElr', before, after),
    ...changedList('uncomparedReplicas', before, after),
    ...(newLeaderEpoch ? { leaderId: after.leaderId } : undefined),
    ...(before.recovering === after.recovering
      ? undefined
      : { leaderRecoveryState: after.recovering ? 1 : 0 }),
  }
  if (Object.keys(changes).length === 0) return undefined
  return { type: 'PartitionChangeRecord', ...partition, ...changes }
}

type ListField =
  | 'replicas'
  | 'inSyncReplicas'
  | 'addingReplicas'
  | 'removingReplicas'
  | 'elr'
  | 'lastKnownElr'
  | 'uncomparedReplicas'

function changedList<Field extends ListField>(
  field: Field,
  before: Pick<PartitionImage, Field>,
  after: Pick<PartitionImage, Field>,
): { [Name in ListField]?: readonly number[] } | undefined {
  const [one, other] = [before[field], after[field]]
  const same =
    one.length === other.length && one.every((brokerId, index) => brokerId === other[index])
  return same ? undefined : { [field]: other }
}

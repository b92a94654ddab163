import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../../base/assert.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import { DiskError } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { deletedEndIn } from '../../log/checkpoints/epoch-ids.ts'
import type { Deletions } from '../../log/log-owner.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import type { PartitionTruncation } from '../partition-truncation.ts'
import { PendingAppends } from '../produce/pending-appends.ts'
import type { FollowerIdentity, Replication } from '../replication.ts'
import type { FollowerOffsets, FollowerState } from './follower-state.ts'
import { LogComparison } from './log-comparison.ts'
import type { FetchedLog } from './log-relation.ts'
import type { LeaderPartition } from './remote-replicas.ts'
import { RemoteReplicas } from './remote-replicas.ts'
import { askForUnusedEpoch } from './used-epoch.ts'

interface LedPartition extends LeaderPartition {
  readonly config: TopicConfig
  readonly isLeader: boolean
  readonly leaderId: number
  readonly truncation: LeaderPartition['truncation'] &
    Pick<PartitionTruncation, 'owe' | 'leaderStartOffset' | 'noteAcknowledged'>
  requireLeader(): void
  followHighWatermark(offset: number): void
}

const REPEATS = 'this leader deletes records that a former leader has deleted'
const REPEATS_LATE =
  'this leader deletes records that a returning replica has deleted; see docs/operating/recovery.md'
const KEEPS =
  'followers have deleted records that this leader keeps, since a wrong clock may be the cause; see docs/operating/recovery.md'

/** What a partition's leader knows of its replicas, and the deletions that wait for them. */
export class LeaderState implements Deletions {
  #replicas = 0
  #inSyncReplicas = 0
  /**
   * The state of the followers. It exists only on a leader that has followers, so that partitions
   * with one replica pay nothing for replication.
   */
  remote: RemoteReplicas | undefined
  /**
   * On a follower, the offset below which all replicas are compacted, as the leader last sent it.
   */
  toldCleanedOffset = -1
  /** True, in any role, if this process has had the log in the ISR, and nothing was missed since. */
  isComplete = true
  /** Exists on a leader whose followers may have acknowledged records that it lacks. */
  #comparison: LogComparison | undefined
  #isTrimming = false
  /** The end of the last batch with acks=1 in this epoch. */
  #takenEnd = 0
  /** The DeleteRecords requests that are being carried out. */
  #requestedDeletions = 0
  /** The partition's metadata, while this replica leads. */
  #image: PartitionImage | undefined
  readonly awaitingDeletion = new PendingAppends()
  readonly #replication: Replication
  readonly #partition: LedPartition

  constructor(replication: Replication, partition: LedPartition) {
    this.#replication = replication
    this.#partition = partition
  }

  /** Called at the start of a leader epoch. */
  begin(image: PartitionImage): void {
    this.end()
    this.#image = image
    this.#replicas = countedReplicas(image)
    this.#inSyncReplicas = image.inSyncReplicas.length
    this.remote =
      image.replicas.length === 1
        ? undefined
        : new RemoteReplicas(this.#replication, this.#partition, image)
    if (this.remote === undefined || image.inSyncReplicas.length > 1) this.isComplete = true
    else if (image.recovering) this.isComplete = false
    if (this.isComplete && image.uncomparedReplicas.length === 0) return
    this.#comparison = new LogComparison(this.#replication, this.#partition, image, this.isComplete)
    this.compare()
  }

  /** Called when this replica no longer leads in its epoch. */
  end(): void {
    this.#image = undefined
    this.remote = undefined
    this.#takenEnd = 0
    this.#comparison?.end()
    this.#comparison = undefined
  }

  /** Called for new metadata in which this replica does not lead. */
  follows({ inSyncReplicas, elr }: PartitionImage): void {
    const { brokerId } = this.#replication
    if (inSyncReplicas.includes(brokerId)) this.isComplete = true
    else if (!elr.includes(brokerId)) this.isComplete = false
  }

  /** Called for new metadata of the same epoch. */
  update(image: PartitionImage): void {
    this.#image = image
    this.#replicas = countedReplicas(image)
    if (this.remote === undefined || image.replicas.length === 1) this.begin(image)
    else this.remote.update(image)
    if (this.#comparison !== undefined) this.#comparison.image = image
  }

  inSyncChanged(): void {
    if (this.remote !== undefined) this.#inSyncReplicas = this.remote.inSync.length
    this.#settleDeletions()
  }

  /** Returns the offset up to which acks=1 is answered now. A new batch passes its `endOffset`. */
  acknowledge(endOffset = 0): number {
    const offset = this.remote?.acknowledgeableOffset ?? this.#partition.durableOffset
    this.#takenEnd = Math.max(this.#takenEnd, endOffset)
    this.#partition.truncation.noteAcknowledged(Math.min(offset, this.#takenEnd))
    return offset
  }

  /** Followers in the committed ISR. Empty unless this replica leads. */
  get inSyncFollowers(): readonly FollowerState[] {
    const remote = this.remote
    if (remote === undefined) return []
    return remote.followers.filter(({ brokerId }) => remote.inSync.includes(brokerId))
  }

  /**
   * True if the ISR has `min.insync.replicas` members, or all replicas if they are fewer (Kafka 4).
   */
  get hasEnoughInSync(): boolean {
    if (this.remote?.hasEligibleOutsiders) return false
    return (
      this.#inSyncReplicas >=
      Math.min(this.#partition.config['min.insync.replicas'], this.#replicas)
    )
  }

  /**
   * Reports whether no other broker can have become leader. While this broker is cut off from the
   * controller, a new leader may exist whose records and commits are unknown here. As long as the
   * followers keep fetching from this leader there is none, so the cluster serves clients without a
   * controller, too.
   */
  get isSureToLead(): boolean {
    const { isInTouch, hasYielded } = this.#replication
    const remote = this.remote
    if (remote === undefined) return true
    if (remote.hasYielded || this.whenCompared !== undefined) return false
    return isInTouch() || (!hasYielded() && remote.isFollowed)
  }

  /** Returns a promise to wait for if `isSureToLead` is false only until the lease is renewed. */
  whenSure(): Promise<void> | undefined {
    return this.isSureToLead ? undefined : this.#replication.whenLeaseRenewed()
  }

  /** True if this broker is sure to lead, or only waits for the renewal of its lease. */
  get mayStillLead(): boolean {
    return this.isSureToLead || this.#replication.whenLeaseRenewed() !== undefined
  }

  /**
   * Returns UNKNOWN_LEADER_EPOCH for a broker that is not a replica, since newer metadata may make
   * it one.
   */
  refusalOf(follower: FollowerIdentity): ErrorCode {
    return this.remote?.find(follower.brokerId) === undefined
      ? ErrorCode.UNKNOWN_LEADER_EPOCH
      : ErrorCode.NONE
  }

  /** While this leader compares its log with the others, a promise that resolves afterwards. */
  get whenCompared(): Promise<void> | undefined {
    return this.#comparison?.pending
  }

  /**
   * Compares a follower's log with this one, if there is a reason. Returns true if the fetch must be
   * refused, so that the follower truncates nothing.
   */
  holdsBack({ brokerId, brokerEpoch }: FollowerIdentity, fetched: FetchedLog): boolean {
    if (fetched.deletion !== undefined) this.#repeatLateDeletion(fetched)
    const follower = this.#comparison && this.remote?.find(brokerId)
    if (follower === undefined) return false
    const isHeld = this.#comparison?.report(brokerId, fetched) ?? false
    if (isHeld) {
      follower.heldBack(brokerEpoch)
      // The comparison may have begun again, and consumers are refused then.
      this.#partition.changes.changed()
    }
    this.compare()
    return isHeld
  }

  /** A leader from the ELR may have missed a deletion of a replica that returns after it serves. */
  #repeatLateDeletion({ deletion }: FetchedLog): void {
    const { log } = this.#partition
    if (this.#isTrimming || !this.isSureToLead) return
    const offset = deletedEndIn(log.epochIds.ended(log.logEndOffset), deletion)
    // A deletion beyond the shared records is of another history, as after a restore of this disk.
    if (offset !== deletion?.endOffset || offset <= log.logStartOffset) return
    // These records were readable again, and a restore of some nodes may have meant that.
    this.#replication.events.add('warn', this.#partition, {}, REPEATS_LATE)
    void this.#repeatDeletion(offset)
  }

  /** Asks for an epoch above one that the bucket has. A leader that was replaced gets none. */
  passEpoch(usedEpoch: number): void {
    const image = this.#image
    if (image === undefined || this.#replication.isAlone) return
    const isWanted = () => this.#image === image
    askForUnusedEpoch(this.#replication, this.#partition, image, { usedEpoch, isWanted })
  }

  /** Reports whether the partition has gone on without comparing this follower's log. */
  isUncompared({ brokerId }: FollowerIdentity): boolean {
    return this.#image?.uncomparedReplicas.includes(brokerId) ?? false
  }

  /** Reports whether the follower may have a history that this leader has not seen. */
  mayHaveOtherHistory(follower: FollowerIdentity): boolean {
    const isOutside = !this.remote?.inSync.includes(follower.brokerId)
    return this.isUncompared(follower) || (isOutside && this.#comparison?.wasComplete === false)
  }

  /** Takes the next step of the comparison, if one is pending. */
  compare(): void {
    const [comparison, remote] = [this.#comparison, this.remote]
    if (comparison?.pending === undefined || remote === undefined) return
    if (remote.hasYielded || this.#isTrimming) return
    const serve = () => {
      if (comparison !== this.#comparison) return
      comparison.end()
      this.isComplete = true
      this.#partition.inSyncChanged()
    }
    const step = comparison.next()
    if (step.type === 'serve') {
      const { startLater: brokerIds } = step
      if (brokerIds.length > 0)
        this.#replication.events.add('warn', this.#partition, { brokerIds }, KEEPS)
      serve()
    } else if (step.type === 'record') remote.recordUncompared(step.uncompared, serve)
    else if (step.type === 'repeat deletion') {
      this.#replication.events.add('info', this.#partition, {}, REPEATS)
      void this.#repeatDeletion(step.offset)
    } else if (step.type === 'hand over') {
      this.#partition.truncation.owe('unconfirmed')
      const follower = remote.find(step.brokerId)
      const epoch = this.#replication.eligibleEpoch(step.brokerId, true) ?? -1
      if (follower === undefined || epoch > follower.brokerEpoch) comparison.forget(step.brokerId)
      else remote.handOver(follower)
    }
  }

  /** Deletes what a former leader has deleted. After a failure, the next fetch makes it try again. */
  async #repeatDeletion(offset: number): Promise<void> {
    const partition = this.#partition
    assert(offset <= partition.log.logEndOffset, 'only records that this log has are deleted')
    this.#isTrimming = true
    try {
      partition.followHighWatermark(offset)
      await partition.log.advanceLogStart(offset)
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
    }
    this.#isTrimming = false
    if (partition.log.logStartOffset >= offset) this.compare()
  }

  /** Records a follower's fetch. Returns false if the broker is not a follower of the partition. */
  fetchedBy(identity: FollowerIdentity, offsets: FollowerOffsets): boolean {
    const remote = this.remote
    const follower = remote?.find(identity.brokerId)
    if (remote === undefined || follower === undefined) return false
    follower.logStartOffset = offsets.logStartOffset
    if (!this.awaitingDeletion.isEmpty) this.#settleDeletions()
    remote.fetched(follower, identity, offsets)
    return true
  }

  cleanedBy({ brokerId }: FollowerIdentity, offset: number): void {
    const follower = this.remote?.find(brokerId)
    if (follower === undefined || follower.cleanedOffset === offset) return
    follower.cleanedOffset = offset
    this.#partition.changes.changed()
  }

  /** The offset below which all replicas have compacted their logs. */
  get cleanedByAll(): number {
    if (!this.#partition.isLeader) return this.toldCleanedOffset
    return this.remote?.cleanedOffset ?? Number.POSITIVE_INFINITY
  }

  get leaderTimeMs(): number {
    const { clocks, clock } = this.#replication
    return clocks?.expiryTimeOf(this.#partition.leaderId) ?? clock.now()
  }

  get majorityTimeMs(): number {
    return this.#replication.clocks?.majorityMs ?? this.#replication.clock.now()
  }

  get leaderStartOffset(): number | undefined {
    return this.#partition.isLeader ? undefined : this.#partition.truncation.leaderStartOffset
  }

  /** A leader that may have been replaced may also have missed a change of the retention. */
  get isBinding(): boolean {
    if (this.#isTrimming || this.#requestedDeletions > 0) return true
    return this.#partition.isLeader && this.isSureToLead
  }

  /**
   * Deletes the records before `offset`; -1 stands for the high watermark (KIP-107). Returns the
   * new log start offset.
   */
  async deleteRecordsBefore(offset: number): Promise<number> {
    const partition = this.#partition
    partition.requireLeader()
    const policy = partition.config['cleanup.policy']
    if (policy.includes('compact') && !policy.includes('delete')) {
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, 'the topic is only compacted')
    }
    const before = offset === -1 ? partition.highWatermark : offset
    if (before < 0 || before > partition.highWatermark) {
      throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    }
    const noting = before > partition.log.logStartOffset ? this.remote?.countAsCommit() : undefined
    if (noting !== undefined) return noting.then(() => this.deleteRecordsBefore(before))
    this.#requestedDeletions++
    try {
      // Repeats the call if the log has moved to another directory in the meantime.
      while (before > partition.log.logStartOffset) await partition.log.advanceLogStart(before)
    } finally {
      this.#requestedDeletions--
    }
    return partition.log.logStartOffset
  }

  /**
   * Resolves when the records below `offset` are deleted on all in-sync replicas, since the next
   * leader could otherwise bring them back. Rejects with REQUEST_TIMED_OUT after `timeoutMs`.
   */
  async whenDeletedBelow(offset: number, timeoutMs: number): Promise<void> {
    this.#partition.requireLeader()
    if (this.remote === undefined || this.remote.deletedUpTo >= offset) return
    const deleted = this.awaitingDeletion.until(offset)
    await within(this.#replication.clock, timeoutMs, deleted, () =>
      Promise.reject(new KafkaError(ErrorCode.REQUEST_TIMED_OUT)),
    )
  }

  #settleDeletions(): void {
    const offset = this.remote?.deletedUpTo ?? Number.POSITIVE_INFINITY
    this.awaitingDeletion.settleUpTo(offset, ErrorCode.NONE)
  }
}

/** Counts the replicas without those being added, for which producers should not have to wait. */
function countedReplicas({ replicas, addingReplicas }: PartitionImage): number {
  return replicas.length - addingReplicas.length
}

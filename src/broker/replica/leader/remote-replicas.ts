import { ErrorCode, errorName, KafkaError } from '#protocol'
import type { Timer } from '../../../env/env.ts'
import type { Log } from '../../log/log.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import {
  type PartitionAlteration,
  type PartitionAltered,
  RECOVERED,
  RECOVERING,
} from '../../metadata/partition-alteration.ts'
import type { ChangeNotifier } from '../change-notifier.ts'
import type { FollowerIdentity, Replication } from '../replication.ts'
import { type FollowerOffsets, FollowerState } from './follower-state.ts'
import { lastKnownSuccessor } from './unopened-leader.ts'

/** The partition as the state of its followers sees it. */
export interface LeaderPartition {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly log: Log
  readonly highWatermark: number
  readonly durableOffset: number
  readonly truncation: { hasAcknowledgedAfter(offset: number): boolean }
  readonly leaderEpoch: number
  readonly leaderEpochStartOffset: number
  readonly hasEnoughInSync: boolean
  readonly isComparing: boolean
  readonly changes: ChangeNotifier
  inSyncChanged(): void
  handOver(successorId: number): void
}

interface ProposalDetails extends Pick<PartitionAlteration, 'lacking' | 'uncompared'> {
  /** Called if the controller accepts the proposal within this leader epoch. */
  readonly onAccepted?: () => void
  readonly isReport?: boolean
}

const SILENCE_MS = 500
/** How long appends wait for the controller to empty an ELR beside an ISR that is large enough. */
const ELR_WAIT_MS = 2_000

/**
 * The followers of a partition that this broker leads, for one leader epoch: their progress, and
 * which of them are in sync.
 *
 * | ISR         | meaning                                                                       |
 * | ----------- | ----------------------------------------------------------------------------- |
 * | `committed` | confirmed by the metadata or by a response of the controller                  |
 * | `proposed`  | sent to the controller, one at a time; the high watermark waits for both ISRs |
 *
 * The controller may have applied a proposal whose response was lost. So a proposal is withdrawn
 * only if the response says that it was not applied; after any other error it stands until the
 * metadata settles it.
 */
export class RemoteReplicas {
  #followers: FollowerState[] = []
  #committed: readonly number[]
  /**
   * Eligible leader replicas: replicas outside the ISR that the controller may still elect
   * (KIP-966).
   */
  #elr: readonly number[]
  #elrSinceMs: number
  /**
   * False between a response of the controller, which does not contain the ELR, and the metadata
   * that follows it.
   */
  isElrKnown = true
  #image: PartitionImage
  /** The metadata for which the controller was told of commits without its `lastKnownElr`. */
  #reported: PartitionImage | undefined
  /** The write of `UnreportedCommits` for which the high watermark waits. */
  #storing: Promise<void> | undefined
  #commitTimer: Timer | undefined
  #partitionEpoch: number
  /** True after an unclean election: this leader may lack committed records. */
  #isRecovering: boolean
  #proposed: readonly number[] | undefined
  /**
   * True once another replica is to lead, or already does. It would never receive what clients
   * write here from then on.
   */
  hasYielded = false
  /** True once this leader knows its successor. It then proposes nothing, and reports nothing. */
  isReplaced = false
  /**
   * The time before which no ISR change is proposed. After a refusal, its cause may take a moment
   * to reach this broker.
   */
  #silentUntilMs = Number.NEGATIVE_INFINITY
  readonly #replication: Replication
  readonly #partition: LeaderPartition

  constructor(replication: Replication, partition: LeaderPartition, image: PartitionImage) {
    this.#replication = replication
    this.#partition = partition
    this.#committed = image.inSyncReplicas
    this.#elr = image.elr
    this.#elrSinceMs = replication.clock.monotonicMs()
    this.#image = image
    this.#partitionEpoch = image.partitionEpoch
    this.#isRecovering = image.recovering
    this.#assign(image.replicas)
  }

  /** The committed ISR. A mere proposal does not affect producers. */
  get inSync(): readonly number[] {
    return this.#committed
  }

  /**
   * True if the controller goes on taking replicas outside the ISR for complete, as when it has a higher
   * `min.insync.replicas` than this broker. One that only doubts this leader ends that at a heartbeat.
   */
  get hasEligibleOutsiders(): boolean {
    if (this.#elr.length === 0) return false
    return this.#replication.clock.monotonicMs() >= this.#elrSinceMs + ELR_WAIT_MS
  }

  get followers(): readonly FollowerState[] {
    return this.#followers
  }

  /**
   * Applies metadata of the same leader epoch, which may be older than the controller's last
   * response.
   */
  update(image: PartitionImage): void {
    if (image.partitionEpoch < this.#partitionEpoch) return
    if (this.#elr.length === 0) this.#elrSinceMs = this.#replication.clock.monotonicMs()
    // The controller's answer may have arrived first, but does not contain the ELR.
    this.#elr = image.elr
    this.#image = image
    this.isElrKnown = true
    if (image.partitionEpoch === this.#partitionEpoch) return
    this.#partitionEpoch = image.partitionEpoch
    this.#isRecovering = image.recovering
    this.#commit(image.inSyncReplicas)
    this.hasYielded = false
    this.#assign(image.replicas)
  }

  #commit(inSync: readonly number[]): void {
    const nowMs = this.#replication.clock.monotonicMs()
    for (const brokerId of inSync) {
      if (!this.#committed.includes(brokerId)) this.find(brokerId)?.joined(nowMs)
    }
    this.#committed = inSync
    this.#proposed = undefined
  }

  #assign(replicas: readonly number[]): void {
    const nowMs = this.#replication.clock.monotonicMs()
    this.#followers = replicas
      .filter((brokerId) => brokerId !== this.#replication.brokerId)
      .map(
        (brokerId) =>
          this.find(brokerId) ??
          new FollowerState(brokerId, this.#committed.includes(brokerId), nowMs),
      )
  }

  /**
   * True if every replica that could be elected instead of this leader has fetched from it
   * recently, so that none has been.
   */
  get isFollowed(): boolean {
    return this.#followers.every((it) => !this.#isElectable(it) || this.isFollowedBy(it))
  }

  isFollowedBy(follower: FollowerState | undefined): boolean {
    const { clock, longestFetchPauseMs, wokeAtMs } = this.#replication
    const sinceMs = Math.max(clock.monotonicMs() - longestFetchPauseMs(), wokeAtMs())
    return follower?.hasFollowedSince(sinceMs) ?? false
  }

  #isElectable({ brokerId }: FollowerState): boolean {
    return this.#committed.includes(brokerId) || this.#elr.includes(brokerId)
  }

  find(brokerId: number): FollowerState | undefined {
    for (const follower of this.#followers) if (follower.brokerId === brokerId) return follower
    return undefined
  }

  /**
   * Returns the offset below which everything is durable on all replicas that count: the ISR, those
   * about to join it, and those that could join. Otherwise the high watermark would keep moving
   * away from a follower that has almost caught up.
   */
  committedUpTo(ownDurableOffset: number): number {
    let offset = ownDurableOffset
    for (const follower of this.#followers) {
      if (follower.durableOffset < offset && this.#counts(follower)) offset = follower.durableOffset
    }
    return offset
  }

  /** The end of the records for which acks=1 need not wait. */
  get acknowledgeableOffset(): number {
    const { durableOffset, highWatermark } = this.#partition
    const { isDraining, isInTouch, unreported } = this.#replication
    if (this.isReplaced) return durableOffset
    if (unreported.hasEnded && this.#image.lastKnownElr.length > 0) return highWatermark
    // Without a lease this broker may be fenced, and a follower may lead at any moment.
    return isDraining() || !isInTouch() ? this.committedUpTo(durableOffset) : durableOffset
  }

  /** True if a replica that only `lastKnownElr` names lacks records, which acks=1 may have acknowledged. */
  get isAheadOfLastKnown(): boolean {
    const { log, highWatermark } = this.#partition
    if (log.logEndOffset === highWatermark) return false
    return this.#image.lastKnownElr.some((brokerId) => !this.#elr.includes(brokerId))
  }

  /** True from a report of commits until the metadata has it, while the controller may answer. */
  get isReporting(): boolean {
    const { topicId, index } = this.#partition
    const { unreported, isInTouch } = this.#replication
    return this.#reported === this.#image && unreported.has(topicId, index) && isInTouch()
  }

  /** True if any successor has all that was acknowledged. */
  get isDrained(): boolean {
    const { truncation, highWatermark, durableOffset } = this.#partition
    const offset = Math.max(highWatermark, this.committedUpTo(durableOffset))
    return !truncation.hasAcknowledgedAfter(offset)
  }

  /**
   * Reports whether the high watermark may rise to the offset. It must not leave the ELR behind. That
   * it leaves `lastKnownElr` behind, the disks of this broker or the controller must know first.
   */
  mayCommit(offset: number): boolean {
    if (this.#elr.length > 0 || this.#awaitsFormerLeader()) return false
    const { topicId, index, leaderEpochStartOffset } = this.#partition
    if (this.#image.lastKnownElr.length === 0 || offset <= leaderEpochStartOffset) return true
    const { unreported } = this.#replication
    if (unreported.hasEnded || this.isReplaced) return false
    const storing = unreported.add(topicId, index)
    if (storing !== undefined && storing !== this.#storing) {
      this.#storing = storing
      void storing.then(() => this.#partition.inSyncChanged())
    }
    this.reportCommits()
    return storing === undefined
  }

  #awaitsFormerLeader(): boolean {
    const leftMs = this.#replication.formerLeaderMs?.(this.#partition) ?? 0
    if (leftMs === 0) return false
    this.#commitTimer ??= this.#replication.clock.after(Math.ceil(leftMs), () => {
      this.#commitTimer = undefined
      this.#partition.inSyncChanged()
    })
    return true
  }

  /** Counts another change as a commit, since a replica of `lastKnownElr` would undo it as leader. */
  countAsCommit(): Promise<void> | undefined {
    if (this.#image.lastKnownElr.length === 0) return undefined
    const { unreported } = this.#replication
    if (unreported.hasEnded) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const storing = unreported.add(this.#partition.topicId, this.#partition.index)
    this.reportCommits()
    return storing
  }

  /** Tells the controller of commits without the replicas of `lastKnownElr`, if there are any. */
  reportCommits(): void {
    if (this.#reported === this.#image || !this.#mayPropose || !this.isElrKnown) return
    const { topicId, index, isComparing } = this.#partition
    if (isComparing || !this.#replication.unreported.has(topicId, index)) return
    this.#reported = this.#image
    this.#propose([...this.#committed], { isReport: true })
  }

  /**
   * Lowest log start offset of the followers that are in the ISR or about to join it. One of them
   * will be the next leader.
   */
  get deletedUpTo(): number {
    let offset = Number.POSITIVE_INFINITY
    for (const { brokerId, logStartOffset } of this.#followers) {
      const mayLead = this.#committed.includes(brokerId) || this.#proposed?.includes(brokerId)
      if (mayLead) offset = Math.min(offset, logStartOffset)
    }
    return offset
  }

  /** The offset below which all replicas have compacted their logs, or -1. */
  get cleanedOffset(): number {
    let offset = this.#partition.log.compaction.cleanerCheckpoint
    for (const { cleanedOffset } of this.#followers) offset = Math.min(offset, cleanedOffset)
    return offset
  }

  /** Reports whether the high watermark waits for this follower. */
  waitsFor(brokerId: number): boolean {
    const follower = this.find(brokerId)
    return follower !== undefined && this.#counts(follower)
  }

  #counts(follower: FollowerState): boolean {
    const { brokerId } = follower
    if (this.#committed.includes(brokerId)) return true
    if (this.#proposed?.includes(brokerId)) return true
    const { clock, lagTimeMaxMs } = this.#replication
    const { writtenOffset } = this.#partition.log
    return (
      this.#isEligible(follower) &&
      follower.isCaughtUp(writtenOffset, clock.monotonicMs(), lagTimeMaxMs())
    )
  }

  /**
   * Reports whether the follower may join the ISR: the broker epoch that fetched is the registered
   * one, and is neither fenced nor shutting down.
   */
  #isEligible({ brokerId, brokerEpoch }: FollowerState): boolean {
    const isNeeded = !this.#partition.hasEnoughInSync
    return brokerEpoch !== -1 && this.#replication.eligibleEpoch(brokerId, isNeeded) === brokerEpoch
  }

  /** Records a fetch, and proposes a change of the ISR if one is due. */
  fetched(follower: FollowerState, identity: FollowerIdentity, offsets: FollowerOffsets): void {
    const { log } = this.#partition
    const nowMs = this.#replication.clock.monotonicMs()
    // A follower that goes back can lag again.
    if (offsets.durableOffset < follower.durableOffset) this.#partition.changes.changed()
    follower.brokerEpoch = identity.brokerEpoch
    follower.fetched(offsets, log.writtenOffset, nowMs, identity.sentAfterMs)
    // A follower that heals names no log start. The high watermark must not wait for it.
    if (follower.logStartOffset === -1) follower.fellBack()
    this.#reviewMembership(follower, nowMs)
  }

  /**
   * Returns the follower if further fetches at these offsets would only renew its times: it is in
   * the ISR, and has the whole log, which is committed.
   */
  findComplete(identity: FollowerIdentity, offsets: FollowerOffsets): FollowerState | undefined {
    const { highWatermark, log, isComparing } = this.#partition
    const follower = this.find(identity.brokerId)
    const isComplete =
      follower?.brokerEpoch === identity.brokerEpoch &&
      this.#committed.includes(identity.brokerId) &&
      !isComparing &&
      highWatermark === log.logEndOffset &&
      follower.durableOffset === highWatermark &&
      follower.fetchOffset === offsets.fetchOffset &&
      follower.logStartOffset === offsets.logStartOffset
    return isComplete ? follower : undefined
  }

  /** Records that a follower has synced more of what it had at its last fetch. */
  synced({ brokerId, brokerEpoch }: FollowerIdentity, durableOffset: number): void {
    const follower = this.find(brokerId)
    if (follower?.brokerEpoch !== brokerEpoch) return
    if (durableOffset <= follower.durableOffset || durableOffset > follower.fetchOffset) return
    follower.durableOffset = durableOffset
    this.#reviewMembership(follower, this.#replication.clock.monotonicMs())
  }

  #reviewMembership(follower: FollowerState, nowMs: number): void {
    if (this.#proposed !== undefined || this.isReplaced || nowMs < this.#silentUntilMs) return
    const isMember = this.#committed.includes(follower.brokerId)
    const mayLead = isMember || (this.isElrKnown && this.#isElectable(follower))
    if (mayLead && follower.durableOffset < this.#partition.highWatermark) this.#expel(follower)
    else if (!isMember && !this.#partition.isComparing && this.#mayJoin(follower)) {
      this.#propose([...this.#committed, follower.brokerId])
    }
  }

  get #mayPropose(): boolean {
    const nowMs = this.#replication.clock.monotonicMs()
    return this.#proposed === undefined && !this.isReplaced && nowMs >= this.#silentUntilMs
  }

  /** Proposes that a follower with a longer log leads instead, if that is possible at the moment. */
  handOver({ brokerId, brokerEpoch }: FollowerIdentity): void {
    const { eligibleEpoch, events } = this.#replication
    if (!this.#mayPropose || eligibleEpoch(brokerId, true) !== brokerEpoch) return
    events.add('warn', this.#partition, { brokerId }, 'a replica has a longer log, and takes over')
    this.hasYielded = true
    this.#propose([brokerId], { lacking: this.#replication.brokerId })
  }

  /**
   * Asks the controller to record the replicas without which this leader goes on. It answers with a
   * new leader epoch. A controller of a release that records nothing leads to `onIgnored` instead.
   */
  recordUncompared(uncompared: readonly number[], onIgnored: () => void): void {
    if (!this.#mayPropose) return
    this.#replication.events.add(
      'info',
      this.#partition,
      { brokerIds: uncompared },
      'this leader goes on without having compared its logs with all replicas',
    )
    this.#propose([...this.#committed], { uncompared, onAccepted: onIgnored })
  }

  /**
   * Proposes to remove a replica that has lost records it had acknowledged. If it stayed while it
   * catches up, it could be elected.
   */
  #expel(follower: FollowerState): void {
    const { topic, index, highWatermark } = this.#partition
    const { brokerId, durableOffset: logEndOffset } = follower
    const fields = { topic, partition: index, brokerId, logEndOffset, highWatermark }
    this.#replication.logger.error(fields, 'an eligible replica has lost committed records')
    follower.fellBack()
    const others = this.#committed.filter((member) => member !== brokerId)
    this.#propose(others, { lacking: brokerId })
  }

  #mayJoin(follower: FollowerState): boolean {
    const { highWatermark, leaderEpochStartOffset, log } = this.#partition
    return (
      follower.durableOffset >= highWatermark &&
      follower.durableOffset >= leaderEpochStartOffset &&
      follower.logStartOffset >= log.logStartOffset &&
      this.#isEligible(follower)
    )
  }

  /** True if the ISR has the whole log, which is sound and committed. Time does not change that. */
  get isSettled(): boolean {
    const { log, highWatermark, isComparing } = this.#partition
    if (isComparing || this.hasYielded || log.failed !== undefined || log.damage.length > 0)
      return false
    return (
      highWatermark === log.writtenOffset &&
      this.#followers.every(
        ({ brokerId, durableOffset }) =>
          durableOffset === highWatermark || !this.#committed.includes(brokerId),
      )
    )
  }

  /** Proposes to remove followers that have lagged too long from the ISR. */
  expireLagging(): void {
    if (this.#proposed !== undefined || this.#committed.length === 1) return
    const { clock, lagTimeMaxMs } = this.#replication
    const { writtenOffset } = this.#partition.log
    const nowMs = clock.monotonicMs()
    if (nowMs < this.#silentUntilMs) return
    const maxMs = lagTimeMaxMs()
    const staying = this.#committed.filter((brokerId) => {
      const follower = this.find(brokerId)
      return follower === undefined || follower.isCaughtUp(writtenOffset, nowMs, maxMs)
    })
    if (staying.length === this.#committed.length) return
    const brokerIds = this.#committed.filter((brokerId) => !staying.includes(brokerId))
    const fields = { brokerIds, lagTimeMaxMs: maxMs }
    this.#replication.events.add('warn', this.#partition, fields, 'followers have fallen behind')
    this.#propose(staying)
  }

  /** The other replicas that have all committed records, and that the controller would elect. */
  get successors(): number[] {
    const { brokerId, eligibleEpoch } = this.#replication
    return [...this.#committed, ...this.#elr].filter(
      (id) => id !== brokerId && eligibleEpoch(id) !== undefined,
    )
  }

  /**
   * Proposes that one of the successors leads, because the log of this leader has failed or is
   * damaged, or they cannot reach it. Returns false if that is not possible at the moment.
   */
  leave(): boolean {
    const { brokerId } = this.#replication
    if (!this.#mayPropose) return false
    const others = this.#committed.filter((member) => member !== brokerId)
    if (this.successors.length === 0) {
      if (others.length > 0 || this.#partition.log.failed === undefined) return false
      const known = lastKnownSuccessor(this.#replication, this.#partition, this.#image)
      if (known === undefined) return false
      // It has restarted since its last fetch, and cannot fetch from a failed log.
      this.find(known)!.brokerEpoch = -1
      others.push(known)
    }
    this.#propose(others, { lacking: brokerId })
    return true
  }

  #propose(inSync: readonly number[], details: ProposalDetails = {}): void {
    const { topic, index } = this.#partition
    this.#proposed = inSync
    const fields = { topic, partition: index, from: this.#committed, to: inSync }
    this.#replication.logger.debug(fields, 'ISR change proposed')
    this.#submit(inSync, details)
  }

  #submit(inSync: readonly number[], details: ProposalDetails): void {
    const { lacking, uncompared, onAccepted, isReport } = details
    const { brokerId, isrChanges, eligibleEpoch } = this.#replication
    const { topicId, index, leaderEpoch } = this.#partition
    const isWanted = () =>
      this.#proposed === inSync && !this.isReplaced && this.#partition.leaderEpoch === leaderEpoch
    isrChanges.submit({
      alteration: {
        topicId,
        index,
        leaderEpoch,
        partitionEpoch: this.#partitionEpoch,
        newIsr: inSync.map((member) => ({
          brokerId: member,
          brokerEpoch:
            (member === brokerId ? eligibleEpoch(member) : this.find(member)?.brokerEpoch) ?? -1,
        })),
        recoveryState: this.#isRecovering && this.#partition.isComparing ? RECOVERING : RECOVERED,
        lacking,
        uncompared,
        hasCommitted: this.#replication.unreported.has(topicId, index),
      },
      isWanted,
      isReport,
      onResponse: (altered) => {
        if (!isWanted()) return
        this.#handleResponse(altered, isReport === true, () => this.#submit(inSync, details))
        if (altered.errorCode === ErrorCode.NONE) onAccepted?.()
      },
    })
  }

  #handleResponse(altered: PartitionAltered, isReport: boolean, submitAgain: () => void): void {
    const { errorCode, leaderEpoch, partitionEpoch, inSyncReplicas } = altered
    const { topic, index } = this.#partition
    if (errorCode === ErrorCode.NONE) {
      if (leaderEpoch !== this.#partition.leaderEpoch || partitionEpoch < this.#partitionEpoch) {
        return
      }
      // Only a change of the ISR can add to the ELR.
      this.isElrKnown &&= isReport || partitionEpoch === this.#partitionEpoch
      this.#partitionEpoch = partitionEpoch
      this.#isRecovering = false
      this.#commit(inSyncReplicas)
      this.#partition.inSyncChanged()
      return
    }
    const { logger, events, brokerId } = this.#replication
    if (errorCode === ErrorCode.NEW_LEADER_ELECTED) {
      // The change was made, and has completed a reassignment, for instance. The metadata will
      // follow.
      const isRemoved = this.#image.removingReplicas.includes(brokerId)
      if (isRemoved && altered.leaderId !== brokerId)
        this.#partition.handOver(altered.leaderId ?? -1)
      this.hasYielded = altered.leaderId !== brokerId
      this.#partition.changes.changed()
      const fields = { leaderId: altered.leaderId }
      if (this.#partition.isComparing) return
      events.add('info', this.#partition, fields, 'an ISR change has led to a new leader')
      return
    }
    // The topic has been deleted. The metadata will follow.
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_ID) return
    logger.debug({ topic, partition: index, errorCode }, 'the controller rejected an ISR change')
    // It is normal that a proposal crosses a change by the controller, as when a broker stops.
    const level = isDefinite(errorCode) || isToldByMetadata(errorCode) ? 'info' : 'warn'
    const cause = { error: errorName(errorCode) }
    events.add(level, this.#partition, cause, 'the controller rejected an ISR change')
    if (isDefinite(errorCode)) {
      this.#proposed = undefined
      this.hasYielded = false
      this.#silentUntilMs = this.#replication.clock.monotonicMs() + SILENCE_MS
      this.#partition.inSyncChanged()
    } else if (!isToldByMetadata(errorCode)) {
      this.#replication.clock.after(SILENCE_MS, submitAgain)
    }
  }
}

/** Reports whether the error means that the proposal was certainly not applied. */
function isDefinite(errorCode: ErrorCode): boolean {
  return (
    errorCode === ErrorCode.INELIGIBLE_REPLICA || errorCode === ErrorCode.OPERATION_NOT_ATTEMPTED
  )
}

/**
 * Reports whether the error means that the partition has changed, so that new metadata will follow.
 * After any other error the proposal is sent again.
 */
function isToldByMetadata(errorCode: ErrorCode): boolean {
  return (
    errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
    errorCode === ErrorCode.FENCED_LEADER_EPOCH ||
    errorCode === ErrorCode.INVALID_UPDATE_VERSION ||
    errorCode === ErrorCode.INVALID_REQUEST
  )
}

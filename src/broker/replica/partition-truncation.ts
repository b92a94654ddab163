import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../base/assert.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import { DiskError } from '../../env/env.ts'
import { LogCopies } from '../log/deletion/log-copies.ts'
import type { CopyKind } from '../log/deletion/truncated-records.ts'
import type { Log } from '../log/log.ts'
import type { RemoteHistory } from '../log/remote-part.ts'
import { type FollowerPlan, followerPlan, type LeaderAnswer } from './follower/follower-plan.ts'
import type { Replication } from './replication.ts'

interface Follower {
  readonly topic: string
  readonly index: number
  readonly log: Log
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly isFollower: boolean
  readonly isUncompared: boolean
  readonly config: TopicConfig
  readonly changing: Promise<void> | undefined
  readonly highWatermark: number
  untilDone(work: Promise<void>): Promise<void>
  lowerHighWatermark(offset: number): void
  followHighWatermark(offset: number): void
}

const BRANCHES =
  'this replica leads with a part of a compacted log, and may lack keys that others have; see docs/operating/recovery.md'

/** Carries out `followerPlan` on the log of one replica, and takes its high watermark along. */
export class PartitionTruncation {
  /** The offset below which this follower's leader has deleted the records of this log. */
  leaderStartOffset = 0
  /** See `FollowerStanding` for these two. */
  #owedCopy: CopyKind | undefined
  #acknowledgedEnd = 0
  /** True if the next leader has fetched all up to `#acknowledgedEnd`. */
  #isHandedOver = false
  readonly #copies: LogCopies
  readonly #replication: Replication
  readonly #partition: Follower

  constructor(replication: Replication, partition: Follower) {
    this.#replication = replication
    this.#partition = partition
    this.#copies = new LogCopies(replication)
  }

  /** Called if the log is from a history that the cluster may lack, or makes way as leader. */
  owe(kind: CopyKind | undefined): void {
    this.#owedCopy ??= kind
  }

  /** True if records that this replica has acknowledged with acks=1 end after the offset. */
  hasAcknowledgedAfter(offset: number): boolean {
    return this.#acknowledgedEnd > offset
  }

  /** Copies what it has acknowledged and not seen committed, since it will not compare its log. */
  async setAsideUnreplicated(leaderId: number): Promise<void> {
    const { topic, index: partition, log, highWatermark: from, config } = this.#partition
    if (this.#isHandedOver || this.#acknowledgedEnd <= from) return
    if (config['unclean.leader.election.enable']) return
    try {
      await this.#copies.make(log, { from, kind: 'unconfirmed' }, leaderId)
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
      const fields = { topic, partition, offset: from, reason: error.message }
      this.#replication.logger.error(fields, 'records with acks=1 may be lost')
    }
  }

  /** Called when this leader acknowledges batches with acks=1. */
  noteAcknowledged(endOffset: number): void {
    if (endOffset <= this.#acknowledgedEnd) return
    this.#acknowledgedEnd = endOffset
    this.#isHandedOver = false
  }

  noteHandedOver(): void {
    this.#isHandedOver = true
  }

  /** Called for a follower in the ISR. */
  followInSync(): void {
    this.#settleCopies()
  }

  /** Forgives the owed copy, and removes the former logs that this one now contains. */
  #settleCopies(): void {
    this.#owedCopy = undefined
    this.#copies.settle(this.#partition.log)
  }

  /** Called when this replica leads, and compares its log with no other. */
  serveAsLeader(): void {
    const { topic, index: partition, log } = this.#partition
    const { requiredOffset } = log.compaction.bounds.current
    if (log.damage.length === 0 && log.compaction.bounds.lead()) {
      const fields = { topic, partition, logEndOffset: log.logEndOffset, requiredOffset }
      this.#replication.logger.error(fields, BRANCHES)
    }
    this.#settleCopies()
  }

  /** Called when the replica closes. Temporary copies are left to the operator. */
  end(): void {
    this.#copies.settle(this.#partition.log, false)
  }

  /** Stores the log's `CompactionBounds`. The partition is not fetched meanwhile. */
  async storeBounds(): Promise<void> {
    await this.#mayChange()
    await this.#partition.untilDone(this.#partition.log.compaction.bounds.store())
  }

  /**
   * Waits while the log is moving to another directory. Throws if the replica has another role or
   * epoch by then.
   */
  async #mayChange(leaderEpoch = this.#partition.leaderEpoch): Promise<void> {
    while (this.#partition.changing !== undefined) await this.#partition.changing
    if (leaderEpoch !== this.#partition.leaderEpoch || !this.#partition.isFollower) {
      throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    }
  }

  /**
   * Does with the log what the leader's answer asks for. With `history`, a restarted log has its
   * earlier records in the bucket. Rejects with the log's errors, and if the role changes.
   */
  async follow(answer: LeaderAnswer, history?: RemoteHistory): Promise<void> {
    const partition = this.#partition
    if (partition.changing !== undefined || !partition.isFollower) await this.#mayChange()
    const plan = this.#planFor(answer)
    const { action, offset } = plan
    this.#owedCopy = plan.owedCopy
    if (action === 'keep') return
    this.leaderStartOffset = action === 'delete' ? offset : 0
    if (action === 'delete') {
      assert(offset <= partition.highWatermark, 'a follower deletes only committed records')
      return partition.log.advanceLogStart(offset)
    }
    const mayLose = partition.config['unclean.leader.election.enable']
    const isSafe = !plan.isLoss || plan.setAside || mayLose || partition.log.sizeBytes === 0
    assert(Boolean(isSafe), 'committed records are set aside before they are removed')
    this.#report(answer, plan)
    if (plan.setAside !== undefined) {
      const { leaderId, leaderEpoch } = partition
      await partition.untilDone(this.#copies.make(partition.log, plan.setAside, leaderId))
      await this.#mayChange(leaderEpoch)
    }
    if (plan.isLoss) this.#giveUpCommitted(offset)
    else if (offset < partition.highWatermark) partition.lowerHighWatermark(offset)
    this.#acknowledgedEnd = action === 'restart' ? 0 : Math.min(this.#acknowledgedEnd, offset)
    const { log } = partition
    // The bucket's epochs must not inherit the ids of those that were discarded.
    const adoptIds = () => log.epochIds.adopt(history?.part.epochs ?? [], 0)
    await partition.untilDone(
      action === 'restart' ? log.restartAt(offset, history).then(adoptIds) : log.truncateTo(offset),
    )
    // Batches are removed whole, so the log may now end before the offset asked for.
    const { logEndOffset } = partition.log
    if (logEndOffset < partition.highWatermark) this.#giveUpCommitted(logEndOffset)
    if (action === 'truncate') return
    partition.followHighWatermark(offset)
    await log.epochIds.store()
  }

  #planFor(answer: LeaderAnswer): FollowerPlan {
    const { log, config, highWatermark, leaderEpoch, isUncompared } = this.#partition
    const { logStartOffset, localLogStartOffset, logEndOffset } = log
    const own = {
      epochs: log.epochIds.from(0),
      hasBatches: log.sizeBytes > 0,
      isCompacted: config['cleanup.policy'].includes('compact'),
      requiredOffset: log.compaction.bounds.current.requiredOffset,
      ...{ logStartOffset, localLogStartOffset, highWatermark, logEndOffset },
    }
    return followerPlan(own, answer, {
      leaderEpoch,
      isUncompared,
      owedCopy: this.#owedCopy,
      acknowledgedEnd: this.#acknowledgedEnd,
      allowsUncleanElections: config['unclean.leader.election.enable'],
    })
  }

  #report(answer: LeaderAnswer, { offset }: FollowerPlan): void {
    const { logger, events } = this.#replication
    const { topic, index: partition, log, leaderId, leaderEpoch } = this.#partition
    const fields = { topic, partition, offset, logEndOffset: log.logEndOffset }
    if (answer.type === 'out of range') {
      logger.warn(fields, 'log restarted at the start offset of the leader')
    } else if (answer.type === 'diverges') {
      const diverging = { epoch: answer.epoch, endOffset: answer.offset }
      logger.debug({ leaderEpoch, diverging, ...fields }, 'log truncated')
      events.add('info', this.#partition, { leaderId }, 'logs truncated to match their leader')
    }
  }

  /** Lowers the high watermark, which only an unclean election or a damaged log makes necessary. */
  #giveUpCommitted(offset: number): void {
    const { topic, index: partition, highWatermark, leaderId, leaderEpoch } = this.#partition
    const fields = { topic, partition, highWatermark, offset, leaderId, leaderEpoch }
    // Offsets whose records the disk has lost are fetched again.
    const isLost =
      this.#partition.log.hasLostEnd &&
      this.#partition.log.damage.some(({ from, to }) => from <= offset && to >= highWatermark)
    if (!isLost)
      this.#replication.logger.error(fields, 'committed records are truncated to follow the leader')
    this.#partition.lowerHighWatermark(offset)
  }
}

import { ErrorCode, KafkaError } from '#protocol'
import type { TopicConfig } from '../../config/topic-config.ts'
import { DiskError } from '../../env/env.ts'
import { type EpochId, SHARED_END_IN_DOUBT } from '../log/checkpoints/epoch-ids.ts'
import { CopyReason, epochBeforeOffset, hasRecordBefore } from '../log/compaction-bounds.ts'
import type { CopyKind } from '../log/deletion/truncated-records.ts'
import type { Log } from '../log/log.ts'
import type { RemoteHistory } from '../log/remote-part.ts'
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

const LOST =
  'the leader lacks records that may have been acknowledged; they are set aside; see docs/operating/recovery.md'
const UNCONFIRMED =
  'the leader lacks records that are not known to be acknowledged; they are set aside; see docs/operating/recovery.md'
const BRANCHES =
  'this replica leads with a part of a compacted log, and may lack keys that others have; see docs/operating/recovery.md'

const REASONS = new Map<CopyReason, string>([
  [CopyReason.DROPPED, 'it ends before tombstones or markers that the leader has removed'],
  [CopyReason.REQUIRED, 'it lacks records, and the leader lacks those that had replaced them'],
  [CopyReason.BRANCH, 'a leader has gone on with a part of a compacted log'],
])

/** A log that was given up to be copied again, and that the new one should end up containing. */
interface ReplacedLog {
  readonly folder: string
  readonly endOffset: number
  readonly lastEpoch: EpochId
  readonly branchId: number
}

/** Truncates or restarts the log of one replica, and takes its high watermark along. */
export class PartitionTruncation {
  /**
   * The copy that any truncation keeps until the log is in sync again: it is from a history that the
   * cluster has lost, or has made way for another log as leader.
   */
  owedCopy: CopyKind | undefined
  #replaced: ReplacedLog[] = []
  readonly #replication: Replication
  readonly #partition: Follower

  constructor(replication: Replication, partition: Follower) {
    this.#replication = replication
    this.#partition = partition
  }

  /** Called when this replica is in the ISR. It then has all that the cluster has. */
  isInSync(): void {
    this.owedCopy = undefined
    if (this.#replaced.length === 0) return
    const { log } = this.#partition
    this.#settleReplaced(
      ({ endOffset, lastEpoch, branchId }) =>
        branchId !== log.compaction.bounds.current.branchId ||
        !hasRecordBefore(log, endOffset, lastEpoch),
    )
  }

  /** Called when this replica leads, and compares its log with no other. */
  serves(): void {
    const { topic, index: partition, log } = this.#partition
    const { requiredOffset } = log.compaction.bounds.current
    if (log.damage.length === 0 && log.compaction.bounds.lead()) {
      const fields = { topic, partition, logEndOffset: log.logEndOffset, requiredOffset }
      this.#replication.logger.error(fields, BRANCHES)
    }
    this.isInSync()
  }

  /** Called when the replica closes. Temporary copies are left to the operator. */
  end(): void {
    this.#settleReplaced(() => true)
  }

  #settleReplaced(isNeeded: (replaced: ReplacedLog) => boolean): void {
    const { truncated, logger } = this.#replication
    const { topic, index: partition } = this.#partition
    for (const replaced of this.#replaced.splice(0)) {
      const { folder } = replaced
      const stays = isNeeded(replaced)
      if (stays) logger.warn({ topic, partition, folder }, UNCONFIRMED)
      truncated.settle(folder, stays).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        logger.warn({ folder, reason: error.message }, 'a copy of a log could not be removed')
      })
    }
  }

  /**
   * Sets the log aside and restarts it at the leader's start, because compaction keeps it from
   * reaching the leader's state. The copy is removed once the new log has taken its place.
   */
  async copyAgain(offset: number, reason: CopyReason): Promise<void> {
    await this.#mayChange()
    const { topic, index: partition, log, config, leaderId, leaderEpoch } = this.#partition
    const { truncated, logger } = this.#replication
    const lostKind = config['unclean.leader.election.enable'] ? 'unconfirmed' : 'truncated'
    const kind = reason === CopyReason.BRANCH ? lostKind : undefined
    const copying = truncated.setAsideWhole(log, kind).then((folder) => {
      const { logEndOffset } = log
      const fields = { topic, partition, logEndOffset, leaderId, folder }
      logger.warn({ ...fields, reason: REASONS.get(reason) }, 'a compacted log is copied again')
      if (folder === undefined) return
      if (kind !== undefined) return this.#reportCopy(fields, kind)
      const lastEpoch = epochBeforeOffset(log, logEndOffset)
      const { branchId } = log.compaction.bounds.current
      this.#replaced.push({ folder, endOffset: logEndOffset, lastEpoch, branchId })
    })
    await this.#partition.untilDone(copying)
    await this.#mayChange(leaderEpoch)
    this.#partition.lowerHighWatermark(Math.min(offset, this.#partition.highWatermark))
    await this.#restartAt(offset)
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
   * Removes the records from `offset` on, which the leader lacks. Rejects with the log's errors.
   */
  async truncateTo(offset: number): Promise<void> {
    const kind = this.#kindOfCopy(offset)
    if (kind !== undefined) await this.#setAside(offset, kind)
    if (this.#partition.changing !== undefined) await this.#mayChange()
    const { logStartOffset, localLogStartOffset } = this.#partition.log
    // The producer state at an offset in the bucket is unknown here, so the log restarts empty, and
    // the leader says where to go on.
    if (Math.max(offset, logStartOffset) < localLogStartOffset)
      return this.#restartAt(logStartOffset)
    if (offset < this.#partition.highWatermark) this.#giveUpCommitted(offset)
    await this.#change(this.#partition.log.truncateTo(Math.max(offset, logStartOffset)))
  }

  /**
   * Restarts the log at `offset`, where the leader's starts. The two have the same history below
   * `sharedEnd`, which is negative if the leader has deleted what would show that.
   */
  async startOver(offset: number, sharedEnd: number): Promise<void> {
    const { log, isUncompared, config } = this.#partition
    const isSuspect =
      sharedEnd === SHARED_END_IN_DOUBT || isUncompared || this.owedCopy !== undefined
    const isInDoubt = sharedEnd < 0 && isSuspect
    const firstOther = sharedEnd >= 0 ? sharedEnd : isInDoubt ? 0 : offset
    const from = Math.min(offset, Math.max(firstOther, log.logStartOffset))
    let kind = this.#kindOfCopy(isInDoubt ? offset : from)
    if (isInDoubt && !config['unclean.leader.election.enable']) {
      kind ??= this.owedCopy ?? 'unconfirmed'
    }
    if (kind !== undefined) await this.#setAside(from, kind)
    if (this.#partition.changing !== undefined) await this.#mayChange()
    await this.#restartAt(offset)
  }

  /** Discards the log and restarts it, empty, at `offset`. Rejects with the errors of the log. */
  async restartAt(offset: number, history?: RemoteHistory): Promise<void> {
    const kind = this.#kindOfCopy(offset)
    if (kind !== undefined) await this.#setAside(offset, kind)
    if (this.#partition.changing !== undefined) await this.#mayChange()
    await this.#restartAt(offset, history)
  }

  async #restartAt(offset: number, history?: RemoteHistory): Promise<void> {
    const isEmpty = this.#partition.log.logStartOffset === this.#partition.log.logEndOffset
    if (isEmpty) this.#partition.lowerHighWatermark(Math.min(offset, this.#partition.highWatermark))
    else if (offset < this.#partition.highWatermark) this.#giveUpCommitted(offset)
    const { log } = this.#partition
    // The bucket's epochs must not inherit the ids of those that were discarded.
    const adoptIds = () => log.epochIds.adopt(history?.part.epochs ?? [], 0)
    await this.#change(log.restartAt(offset, history).then(adoptIds))
    this.#partition.followHighWatermark(offset)
    await log.epochIds.store()
  }

  /** Returns undefined if no producer with acks=all can rely on records from `offset` on. */
  #kindOfCopy(offset: number): CopyKind | undefined {
    const { config, isUncompared, highWatermark, log } = this.#partition
    const isEmpty = log.sizeBytes === 0 || offset >= log.logEndOffset
    if (isEmpty) return undefined
    if (config['unclean.leader.election.enable']) {
      // These records have replaced others, so the whole log is about to be given up.
      const { requiredOffset } = log.compaction.bounds.current
      return offset < Math.min(highWatermark, requiredOffset) ? 'unconfirmed' : undefined
    }
    if (offset < highWatermark) return 'truncated'
    return this.owedCopy ?? (isUncompared ? 'unconfirmed' : undefined)
  }

  /** Copies the records from `offset` on. Throws if the replica has another role by then. */
  async #setAside(offset: number, kind: CopyKind): Promise<void> {
    await this.#mayChange()
    const { topic, index: partition, log, leaderId, leaderEpoch } = this.#partition
    const copying = this.#replication.truncated.setAside(log, offset, kind).then((folder) => {
      if (folder === undefined) return
      const fields = { topic, partition, offset, logEndOffset: log.logEndOffset, leaderId, folder }
      this.#reportCopy(fields, kind)
    })
    await this.#partition.untilDone(copying)
    await this.#mayChange(leaderEpoch)
  }

  #reportCopy(fields: object, kind: CopyKind): void {
    if (kind === 'truncated') this.#replication.logger.error(fields, LOST)
    else this.#replication.logger.warn(fields, UNCONFIRMED)
  }

  async #change(work: Promise<void>): Promise<void> {
    await this.#partition.untilDone(work)
    // Batches are removed whole, so the log may now end before the offset asked for.
    const { logEndOffset } = this.#partition.log
    if (logEndOffset < this.#partition.highWatermark) this.#giveUpCommitted(logEndOffset)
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

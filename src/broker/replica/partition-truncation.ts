import { ErrorCode, KafkaError } from '#protocol'
import type { TopicConfig } from '../../config/topic-config.ts'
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

/** Truncates or restarts the log of one replica, and takes its high watermark along. */
export class PartitionTruncation {
  /**
   * The copy that any truncation keeps until the log is in sync again: it is from a history that the
   * cluster has lost, or has made way for another log as leader.
   */
  owedCopy: CopyKind | undefined
  readonly #replication: Replication
  readonly #partition: Follower

  constructor(replication: Replication, partition: Follower) {
    this.#replication = replication
    this.#partition = partition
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
    if (isEmpty || config['unclean.leader.election.enable']) return undefined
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
      if (kind === 'truncated') this.#replication.logger.error(fields, LOST)
      else this.#replication.logger.warn(fields, UNCONFIRMED)
    })
    await this.#partition.untilDone(copying)
    await this.#mayChange(leaderEpoch)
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

import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { appendCommitted } from './append-committed.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { checkedEndOf, localExpiryTimeOf } from './local-copies.ts'
import { RemoteLeader } from './remote-leader.ts'
import { isBucketError, type RemoteLog } from './remote-log.ts'
import { isCopying, isDueToSeal, isDueToUpload, lagOf, type UploadLag } from './upload-schedule.ts'

export interface TaskHost {
  readonly writer: BucketWriter
  readonly connectionClock: Clock
  readonly intervalMs: () => number
  /** Called after each run that has failed. */
  readonly onFailure: (task: TieringTask, error: Error) => void
}

interface Run {
  readonly leader: RemoteLeader | undefined
  isWantedAgain: boolean
  ended?: Promise<void>
}

/** The background work for one replica of a tiered topic. */
export class TieringTask {
  readonly remote: RemoteLog
  /** Why the last run failed. */
  failure: Error | undefined
  /** Since when, by `connectionClock`, segments have been due without a break. */
  dueSinceMs: number | undefined
  readonly #host: TaskHost
  readonly #replica: RemoteLog
  #leader: RemoteLeader | undefined
  /** The latest run, with its leader. After a change of role, a run that hangs is not awaited. */
  #running: Run | undefined
  #isTending = false

  /** `replica` differs from `remote` at a stop, if the task acts for a former leader. */
  constructor(host: TaskHost, remote: RemoteLog, replica = remote) {
    this.#host = host
    this.remote = remote
    this.#replica = replica
  }

  /** How much the bucket lacks, or undefined unless this replica is the one that uploads. */
  get lag(): UploadLag | undefined {
    const { partition, bucket } = this.remote
    if (!partition.isLeader || !isCopying(partition.config)) return undefined
    return lagOf(partition.log, this.#uploadedUpTo, bucket.clock.now())
  }

  /** The offsets that may be acknowledged and not in the bucket, if this replica uploads. */
  get lacking(): { readonly from: number; readonly last: number } | undefined {
    const { isLeader, config } = this.remote.partition
    const from = this.#uploadedUpTo
    const last = this.#replica.unacknowledgedFrom - 1
    return isLeader && isCopying(config) && from <= last ? { from, last } : undefined
  }

  /**
   * True if a stop has nothing to upload. The last leader must have written the manifest, since
   * one that was only read may be that of another log.
   */
  get isComplete(): boolean {
    const { config, log } = this.remote.partition
    if (!isCopying(config) || log.localLogStartOffset === log.logEndOffset) return true
    const isKnown = this.isReplaced || this.#leader?.hasClaimed === true
    return isKnown && this.#uploadedUpTo >= log.stableOffset
  }

  /** True if the metadata or the manifest shows a later leader. */
  get isReplaced(): boolean {
    const { partition, stored, isTakenOver } = this.remote
    const isLater = !isTakenOver && (stored?.manifest.leaderEpoch ?? -1) > partition.leaderEpoch
    return partition.isReplaced === true || isLater
  }

  get #uploadedUpTo(): number {
    // Without the lease nothing counts as uploaded: the bucket may have another cluster's records.
    const tieredEnd = this.#host.writer.lease.isOut ? 0 : (this.remote.endOffset ?? 0)
    return Math.max(tieredEnd, this.remote.partition.log.localLogStartOffset)
  }

  /** Like `run`, but also waits for a run that has begun before. */
  async complete(): Promise<void> {
    await this.run()
    await this.#running?.ended
  }

  /** Reads what later leaders have uploaded. Never rejects. */
  async refresh(): Promise<void> {
    this.failure = await this.#attempt(() => this.remote.refresh())
  }

  /** Replaces `complete` if this leader `isReplaced`. Never rejects. */
  async append(): Promise<void> {
    const { writer } = this.#host
    const work = () => appendCommitted(writer, this.remote)
    this.failure = await this.#attempt(() => writer.copies.run(work))
  }

  /**
   * Replaces `run` in a rehearsal: moves the log start past the records that the real cluster has
   * deleted from the bucket, as a new leader would. Never rejects.
   */
  async followStart(): Promise<void> {
    const { remote } = this
    const { log, closed } = remote.partition
    if (closed || log.tiering.remotePart === undefined || this.#isTending) return
    this.#isTending = true
    this.failure = await this.#attempt(async () => {
      await this.#host.writer.chores.run(() => remote.load())
      if (remote.stored === undefined) return
      const { entries, logStartOffset } = remote.stored.manifest
      if (entries.length === 0) log.tiering.trustStart()
      await log.advanceLogStart(Math.min(logStartOffset, log.localLogStartOffset))
    })
    this.#isTending = false
    if (this.failure !== undefined) this.#host.onFailure(this, this.failure)
  }

  /** Does the work that is due, and never rejects. Resolves at once if a run is in progress. */
  async run(): Promise<void> {
    if (this.remote.partition.closed) return
    await this.#tendLog()
    const { writer, intervalMs } = this.#host
    if (!this.#leader?.isCurrent) {
      const leads = this.remote.partition.isLeader && !this.remote.partition.isComparing
      this.#leader = leads ? new RemoteLeader(writer, this.remote, intervalMs) : undefined
    }
    this.#noteDue()
    const leader = this.#leader
    if (this.#running !== undefined && this.#running.leader === leader) {
      this.#running.isWantedAgain = true
      return
    }
    const running: Run = { leader, isWantedAgain: true }
    this.#running = running
    running.ended = this.#rounds(running)
    await running.ended
  }

  async #rounds(running: Run): Promise<void> {
    const { leader } = running
    let failure: Error | undefined
    while (running.isWantedAgain && this.#running === running && failure === undefined) {
      running.isWantedAgain = false
      failure = await this.#attempt(async () => {
        if (await leader?.round()) running.isWantedAgain = true
      })
      // Local segments that the bucket has are deleted even if the last upload has failed.
      const ofDeletion = await this.#attempt(() => this.#deleteLocally())
      failure ??= ofDeletion
      if (this.#running === running) this.failure = failure
    }
    if (this.#running !== running) return
    this.#running = undefined
    this.#noteDue()
    if (failure !== undefined) this.#host.onFailure(this, failure)
  }

  /** Seals and trims the local log. That needs no bucket, so it goes on while the bucket hangs. */
  async #tendLog(): Promise<void> {
    const { log, config } = this.remote.partition
    if (this.#isTending || !log.isOpen) return
    this.#isTending = true
    const failure = await this.#attempt(async () => {
      if (!config['remote.storage.enable'] && config['remote.log.delete.on.disable']) {
        await log.advanceLogStart(log.localLogStartOffset)
      }
      const nowMs = this.remote.bucket.clock.now()
      if (isCopying(config) && isDueToSeal(log, nowMs, this.#host.intervalMs()))
        await log.tiering.seal()
    })
    this.#isTending = false
    if (failure !== undefined) this.#host.onFailure(this, failure)
  }

  #noteDue(): void {
    const { partition, bucket } = this.remote
    const isDue =
      partition.isLeader &&
      isCopying(partition.config) &&
      isDueToUpload(partition.log, this.#uploadedUpTo, bucket.clock.now())
    this.dueSinceMs = isDue
      ? (this.dueSinceMs ?? this.#host.connectionClock.monotonicMs())
      : undefined
  }

  /** Deletes local segments that the bucket has, according to a manifest that was just read. */
  async #deleteLocally(): Promise<void> {
    const { remote } = this
    const { partition } = remote
    const { writer } = this.#host
    const isWanted = () =>
      partition.config['remote.storage.enable'] &&
      partition.log.isOpen &&
      !writer.isStopping &&
      (!partition.isLeader || this.#leader?.hasClaimed === true)
    const isDue = async () =>
      partition.log.damage.length > 0 ||
      partition.log.tiering.exceedsLocalRetention(localExpiryTimeOf(remote))
    if (!isWanted() || !(await isDue())) return
    // A leader need not ask the bucket if it has uploaded nothing that is still on the disk.
    if (partition.isLeader && this.#uploadedUpTo <= partition.log.localLogStartOffset) return
    const checkedEnd = await writer.chores.run(async () => {
      await writer.requireWritable()
      return checkedEndOf(remote)
    })
    if (!isWanted() || remote.isTakenOver) return
    const tieredEnd = remote.endOffset ?? 0
    await partition.log.tiering.leaveDamageToBucket(tieredEnd, checkedEnd)
    await partition.log.tiering.applyLocalRetention(
      localExpiryTimeOf(remote),
      Math.min(checkedEnd, tieredEnd),
    )
  }

  /** Resolves to the error of `work`, unless that only means that the role has changed. */
  async #attempt(work: () => Promise<void>): Promise<Error | undefined> {
    const { partition } = this.remote
    const { leaderEpoch } = partition
    try {
      await work()
      return undefined
    } catch (error) {
      if (!(error instanceof KafkaError || isBucketError(error))) throw error
      const isOver = partition.closed || partition.leaderEpoch !== leaderEpoch
      const isRefusal =
        error instanceof KafkaError && error.code === ErrorCode.NOT_LEADER_OR_FOLLOWER
      return isOver || isRefusal ? undefined : error
    }
  }
}

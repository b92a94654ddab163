import { deletedEndIn } from '../../log/checkpoints/epoch-ids.ts'
import type { Log } from '../../log/log.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import type { Replication } from '../replication.ts'
import { type ComparisonStep, nextStep, type Report } from './comparison-step.ts'
import { type FetchedLog, type OwnLog, relationOf } from './log-relation.ts'

interface ComparedPartition {
  readonly log: Log
  readonly highWatermark: number
  readonly leaderEpoch: number
  readonly leaderEpochStartOffset: number
}

/**
 * Collects what the followers of a leader that may lack acknowledged records say of their logs, for
 * one leader epoch. `relationOf` and `nextStep` have the rules.
 */
export class LogComparison {
  /** While clients must wait, a promise that resolves when that ends. */
  pending: Promise<void> | undefined
  image: PartitionImage
  #end: (() => void) | undefined
  /** True if the log was known to be complete when the epoch began. */
  readonly wasComplete: boolean
  #hasServed = false
  readonly #reports = new Map<number, Report>()
  readonly #replication: Replication
  readonly #partition: ComparedPartition
  readonly #electedMs: number

  constructor(
    replication: Replication,
    partition: ComparedPartition,
    image: PartitionImage,
    isComplete: boolean,
  ) {
    this.#replication = replication
    this.#partition = partition
    this.image = image
    this.wasComplete = isComplete
    this.#electedMs = replication.clock.monotonicMs()
    if (!isComplete) this.#begin()
  }

  #begin(): void {
    this.pending ??= new Promise((resolve) => {
      this.#end = resolve
    })
  }

  /** Called when the leader serves, or leads no more. A longer log may still turn up afterwards. */
  end(): void {
    this.#hasServed = true
    this.pending = undefined
    this.#end?.()
  }

  /** Records a fetch. Returns true if the follower must leave its log as it is for now. */
  report(brokerId: number, fetched: FetchedLog): boolean {
    const { log, leaderEpochStartOffset } = this.#partition
    // Another leader would lose what this one has accepted.
    if (log.logEndOffset > leaderEpochStartOffset) return false
    const follower = this.#follower(brokerId)
    if (this.wasComplete && !follower.isRecorded) return false
    const relation = relationOf(this.#ownLog, fetched, follower)
    const before = follower.report
    const isNews = before?.relation !== relation
    const sinceMs = isNews ? this.#replication.clock.monotonicMs() : before.sinceMs
    const { fetchOffset, lastFetchedEpoch, logStartOffset } = fetched
    // Only the first fetches name a deletion.
    const deletedEnd = deletedEndIn(log.epochIds.ended(log.logEndOffset), fetched.deletion)
    this.#reports.set(brokerId, {
      relation,
      deletedEnd: Math.max(deletedEnd, before?.deletedEnd ?? 0),
      sinceMs,
      fetchOffset,
      lastFetchedEpoch,
      logStartOffset,
    })
    // A log that restarts here loses records that a leader with another history may still have.
    const wouldRestart = fetchOffset <= log.logStartOffset && logStartOffset < log.logStartOffset
    const mayFollow = relation === 'prefix' && !wouldRestart
    if (relation !== 'longer') return !mayFollow && this.pending !== undefined
    if (isNews || follower.isInService) this.#begin()
    return true
  }

  /** Returns the next step. Must be called only while the comparison is pending. */
  next(): ComparisonStep {
    const { brokerId, clock, comparisonTimeoutMs, othersDueMs } = this.#replication
    const leader = {
      isComplete: this.wasComplete || this.#hasServed,
      logStartOffset: this.#partition.log.logStartOffset,
      electedMs: this.#electedMs,
      timeoutMs: comparisonTimeoutMs(),
      othersDueMs: othersDueMs(),
    }
    const others = this.image.replicas.filter((id) => id !== brokerId)
    const followers = others.map((id) => this.#follower(id))
    return nextStep(leader, followers, clock.monotonicMs())
  }

  /** Forgets the report of a follower that has restarted since. */
  forget(brokerId: number): void {
    this.#reports.delete(brokerId)
  }

  #follower(brokerId: number) {
    const { elr, uncomparedReplicas, recovering } = this.image
    return {
      brokerId,
      isInService: this.#replication.eligibleEpoch(brokerId, true) !== undefined,
      isEligible: elr.includes(brokerId),
      isRecorded: uncomparedReplicas.includes(brokerId),
      isUnclean: recovering,
      report: this.#reports.get(brokerId),
    }
  }

  get #ownLog(): OwnLog {
    const { log, highWatermark, leaderEpoch } = this.#partition
    const { logStartOffset, logEndOffset, damage } = log
    const last = log.hasLostEnd ? damage.at(-1) : undefined
    const intactEnd = last !== undefined && last.to >= logEndOffset ? last.from : logEndOffset
    const epochs = log.epochIds.from(0)
    const isCompacted = log.config['cleanup.policy'].includes('compact')
    const offsets = { logStartOffset, highWatermark, intactEnd, logEndOffset }
    return { leaderEpoch, epochs, damage, isCompacted, ...offsets }
  }
}

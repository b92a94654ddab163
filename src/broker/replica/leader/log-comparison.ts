import type { EpochStart } from '../../log/checkpoints/leader-epochs.ts'
import type { Log } from '../../log/log.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import type { Replication } from '../replication.ts'

/**
 * What a replica knows of its own log.
 *
 * - `complete`: this process has had it in the ISR, so it has all acknowledged records.
 * - `stopped`: it comes from a clean stop, and is complete if the disk has kept it.
 * - `unknown`: it comes from a crash or an old copy, or the others have gone on without it.
 */
export type Completeness = 'complete' | 'stopped' | 'unknown'

/** Limit on `recentEpochs`. The checkpoint of a high watermark is only seconds old. */
export const MAX_RECENT_EPOCHS = 16

/** A follower's log, as its fetch describes it. */
export interface FetchedLog {
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** Its epochs from the last committed record on. Releases before 0.4.0 send none. */
  readonly recentEpochs: readonly EpochStart[]
}

interface ComparedPartition {
  readonly log: Log
  readonly highWatermark: number
  readonly leaderEpoch: number
  readonly leaderEpochStartOffset: number
}

/**
 * How a follower's log relates to the leader's: it is a `prefix` of it, it ends with records that a
 * later leader has `replaced`, or it is `longer` and may take its place. Otherwise it is `unclear`.
 */
type Relation = 'prefix' | 'replaced' | 'longer' | 'unclear'

interface Report extends Pick<FetchedLog, 'fetchOffset' | 'lastFetchedEpoch' | 'logStartOffset'> {
  readonly brokerId: number
  readonly relation: Relation
  /** When the follower first reported this relation. */
  readonly sinceMs: number
}

/** What the leader must do next. */
export type ComparisonStep =
  | { readonly type: 'wait' }
  | { readonly type: 'hand over'; readonly brokerId: number }
  | { readonly type: 'record'; readonly uncompared: readonly number[] }
  | { readonly type: 'trim'; readonly logStartOffset: number }
  | { readonly type: 'serve' }

/**
 * Compares the log of a leader that may lack acknowledged records with those of its followers, for
 * one leader epoch. `docs/internals/replication.md` gives the reasons for its rules.
 */
export class LogComparison {
  /** While clients must wait, a promise that resolves when that ends. */
  pending: Promise<void> | undefined
  image: PartitionImage
  #end: (() => void) | undefined
  /** True until the leader has served for the first time. */
  #isFirst: boolean
  readonly #reports = new Map<number, Report>()
  readonly #replication: Replication
  readonly #partition: ComparedPartition
  readonly #completeness: Completeness
  readonly #electedMs: number

  constructor(
    replication: Replication,
    partition: ComparedPartition,
    image: PartitionImage,
    completeness: Completeness,
  ) {
    this.#replication = replication
    this.#partition = partition
    this.image = image
    this.#completeness = completeness
    this.#electedMs = replication.clock.monotonicMs()
    this.#isFirst = completeness !== 'complete'
    if (this.#isFirst) this.#begin()
  }

  #begin(): void {
    this.pending ??= new Promise((resolve) => {
      this.#end = resolve
    })
  }

  /** Called when the leader serves, or leads no more. A longer log may still turn up afterwards. */
  end(): void {
    this.#isFirst = false
    this.pending = undefined
    this.#end?.()
  }

  /** Records a fetch. Returns true if the follower must leave its log as it is for now. */
  report(brokerId: number, fetched: FetchedLog): boolean {
    const { log, leaderEpochStartOffset } = this.#partition
    // Another leader would lose what this one has accepted.
    if (log.logEndOffset > leaderEpochStartOffset) return false
    if (this.image.inSyncReplicas.includes(brokerId)) return false
    if (this.#completeness === 'complete' && !this.#isRecorded(brokerId)) return false
    const { fetchOffset, lastFetchedEpoch, logStartOffset } = fetched
    const relation = this.#relationOf(brokerId, fetched)
    const before = this.#reports.get(brokerId)
    const isNews = before?.relation !== relation
    const sinceMs = isNews ? this.#replication.clock.monotonicMs() : before.sinceMs
    const offsets = { fetchOffset, lastFetchedEpoch, logStartOffset }
    this.#reports.set(brokerId, { brokerId, relation, sinceMs, ...offsets })
    if (relation !== 'longer') return relation !== 'prefix' && this.pending !== undefined
    if (isNews || this.#isInService(brokerId)) this.#begin()
    return true
  }

  #relationOf(brokerId: number, fetched: FetchedLog): Relation {
    const { log, leaderEpoch } = this.#partition
    const { fetchOffset, lastFetchedEpoch: epoch } = fetched
    // The follower's log is damaged, or is of an epoch that the metadata has lost.
    if (fetchOffset < 0 || fetched.logStartOffset < 0 || epoch >= leaderEpoch) return 'unclear'
    const ownEnd = this.#intactEnd
    if (epoch < 0) {
      // All its records are deleted. Only its offsets are left, and must not be used again.
      if (fetchOffset <= ownEnd) return 'prefix'
      return this.#isRecorded(brokerId) ? 'unclear' : 'longer'
    }
    const ownEpoch = log.epochAt(ownEnd - 1)
    const lead = (ownEpoch === -1 ? 0 : epoch - ownEpoch) || fetchOffset - ownEnd
    const replacesDamage = lead === 0 && ownEnd < log.logEndOffset
    if (lead > 0 || replacesDamage)
      return this.#mayReplace(brokerId, fetched) ? 'longer' : 'unclear'
    const isPrefix = fetchOffset <= log.logStartOffset || log.epochAt(fetchOffset - 1) === epoch
    if (isPrefix && fetchOffset <= ownEnd) return 'prefix'
    // The epochs of lost records may be lost with them.
    const endsInDamage = log.damage.some(({ from, to }) => from < fetchOffset && fetchOffset <= to)
    return endsInDamage ? 'unclear' : 'replaced'
  }

  /** The end of the log, without the offsets whose records the start has found missing. */
  get #intactEnd(): number {
    const { hasLostEnd, damage, logEndOffset } = this.#partition.log
    const last = hasLostEnd ? damage.at(-1) : undefined
    return last !== undefined && last.to >= logEndOffset ? last.from : logEndOffset
  }

  /**
   * Reports whether a log that ends later has all committed records of this one. A later epoch does
   * not prove that, since a leader commits the records of earlier epochs without writing any.
   */
  #mayReplace(brokerId: number, fetched: FetchedLog): boolean {
    const { log, highWatermark } = this.#partition
    const ownEnd = this.#intactEnd
    if (ownEnd < highWatermark && fetched.fetchOffset < highWatermark) return false
    const ownEpoch = log.epochAt(ownEnd - 1)
    if (this.image.recovering || fetched.lastFetchedEpoch === ownEpoch) return true
    const epochBefore = (offset: number) =>
      fetched.recentEpochs.findLast(({ startOffset }) => startOffset < offset)?.epoch ?? Number.NaN
    const committed = fetched.highWatermark
    const hasUpTo = (offset: number) =>
      offset <= committed || epochBefore(offset) === log.epochAt(offset - 1)
    if (hasUpTo(ownEnd) || (ownEpoch !== -1 && epochBefore(committed) > ownEpoch)) return true
    const hasCommitted = highWatermark <= log.logStartOffset || hasUpTo(highWatermark)
    return hasCommitted && this.image.elr.includes(brokerId)
  }

  /** Returns the next step. Must be called only while the comparison is pending. */
  next(): ComparisonStep {
    const { clock, comparisonTimeoutMs } = this.#replication
    const nowMs = clock.monotonicMs()
    const missing = this.#followers.filter((id) => !this.#reports.has(id))
    if (this.#isFirst && missing.some((id) => nowMs < this.#awaitedUntilMs(id))) {
      return { type: 'wait' }
    }
    const reports = [...this.#reports.values()].filter(({ brokerId }) =>
      this.image.replicas.includes(brokerId),
    )
    const [longest] = reports
      .filter(({ relation }) => relation === 'longer')
      .filter((it) => this.#isInService(it.brokerId) || nowMs < it.sinceMs + comparisonTimeoutMs())
      .sort((a, b) => b.lastFetchedEpoch - a.lastFetchedEpoch || b.fetchOffset - a.fetchOffset)
    if (longest !== undefined) return { type: 'hand over', brokerId: longest.brokerId }
    const isDoubtful = this.#isFirst && this.#completeness === 'unknown' && !this.#isConfirmed
    const uncompared = this.#followers.filter(
      (id) => this.#reports.get(id)?.relation === 'longer' || (isDoubtful && !this.#hasNoMore(id)),
    )
    if (uncompared.length > 0) return { type: 'record', uncompared }
    // Records that were deleted on another replica must not come back.
    const starts = reports
      .filter(({ brokerId, relation }) => relation === 'prefix' && !this.#isRecorded(brokerId))
      .map((each) => each.logStartOffset)
    const logStartOffset = Math.max(...starts)
    const isDeleted = logStartOffset > this.#partition.log.logStartOffset
    return isDeleted ? { type: 'trim', logStartOffset } : { type: 'serve' }
  }

  /** Forgets the report of a follower that has restarted since. */
  forget(brokerId: number): void {
    this.#reports.delete(brokerId)
  }

  /** The followers, without those that the partition has gone on without already. */
  get #followers(): number[] {
    const { brokerId } = this.#replication
    return this.image.replicas.filter((id) => id !== brokerId && !this.#isRecorded(id))
  }

  #isRecorded(brokerId: number): boolean {
    return this.image.uncomparedReplicas.includes(brokerId)
  }

  #isInService(brokerId: number): boolean {
    return this.#replication.eligibleEpoch(brokerId, true) !== undefined
  }

  #hasNoMore(brokerId: number): boolean {
    const relation = this.#reports.get(brokerId)?.relation
    return relation === 'prefix' || relation === 'replaced'
  }

  /** True if a second replica that should be complete has no more, so that both are or neither. */
  get #isConfirmed(): boolean {
    return this.image.elr.some((id) => this.#hasNoMore(id))
  }

  #awaitedUntilMs(brokerId: number): number {
    const { comparisonTimeoutMs, othersDueMs } = this.#replication
    if (this.#isInService(brokerId)) return this.#electedMs + comparisonTimeoutMs()
    return this.#isConfirmed ? Number.NEGATIVE_INFINITY : othersDueMs()
  }
}

import type { FetchedLog, Relation } from './log-relation.ts'

// `docs/internals/replication.md` gives the reasons for these rules.

export interface Report
  extends Pick<FetchedLog, 'fetchOffset' | 'lastFetchedEpoch' | 'logStartOffset'> {
  readonly relation: Relation
  /** The offset below which the follower has shown that a leader deleted this log's records. */
  readonly deletedEnd: number
  /** When the follower first reported this relation. */
  readonly sinceMs: number
}

export interface ComparedFollower {
  readonly brokerId: number
  readonly isInService: boolean
  /** True if the partition has gone on without this follower already. */
  readonly isRecorded: boolean
  /** Undefined until it has fetched. */
  readonly report: Report | undefined
}

export interface ComparingLeader {
  /** True if this process has had the log in the ISR, or has compared it before. */
  readonly isComplete: boolean
  readonly logStartOffset: number
  readonly electedMs: number
  /** How long a follower in service may take to fetch, and one with a longer log to register. */
  readonly timeoutMs: number
  /** Until when followers that are down are waited for. */
  readonly othersDueMs: number
}

/** What the leader must do next. */
export type ComparisonStep =
  | { readonly type: 'wait' }
  | { readonly type: 'hand over'; readonly brokerId: number }
  | { readonly type: 'record'; readonly uncompared: readonly number[] }
  | { readonly type: 'repeat deletion'; readonly offset: number }
  /** `startLater` are the followers that lack records which the leader keeps. */
  | { readonly type: 'serve'; readonly startLater: readonly number[] }

export function nextStep(
  leader: ComparingLeader,
  followers: readonly ComparedFollower[],
  nowMs: number,
): ComparisonStep {
  const compared = leader.isComplete ? [] : followers.filter(({ isRecorded }) => !isRecorded)
  const isAwaited = ({ isInService }: ComparedFollower) =>
    nowMs < (isInService ? leader.electedMs + leader.timeoutMs : leader.othersDueMs)
  if (compared.some((each) => each.report === undefined && isAwaited(each))) return { type: 'wait' }

  const [longest] = followers
    .flatMap(({ report, ...rest }) => (report?.relation === 'longer' ? { ...report, ...rest } : []))
    .filter(({ isInService, sinceMs }) => isInService || nowMs < sinceMs + leader.timeoutMs)
    .sort((a, b) => b.lastFetchedEpoch - a.lastFetchedEpoch || b.fetchOffset - a.fetchOffset)
  if (longest !== undefined) return { type: 'hand over', brokerId: longest.brokerId }

  const uncompared = compared.filter((each) => !hasNoMore(each)).map(({ brokerId }) => brokerId)
  if (uncompared.length > 0) return { type: 'record', uncompared }

  const offset = Math.max(...compared.map(({ report }) => report?.deletedEnd ?? 0))
  if (offset > leader.logStartOffset) return { type: 'repeat deletion', offset }

  const later = compared.filter(
    ({ report }) => (report?.logStartOffset ?? 0) > leader.logStartOffset,
  )
  return { type: 'serve', startLater: later.map(({ brokerId }) => brokerId) }
}

function hasNoMore({ report }: ComparedFollower): boolean {
  return report?.relation === 'prefix' || report?.relation === 'replaced'
}

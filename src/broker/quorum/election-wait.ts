import type { Tally } from './tally.ts'
import type { VoterSet } from './voter-set.ts'

/** The least time that a voter which has declined gets to win the election itself. */
const RIVAL_WAIT_MS = 5_000

/**
 * Delays an election that rests on a node which has just restarted. Its disk may have lost records
 * that it had acknowledged, so a bare majority may lack committed ones. One more voter settles that.
 */
export class ElectionWait {
  /** How long elections wait that rest on this node; 0 once it has caught up with a leader. */
  ownMs: number
  /** Since when each round of pre-votes has had a majority. */
  #sinceMs: number | undefined
  /** When a voter first declined in those rounds. */
  #declinedMs: number | undefined

  constructor(ownMs: number) {
    this.ownMs = ownMs
  }

  /** Reports whether a candidate with a majority of pre-votes may go on. */
  isOver(tally: Tally, voters: VoterSet, nowMs: number): boolean {
    if (tally.isCertain(voters)) return true
    this.#sinceMs ??= nowMs
    if (tally.isDeclined) this.#declinedMs ??= nowMs
    const rivalEndMs = (this.#declinedMs ?? Number.NEGATIVE_INFINITY) + RIVAL_WAIT_MS
    return nowMs >= Math.max(this.#sinceMs + tally.longestWaitMs, rivalEndMs)
  }

  /** Called when a round has ended without a majority, or there is a leader. */
  reset(): void {
    this.#sinceMs = undefined
    this.#declinedMs = undefined
  }
}

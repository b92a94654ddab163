import { ErrorCode } from '#protocol'
import type { VoteResponse } from './raft-messages.ts'
import type { VoterSet } from './voter-set.ts'

/** Counts the votes of an election, or its pre-votes (`isPreVote`). */
export class Tally {
  readonly isPreVote: boolean
  /** True if a voter that can vote has said no. */
  isDeclined = false
  /** The voters that have said yes, each with its `waitMs`. */
  readonly #granted: Map<number, number>
  readonly #rejected = new Set<number>()
  /** The voters at whose address a node with another disk answers. */
  readonly #replaced = new Set<number>()

  constructor(candidateId: number, isPreVote: boolean, waitMs = 0) {
    this.isPreVote = isPreVote
    this.#granted = new Map([[candidateId, waitMs]])
  }

  get granting(): readonly number[] {
    return [...this.#granted.keys()]
  }

  get longestWaitMs(): number {
    return Math.max(...this.#granted.values())
  }

  count(voterId: number, { error, granted, waitMs = 0 }: VoteResponse): void {
    if (error === ErrorCode.NONE && granted) this.#granted.set(voterId, waitMs)
    else this.#rejected.add(voterId)
    if (error === ErrorCode.INVALID_VOTER_KEY) this.#replaced.add(voterId)
    this.isDeclined ||= error === ErrorCode.NONE && !granted
  }

  /** Reports whether a majority holds even if one disk has lost records, or nobody is left to ask. */
  isCertain({ voters, majority }: VoterSet): boolean {
    const waitsMs = voters.flatMap(({ id }) => this.#granted.get(id) ?? [])
    return (
      waitsMs.length > majority ||
      waitsMs.filter((waitMs) => waitMs === 0).length >= majority ||
      voters.every(({ id }) => this.#granted.has(id) || this.#replaced.has(id))
    )
  }

  isWon({ voters, majority }: VoterSet): boolean {
    return voters.filter(({ id }) => this.#granted.has(id)).length >= majority
  }

  isUnanimous({ voters }: VoterSet): boolean {
    return voters.every(({ id }) => this.#granted.has(id))
  }

  /** Reports whether the election is lost, whatever the remaining voters answer. */
  isLost({ voters, majority }: VoterSet): boolean {
    const rejected = voters.filter(({ id }) => this.#rejected.has(id)).length
    return rejected > voters.length - majority
  }
}

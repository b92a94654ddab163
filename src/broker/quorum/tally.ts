import type { VoterSet } from './voter-set.ts'

/** Counts the votes of an election, or its pre-votes (`isPreVote`). */
export class Tally {
  readonly isPreVote: boolean
  readonly #granted: Set<number>
  readonly #rejected = new Set<number>()

  constructor(candidateId: number, isPreVote: boolean) {
    this.isPreVote = isPreVote
    this.#granted = new Set([candidateId])
  }

  get granting(): readonly number[] {
    return [...this.#granted]
  }

  count(voterId: number, isGranted: boolean): void {
    const votes = isGranted ? this.#granted : this.#rejected
    votes.add(voterId)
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

import type { Disturber } from './disturber.ts'

/** Where a group is in a partition. */
interface Position {
  /** The committed offset, or undefined if there is none. */
  committed?: number
  /** The offset from which a member began to read, without a committed one. */
  start?: number
}

/** For how long after an event a group may still be looking for its offsets. */
const RESUMING_MS = 30_000

/**
 * What chaos knows of a group. A consumer with `auto.offset.reset=latest` skips records if it loses
 * a partition before its first commit there. In production that time is short, and in a test it is
 * all the time, so after an event the group resumes where it began.
 */
export class GroupState {
  readonly rebalances
  readonly losses
  readonly moves
  /** The time of the last rebalance that chaos has caused. */
  rebalancedMs = -Infinity
  /** True if a member has got records since the last commit or heartbeat. */
  hasNews = false
  /** The time until which the members get no more records, unless a rebalance comes first. */
  stallsUntilMs: number | undefined
  /** The offsets of the last commit whose response was lost, as text. */
  lostCommit: string | undefined
  /** Members whose connection chaos has closed, and who must not leave for that. */
  readonly disconnected = new Set<string>()
  readonly #positions = new Map<string, Position>()
  readonly #disturber: Disturber
  #resumesUntilMs = -Infinity

  constructor(disturber: Disturber) {
    this.#disturber = disturber
    this.rebalances = disturber.schedule('rebalance')
    this.losses = disturber.schedule('lost-commit-response')
    this.moves = disturber.schedule('coordinator-move')
  }

  /** True if it is known where the group would resume in each of its partitions. */
  get canResume(): boolean {
    return [...this.#positions.values()].every(
      ({ committed, start }) => (committed ?? start) !== undefined,
    )
  }

  get isResuming(): boolean {
    return this.#disturber.clock.monotonicMs() < this.#resumesUntilMs
  }

  resume(): void {
    this.#resumesUntilMs = this.#disturber.clock.monotonicMs() + RESUMING_MS
  }

  reads(partition: string): boolean {
    return this.#positions.has(partition)
  }

  /** Notes the offset that a member is told, -1 for none. Returns the one to tell it instead. */
  offsetFor(partition: string, committed: number): number {
    const start = this.isResuming ? this.#positions.get(partition)?.start : undefined
    if (committed < 0 && start !== undefined) return start
    this.#positions.set(partition, committed < 0 ? {} : { committed })
    return committed
  }

  noteFetch(partition: string, offset: number): void {
    const position = this.#positions.get(partition)
    if (position !== undefined) position.start = Math.min(position.start ?? offset, offset)
  }

  /** Reports whether a commit of this offset would be a step forward. */
  isProgress(partition: string, offset: number): boolean {
    const position = this.#positions.get(partition)
    return offset > (position?.committed ?? position?.start ?? 0)
  }

  committedIn(partition: string): number {
    return this.#positions.get(partition)?.committed ?? -1
  }

  noteCommit(partition: string, offset: number): void {
    const position = this.#positions.get(partition)
    if (position !== undefined) position.committed = offset
  }
}

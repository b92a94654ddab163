import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import type { Partition } from '../partition.ts'

/** Requests for other partitions wait too, so a comparison that takes longer refuses its own. */
const MAX_WAIT_MS = 1_500
const LOOK_MS = 10

/**
 * Holds requests for the moment in which new leaders compare their logs. The metadata names these
 * leaders already, and some calls of clients fail at NOT_LEADER_OR_FOLLOWER, such as kafkajs's
 * `fetchTopicOffsets`.
 */
export class ComparisonWaits {
  readonly #clock: Clock
  readonly #partitions = new Set<Partition>()
  #untilMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Called when a partition has begun to lead in an epoch. */
  add(partition: Partition): void {
    const { whenCompared } = partition.leaderState
    if (whenCompared === undefined) return
    this.#partitions.add(partition)
    this.#untilMs = this.#clock.monotonicMs() + MAX_WAIT_MS
    void whenCompared.then(() => partition.isComparing || this.#partitions.delete(partition))
  }

  /** While requests should wait, returns a promise after which to ask again. */
  whenOver(): Promise<void> | undefined {
    if (this.#partitions.size === 0 || this.#clock.monotonicMs() >= this.#untilMs) return undefined
    return pause(this.#clock, LOOK_MS)
  }
}

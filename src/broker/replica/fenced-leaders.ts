import type { Clock } from '../../env/env.ts'
import type { BrokerImage } from '../metadata/image.ts'
import type { Partition } from './partition.ts'

export interface FencedLeadersOptions {
  readonly clock: Clock
  readonly registered: (brokerId: number) => BrokerImage | undefined
  /** When the leader last answered a fetch. Undefined if it has refused one, or has gone. */
  readonly servedAtMs: (partition: Partition) => number | undefined
  readonly longestFetchPauseMs: () => number
}

/**
 * A leader without a controller goes on serving clients for a while after each fetch of its
 * followers. If it was fenced unawares, its successor commits nothing in that time, or the old
 * leader would tell offsets that have been replaced.
 */
export class FencedLeaders {
  readonly #options: FencedLeadersOptions
  readonly #serveUntilMs = new WeakMap<object, number>()

  constructor(options: FencedLeadersOptions) {
    this.#options = options
  }

  /** Must be called before a partition stops fetching from its leader. */
  leave(partition: Partition): void {
    const { registered, servedAtMs, longestFetchPauseMs } = this.#options
    const leader = registered(partition.leaderId)
    const atMs = leader?.fenced && !leader.inControlledShutdown ? servedAtMs(partition) : undefined
    if (atMs !== undefined) this.#serveUntilMs.set(partition, atMs + longestFetchPauseMs())
  }

  /** Returns how long a former leader of the partition may still serve clients, or 0. */
  msLeft(partition: object): number {
    const untilMs = this.#serveUntilMs.get(partition)
    return untilMs === undefined ? 0 : Math.max(0, untilMs - this.#options.clock.monotonicMs())
  }
}

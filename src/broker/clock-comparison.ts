import type { Clock, Logger } from '../env/env.ts'

/** Wall clocks that differ by more than this are wrong. With NTP they differ by milliseconds. */
export const MAX_CLOCK_DIFFERENCE_MS = 60_000
/** An answer that took longer says too little about the moment at which its clock was read. */
const MAX_ROUND_TRIP_MS = MAX_CLOCK_DIFFERENCE_MS / 6

/** A node whose wall clock is far from that of the majority. `aheadMs` is negative if it is behind. */
export interface WrongClock {
  readonly nodeId: number
  readonly aheadMs: number
}

export interface ClockComparisonOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: number
  /** True if all nodes are in this process, and so have the same clock. */
  readonly isShared: boolean
}

/**
 * What this node knows of the wall clocks of all nodes. It carries each reading forward on its own
 * monotonic clock, so a jump of its own wall clock shows at once, without a request.
 */
export class ClockComparison {
  /** The result of the last comparison. */
  wrongClocks: readonly WrongClock[] = []
  /** Called when this node's clock has jumped since the last comparison. Others may have, too. */
  onJump: () => void = () => undefined
  readonly #options: ClockComparisonOptions
  /** For each other node, its wall clock minus the monotonic clock of this one. */
  readonly #offsets = new Map<number, number>()
  /** The nodes that have answered since the last comparison. */
  readonly #answered = new Set<number>()
  /** Those that had answered by the last comparison. A node that has stopped has no vote. */
  #voters: readonly number[] = []
  /** The same offset for this node at the last comparison. Undefined before the first. */
  #ownOffsetMs: number | undefined

  constructor(options: ClockComparisonOptions) {
    this.#options = options
  }

  get ownMs(): number {
    return this.#options.clock.now()
  }

  /** Returns a function that takes the `wall_ms` of the answer to a request that is sent now. */
  asking(nodeId: number): (wallMs: number) => void {
    const { clock } = this.#options
    const askedMs = clock.monotonicMs()
    return (wallMs) => {
      const nowMs = clock.monotonicMs()
      if (nowMs - askedMs > MAX_ROUND_TRIP_MS) return
      this.#answered.add(nodeId)
      this.#offsets.set(nodeId, wallMs - nowMs)
    }
  }

  /** Compares the clocks once `asked` nodes have had their time to answer. `members` are all nodes. */
  compare(asked: number, members: ReadonlySet<number>): void {
    const { clock, nodeId, isShared } = this.#options
    for (const id of this.#offsets.keys()) if (!members.has(id)) this.#offsets.delete(id)
    const answered = [...this.#answered]
    this.#answered.clear()
    if (isShared || (asked > 0 && answered.length === 0)) return
    this.#ownOffsetMs = clock.now() - clock.monotonicMs()
    this.#voters = answered
    const { majorityMs } = this
    const clocks = [nodeId, ...answered].sort((one, other) => one - other)
    this.#report(
      clocks
        .map((id) => ({ nodeId: id, aheadMs: Math.round((this.#read(id) ?? NaN) - majorityMs) }))
        .filter(({ aheadMs }) => Math.abs(aheadMs) > MAX_CLOCK_DIFFERENCE_MS),
    )
  }

  /** The latest time that more than half of the clocks that answer have reached. */
  get majorityMs(): number {
    const { nodeId, isShared } = this.#options
    if (isShared) return this.ownMs
    const times = [nodeId, ...this.#voters].flatMap((id) => this.#read(id) ?? [])
    return times.sort((one, other) => one - other)[(times.length - 1) >> 1]!
  }

  /**
   * Returns the time by which a node may let things expire: that of its clock. It is -Infinity, by
   * which nothing is old, while that clock is far ahead of the majority, or has not been compared.
   */
  expiryTimeOf(nodeId: number): number {
    const { clock, isShared } = this.#options
    if (isShared) return this.ownMs
    const timeMs = this.#read(nodeId)
    if (timeMs === undefined || this.#ownOffsetMs === undefined) return Number.NEGATIVE_INFINITY
    const jumpMs = clock.now() - clock.monotonicMs() - this.#ownOffsetMs
    if (Math.abs(jumpMs) > MAX_CLOCK_DIFFERENCE_MS) this.onJump()
    return timeMs - this.majorityMs > MAX_CLOCK_DIFFERENCE_MS ? Number.NEGATIVE_INFINITY : timeMs
  }

  #read(id: number): number | undefined {
    const { clock, nodeId } = this.#options
    if (id === nodeId) return clock.now()
    const offsetMs = this.#offsets.get(id)
    return offsetMs === undefined ? undefined : Math.floor(clock.monotonicMs() + offsetMs)
  }

  #report(wrongClocks: readonly WrongClock[]): void {
    const { logger } = this.#options
    const summary = (clocks: readonly WrongClock[]) =>
      clocks.map(({ nodeId, aheadMs }) => `${nodeId} ${Math.sign(aheadMs)}`).join()
    const isNews = summary(wrongClocks) !== summary(this.wrongClocks)
    this.wrongClocks = wrongClocks
    if (!isNews) return
    if (wrongClocks.length === 0) logger.info({}, 'the clocks of the nodes that answer agree again')
    for (const { nodeId, aheadMs } of wrongClocks) {
      logger.warn(
        { nodeId, aheadSeconds: Math.round(aheadMs / 1_000) },
        'the clock of a node differs from the others; a node that is ahead deletes nothing by age. Check NTP',
      )
    }
  }
}

import type { Logger } from '../../../env/env.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'
import type { DamagedOffsets, OffsetRange } from './damaged-offsets.ts'

const NO_DAMAGE: readonly OffsetRange[] = []

/**
 * The segments of a log in which a read or the scrub has met damage. They are not recorded on disk:
 * the next process finds them by reading again.
 */
export class FoundDamage {
  readonly #logger: Logger
  readonly #log: LogState
  /** The highest offset of each segment that could not be read. */
  readonly #offsets = new Map<Segment, number>()

  constructor(logger: Logger, log: LogState) {
    this.#logger = logger
    this.#log = log
  }

  add(segment: Segment, offset: number, reason: string): void {
    if (!this.#log.isOpen || segment.removed) return
    const known = this.#offsets.get(segment) ?? -1
    this.#offsets.set(segment, Math.max(known, offset))
    this.#log.owner.onChange?.()
    if (known >= this.#log.localLogStartOffset) return
    const fields = { directory: this.#log.directory, offset, reason }
    this.#logger.error(fields, 'stored batches are damaged and cannot be served')
  }

  /** Forgets a segment's damage once it is intact or truncated. Returns true if it had any. */
  delete(segment: Segment): boolean {
    return this.#offsets.delete(segment)
  }

  has(segment: Segment): boolean {
    return this.#offsets.has(segment)
  }

  /** Returns the log's damaged offsets, including `damaged`, which recovery has found. */
  with(damaged: DamagedOffsets): readonly OffsetRange[] {
    if (damaged.isEmpty && this.#offsets.size === 0) return NO_DAMAGE
    const { localLogStartOffset, logEndOffset } = this.#log
    const ranges = [...damaged.ranges]
    for (const [segment, offset] of this.#offsets) {
      if (segment.removed) this.#offsets.delete(segment)
      else ranges.push({ from: segment.baseOffset, to: offset + 1 })
    }
    return ranges
      .map(({ from, to }) => ({ from: Math.max(from, localLogStartOffset), to }))
      .filter(({ from, to }) => from < Math.min(to, logEndOffset))
      .sort((a, b) => a.from - b.from)
  }
}

import { ErrorCode, KafkaError } from '#protocol'
import {
  branching,
  type CompactionBounds,
  type History,
  inheriting,
  lacksRequired,
  NOT_COMPACTED,
  requiring,
} from '../compaction-bounds.ts'
import type { LogHome } from '../directories/log-home.ts'
import type { LogHints } from '../recovery/recovery-options.ts'

interface BoundedLog extends History {
  readonly topicId: string | undefined
  readonly sizeBytes: number
  readonly isAbandoned: boolean
}

/** The `CompactionBounds` of one log. They are stored in its summary before its batches change. */
export class StoredBounds {
  current = NOT_COMPACTED
  #stored = NOT_COMPACTED
  readonly #log: BoundedLog
  readonly #home: LogHome

  constructor(log: BoundedLog, home: LogHome) {
    this.#log = log
    this.#home = home
  }

  /** Before format 14, and after damage to the summaries, only the cleaner's checkpoint is known. */
  open({ summary, cleanedOffset = 0 }: LogHints): void {
    const log = this.#log
    const offset = Math.min(cleanedOffset, log.logEndOffset)
    if (summary?.compaction !== undefined && summary.topicId === log.topicId) {
      this.current = summary.compaction
    } else if (offset > log.logStartOffset) {
      const known = { ...NOT_COMPACTED, cleanedOffset: offset, droppedOffset: -1 }
      this.current = requiring(known, log, offset)
    }
    this.#stored = this.current
  }

  /** What a follower tells its leader, or undefined if it has no batches to compare. */
  get reported(): CompactionBounds | undefined {
    const { current } = this
    if (this.#log.sizeBytes === 0) return undefined
    if (current === NOT_COMPACTED || lacksRequired(current, this.#log)) return current
    return { ...current, requiredOffset: 0 }
  }

  /** What a leader tells a follower. No copy of this log has anything that it has dropped. */
  get offered(): CompactionBounds {
    const { current } = this
    const { cleanedOffset, droppedOffset } = current
    return cleanedOffset >= droppedOffset ? current : { ...current, cleanedOffset: droppedOffset }
  }

  /** Called before a compaction that relies on the records below `offset`. */
  require(offset: number): void {
    const { current } = this
    if (offset <= current.requiredOffset) return
    // The next leader must still learn that this log has lost what it required.
    if (!lacksRequired(current, this.#log)) this.current = requiring(current, this.#log, offset)
  }

  cleaned(offset: number): void {
    if (offset > this.current.cleanedOffset)
      this.current = { ...this.current, cleanedOffset: offset }
  }

  dropped(offset: number): void {
    if (offset > this.current.droppedOffset)
      this.current = { ...this.current, droppedOffset: offset }
  }

  /** Called for a leader that serves. Returns true if it lacks required records. */
  lead(): boolean {
    if (!lacksRequired(this.current, this.#log)) return false
    this.current = branching(this.current, this.#log)
    return true
  }

  /**
   * Called before a follower takes its leader's batches from `offset` on. Returns true if the bounds
   * must be stored first.
   */
  inherit(leader: CompactionBounds, offset: number): boolean {
    const isEmpty = this.#log.sizeBytes === 0
    const next = isEmpty ? leader : inheriting(this.current, leader, offset)
    if (areEqual(next, this.#stored) && areEqual(next, this.current)) return false
    this.current = next
    return true
  }

  /** Called when the log has no batches left. */
  reset(): void {
    this.current = NOT_COMPACTED
    this.#stored = NOT_COMPACTED
  }

  /** Resolves once the bounds are durable. Rejects with the errors of the checkpoints. */
  async store(): Promise<void> {
    const { current } = this
    if (current === this.#stored) return
    await this.#home.persistSummaries?.()
    if (this.#log.isAbandoned) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    this.#stored = current
  }
}

function areEqual(one: CompactionBounds, other: CompactionBounds): boolean {
  return (
    one.requiredOffset === other.requiredOffset &&
    one.requiredEpoch === other.requiredEpoch &&
    one.requiredEpochId === other.requiredEpochId &&
    one.cleanedOffset === other.cleanedOffset &&
    one.droppedOffset === other.droppedOffset &&
    one.branchId === other.branchId
  )
}

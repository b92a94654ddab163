import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import { CleanedSegment } from '../cleaner/cleaned-segment.ts'
import type { LogContext } from '../log-context.ts'
import type { LogState } from '../log-state.ts'
import type { EndedTransaction } from '../producers/producer-state.ts'
import { HEALED_SUFFIX } from '../segments/file-names.ts'
import { MAX_OFFSETS, NO_CHECKSUM, Segment } from '../segments/segment.ts'

const BUFFER_BYTES = 64 * 1024

/**
 * Writes the segments that replace a damaged one. It takes several if the files behind that one are
 * missing, or if the leader has compacted less.
 */
export class HealedSegments {
  /** The offset after the last batch. */
  endOffset: number
  readonly #env: LogContext['env']
  readonly #log: LogState
  readonly #old: Segment
  /** The aborted transactions of the old segment by their markers, unless its index is damaged. */
  readonly #aborted: ReadonlyMap<number, EndedTransaction> | undefined
  readonly #written: CleanedSegment[] = []

  constructor({ env }: LogContext, log: LogState, old: Segment) {
    this.#env = env
    this.#log = log
    this.#old = old
    this.endOffset = old.baseOffset
    const entries = old.loadTransactionIndex(env.disk)?.entries()
    this.#aborted = entries && new Map([...entries].map((ended) => [ended.lastOffset, ended]))
  }

  async append(batches: readonly Buffer[]): Promise<void> {
    for (const batch of batches) {
      let target = this.#written.at(-1)
      if (target === undefined || !this.#fits(batch, target.segment)) {
        await target?.finish()
        target = this.#begin(Math.min(this.endOffset, baseOffsetOf(batch, 0)))
      }
      target.append(batch, 0, batch.length)
      const aborted = this.#aborted?.get(lastOffsetOf(batch, 0))
      if (aborted !== undefined) target.addAborted([aborted])
      this.endOffset = lastOffsetOf(batch, 0) + 1
    }
    await this.#written.at(-1)?.write()
  }

  #fits(batch: Buffer, { baseOffset, sizeBytes }: Segment): boolean {
    const maxBytes = Math.max(this.#log.config['segment.bytes'], this.#old.sizeBytes)
    return sizeBytes + batch.length <= maxBytes && lastOffsetOf(batch, 0) - baseOffset < MAX_OFFSETS
  }

  #begin(baseOffset: number): CleanedSegment {
    const { directory, config } = this.#log
    const like = [new Segment(directory, baseOffset, this.#old.appendedMs)]
    const interval = config['index.interval.bytes']
    const next = new CleanedSegment(this.#env.disk, like, interval, BUFFER_BYTES, HEALED_SUFFIX)
    this.#written.push(next)
    return next
  }

  /** Makes the segments durable, under names that a start removes, and returns them. */
  async finish(): Promise<Segment[]> {
    await this.#written.at(-1)?.finish()
    const segments = this.#written.map(({ segment }) => segment)
    // No file has this checksum, so the transaction indexes are rebuilt before they are used.
    for (const segment of this.#aborted === undefined ? segments : []) {
      segment.transactionIndex = undefined
      segment.expectedAborts = NO_CHECKSUM
    }
    return segments
  }

  /** Removes the segments that have not become part of the log. */
  async discardRest(): Promise<void> {
    for (const each of this.#written) if (each.segment.stage === HEALED_SUFFIX) await each.discard()
  }
}

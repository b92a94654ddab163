import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import type { Segment } from '../../log/segments/segment.ts'
import type { Partition } from '../partition.ts'
import { searchUnread } from './unread-times.ts'

/** Time after which the search through aborted transactions is left for the next call. */
const SEARCH_MS = 200

/** Measures what one group has left to read in one partition, under one leader. */
export class UnreadBytes {
  readonly #partition: Partition
  readonly #clock: Clock
  #from = -1
  /** The offset that the search has reached. No record from `#from` up to it is for a consumer. */
  #next = -1
  #isReadable = false
  /** The result of the last look-up, kept so that a group that stands still costs no reads. */
  #place:
    | { readonly offset: number; readonly segment: Segment; readonly position: number }
    | undefined

  constructor(partition: Partition, clock: Clock) {
    this.#partition = partition
    this.#clock = clock
  }

  /**
   * Returns the offset of the next record below `stableOffset` that a group at `committed` can
   * read, `stableOffset` if there is none, or undefined if unknown. Most clients never commit past
   * markers and aborted transactions, which would otherwise hold producers for ever.
   */
  async nextReadable(committed: number, stableOffset: number): Promise<number | undefined> {
    const from = Math.max(committed, this.#partition.log.logStartOffset)
    if (from !== this.#from) [this.#from, this.#next, this.#isReadable] = [from, from, false]
    const budget = new TimeBudget(this.#clock)
    while (!this.#isReadable && this.#next < stableOffset) {
      if (budget.totalMs > SEARCH_MS) return undefined
      if (budget.isOver()) await budget.pause()
      const step = await searchUnread(this.#partition, this.#next, stableOffset)
      if (step === undefined) return undefined
      if ('nextOffset' in step.found) this.#next = step.found.nextOffset
      else this.#isReadable = true
    }
    return Math.min(this.#next, stableOffset)
  }

  /**
   * Returns the stored bytes from the batch with this offset on, less `partition.acceptedBytes`, so
   * that appends do not change the result. Rejects with `KafkaError`.
   */
  async bytesBeforeAccepted(offset: number): Promise<number> {
    const partition = this.#partition
    const { log } = partition
    if (offset >= log.logEndOffset) return -partition.acceptedBytes
    const inBucket = offset < log.localLogStartOffset ? await remoteBytes(partition, offset) : 0
    const [segment] = log.tiering.segmentsFrom(offset)
    // The folder of a deleted log is gone, which must not look like a failed disk.
    if (!log.isOpen) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (segment === undefined) return inBucket - partition.acceptedBytes
    if (this.#place?.offset !== offset || this.#place.segment !== segment) {
      const position = await log.lookups.positionOf(segment, offset)
      if (position === undefined || segment.removed) return this.bytesBeforeAccepted(offset)
      this.#place = { offset, segment, position }
    }
    const local = log.tiering
      .segmentsFrom(offset)
      .reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    return inBucket + local - this.#place.position - partition.acceptedBytes
  }
}

/** Estimates the tiered bytes from `offset` on, as if a segment's records were of equal size. */
async function remoteBytes({ log, remoteLog }: Partition, offset: number): Promise<number> {
  const [loaded] = await Promise.allSettled([remoteLog?.load()])
  const entries = remoteLog?.stored?.manifest.entries
  if (loaded.status === 'rejected' || entries === undefined) {
    throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
  }
  let sum = 0
  for (const { baseOffset, endOffset, sizeBytes } of entries) {
    const unread = Math.min(endOffset, log.localLogStartOffset) - Math.max(baseOffset, offset)
    if (unread > 0) sum += (sizeBytes * unread) / (endOffset - baseOffset)
  }
  return Math.round(sum)
}

import { KafkaError } from '#protocol'
import type { Clock } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import type { Log } from '../../log/log.ts'
import type { BatchTime } from '../../log/reading/timestamp-lookup.ts'
import { offsetForTimestamp, readerOf, remotePart } from '../../tiered/reading/whole-log.ts'
import type { Partition } from '../partition.ts'

/** The timestamp reported for an offset after which there is no record for a consumer. */
export const NOTHING_UNREAD = Number.POSITIVE_INFINITY
/** If the timestamps at two offsets are this close, the offsets between are not looked up. */
const PRECISION_MS = 1_000
/** A cached timestamp that is not asked for is forgotten after one to two such periods. */
const GENERATION_MS = 120_000
const MAX_NEW_PER_GENERATION = 200_000

/** The result of a search for an unread record: its timestamp, or the offset to continue at. */
type Found = { readonly timestampMs: number } | { readonly nextOffset: number }
type Tier = 'disk' | 'bucket'
type Generation = WeakMap<Log, { readonly cutCount: number; readonly found: Map<number, Found> }>

/** Limits the reads for one scrape. */
export class Reading {
  readonly untilMs: number
  readonly budget: TimeBudget

  constructor(clock: Clock, durationMs: number) {
    this.untilMs = clock.monotonicMs() + durationMs
    this.budget = new TimeBudget(clock)
  }
}

/**
 * Finds the timestamp of the next record that a consumer at an offset gets, from the headers of
 * batches. Markers and aborted transactions do not count: most clients never commit past them, so
 * an idle topic would look unread for ever. Results are remembered, so that groups that stand still
 * do not keep old segments open.
 */
export class UnreadTimes {
  readonly #clock: Clock
  #current: Generation = new WeakMap()
  #former: Generation = new WeakMap()
  #begunMs: number
  #added = 0
  /**
   * The number of reads that have outlasted their scrape. While there is one, no other starts: they
   * would take up all threads for files, or the time of every scrape while the bucket hangs.
   */
  readonly #overdue = { disk: 0, bucket: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
    this.#begunMs = clock.monotonicMs()
  }

  /**
   * Returns a time for each of the ascending offsets; NaN if it is unknown. Groups that keep up
   * stand close together, so a few reads serve any number of them.
   */
  async at(partition: Partition, offsets: readonly number[], reading: Reading): Promise<number[]> {
    this.#age()
    const times = offsets.map(() => Number.NaN)
    const lookUp = async (at: number) => {
      if (reading.budget.isOver(true)) await reading.budget.pause()
      times[at] = await this.#timeAt(partition, offsets[at]!, reading)
    }
    const between = async (low: number, high: number): Promise<void> => {
      if (high - low < 2) return
      const [first, last] = [times[low]!, times[high]!]
      if (first === last || Math.abs(last - first) <= PRECISION_MS) {
        times.fill(last, low + 1, high)
        return
      }
      const middle = (low + high) >> 1
      await lookUp(middle)
      await between(low, middle)
      await between(middle, high)
    }
    await lookUp(0)
    if (offsets.length > 1) await lookUp(offsets.length - 1)
    await between(0, offsets.length - 1)
    return times
  }

  /**
   * Returns the offset of the first record at or after a time: the high watermark if there is none,
   * and NaN if it is unknown.
   */
  async offsetSince(partition: Partition, sinceMs: number, reading: Reading): Promise<number> {
    const { log, highWatermark } = partition
    // Negative keys keep these results apart from those for offsets.
    const key = -1 - sinceMs
    const known = this.#recall(log, key)
    if (known && 'nextOffset' in known && known.nextOffset >= log.logStartOffset) {
      return known.nextOffset
    }
    const tier = log.logStartOffset < log.localLogStartOffset ? 'bucket' : 'disk'
    const nextOffset = await this.#inTime(reading, tier, () =>
      offsetForTimestamp(partition, sinceMs, highWatermark).then(
        (found) => found?.offset ?? highWatermark,
        unknownIfRefused,
      ),
    )
    if (nextOffset === undefined) return Number.NaN
    if (nextOffset < highWatermark) this.#remember(log, key, { nextOffset })
    return nextOffset
  }

  async #timeAt(partition: Partition, committed: number, reading: Reading): Promise<number> {
    const { log, highWatermark, lastStableOffset } = partition
    const start = Math.max(committed, log.logStartOffset)
    let found = this.#recall(log, start) ?? { nextOffset: start }
    while ('nextOffset' in found) {
      const { nextOffset } = found
      if (nextOffset >= highWatermark) return NOTHING_UNREAD
      const tier = nextOffset < log.localLogStartOffset ? 'bucket' : 'disk'
      const search = () => searchUnread(partition, nextOffset, highWatermark)
      const next = await this.#inTime(reading, tier, search)
      if (next === undefined) return Number.NaN
      found = next.found
      // Only results below the last stable offset are cached: an open transaction may be aborted.
      if (next.offset < lastStableOffset) this.#remember(log, start, found)
      if (reading.budget.isOver()) await reading.budget.pause()
    }
    return found.timestampMs
  }

  /** Runs a read. Resolves to undefined if the scrape has no time for it. */
  async #inTime<Result>(reading: Reading, tier: Tier, read: () => Promise<Result>) {
    const leftMs = reading.untilMs - this.#clock.monotonicMs()
    if (leftMs <= 0 || this.#overdue[tier] > 0) return undefined
    const step = read()
    return within(this.#clock, leftMs, step, () => this.#abandon(step, tier))
  }

  #abandon(read: Promise<unknown>, tier: Tier): undefined {
    const ended = () => this.#overdue[tier]--
    this.#overdue[tier]++
    read.then(ended, ended)
    return undefined
  }

  #recall(log: Log, offset: number): Found | undefined {
    const current = foundIn(this.#current, log).get(offset)
    if (current !== undefined) return current
    const former = foundIn(this.#former, log).get(offset)
    if (former !== undefined) foundIn(this.#current, log).set(offset, former)
    return former
  }

  #remember(log: Log, offset: number, found: Found): void {
    if (this.#added++ < MAX_NEW_PER_GENERATION) foundIn(this.#current, log).set(offset, found)
  }

  #age(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#begunMs < GENERATION_MS) return
    this.#former = this.#current
    this.#current = new WeakMap()
    this.#begunMs = nowMs
    this.#added = 0
  }
}

function foundIn(generation: Generation, log: Log): Map<number, Found> {
  const { cutCount } = log
  if (generation.get(log)?.cutCount !== cutCount) generation.delete(log)
  return generation.getOrInsertComputed(log, () => ({ cutCount, found: new Map() })).found
}

/** Looks at the next batch with records. Resolves to undefined if the log cannot be read. */
export async function searchUnread(
  partition: Partition,
  fromOffset: number,
  highWatermark: number,
): Promise<{ readonly offset: number; readonly found: Found } | undefined> {
  const { log } = partition
  const remote = remotePart(log, Math.max(fromOffset, log.logStartOffset), highWatermark)
  const upperOffset = remote?.upperOffset ?? highWatermark
  try {
    const batch = await (remote === undefined
      ? log.lookups.timeOfNextBatch(fromOffset, upperOffset)
      : readerOf(partition).times.nextBatch(remote))
    if (!log.isOpen) return undefined
    if (batch === undefined) return { offset: upperOffset - 1, found: { nextOffset: upperOffset } }
    const { lastOffset: offset, timestampMs } = batch
    if (await isAborted(log, batch)) return { offset, found: { nextOffset: offset + 1 } }
    return { offset, found: { timestampMs: timestampMs < 0 ? Number.NaN : timestampMs } }
  } catch (error) {
    return unknownIfRefused(error)
  }
}

function unknownIfRefused(error: unknown): undefined {
  if (error instanceof KafkaError) return undefined
  throw error
}

async function isAborted(log: Log, batch: BatchTime & { isAborted?: boolean }): Promise<boolean> {
  const { lastOffset, transactionOf, isAborted: isKnown } = batch
  if (transactionOf === undefined || isKnown !== undefined) return isKnown ?? false
  const aborted = await log.abortedTransactions(lastOffset, lastOffset + 1)
  return aborted.some(({ producerId }) => producerId === transactionOf)
}

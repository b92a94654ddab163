import {
  Delivery,
  type Inspected,
  isDone,
  type OffsetRange,
  type ParkedKey,
  type StateBatch,
} from './delivery.ts'
import { type KeyOrder, keyIdOf, LONG_LINE } from './key-order.ts'
import type { Run, Runs } from './runs.ts'

/** The limit per share partition. Each key may need its own pass over the log when it resumes. */
export const MAX_PARKED_KEYS = 100
/** The most records of one key that a subscription leases at once, or that `refill` brings back. */
export const BATCH_OF_KEY = 1_000

type Parked = { -readonly [Field in keyof ParkedKey]: ParkedKey[Field] }

/**
 * The parked keys of a share partition: failing keys whose waiting records are left in the log, so
 * that any number of them takes the same space. `Runs` has them as done until they are read again.
 */
export class ParkedKeys {
  readonly #runs: Runs
  readonly #byKey: Map<string, Parked>
  /** Goes up when records come back into flight. */
  refillCount = 0

  constructor(runs: Runs, stored: readonly ParkedKey[]) {
    this.#runs = runs
    this.#byKey = new Map(stored.map((each) => [keyIdOf(each.key), { ...each }]))
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0
  }

  /** The offsets within which all parked records lie, and their number. */
  get extent(): OffsetRange & { readonly count: number } {
    const all = { firstOffset: Number.POSITIVE_INFINITY, lastOffset: -1, count: 0 }
    for (const { firstOffset, lastOffset, count } of this.#byKey.values()) {
      all.firstOffset = Math.min(all.firstOffset, firstOffset)
      all.lastOffset = Math.max(all.lastOffset, lastOffset)
      all.count += count
    }
    return all
  }

  toStored(): ParkedKey[] {
    return [...this.#byKey.values()].map((each) => ({ ...each }))
  }

  /**
   * Gives the state `passed` to finished batches that may contain parked records. A release of
   * Ottla that does not know this state treats it as available, and so loses nothing.
   */
  withPassed(batches: StateBatch[]): StateBatch[] {
    if (this.isEmpty) return batches
    const { firstOffset: first, lastOffset: last } = this.extent
    const { startOffset } = this.#runs
    const done = { deliveryState: Delivery.archived, deliveryCount: 0 }
    const before =
      first < startOffset ? [{ firstOffset: first, lastOffset: startOffset - 1, ...done }] : []
    return [...before, ...batches].flatMap((batch) => {
      const { firstOffset, lastOffset } = batch
      if (!isDone(batch.deliveryState) || lastOffset < first || firstOffset > last) return batch
      const passed = { ...batch, deliveryState: Delivery.passed }
      if (lastOffset <= last) return passed
      return [
        { ...passed, lastOffset: last },
        { ...batch, firstOffset: last + 1 },
      ]
    })
  }

  /** Parks the waiting records of the failing key with the most. False if none can be parked. */
  parkLine(order: KeyOrder, keptCount: number): boolean {
    for (const { id, length, lastOffset } of order.stuckLines()) {
      const known = this.#byKey.get(id)
      if (known === undefined && this.#byKey.size >= MAX_PARKED_KEYS) continue
      const offsets: number[] = []
      for (let at = lastOffset; offsets.length < length - keptCount; at = order.before(at)!) {
        if (this.#runs.find(at, at, isUntouched) === undefined) break
        offsets.push(at)
      }
      if (offsets.length < LONG_LINE) continue
      for (const offset of offsets) {
        order.remove(offset)
        this.#runs.change(offset, offset, archive)
      }
      this.#byKey.set(id, {
        key: Buffer.from(id, 'latin1'),
        firstOffset: offsets.at(-1)!,
        lastOffset: known?.lastOffset ?? lastOffset,
        count: offsets.length + (known?.count ?? 0),
      })
      return true
    }
    return false
  }

  /** Parks a record if earlier ones of its key are parked, and returns whether it has. */
  add(offset: number, id: string): boolean {
    const parked = this.#byKey.get(id)
    if (parked === undefined || offset <= parked.lastOffset) return false
    parked.lastOffset = offset
    parked.count++
    this.#runs.change(offset, offset, archive)
    return true
  }

  /** Returns the lowest parked offset among the keys that can take more records into flight. */
  nextToRefill(order: KeyOrder, room: () => number): number {
    let next = Number.POSITIVE_INFINITY
    for (const [id, { firstOffset }] of this.#byKey) {
      if (firstOffset < next && wantsMore(order, id, room)) next = firstOffset
    }
    return next
  }

  /**
   * Takes parked records back into flight, and passes each to `lineUp`. `records` are all that the
   * log has in the range. Returns the number of those that have turned out to be removed.
   */
  refill(
    order: KeyOrder,
    range: OffsetRange,
    records: Iterable<Inspected>,
    room: () => number,
    lineUp: (record: Inspected) => void,
  ): number {
    const reading = new Map(
      [...this.#byKey].filter(([, { firstOffset }]) => firstOffset >= range.firstOffset),
    )
    for (const record of records) {
      const { offset, key } = record
      if (key === null) continue
      const id = keyIdOf(key)
      const parked = reading.get(id)
      if (parked === undefined || offset < parked.firstOffset || offset > parked.lastOffset)
        continue
      if (wantsMore(order, id, room)) {
        parked.count = Math.max(0, parked.count - 1)
        this.refillCount++
        this.#runs.reopen(offset)
        lineUp(record)
      } else {
        parked.firstOffset = offset
        reading.delete(id)
      }
    }
    return this.beginAt(range.lastOffset + 1, reading)
  }

  /**
   * Notes that the keys have no parked records before `offset`. Returns how many are certainly
   * lost, as a key's count exceeds the offsets left in its range. Later calls count the others.
   */
  beginAt(offset: number, keys: ReadonlyMap<string, Parked> = this.#byKey): number {
    let missing = 0
    for (const [id, parked] of keys) {
      parked.firstOffset = Math.max(parked.firstOffset, offset)
      const left = Math.max(0, parked.lastOffset - parked.firstOffset + 1)
      missing += Math.max(0, parked.count - left)
      parked.count = Math.min(parked.count, left)
      if (left === 0) this.#byKey.delete(id)
    }
    return missing
  }
}

/** A key with no record in flight gets one even without room, since room may never become free. */
function wantsMore(order: KeyOrder, id: string, room: () => number): boolean {
  const line = order.lineOf(id)
  return line === undefined || (!line.isStuck && line.length < BATCH_OF_KEY && room() > 0)
}

function isUntouched({ deliveryCount, notBeforeMs }: Readonly<Run>): boolean {
  return deliveryCount === 0 && notBeforeMs === 0
}

function archive(run: Run): void {
  run.state = Delivery.archived
}

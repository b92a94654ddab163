import type { Acquisition, Picker } from './acquisition.ts'
import { type AcquiredRange, Delivery, type OffsetRange } from './delivery.ts'
import type { KeyOrder } from './key-order.ts'
import type { Run, Runs } from './runs.ts'
import { MAX_STORED } from './window.ts'

/** What a picker needs of `SubscribedRecords`. */
export interface PickedRecords {
  runs(): Runs
  order(): KeyOrder | undefined
  nextUninspected(): number
  lookAt(batch: OffsetRange, room: number): void
  /** Sets the offset at which the next request's picker begins. */
  resumeAt(offset: number): void
}

const NOWHERE = Number.MAX_SAFE_INTEGER

/** Returns how many more records may have a first delivery. Each enlarges the stored state. */
export function roomToDeliver(runs: Runs): number {
  return MAX_STORED - runs.deliveredCount
}

/**
 * Picks records for one request of a Pub/Sub subscription: the first of a key with those after it.
 * If the request fills up and includes redeliveries, the next one continues after its last record.
 * Otherwise thousands of records that keep failing could be all that is ever delivered.
 */
export class SubscriptionPicker implements Picker {
  readonly #acquisition: Acquisition
  readonly #firstOffset: number
  readonly #records: PickedRecords
  /** With order by key, the last offset that this request has acquired of each key. */
  readonly #tails = new Set<number>()
  #hasLeased = false
  #hasRedelivery = false

  constructor(acquisition: Acquisition, firstOffset: number, records: PickedRecords) {
    this.#acquisition = acquisition
    this.#firstOffset = firstOffset
    this.#records = records
  }

  get beginsLater(): boolean {
    return this.#firstOffset > 0
  }

  readonly #isDue = ({ state, notBeforeMs, deliveryCount }: Readonly<Run>): boolean =>
    state === Delivery.available &&
    notBeforeMs === 0 &&
    deliveryCount >= (this.#acquisition.minDeliveryCount ?? 0) &&
    (deliveryCount > 0 || roomToDeliver(this.#records.runs()) > 0)

  nextToRead(position: number): number {
    // The search starts over, since a key's first record may become due while later ones are read.
    const looksBack = !this.#hasLeased && this.#records.order() !== undefined
    const from = Math.max(looksBack ? 0 : position, this.#firstOffset)
    const runs = this.#records.runs()
    const run = runs.find(from, NOWHERE, (each) => !each.isBlocked && this.#isDue(each))
    let next = Math.max(from, run?.first ?? NOWHERE)
    for (const tail of this.#tails) {
      const follower = this.#records.order()?.after(tail) ?? NOWHERE
      if (follower >= from && follower < next) next = follower
    }
    next = Math.min(next, this.#records.nextUninspected())
    return this.#acquisition.minDeliveryCount && next >= runs.endOffset ? NOWHERE : next
  }

  acquire(batch: OffsetRange, room: number): AcquiredRange[] {
    const acquisition = this.#acquisition
    this.#records.lookAt(batch, room)
    const acquired: AcquiredRange[] = []
    for (let offset = Math.max(batch.firstOffset, this.#firstOffset); !acquisition.isOver;) {
      const run = this.#records.runs().find(offset, batch.lastOffset, this.#isDue)
      if (run === undefined) break
      const { deliveryCount, isBlocked } = run
      let first = Math.max(run.first, offset)
      const end = Math.min(run.last, batch.lastOffset) + 1
      while (isBlocked && first < end && !this.#follows(first)) first++
      const most = deliveryCount === 0 ? roomToDeliver(this.#records.runs()) : NOWHERE
      const limit = Math.min(
        end,
        first + Math.min(most, acquisition.maxRecords - acquisition.count),
      )
      offset = first
      while (offset < limit && this.#joinsLine(offset, isBlocked)) offset++
      if (offset > first) acquired.push(this.#lease(first, offset - 1, deliveryCount))
    }
    return acquired
  }

  #follows(offset: number): boolean {
    return this.#tails.has(this.#records.order()?.before(offset) ?? NOWHERE)
  }

  /** Returns false if the record has to wait for one that this request has not acquired. */
  #joinsLine(offset: number, isBlocked: boolean): boolean {
    const order = this.#records.order()
    if (order === undefined) return true
    if (isBlocked && !this.#tails.delete(order.before(offset) ?? NOWHERE)) return false
    if (order.isAdjoining(offset)) {
      if (this.#records.runs().openCount - order.adjoiningCount >= MAX_STORED) return false
      order.touch(offset)
    }
    this.#tails.add(offset)
    return true
  }

  #lease(firstOffset: number, lastOffset: number, deliveredCount: number): AcquiredRange {
    const acquisition = this.#acquisition
    this.#records.runs().change(firstOffset, lastOffset, (run) => {
      run.state = Delivery.acquired
      run.deliveryCount++
      run.holder = acquisition.memberId
      run.lockedUntilMs = acquisition.lockedUntilMs
    })
    acquisition.count += lastOffset - firstOffset + 1
    this.#hasLeased = true
    this.#hasRedelivery ||= deliveredCount > 0
    if (acquisition.count >= acquisition.maxRecords) {
      acquisition.isOver = true
      if (this.#hasRedelivery) this.#records.resumeAt(lastOffset + 1)
    }
    return { firstOffset, lastOffset, deliveryCount: deliveredCount + 1 }
  }
}

import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../base/assert.ts'
import {
  Acknowledge,
  type AcknowledgedBatch,
  type AcquiredRange,
  Delivery,
  type StateBatch,
} from './delivery.ts'

interface OffsetRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

/** Adjacent records in the same state. */
interface Run {
  first: number
  /** Inclusive. */
  last: number
  state: Delivery
  deliveryCount: number
  /**
   * The member that has acquired the records; undefined if there is none, or while their dead
   * letters are being written.
   */
  memberId: string | undefined
  /** Monotonic time at which the acquisition lock expires. */
  lockedUntilMs: number
}

/** Records that were given up, and for which dead letters have to be written. */
export interface DeadRange extends AcquiredRange {
  readonly isRejected: boolean
}

export interface InFlightOptions {
  /** Maximum number of deliveries of a record. */
  readonly deliveryLimit: () => number
  /**
   * Reports whether records that are given up are returned by `takeDead` before they count as done.
   */
  readonly buriesDead: () => boolean
}

/** What one request of a member acquires, over one or more batches. */
export interface Acquisition {
  readonly memberId: string
  readonly lockedUntilMs: number
  readonly maxRecords: number
  /**
   * KIP-1206: if true, `maxRecords` is a strict limit, even within a batch; otherwise the last
   * batch is acquired completely.
   */
  readonly isStrict: boolean
  /** Number of records acquired so far. */
  count: number
  /**
   * The number of earlier deliveries that all records must have, if few of them may be delivered at
   * once.
   */
  onlyDelivered?: number | undefined
  /** True if the request must not acquire any more records. */
  isOver: boolean
}

/**
 * The in-flight records of one partition for one share group, as a pure state machine.
 *
 *     all done | runs: available, acquired, acknowledged, archived | not read yet
 *              startOffset                                         endOffset
 *
 * The runs cover the middle part in ascending order and without gaps; the first one is never done.
 * Adjacent records in the same state form one run, so there are at most twice as many runs as
 * records that are not done.
 */
export class InFlight {
  #startOffset: number
  #endOffset: number
  readonly #runs: Run[] = []
  /** Number of in-flight records that are not done. */
  #openCount = 0
  #dead: DeadRange[] = []
  readonly #options: InFlightOptions

  /** Restores the stored state. Offsets that are not in any batch are available. */
  constructor(startOffset: number, batches: readonly StateBatch[], options: InFlightOptions) {
    this.#startOffset = startOffset
    this.#endOffset = startOffset
    this.#options = options
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of batches) {
      if (lastOffset < this.#endOffset) continue
      const first = Math.max(firstOffset, this.#endOffset)
      if (first > this.#endOffset) this.#append(first - 1, Delivery.available, 0)
      this.#append(lastOffset, deliveryState, deliveryCount)
      // The previous leader stopped before the dead letters were written.
      if (deliveryState === Delivery.acquired) {
        const isRejected = deliveryCount < options.deliveryLimit()
        this.#dead.push({ firstOffset: first, lastOffset, deliveryCount, isRejected })
      }
    }
    this.#advance()
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get openCount(): number {
    return this.#openCount
  }

  /** Number of finished records after the start offset. */
  get completeCount(): number {
    return this.#endOffset - this.#startOffset - this.#openCount
  }

  /**
   * Returns the first available offset at or after `from`, or `endOffset` if there is none in
   * flight.
   */
  nextAvailable(from: number): number {
    for (let index = this.#find(from); index < this.#runs.length; index++) {
      const run = this.#runs[index]!
      if (run.state === Delivery.available) return Math.max(run.first, from)
    }
    return Math.max(this.#endOffset, from)
  }

  /**
   * Acquires the available records of one batch for a member. `room` limits the
   * number of records that become in flight. Returns the acquired records in order.
   */
  acquire(batch: OffsetRange, acquisition: Acquisition, room: number): AcquiredRange[] {
    this.#lookAt(batch, room)
    const { memberId, lockedUntilMs, maxRecords, isStrict } = acquisition
    const acquired: AcquiredRange[] = []
    for (let index = this.#find(batch.firstOffset); !acquisition.isOver; index++) {
      const next = this.#runs[index]
      if (next === undefined || next.first > batch.lastOffset) break
      if (next.state !== Delivery.available) continue
      const { deliveryCount } = next
      const company = this.#companyOf(deliveryCount, maxRecords)
      const onlyDelivered = company === undefined ? undefined : deliveryCount
      if (acquisition.count === 0) acquisition.onlyDelivered = onlyDelivered
      const limit = company ?? (isStrict ? maxRecords : MAX_OFFSET)
      // The delivery limit may have changed during the request, and with it the number of records.
      if (acquisition.onlyDelivered !== onlyDelivered || acquisition.count >= limit) {
        acquisition.isOver = true
        break
      }
      const firstOffset = Math.max(next.first, batch.firstOffset)
      const lastOffset = Math.min(
        next.last,
        batch.lastOffset,
        firstOffset + limit - acquisition.count - 1,
      )
      index = this.#cut(firstOffset, lastOffset)
      const run = this.#runs[index]!
      run.state = Delivery.acquired
      run.deliveryCount++
      run.memberId = memberId
      run.lockedUntilMs = lockedUntilMs
      acquired.push({ firstOffset, lastOffset, deliveryCount: run.deliveryCount })
      acquisition.count += lastOffset - firstOffset + 1
      if (acquisition.count >= limit) acquisition.isOver = true
    }
    if (acquisition.count >= maxRecords) acquisition.isOver = true
    return acquired
  }

  /**
   * Archives offsets that have nothing for members: control batches, aborted records, and gaps in
   * the log.
   */
  skip(firstOffset: number, lastOffset: number): void {
    // Earlier offsets are not in flight yet, because of the limit. They have to be read first, and
    // these again after them.
    if (firstOffset > this.#endOffset) return
    if (lastOffset < this.#endOffset && this.nextAvailable(firstOffset) > lastOffset) return
    this.#lookAt({ firstOffset, lastOffset }, MAX_OFFSET)
    this.#change(firstOffset, lastOffset, (run) => {
      if (run.state === Delivery.available) this.#finish(run, Delivery.archived)
    })
    this.#advance()
  }

  /**
   * Applies all acknowledgements or none. Throws `KafkaError` if the member has not acquired all of
   * the records.
   */
  acknowledge(
    memberId: string,
    batches: readonly AcknowledgedBatch[],
    renewedUntilMs: number,
  ): void {
    for (const batch of batches) this.#requireHeld(memberId, batch)
    for (const { firstOffset, lastOffset, acknowledgeTypes } of batches) {
      if (acknowledgeTypes.length === 1) {
        this.#settle(firstOffset, lastOffset, acknowledgeTypes[0]!, renewedUntilMs)
        continue
      }
      let from = firstOffset
      for (const [index, type] of acknowledgeTypes.entries()) {
        if (acknowledgeTypes[index + 1] === type) continue
        this.#settle(from, firstOffset + index, type, renewedUntilMs)
        from = firstOffset + index + 1
      }
    }
    this.#advance()
  }

  /**
   * Releases the records of a member that has left. The delivery still counts. Returns true if
   * there were any.
   */
  release(memberId: string): boolean {
    let isAny = false
    for (const run of this.#runs) {
      if (run.memberId !== memberId) continue
      isAny = true
      this.#giveBack(run)
    }
    if (isAny) this.#advance()
    return isAny
  }

  /** Releases records whose acquisition lock has expired. Returns true if there were any. */
  expire(nowMs: number): boolean {
    let isAny = false
    for (const run of this.#runs) {
      if (run.memberId === undefined || run.lockedUntilMs > nowMs) continue
      isAny = true
      this.#giveBack(run)
    }
    if (isAny) this.#advance()
    return isAny
  }

  /** The time at which the next acquisition lock expires; infinity if there is none. */
  get nextExpiryMs(): number {
    let next = Number.POSITIVE_INFINITY
    for (const { memberId, lockedUntilMs } of this.#runs) {
      if (memberId !== undefined && lockedUntilMs < next) next = lockedUntilMs
    }
    return next
  }

  /** Archives records before a new log start offset. */
  beginAt(offset: number): void {
    if (offset <= this.#startOffset) return
    if (offset >= this.#endOffset) {
      this.#runs.length = 0
      this.#openCount = 0
      this.#startOffset = offset
      this.#endOffset = offset
      return
    }
    this.#change(this.#startOffset, offset - 1, (run) => this.#finish(run, Delivery.archived))
    this.#advance()
  }

  /** Returns the records that were given up since the last call, and that need dead letters. */
  takeDead(): readonly DeadRange[] {
    const dead = this.#dead
    this.#dead = []
    return dead
  }

  /** Called when the dead letters of these records have been written. */
  buried(ranges: readonly OffsetRange[]): void {
    for (const { firstOffset, lastOffset } of ranges) {
      this.#change(Math.max(firstOffset, this.#startOffset), lastOffset, (run) => {
        const isDying = run.state === Delivery.acquired && run.memberId === undefined
        if (isDying) this.#finish(run, Delivery.archived)
      })
    }
    this.#advance()
  }

  /**
   * Returns the state that another leader needs to continue. Acquired
   * records are stored as available, without their current delivery.
   */
  toBatches(): StateBatch[] {
    const batches: StateBatch[] = []
    for (const { first, last, state, deliveryCount, memberId } of this.#runs) {
      const isHeld = memberId !== undefined
      const deliveryState = isHeld ? Delivery.available : state
      const count = isHeld ? deliveryCount - 1 : deliveryCount
      if (deliveryState === Delivery.available && count === 0) continue
      batches.push({
        firstOffset: first,
        lastOffset: last,
        deliveryState,
        deliveryCount: Math.min(count, MAX_INT16),
      })
    }
    return batches
  }

  /**
   * Returns how many records may be delivered at once with one that was delivered before, or
   * undefined for no limit. The number falls with each delivery, to 1 for the last one, so that a
   * bad record does not affect others.
   */
  #companyOf(deliveryCount: number, maxRecords: number): number | undefined {
    const limit = this.#options.deliveryLimit()
    // Like Kafka, which does not throttle deliveries when there are at most two.
    if (limit <= 2) return undefined
    if (deliveryCount >= limit - 1) return 1
    const threshold = Math.max(2, Math.ceil(limit / 2))
    if (deliveryCount < threshold) return undefined
    return Math.max(1, Math.floor(maxRecords / 2 ** (deliveryCount - threshold + 1)))
  }

  #append(last: number, state: Delivery, deliveryCount: number): void {
    const first = this.#endOffset
    this.#runs.push({ first, last, state, deliveryCount, memberId: undefined, lockedUntilMs: 0 })
    this.#endOffset = last + 1
    if (!isDone(state)) this.#openCount += last - first + 1
  }

  /**
   * Adds records to those in flight, at most `room`. Offsets skipped in between are not in the log.
   */
  #lookAt(batch: OffsetRange, room: number): void {
    if (room <= 0 || batch.lastOffset < this.#endOffset) return
    if (batch.firstOffset > this.#endOffset) {
      this.#append(batch.firstOffset - 1, Delivery.archived, 0)
    }
    this.#append(Math.min(batch.lastOffset, this.#endOffset + room - 1), Delivery.available, 0)
    this.#advance()
  }

  #requireHeld(memberId: string, { firstOffset, lastOffset }: AcknowledgedBatch): void {
    if (lastOffset >= this.#endOffset) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'No member has acquired these offsets.')
    }
    // Records before the start offset are done. Acknowledging them again is not an error.
    const first = Math.max(firstOffset, this.#startOffset)
    for (let index = this.#find(first); index < this.#runs.length; index++) {
      const run = this.#runs[index]!
      if (run.first > lastOffset) return
      if (run.memberId !== memberId) {
        throw new KafkaError(
          ErrorCode.INVALID_RECORD_STATE,
          `The member does not hold the records from offset ${Math.max(run.first, first)} on.`,
        )
      }
    }
  }

  #settle(firstOffset: number, lastOffset: number, type: number, renewedUntilMs: number): void {
    this.#change(Math.max(firstOffset, this.#startOffset), lastOffset, (run) => {
      switch (type) {
        case Acknowledge.accept:
          this.#finish(run, Delivery.acknowledged)
          break
        case Acknowledge.gap:
          this.#finish(run, Delivery.archived)
          break
        case Acknowledge.release:
          this.#giveBack(run)
          break
        case Acknowledge.reject:
          this.#giveUp(run, true)
          break
        default:
          run.lockedUntilMs = renewedUntilMs
      }
    })
  }

  #giveBack(run: Run): void {
    if (run.deliveryCount >= this.#options.deliveryLimit()) this.#giveUp(run, false)
    else {
      run.state = Delivery.available
      run.memberId = undefined
    }
  }

  #giveUp(run: Run, isRejected: boolean): void {
    if (!this.#options.buriesDead()) {
      this.#finish(run, Delivery.archived)
      return
    }
    run.memberId = undefined
    const { first: firstOffset, last: lastOffset, deliveryCount } = run
    this.#dead.push({ firstOffset, lastOffset, deliveryCount, isRejected })
  }

  #finish(run: Run, state: Delivery): void {
    if (!isDone(run.state)) this.#openCount -= run.last - run.first + 1
    run.state = state
    run.memberId = undefined
  }

  #change(firstOffset: number, lastOffset: number, change: (run: Run) => void): void {
    const to = Math.min(lastOffset, this.#endOffset - 1)
    if (firstOffset > to) return
    for (let index = this.#cut(firstOffset, to); index < this.#runs.length; index++) {
      const run = this.#runs[index]!
      if (run.first > to) return
      change(run)
    }
  }

  /**
   * Splits runs so that one begins at the first offset and one ends at the last. Returns the index
   * of the former.
   */
  #cut(firstOffset: number, lastOffset: number): number {
    this.#cutBefore(lastOffset + 1)
    return this.#cutBefore(firstOffset)
  }

  #cutBefore(offset: number): number {
    const index = this.#find(offset)
    const run = this.#runs[index]
    if (run === undefined || run.first >= offset) return index
    this.#runs.splice(index + 1, 0, { ...run, first: offset })
    run.last = offset - 1
    return index + 1
  }

  /** Returns the index of the run that contains the offset, or of the next one. */
  #find(offset: number): number {
    let low = 0
    let high = this.#runs.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#runs[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Merges adjacent runs in the same state, and removes finished ones at the start. */
  #advance(): void {
    let kept: Run | undefined
    let length = 0
    for (const run of this.#runs) {
      if (kept === undefined && isDone(run.state)) {
        this.#startOffset = run.last + 1
      } else if (kept !== undefined && isSame(kept, run)) {
        kept.last = run.last
      } else {
        kept = run
        this.#runs[length++] = run
      }
    }
    this.#runs.length = length
    assert(this.#openCount >= 0, 'no record is finished twice')
  }
}

const MAX_INT16 = 32_767
const MAX_OFFSET = Number.MAX_SAFE_INTEGER

function isDone(state: Delivery): boolean {
  return state === Delivery.acknowledged || state === Delivery.archived
}

function isSame(left: Run, right: Run): boolean {
  // Once a record is done, neither its outcome nor its delivery count matters.
  if (isDone(left.state)) return isDone(right.state)
  return (
    left.state === right.state &&
    left.deliveryCount === right.deliveryCount &&
    left.memberId === right.memberId &&
    (left.memberId === undefined || left.lockedUntilMs === right.lockedUntilMs)
  )
}

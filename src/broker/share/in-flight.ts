import { ErrorCode, KafkaError } from '#protocol'
import type { Acquisition, LeaseSettlement, Picker } from './acquisition.ts'
import {
  Acknowledge,
  type AcknowledgedBatch,
  type AcquiredRange,
  Delivery,
  type Inspected,
  type OffsetRange,
  type ParkedKey,
  type StateBatch,
} from './delivery.ts'
import { KeyOrder, keyIdOf } from './key-order.ts'
import { ParkedKeys } from './parked-keys.ts'
import {
  awaitsRetry,
  type Holder,
  isDeliverable,
  isOpen,
  nextRetryMs,
  type Run,
  Runs,
} from './runs.ts'

/** Records that were given up, and for which dead letters have to be written. */
export interface DeadRange extends AcquiredRange {
  readonly isRejected: boolean
}

export interface InFlightOptions {
  /** Maximum number of deliveries of a record to members. Leases have no limit. */
  readonly deliveryLimit: () => number
  /**
   * Reports whether records that are given up are returned by `takeDead` before they count as done.
   */
  readonly writesDeadLetters: () => boolean
  /** Returns the time before which a record that is released now does not return; 0 for none. */
  readonly retryAtMs?: (deliveryCount: number) => number
}

/**
 * The in-flight records of one partition for one share group, as a pure state machine.
 *
 *     all done | runs: available, acquired, acknowledged, archived | not read yet
 *              startOffset                                         endOffset
 *
 * An available record waits while its time has not come, or an earlier one of its key is not done.
 */
export class InFlight {
  readonly parked: ParkedKeys
  /** Number of records that this object has found removed from the log before they were done. */
  lostCount = 0
  protected readonly runs: Runs
  #dead: DeadRange[] = []
  protected order: KeyOrder | undefined
  /** The offsets that the current change has made the first unfinished record of their key. */
  readonly #unblocked: number[] = []
  /** Unfinished records from here on must be inspected before anything later is acquired. */
  #uninspectedOffset = MAX_OFFSET
  /** No record waits for an earlier time than this. */
  #nextDueMs = Number.POSITIVE_INFINITY
  readonly #options: InFlightOptions

  /** Restores the stored state. Offsets that are not in any batch are available. */
  constructor(
    startOffset: number,
    batches: readonly StateBatch[],
    options: InFlightOptions,
    parked: readonly ParkedKey[] = [],
  ) {
    const runs = new Runs(startOffset)
    this.runs = runs
    this.parked = new ParkedKeys(runs, parked)
    this.#options = options
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount, notBeforeMs } of batches) {
      if (lastOffset < runs.endOffset) continue
      const first = Math.max(firstOffset, runs.endOffset)
      if (first > runs.endOffset) runs.append(first - 1, Delivery.available)
      const state = deliveryState === Delivery.passed ? Delivery.archived : deliveryState
      runs.append(lastOffset, state, deliveryCount, this.#due(notBeforeMs ?? 0))
      // The previous leader stopped before the dead letters were written.
      if (deliveryState === Delivery.acquired) {
        const isRejected = deliveryCount < options.deliveryLimit()
        this.#dead.push({ firstOffset: first, lastOffset, deliveryCount, isRejected })
      }
    }
  }

  get startOffset(): number {
    return Math.min(this.runs.startOffset, this.parked.extent.firstOffset)
  }

  get endOffset(): number {
    return this.runs.endOffset
  }

  /** Number of in-flight records that are not done. */
  get openCount(): number {
    return this.runs.openCount
  }

  /** Number of in-flight records that wait for a time, or for an earlier record of their key. */
  get waitingCount(): number {
    return this.runs.waitingCount
  }

  /** See `KeyOrder.adjoiningCount`. */
  get adjoiningCount(): number {
    return this.order?.adjoiningCount ?? 0
  }

  /** Number of finished records after the start offset. */
  get completeCount(): number {
    return this.endOffset - this.startOffset - this.openCount - this.parked.extent.count
  }

  /**
   * Returns the first offset at or after `from` that can be acquired, or `endOffset` if there is
   * none in flight.
   */
  nextAvailable(from: number): number {
    const run = this.runs.find(from, MAX_OFFSET, isDeliverable)
    return Math.max(run?.first ?? this.endOffset, from)
  }

  /** Like `nextAvailable`, but never beyond a record that is yet to be inspected or read. */
  nextToRead(from: number): number {
    return Math.min(this.nextAvailable(from), this.nextUninspected)
  }

  protected get nextUninspected(): number {
    const run = this.runs.find(this.#uninspectedOffset, MAX_OFFSET, isOpen)
    return run === undefined ? this.endOffset : Math.max(run.first, this.#uninspectedOffset)
  }

  picker(acquisition: Acquisition): Picker {
    return {
      beginsLater: false,
      nextToRead: (from) => this.nextToRead(from),
      acquire: (batch, room) => this.acquire(batch, acquisition, room),
    }
  }

  /** Makes every batch go through `inspect` before it is acquired, even if it is in flight. */
  startInspecting(isOrderedByKey: boolean): void {
    this.#uninspectedOffset = this.startOffset
    this.order = isOrderedByKey ? new KeyOrder() : undefined
  }

  /**
   * Takes a batch's records into flight while there is `room`, and holds back those that are
   * delayed or follow an unfinished record of their key. `recordsFrom` yields them from an offset
   * on. Returns false if an earlier batch has to be inspected first.
   */
  inspect(
    batch: OffsetRange,
    recordsFrom: (offset: number) => Iterable<Inspected>,
    room: () => number,
  ): boolean {
    const from = this.nextUninspected
    if (from > batch.lastOffset) return true
    if (from < batch.firstOffset) return false
    for (const record of recordsFrom(from)) {
      const { offset } = record
      if (offset >= this.endOffset) {
        if (room() <= 0) break
        this.runs.append(offset, Delivery.available)
      }
      this.#holdBack(record)
    }
    // This adds the offsets at the end of the batch whose records are removed or unreadable.
    this.lookAt(batch, room())
    this.#uninspectedOffset = Math.min(batch.lastOffset + 1, this.endOffset)
    return true
  }

  #holdBack({ offset, key, notBeforeMs }: Inspected): void {
    const open = this.runs.find(offset, offset, isOpen)
    if (open === undefined) return
    const isUntouched = open.deliveryCount === 0 && open.notBeforeMs === 0
    let isBlocked = false
    if (key !== null && this.order !== undefined) {
      const id = keyIdOf(key)
      if (this.parked.add(offset, id)) return
      isBlocked = this.order.add(offset, id, isUntouched)
      if (open.deliveryCount > 0) this.order.markStuck(offset, offset)
    }
    if (!isBlocked && notBeforeMs === 0) return
    this.change(offset, offset, (run) => {
      run.isBlocked = isBlocked
      if (run.deliveryCount === 0 && notBeforeMs !== 0) run.notBeforeMs = this.#due(notBeforeMs)
    })
  }

  /** The order by key, or undefined while it lacks in-flight records that are not inspected yet. */
  get #wholeOrder(): KeyOrder | undefined {
    return this.nextUninspected < this.endOffset ? undefined : this.order
  }

  /** Makes room by parking the waiting records of a failing key. See `ParkedKeys.parkLine`. */
  parkLine(keptCount = 1): boolean {
    const order = this.#wholeOrder
    return order !== undefined && this.parked.parkLine(order, keptCount)
  }

  /** Returns where the log has to be read for `refill`; infinity if nowhere. */
  nextToRefill(room: () => number): number {
    const order = this.parked.isEmpty ? undefined : this.#wholeOrder
    return order === undefined ? Number.POSITIVE_INFINITY : this.parked.nextToRefill(order, room)
  }

  /** See `ParkedKeys.refill`. */
  refill(range: OffsetRange, records: Iterable<Inspected>, room: () => number): void {
    const order = this.#wholeOrder
    if (order === undefined) return
    this.#uninspectedOffset = this.endOffset
    this.lostCount += this.parked.refill(order, range, records, room, (it) => this.#holdBack(it))
  }

  /**
   * Acquires the available records of one batch. `room` limits the number of records that become in
   * flight. Returns the acquired records in order.
   */
  acquire(batch: OffsetRange, acquisition: Acquisition, room: number): AcquiredRange[] {
    this.lookAt(batch, room)
    const { memberId, lockedUntilMs, maxRecords, isStrict } = acquisition
    const acquired: AcquiredRange[] = []
    for (let offset = batch.firstOffset; !acquisition.isOver;) {
      const next = this.runs.find(offset, batch.lastOffset, isDeliverable)
      if (next === undefined) break
      const { deliveryCount } = next
      const company = isLease(memberId) ? undefined : this.#companyOf(deliveryCount, maxRecords)
      const onlyDelivered = company === undefined ? undefined : deliveryCount
      if (acquisition.count === 0) acquisition.onlyDelivered = onlyDelivered
      const limit = company ?? (isStrict ? maxRecords : MAX_OFFSET)
      // The delivery limit may have changed during the request, and with it the number of records.
      if (acquisition.onlyDelivered !== onlyDelivered || acquisition.count >= limit) {
        acquisition.isOver = true
        break
      }
      const firstOffset = Math.max(next.first, offset)
      const lastOffset = Math.min(
        next.last,
        batch.lastOffset,
        firstOffset + limit - acquisition.count - 1,
      )
      this.change(firstOffset, lastOffset, (run) => {
        run.state = Delivery.acquired
        run.deliveryCount++
        run.holder = memberId
        run.lockedUntilMs = lockedUntilMs
      })
      acquired.push({ firstOffset, lastOffset, deliveryCount: deliveryCount + 1 })
      acquisition.count += lastOffset - firstOffset + 1
      if (acquisition.count >= limit) acquisition.isOver = true
      offset = lastOffset + 1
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
    if (firstOffset > this.endOffset) return
    if (lastOffset >= this.#uninspectedOffset && this.nextUninspected >= firstOffset) {
      this.#uninspectedOffset = lastOffset + 1
    }
    this.change(firstOffset, lastOffset, (run) => {
      if (run.state === Delivery.available) this.finish(run, Delivery.archived)
    })
    if (lastOffset >= this.endOffset) this.runs.append(lastOffset, Delivery.archived)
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
  }

  /** Returns false, and changes nothing, if that lease has ended. */
  settleLease(settlement: LeaseSettlement): boolean {
    const { offset, deliveryCount, leaseEpoch, type, notBeforeMs, lockedUntilMs } = settlement
    const isThatLease = (run: Run) =>
      run.holder === leaseEpoch && run.deliveryCount === deliveryCount
    if (this.runs.find(offset, offset, isThatLease) === undefined) return false
    if (type === 'extend') this.order?.markStuck(offset, offset)
    this.change(offset, offset, (run) => {
      if (type === 'accept') this.finish(run, Delivery.acknowledged)
      else if (type === 'reject') this.#giveUp(run, true)
      else if (type === 'release') this.giveBack(run, notBeforeMs)
      else if (type === 'return') this.undo(run, notBeforeMs)
      else if (type === 'extend') run.lockedUntilMs = lockedUntilMs
    })
    return true
  }

  /**
   * Releases the records of a member that has left. The delivery still counts. Returns true if
   * there were any.
   */
  release(memberId: string): boolean {
    return this.#changeWhere(
      ({ holder }) => holder === memberId,
      (run) => this.giveBack(run),
    )
  }

  /** Takes back the leases of a request whose response could not be sent. */
  returnLeases(leaseEpoch: Holder): void {
    this.#changeWhere(
      ({ holder }) => holder === leaseEpoch,
      (run) => this.undo(run),
    )
  }

  /**
   * Releases the records whose acquisition lock has expired, and returns true if there were any.
   * `ofLeases` selects leases instead of members' locks, because the two use different clocks.
   */
  expire(nowMs: number, ofLeases = false): boolean {
    return this.#changeWhere(
      (run) => isLocked(run, ofLeases) && run.lockedUntilMs <= nowMs,
      (run) => this.giveBack(run),
    )
  }

  /** Returns when the next lock (or lease, with `ofLeases`) expires; infinity if there is none. */
  nextExpiryMs(ofLeases = false): number {
    let next = Number.POSITIVE_INFINITY
    for (const run of this.runs.all) {
      if (isLocked(run, ofLeases) && run.lockedUntilMs < next) next = run.lockedUntilMs
    }
    return next
  }

  /** When to call `wake`; infinity if no record waits for a time. */
  get nextDueMs(): number {
    return this.#nextDueMs
  }

  /** Ends the waiting of records whose wall-clock time has come. */
  wake(nowMs: number): void {
    this.#nextDueMs = Number.POSITIVE_INFINITY
    this.#changeWhere(
      ({ notBeforeMs }) => {
        if (notBeforeMs > nowMs) this.#due(notBeforeMs)
        return notBeforeMs !== 0 && notBeforeMs <= nowMs
      },
      (run) => {
        run.notBeforeMs = 0
      },
    )
  }

  /** When the first pause after a failed attempt ends; 0 if there is none. */
  get nextRetryMs(): number {
    return nextRetryMs(this.runs.all)
  }

  endRetryPauses(): void {
    this.#changeWhere(awaitsRetry, (run) => {
      run.notBeforeMs = 0
    })
  }

  /** Archives the records before the log start offset as lost, except those that are leased. */
  beginAt(offset: number): void {
    if (offset <= this.startOffset) return
    this.lostCount += this.parked.beginAt(offset)
    this.#uninspectedOffset = Math.max(this.#uninspectedOffset, offset)
    if (offset > this.endOffset) {
      this.lostCount += offset - this.endOffset
      this.runs.append(offset - 1, Delivery.archived)
    }
    this.change(this.startOffset, offset - 1, (run) => {
      if (!isOpen(run) || this.isLeased(run)) return
      this.lostCount += run.last - run.first + 1
      this.finish(run, Delivery.archived)
    })
  }

  protected isLeased({ holder }: Readonly<Run>): boolean {
    return isLease(holder)
  }

  /** Returns the records that were given up since the last call, and that need dead letters. */
  takeDead(): readonly DeadRange[] {
    const dead = this.#dead
    this.#dead = []
    return dead
  }

  /** Called when the dead letters of these records have been written. */
  deadLettersWritten(ranges: readonly OffsetRange[]): void {
    for (const { firstOffset, lastOffset } of ranges) {
      this.change(firstOffset, lastOffset, (run) => {
        const isDying = run.state === Delivery.acquired && run.holder === undefined
        if (isDying) this.finish(run, Delivery.archived)
      })
    }
  }

  /**
   * Returns the state that another leader needs to continue. Acquired records are stored as
   * available, without their current delivery. What `inspect` has found is found again.
   */
  toBatches(): StateBatch[] {
    const batches: StateBatch[] = []
    for (const run of this.runs.all) {
      const { first, last, state, deliveryCount, holder } = run
      const reservedMs = this.reservedUntilMs(run)
      const notBeforeMs = reservedMs || run.notBeforeMs
      const isHeld = holder !== undefined
      const deliveryState = isHeld ? Delivery.available : state
      const count = isHeld ? deliveryCount - 1 : deliveryCount
      if (deliveryState === Delivery.available && count === 0 && reservedMs === 0) continue
      const batch = {
        firstOffset: first,
        lastOffset: last,
        deliveryState,
        deliveryCount: Math.min(count, MAX_INT16),
      }
      batches.push(notBeforeMs === 0 ? batch : { notBeforeMs, ...batch })
    }
    return this.parked.withPassed(batches)
  }

  /** Returns the wall-clock time before which another leader must not deliver the run, or 0. */
  protected reservedUntilMs(_run: Readonly<Run>): number {
    return 0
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

  /**
   * Adds records to those in flight, at most `room`. Offsets skipped in between are not in the log.
   */
  protected lookAt(batch: OffsetRange, room: number): void {
    const runs = this.runs
    if (room <= 0 || batch.lastOffset < runs.endOffset) return
    if (batch.firstOffset > runs.endOffset) runs.append(batch.firstOffset - 1, Delivery.archived)
    runs.append(Math.min(batch.lastOffset, runs.endOffset + room - 1), Delivery.available)
  }

  #requireHeld(memberId: string, { firstOffset, lastOffset }: AcknowledgedBatch): void {
    if (lastOffset >= this.endOffset) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'No member has acquired these offsets.')
    }
    // Records before the start offset are done. Acknowledging them again is not an error.
    const other = this.runs.find(firstOffset, lastOffset, ({ holder }) => holder !== memberId)
    if (other === undefined) return
    const first = Math.max(other.first, firstOffset)
    throw new KafkaError(
      ErrorCode.INVALID_RECORD_STATE,
      `The member does not hold the records from offset ${first} on.`,
    )
  }

  #settle(firstOffset: number, lastOffset: number, type: number, renewedUntilMs: number): void {
    this.change(firstOffset, lastOffset, (run) => {
      switch (type) {
        case Acknowledge.accept:
          this.finish(run, Delivery.acknowledged)
          break
        case Acknowledge.gap:
          this.finish(run, Delivery.archived)
          break
        case Acknowledge.release:
          this.giveBack(run)
          break
        case Acknowledge.reject:
          this.#giveUp(run, true)
          break
        default:
          run.lockedUntilMs = renewedUntilMs
      }
    })
  }

  protected giveBack(run: Run, notBeforeMs?: number): void {
    const { deliveryLimit, retryAtMs } = this.#options
    this.order?.markStuck(run.first, run.last)
    if (!isLease(run.holder) && run.deliveryCount >= deliveryLimit()) this.#giveUp(run, false)
    else this.#makeAvailable(run, notBeforeMs ?? retryAtMs?.(run.deliveryCount) ?? 0)
  }

  protected undo(run: Run, notBeforeMs = 0): void {
    run.deliveryCount--
    this.#makeAvailable(run, notBeforeMs)
  }

  #makeAvailable(run: Run, notBeforeMs: number): void {
    run.state = Delivery.available
    run.holder = undefined
    run.notBeforeMs = this.#due(notBeforeMs)
  }

  /** Notes a time that a record waits for, or 0, and returns it. */
  #due(notBeforeMs: number): number {
    if (notBeforeMs !== 0 && notBeforeMs < this.#nextDueMs) this.#nextDueMs = notBeforeMs
    return notBeforeMs
  }

  #giveUp(run: Run, isRejected: boolean): void {
    if (!this.#options.writesDeadLetters()) {
      this.finish(run, Delivery.archived)
      return
    }
    run.holder = undefined
    const { first: firstOffset, last: lastOffset, deliveryCount } = run
    this.#dead.push({ firstOffset, lastOffset, deliveryCount, isRejected })
  }

  protected finish(run: Run, state: Delivery): void {
    const order = isOpen(run) ? this.order : undefined
    for (let offset = run.first; order !== undefined && offset <= run.last; offset++) {
      const next = order.remove(offset)
      if (next !== undefined) this.#unblocked.push(next)
    }
    run.state = state
    run.holder = undefined
    run.notBeforeMs = 0
  }

  protected change(firstOffset: number, lastOffset: number, change: (run: Run) => void): void {
    this.runs.change(firstOffset, lastOffset, change)
    this.#unblock()
  }

  #changeWhere(test: (run: Readonly<Run>) => boolean, change: (run: Run) => void): boolean {
    const isAny = this.runs.changeWhere(test, change)
    this.#unblock()
    return isAny
  }

  #unblock(): void {
    for (let offset = this.#unblocked.pop(); offset !== undefined; offset = this.#unblocked.pop()) {
      this.runs.change(offset, offset, (run) => this.becomesFirst(run))
    }
  }

  /** Called for a record when all earlier ones of its key are done. */
  protected becomesFirst(run: Run): void {
    run.isBlocked = false
  }
}

const MAX_INT16 = 32_767
const MAX_OFFSET = Number.MAX_SAFE_INTEGER

export function isLease(holder: Holder | undefined): holder is number {
  return typeof holder === 'number'
}

function isLocked({ holder }: Readonly<Run>, ofLeases: boolean): boolean {
  return holder !== undefined && isLease(holder) === ofLeases
}

import { type LEASE_SETTLEMENTS, LeaseOutcome } from '#protocol'
import type { Clock } from '../../env/env.ts'
import type { Acquisition, Picker } from './acquisition.ts'
import { Delivery, isDone, type OffsetRange, type ParkedKey, type StateBatch } from './delivery.ts'
import { InFlight, isLease } from './in-flight.ts'
import { BATCH_OF_KEY } from './parked-keys.ts'
import { isDeliverable, isOpen, type Run } from './runs.ts'
import { roomToDeliver, SubscriptionPicker } from './subscription-picker.ts'
import { MAX_STORED } from './window.ts'

export interface SubscriptionTerms {
  readonly isOrderedByKey: boolean
  /**
   * Whether only a running lease can accept a record, and only in the order of its key. Deadlines
   * are then stored too.
   */
  readonly isExactlyOnce: boolean
  readonly minBackoffMs: number
  readonly maxBackoffMs: number
  /** The number of the last delivery attempt. No backoff follows it, but a dead letter. */
  readonly lastAttempt: number
}

/** The leases of adjacent records that one request has acquired. */
export interface LeaseRange extends OffsetRange {
  readonly deliveryCount: number
  readonly leaseEpoch: number
}

export interface RangeSettlement {
  /** The action on the leases. `reject` finishes a record even before earlier ones of its key. */
  readonly type: (typeof LEASE_SETTLEMENTS)[number]
  /** For `extend`, returns the new deadline by `connectionClock` (true) or the broker's clock. */
  readonly lockedUntilMs: (byMachineClock: boolean) => number
  /** For `release`: when the backoff begins. Default: now. */
  readonly failedMs?: number | undefined
  /** For `reject`: whether the records count as lost. */
  readonly isLost?: boolean
}

/** The deadline of a record that is accepted while an earlier one of its key is not done. */
const ACCEPTED = Number.POSITIVE_INFINITY
const REMEMBERED_ACCEPTS = MAX_STORED
const { stale, applied, unordered } = LeaseOutcome

/**
 * The in-flight records of a subscription, whose leases follow the rules of Pub/Sub
 * (docs/internals/coordinators.md). The holder of a lease is its epoch: a number if it follows the
 * machine's clock, else that number as text, so that it expires like the lock of a member.
 */
export class SubscribedRecords extends InFlight {
  readonly #terms: () => SubscriptionTerms
  readonly #clock: Pick<Clock, 'now' | 'monotonicMs'>
  /** The range of lease epochs that this object has seen. Others come from an earlier leader. */
  #firstEpoch = Number.POSITIVE_INFINITY
  #lastEpoch = Number.NEGATIVE_INFINITY
  /**
   * For exactly-once delivery, maps the offset of a record that was leased more than once to the
   * lease epoch that finished it. When this map is full, it replaces `#olderAccepts`.
   */
  #accepts = new Map<number, number>()
  #olderAccepts = new Map<number, number>()
  /**
   * Records before this offset may have been leased before, even with a delivery count of 1: by an
   * earlier leader, or in a delivery that was not counted.
   */
  #repeatedBefore = this.endOffset
  #resumeOffset = 0

  constructor(
    startOffset: number,
    batches: readonly StateBatch[],
    terms: () => SubscriptionTerms,
    clock: Pick<Clock, 'now' | 'monotonicMs'>,
    parked: readonly ParkedKey[] = [],
  ) {
    const options = {
      deliveryLimit: () => Number.POSITIVE_INFINITY,
      writesDeadLetters: () => false,
    }
    super(startOffset, batches, options, parked)
    this.#terms = terms
    this.#clock = clock
  }

  override picker(acquisition: Acquisition): Picker {
    const epoch = Number(acquisition.memberId)
    // The id of a share consumer that has joined the group is no number, and passes neither test.
    if (epoch < this.#firstEpoch) this.#firstEpoch = epoch
    if (epoch > this.#lastEpoch) this.#lastEpoch = epoch
    const firstOffset = this.#resumeOffset
    this.#resumeOffset = 0
    return new SubscriptionPicker(acquisition, firstOffset, {
      runs: () => this.runs,
      order: () => this.order,
      nextUninspected: () => this.nextUninspected,
      lookAt: (batch, room) => this.lookAt(batch, room),
      resumeAt: (offset) => {
        this.#resumeOffset = offset
      },
    })
  }

  override nextAvailable(from: number): number {
    if (roomToDeliver(this.runs) > 0) return super.nextAvailable(from)
    const isDue = (run: Readonly<Run>) => run.deliveryCount > 0 && isDeliverable(run)
    return Math.max(from, this.runs.find(from, this.endOffset, isDue)?.first ?? this.endOffset)
  }

  /** Exactly-once parks no record that may have been leased: a late accept would find it done. */
  override parkLine(): boolean {
    return super.parkLine(this.#terms().isExactlyOnce ? BATCH_OF_KEY : 1)
  }

  /** True if the keys of all records up to this offset have been read. A new leader lacks them. */
  knowsOrderUpTo(offset: number, logEndOffset: number): boolean {
    if (offset < logEndOffset) this.#reach(offset)
    return this.order !== undefined && offset < this.nextUninspected
  }

  override expire(nowMs: number, ofLeases = false): boolean {
    const expired = this.runs.all
      .filter(({ holder }) => holder !== undefined && isLease(holder) === ofLeases)
      .filter(({ lockedUntilMs }) => lockedUntilMs <= nowMs)
      .map(({ first, last }) => ({ first, last }))
    for (const { first, last } of expired.reverse()) this.#release(first, last, this.#clock.now())
    return expired.length > 0
  }

  /** Settles leases, given in ascending order. Returns a `LeaseOutcome` for each offset. */
  settle(ranges: readonly LeaseRange[], settlement: RangeSettlement, logEndOffset: number): Buffer {
    const outcomes = Buffer.alloc(ranges.reduce((sum, range) => sum + lengthOf(range), 0))
    const { type } = settlement
    // Records are given back last first, since that ends the leases of later records of their key.
    const isBackwards = type === 'release' || type === 'return'
    let at = isBackwards ? outcomes.length : 0
    for (const range of isBackwards ? ranges.toReversed() : ranges) {
      if (isBackwards) at -= lengthOf(range)
      if (type !== 'check' && range.lastOffset < logEndOffset) this.#reach(range.lastOffset)
      this.#settleRange(range, settlement, isBackwards, outcomes.subarray(at))
      if (!isBackwards) at += lengthOf(range)
    }
    return outcomes
  }

  /** Returns the start offset, then the lengths of alternating unfinished and finished runs. */
  progress(): number[] {
    const progress = [this.startOffset]
    let offset = this.startOffset
    for (const { firstOffset, lastOffset, deliveryState } of this.toBatches()) {
      if (!isDone(deliveryState)) continue
      progress.push(firstOffset - offset, lastOffset - firstOffset + 1)
      offset = lastOffset + 1
    }
    return progress
  }

  /** Finishes the records that another group has finished, given the result of its `progress`. */
  advanceTo([startOffset = 0, ...lengths]: readonly number[]): void {
    if (startOffset > this.endOffset) this.runs.append(startOffset - 1, Delivery.archived)
    this.#finish(0, startOffset - 1)
    let offset = startOffset
    for (const [index, length] of lengths.entries()) {
      const last = offset + length - 1
      if (last >= this.endOffset) this.runs.append(last, Delivery.available)
      if (index % 2 === 1) this.#finish(offset, last)
      offset += length
    }
  }

  protected override isLeased({ holder }: Readonly<Run>): boolean {
    return holder !== undefined
  }

  protected override reservedUntilMs({
    holder,
    lockedUntilMs,
    notBeforeMs,
  }: Readonly<Run>): number {
    if (!this.#terms().isExactlyOnce || isLease(holder)) return 0
    if (holder === undefined || lockedUntilMs === ACCEPTED) return notBeforeMs
    return Math.ceil(this.#clock.now() + lockedUntilMs - this.#clock.monotonicMs())
  }

  protected override becomesFirst(run: Run): void {
    super.becomesFirst(run)
    const isAccepted = run.holder !== undefined && run.lockedUntilMs === ACCEPTED
    if (isAccepted) this.finish(run, Delivery.acknowledged)
  }

  /** Takes the offsets up to this one into flight, since an earlier leader may have leased them. */
  #reach(offset: number): void {
    const count = offset + 1 - this.endOffset
    if (count > 0 && this.openCount + count <= MAX_STORED) {
      this.runs.append(offset, Delivery.available)
    }
  }

  #settleRange(
    range: LeaseRange,
    settlement: RangeSettlement,
    isBackwards: boolean,
    outcomes: Buffer,
  ): void {
    const { firstOffset, lastOffset } = range
    const { isOrderedByKey, isExactlyOnce } = this.#terms()
    const isOneByOne = settlement.type === 'accept' && (isOrderedByKey || isExactlyOnce)
    for (let from = firstOffset, to = lastOffset; from <= to;) {
      const offset = isBackwards ? to : from
      const run = this.runs.find(offset, offset, () => true)
      const first = isBackwards ? Math.max(from, run?.first ?? offset) : offset
      const last = isBackwards || isOneByOne ? offset : Math.min(to, run?.last ?? offset)
      const outcome =
        run !== undefined && isOpen(run)
          ? this.#settleOpen(run, first, last, range, settlement)
          : this.#settleDone(offset, range, settlement)
      if (first === last) outcomes[first - firstOffset] = outcome
      else outcomes.fill(outcome, first - firstOffset, last - firstOffset + 1)
      if (isBackwards) to = first - 1
      else from = last + 1
    }
  }

  /** Settles a finished record. A repeated accept succeeds, as its response may have been lost. */
  #settleDone(offset: number, { leaseEpoch }: LeaseRange, { type }: RangeSettlement): number {
    if (type !== 'accept' || offset >= this.endOffset) return stale
    const epoch = this.#accepts.get(offset) ?? this.#olderAccepts.get(offset) ?? leaseEpoch
    return epoch === leaseEpoch ? applied : stale
  }

  #settleOpen(
    { holder, deliveryCount, lockedUntilMs, isBlocked }: Readonly<Run>,
    first: number,
    last: number,
    lease: LeaseRange,
    settlement: RangeSettlement,
  ): number {
    const { leaseEpoch } = lease
    const { isOrderedByKey, isExactlyOnce } = this.#terms()
    const isRunning =
      Number(holder) === leaseEpoch &&
      deliveryCount === lease.deliveryCount &&
      lockedUntilMs !== ACCEPTED
    // Holders are not stored, so an earlier leader's lease is valid until the next lease.
    const isInherited =
      holder === undefined &&
      deliveryCount < lease.deliveryCount &&
      (leaseEpoch < this.#firstEpoch || leaseEpoch > this.#lastEpoch)
    switch (settlement.type) {
      case 'accept':
        if (isExactlyOnce && !isRunning && !isInherited) return stale
        if (isBlocked && isExactlyOnce) return unordered
        if (isBlocked && !isRunning) return stale
        if (isExactlyOnce) this.#rememberAccept(first, last, lease)
        if (isBlocked) this.#lock(first, last, holder, deliveryCount, ACCEPTED)
        else this.#finish(first, last)
        return applied
      case 'reject':
        if (settlement.isLost) this.lostCount += last - first + 1
        if (isExactlyOnce) this.#rememberAccept(first, last, lease)
        this.#finish(first, last)
        return applied
      case 'extend': {
        if (!isRunning && (!isInherited || (isOrderedByKey && !isExactlyOnce))) return stale
        const untilMs = settlement.lockedUntilMs(isLease(holder))
        this.#lock(first, last, holder ?? String(leaseEpoch), lease.deliveryCount, untilMs)
        return applied
      }
      case 'release':
        if (!isRunning && !isInherited) return stale
        if (isInherited) this.#lock(first, last, String(leaseEpoch), lease.deliveryCount, 0)
        this.#release(first, last, settlement.failedMs ?? this.#clock.now())
        return applied
      case 'return':
        if (isRunning) this.#giveBackLine(first, last, (run) => this.undo(run))
        return isRunning ? applied : stale
      case 'check':
        return isRunning ? applied : stale
    }
  }

  /**
   * Remembers which lease finished the records, so that late accepts of other leases are refused.
   * Records that were leased only once need no entry, so heavy traffic does not evict the others.
   */
  #rememberAccept(first: number, last: number, { deliveryCount, leaseEpoch }: LeaseRange): void {
    if (deliveryCount === 1 && first >= this.#repeatedBefore) return
    if (this.#accepts.size >= REMEMBERED_ACCEPTS) {
      this.#olderAccepts = this.#accepts
      this.#accepts = new Map()
    }
    for (let offset = first; offset <= last; offset++) this.#accepts.set(offset, leaseEpoch)
  }

  #finish(first: number, last: number): void {
    this.change(first, last, (run) => this.finish(run, Delivery.acknowledged))
  }

  #lock(first: number, last: number, holder: Run['holder'], count: number, untilMs: number): void {
    this.change(first, last, (run) => {
      run.state = Delivery.acquired
      run.holder = holder
      run.deliveryCount = count
      run.lockedUntilMs = untilMs
      run.notBeforeMs = 0
    })
  }

  #release(first: number, last: number, failedMs: number): void {
    const { minBackoffMs, maxBackoffMs, lastAttempt } = this.#terms()
    this.#giveBackLine(first, last, (run) => {
      const { deliveryCount } = run
      const doubledMs = minBackoffMs * 2 ** Math.min(deliveryCount - 1, 30)
      const pauseMs = deliveryCount === lastAttempt ? 0 : Math.min(maxBackoffMs, doubledMs)
      const atMs = Math.floor(failedMs + pauseMs)
      this.giveBack(run, atMs > this.#clock.now() ? atMs : 0)
    })
  }

  /** Gives back the records, and undoes the delivery of later leased records of their keys. */
  #giveBackLine(first: number, last: number, giveBack: (run: Run) => void): void {
    this.change(first, last, giveBack)
    const { order } = this
    for (let offset = first; order !== undefined && offset <= last; offset++) {
      for (let next = order.after(offset); next !== undefined; next = order.after(next)) {
        if (this.runs.find(next, next, ({ holder }) => holder !== undefined) === undefined) break
        this.change(next, next, (run) => this.undo(run))
        this.#repeatedBefore = Math.max(this.#repeatedBefore, next + 1)
      }
    }
  }
}

function lengthOf({ firstOffset, lastOffset }: OffsetRange): number {
  return lastOffset - firstOffset + 1
}

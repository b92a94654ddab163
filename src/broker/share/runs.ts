import { Delivery, isDone } from './delivery.ts'

/** Who holds a record: a member's id, or the lease epoch of the request that has leased it. */
export type Holder = string | number

/** Adjacent records in the same state. */
export interface Run {
  first: number
  /** The last offset, inclusive. */
  last: number
  state: Delivery
  deliveryCount: number
  /** Undefined if the records are not acquired, or while their dead letters are being written. */
  holder: Holder | undefined
  /** Monotonic time at which the acquisition lock expires. */
  lockedUntilMs: number
  /** Wall-clock time before which the records are not delivered, or 0 if they are due. */
  notBeforeMs: number
  /** Whether an earlier record with the same key is not done. */
  isBlocked: boolean
}

/**
 * The states of the offsets from `startOffset` up to `endOffset`, in ascending order and without
 * gaps. The first run is never done. Neighbours differ, so there are at most twice as many runs as
 * records that are not done.
 */
export class Runs {
  #startOffset: number
  #endOffset: number
  #openCount = 0
  #waitingCount = 0
  #deliveredCount = 0
  readonly #runs: Run[] = []

  constructor(startOffset: number) {
    this.#startOffset = startOffset
    this.#endOffset = startOffset
  }

  get startOffset(): number {
    return this.#startOffset
  }

  get endOffset(): number {
    return this.#endOffset
  }

  /** Number of records that are not done. */
  get openCount(): number {
    return this.#openCount
  }

  /** Number of records that wait for a time, or for an earlier record of their key. */
  get waitingCount(): number {
    return this.#waitingCount
  }

  /** Number of records that have been delivered and are not done. */
  get deliveredCount(): number {
    return this.#deliveredCount
  }

  get all(): readonly Readonly<Run>[] {
    return this.#runs
  }

  /** Adds the offsets from `endOffset` to `last`. */
  append(last: number, state: Delivery, deliveryCount = 0, notBeforeMs = 0): void {
    const run = runOf(this.#endOffset, last, state, deliveryCount, notBeforeMs)
    this.#endOffset = last + 1
    this.#count(run, 1)
    this.#merge(this.#runs.push(run) - 1, this.#runs.length)
  }

  /** Makes a finished offset available again, even if it is before `startOffset`. */
  reopen(offset: number): void {
    if (offset < this.#startOffset) {
      this.#runs.unshift(runOf(offset, this.#startOffset - 1, Delivery.archived))
      this.#startOffset = offset
    }
    this.change(offset, offset, (run) =>
      Object.assign(run, runOf(offset, offset, Delivery.available)),
    )
  }

  /** Returns the first run with offsets from `first` to `last` that passes the test. */
  find(
    first: number,
    last: number,
    test: (run: Readonly<Run>) => boolean,
  ): Readonly<Run> | undefined {
    if (first > last) return undefined
    for (let index = this.#indexOf(first); index < this.#runs.length; index++) {
      const run = this.#runs[index]!
      if (run.first > last) break
      if (test(run)) return run
    }
    return undefined
  }

  /** Splits the runs at `first` and `last`, and calls `change` for each run within that range. */
  change(first: number, last: number, change: (run: Run) => void): void {
    const to = Math.min(last, this.#endOffset - 1)
    if (Math.max(first, this.#startOffset) > to) return
    const begin = this.#cutBefore(first)
    const end = this.#cutBefore(to + 1)
    for (let index = begin; index < end; index++) this.#apply(this.#runs[index]!, change)
    this.#merge(begin, end)
  }

  /** Calls `change` for each run that passes the test. Returns true if there was any. */
  changeWhere(test: (run: Readonly<Run>) => boolean, change: (run: Run) => void): boolean {
    const passed = this.#runs.filter(test)
    for (const run of passed) this.#apply(run, change)
    if (passed.length > 0) this.#merge(0, this.#runs.length)
    return passed.length > 0
  }

  #apply(run: Run, change: (run: Run) => void): void {
    this.#count(run, -1)
    change(run)
    this.#count(run, 1)
  }

  #count(run: Run, sign: 1 | -1): void {
    const count = sign * (run.last - run.first + 1)
    if (!isOpen(run)) return
    this.#openCount += count
    if (run.deliveryCount > 0) this.#deliveredCount += count
    if (run.state === Delivery.available && !isDeliverable(run)) this.#waitingCount += count
  }

  /** Splits the run that contains the offset. Returns the index of the first run from there on. */
  #cutBefore(offset: number): number {
    const index = this.#indexOf(offset)
    const run = this.#runs[index]
    if (run === undefined || run.first >= offset) return index
    const rest = { ...run }
    rest.first = offset
    run.last = offset - 1
    this.#runs.splice(index + 1, 0, rest)
    return index + 1
  }

  /** Returns the index of the run that contains the offset, or of the next one. */
  #indexOf(offset: number): number {
    let low = 0
    let high = this.#runs.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#runs[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Merges the runs [begin, end) and their neighbours, and removes finished ones at the start. */
  #merge(begin: number, end: number): void {
    const runs = this.#runs
    const stop = Math.min(end + 1, runs.length)
    let length = begin
    for (let index = begin; index < stop; index++) {
      const run = runs[index]!
      const kept = length === 0 ? undefined : runs[length - 1]
      if (kept === undefined && !isOpen(run)) this.#startOffset = run.last + 1
      else if (kept !== undefined && isSame(kept, run)) kept.last = run.last
      else runs[length++] = run
    }
    if (length < stop) runs.splice(length, stop - length)
  }
}

function runOf(
  first: number,
  last: number,
  state: Delivery,
  deliveryCount = 0,
  notBeforeMs = 0,
): Run {
  return {
    first,
    last,
    state,
    deliveryCount,
    holder: undefined,
    lockedUntilMs: 0,
    notBeforeMs,
    isBlocked: false,
  }
}

export function isOpen({ state }: Readonly<Run>): boolean {
  return !isDone(state)
}

type Attempted = { readonly deliveryCount: number; readonly notBeforeMs?: number | undefined }

/** Whether records pause after a failed attempt. A delay of the first delivery is no such pause. */
export function awaitsRetry({ deliveryCount, notBeforeMs = 0 }: Attempted): boolean {
  return deliveryCount > 0 && notBeforeMs !== 0
}

/** Returns when the first of these pauses ends, or 0 if there is none. */
export function nextRetryMs(all: Iterable<Attempted>): number {
  let nextMs = 0
  for (const each of all) {
    const { notBeforeMs = 0 } = each
    if (awaitsRetry(each) && (nextMs === 0 || notBeforeMs < nextMs)) nextMs = notBeforeMs
  }
  return nextMs
}

export function isDeliverable({ state, notBeforeMs, isBlocked }: Readonly<Run>): boolean {
  return state === Delivery.available && notBeforeMs === 0 && !isBlocked
}

function isSame(left: Run, right: Run): boolean {
  // Once a record is done, neither its outcome nor its delivery count matters.
  if (!isOpen(left)) return !isOpen(right)
  return (
    left.state === right.state &&
    left.deliveryCount === right.deliveryCount &&
    left.holder === right.holder &&
    left.notBeforeMs === right.notBeforeMs &&
    left.isBlocked === right.isBlocked &&
    (left.holder === undefined || left.lockedUntilMs === right.lockedUntilMs)
  )
}

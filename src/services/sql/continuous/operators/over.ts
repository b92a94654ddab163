import type { Accumulator } from './accumulators.ts'
import { lastMicrosecondOf, Operator } from './operator.ts'
import type { Origin, Row } from './rows.ts'
import { emptyList, insert, type SortedList, takeFirst } from './sorted-list.ts'

/** A call with OVER. Its frame ends at the current row. */
export interface FramedCall {
  readonly accumulator: Accumulator
  /** Whether the frame is measured in microseconds, and not in rows. */
  readonly isRange: boolean
  /** How far the frame reaches back from the current row. */
  readonly preceding: number
}

/** An accumulator's state, and the values that will leave the frame, by time or row number. */
type Frame = [state: unknown, values: SortedList<[position: number, value: string]> | null]
type Partition = [rowCount: number, lastTime: number, frames: Frame[]]
type Waiting = [
  time: number,
  key: string,
  cells: string,
  values: readonly string[],
  slot: number,
  offset: number,
  watermark: number,
]
/** A timer without a row checks whether its key can be forgotten. */
type Due = Waiting | [time: number, key: string]

/** Computes OVER for each key. Rows wait for the watermark, unless ordered by processing time. */
export class Over extends Operator<Partition, Due> {
  /** A RANGE frame has all rows of one time, so these wait until the watermark has passed it. */
  override readonly waitMs: number
  readonly #calls: readonly FramedCall[]
  readonly #isByClock: boolean
  /** Rows with a higher ROW_NUMBER() are not wanted. */
  readonly #limit: number
  /** The microseconds after a key's last row at which all frames of that key are empty. */
  readonly #keptFor: number

  constructor(calls: readonly FramedCall[], isByClock: boolean, limit: number) {
    super()
    this.waitMs = Number(!isByClock && calls.some(({ isRange }) => isRange))
    this.#calls = calls
    this.#isByClock = isByClock
    this.#limit = limit
    this.#keptFor = Math.max(
      0,
      ...calls.map(({ isRange, preceding }) => (isRange ? preceding : Infinity)),
    )
  }

  protected apply(row: Row): void {
    const { time, key, cells, values, slot, offset, watermark } = row
    const waiting: Waiting = [time, key, cells, values.slice(), slot, offset, watermark]
    if (this.#limit === Infinity) this.renew(key)
    if (this.#isByClock) {
      for (let due = takeFirst(this.timers, time - 1); due; due = takeFirst(this.timers, time - 1))
        this.fire(due)
      this.#add([waiting])
    } else if (this.#isLate(row)) this.output.late.push(row)
    else if (this.#limit === Infinity || (this.states.get(key)?.[0] ?? 0) < this.#limit)
      insert(this.timers, waiting)
  }

  protected override fire(first: Due): void {
    const time = first[0]
    const rows: Waiting[] = []
    const checked: string[] = []
    for (let due: Due | undefined = first; due; due = takeFirst(this.timers, time)) {
      if (due.length === 2) checked.push(due[1])
      else rows.push(due)
    }
    if (rows.length === 1) this.#add(rows)
    else {
      // The order of equal times must not depend on the order of fetches.
      rows.sort((left, right) => left[4] - right[4])
      for (const peers of Map.groupBy(rows, (row) => row[1]).values()) this.#add(peers)
    }
    for (const key of checked) {
      const until = (this.states.get(key)?.[1] ?? -Infinity) + this.#keptFor
      if (until > time) insert(this.timers, [until, key])
      else this.states.delete(key)
    }
  }

  #isLate({ time, watermark }: Row): boolean {
    return this.takesEqualTimes
      ? time < 1000 * Math.max(watermark, this.watermark + this.waitMs)
      : time <= lastMicrosecondOf(Math.max(watermark, this.watermark))
  }

  /** Adds rows with the same key and time. A RANGE frame of each of them includes them all. */
  #add(peers: readonly Waiting[]): void {
    const [time, key] = peers[0]!
    const partition = this.states.getOrInsertComputed(key, () => this.#newPartition(time, key))
    const frames = partition[2]
    partition[1] = time
    for (const row of peers) this.#slide(frames, true, time, row[3])
    for (const row of peers) {
      if (partition[0] >= this.#limit) return
      this.renew(key)
      this.#slide(frames, false, ++partition[0], row[3])
      const origin: Origin = { slot: row[4], offset: row[5], watermark: row[6] }
      const cells = this.#calls.reduce(
        (text, call, at) => text + call.accumulator.cell(frames[at]![0]),
        row[2],
      )
      this.output.add(origin, 1, cells)
    }
  }

  #slide(
    frames: readonly Frame[],
    ofRanges: boolean,
    position: number,
    values: readonly string[],
  ): void {
    for (let at = 0; at < frames.length; at++) {
      const { accumulator, isRange, preceding } = this.#calls[at]!
      if (isRange !== ofRanges) continue
      const frame = frames[at]!
      const kept = frame[1]
      const before = position - preceding - 1
      for (let old = kept && takeFirst(kept, before); kept && old; old = takeFirst(kept, before)) {
        frame[0] = accumulator.add(frame[0], old[1], -1)
      }
      const value = values[at]!
      if (value === '') continue
      frame[0] = accumulator.add(frame[0], value, 1)
      if (kept) insert(kept, [position, value])
    }
  }

  #newPartition(time: number, key: string): Partition {
    if (this.#keptFor < Infinity) insert(this.timers, [time + this.#keptFor, key])
    return [
      0,
      time,
      this.#calls.map(({ accumulator, preceding }) => [
        accumulator.create(),
        preceding < Infinity ? emptyList() : null,
      ]),
    ]
  }
}

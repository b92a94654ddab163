// The first value of a row is empty if the row can have no partner, as with a key that is NULL.
import { NameMap } from '../../../../base/name-map.ts'
import { NO_WATERMARK } from '../plan/window-spec.ts'
import { Operator } from './operator.ts'
import type { Origin, Row } from './rows.ts'
import {
  emptyList,
  insert,
  itemAt,
  type Multiset,
  recount,
  remove,
  type SortedList,
  scan,
  takeFirst,
} from './sorted-list.ts'

/** For each side, the NULLs that its rows get without a partner. Undefined leaves such rows out. */
export type Paddings = readonly (string | undefined)[]

function joined(side: number, own: string, other: string): string {
  return side === 0 ? own + other : other + own
}

/** A row that waits for partners, with the watermark at its arrival in microseconds. */
type Kept = [
  time: number,
  cells: string,
  watermark: number,
  hasPartner: boolean,
  slot: number,
  offset: number,
]

/**
 * Pairs rows whose times are close. A row is kept until the watermark has passed the time of its
 * last possible partner. A record finds no row that had expired by the watermark of the record's
 * own partition, so the pairs do not depend on the order of fetches.
 */
export class IntervalJoin extends Operator<
  SortedList<Kept>[],
  [time: number, key: string, side: number]
> {
  override readonly expires = false
  readonly #paddings: Paddings
  /** For each side, how many microseconds after a row its partner may be. */
  readonly #ahead: readonly number[]

  constructor(paddings: Paddings, ahead: readonly number[]) {
    super()
    this.#paddings = paddings
    this.#ahead = ahead
  }

  protected apply({ side, time, key, cells, values, slot, offset, watermark }: Row): void {
    const origin = { slot, offset, watermark: NO_WATERMARK }
    if (values[0] === '') {
      this.#pad(origin, side, cells)
      return
    }
    const sides = this.states.getOrInsertComputed(key, () => [emptyList<Kept>(), emptyList<Kept>()])
    const kept: Kept = [
      time,
      cells,
      Math.max(watermark, this.watermark) * 1000,
      false,
      slot,
      offset,
    ]
    const until = time + this.#ahead[side]!
    scan(sides[1 - side]!, Math.max(time, kept[2]) - this.#ahead[1 - side]!, (other) => {
      if (other[0] > until) return false
      if (other[2] > until) return true
      this.output.add(origin, 1, joined(side, cells, other[1]))
      kept[3] = true
      other[3] = true
      return true
    })
    insert(sides[side]!, kept)
    // A partner whose time is the watermark itself is still in time.
    insert(this.timers, [until + 1000, key, side])
  }

  protected override fire([, key, side]: [number, string, number]): void {
    const sides = this.states.get(key)!
    const [time, cells, watermark, hasPartner, slot, offset] = takeFirst(sides[side]!, Infinity)!
    if (sides.every((rows) => itemAt(rows, 0) === undefined)) this.states.delete(key)
    if (hasPartner) return
    const origin = { slot, offset, watermark: NO_WATERMARK }
    if (time < watermark) this.output.late.push(origin)
    this.#pad(origin, side, cells)
  }

  #pad(origin: Origin, side: number, cells: string): void {
    const padding = this.#paddings[side]
    if (padding !== undefined) this.output.add(origin, 1, joined(side, cells, padding))
  }
}

/** Keeps all rows of both sides, and sends how their pairs change. */
export class RegularJoin extends Operator<Multiset[]> {
  readonly #paddings: Paddings
  readonly #change = { slot: -1, offset: 0, watermark: 0 }
  /** The output rows of the current input change, with their weights. */
  readonly #found = new NameMap<number>()
  #last: Row | undefined

  constructor(paddings: Paddings) {
    super()
    this.#paddings = paddings
  }

  protected apply(row: Row): void {
    const { side, key, cells, weight } = row
    const last = this.#last
    if (row.offset !== last?.offset || row.slot !== last.slot || side !== last.side) this.settle()
    this.#last = row
    const fresh = (): Multiset[] => [emptyList(), emptyList()]
    const canMatch = row.values[0] !== ''
    const sides = canMatch ? this.states.getOrInsertComputed(key, fresh) : fresh()
    const isEmpty = (index: number) => itemAt(sides[index]!, 0) === undefined
    const wasEmpty = isEmpty(side)
    const [ownPadding, otherPadding] = [this.#paddings[side], this.#paddings[1 - side]]
    if (canMatch && recount(sides[side]!, cells, weight) < 0) this.output.unknown++
    else if (ownPadding !== undefined && isEmpty(1 - side))
      this.#note(joined(side, cells, ownPadding), weight)
    else {
      const isOnly = wasEmpty || isEmpty(side)
      scan(sides[1 - side]!, '', (item) => {
        const [other, count, widowed = 0] = item
        this.#note(joined(side, cells, other), weight * count)
        if (otherPadding === undefined) return true
        if (isOnly) this.#note(joined(side, otherPadding, other), -weight * (count - widowed))
        if (widowed > 0) item.pop()
        // Flink writes the number of partners into each row of an outer side.
        this.renew(key, `${1 - side}${other}`)
        return true
      })
    }
    if (canMatch) this.renew(key, `${side}${cells}`)
    if (canMatch && isEmpty(0) && isEmpty(1)) this.states.delete(key)
  }

  protected override entriesOf(sides: Multiset[]): string[] {
    return sides.flatMap((rows, side) => rows.flat().map(([cells]) => `${side}${cells}`))
  }

  protected override forgetEntry(key: string, sides: Multiset[], entry: string): void {
    const side = Number(entry[0])
    if (!remove(sides[side]!, entry.slice(1)) || itemAt(sides[side]!, 0) !== undefined) return
    const others = sides[1 - side]!
    if (itemAt(others, 0) === undefined) this.states.delete(key)
    // These rows were given with partners, so the next partner has no row of NULLs to take back.
    else if (this.#paddings[1 - side] !== undefined)
      for (const item of others.flat()) item[2] = item[1]
  }

  protected override settle(): void {
    this.#change.offset++
    for (const sign of [-1, 1]) {
      for (const [cells, weight] of this.#found) {
        for (let left = weight * sign; left > 0; left--) this.output.add(this.#change, sign, cells)
      }
    }
    this.#found.clear()
  }

  #note(cells: string, weight: number): void {
    this.#found.set(cells, (this.#found.get(cells) ?? 0) + weight)
  }
}

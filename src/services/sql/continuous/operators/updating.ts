import { NameMap } from '../../../../base/name-map.ts'
import { Operator } from './operator.ts'
import type { Row } from './rows.ts'

export interface UpdateOptions {
  /** Whether the operator's input takes rows back. */
  readonly changes: boolean
  /** Whether a row that replaces another comes without a retraction. */
  readonly upserts: boolean
}

/**
 * An operator that has a few rows for each key, and sends how they change. Both halves of an update
 * are applied first, so no reader sees a result that the input never had.
 */
export abstract class Updating<State> extends Operator<State> {
  protected readonly options: UpdateOptions
  /** Whether a new row is sent as an update of the former row with the same index. */
  protected isByIndex = true
  /** The output rows that the keys had before the current change. Most changes have one key. */
  #first: [key: string, rows: readonly string[]] | undefined
  readonly #others = new NameMap<readonly string[]>()
  #last: Row | undefined
  readonly #change = { slot: -1, offset: 0, watermark: 0 }

  constructor(options: UpdateOptions) {
    super()
    this.options = options
  }

  /** Applies a row. It must call `beforeChange` before it changes the output rows of a key. */
  protected abstract update(row: Row, state: State | undefined): void

  protected abstract rowsOf(key: string, state: State): readonly string[]

  protected apply(row: Row): void {
    const last = this.#last
    if (!this.options.changes || row.offset !== last?.offset || row.slot !== last.slot)
      this.settle()
    this.#last = row
    this.update(row, this.states.get(row.key))
  }

  protected beforeChange(key: string, state: State | undefined): void {
    this.#first ??= [key, this.#rows(key, state)]
    if (key !== this.#first[0] && !this.#others.has(key))
      this.#others.set(key, this.#rows(key, state))
  }

  protected override settle(): void {
    if (this.#first === undefined) return
    this.#change.offset++
    this.#send(this.#first[0], this.#first[1])
    this.#first = undefined
    if (this.#others.size === 0) return
    for (const [key, rows] of this.#others) this.#send(key, rows)
    this.#others.clear()
  }

  #rows(key: string, state: State | undefined): readonly string[] {
    return state === undefined ? [] : this.rowsOf(key, state)
  }

  #send(key: string, former: readonly string[]): void {
    const present = this.#rows(key, this.states.get(key))
    const before = this.isByIndex ? former : without(former, present)
    const after = this.isByIndex ? present : without(present, former)
    for (let index = 0; index < before.length || index < after.length; index++) {
      const old = before[index]
      const row = after[index]
      if (old === row) continue
      if (old !== undefined && (row === undefined || !this.options.upserts))
        this.output.add(this.#change, -1, old)
      if (row !== undefined) this.output.add(this.#change, 1, row)
    }
  }
}

/** Returns `rows` without one occurrence of each of `others`. */
function without(rows: readonly string[], others: readonly string[]): string[] {
  const counts = new NameMap<number>()
  for (const row of others) counts.set(row, (counts.get(row) ?? 0) + 1)
  return rows.filter((row) => {
    const count = counts.get(row) ?? 0
    counts.set(row, count - 1)
    return count <= 0
  })
}

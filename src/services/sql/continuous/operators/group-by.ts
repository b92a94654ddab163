import type { Accumulator } from './accumulators.ts'
import type { Row } from './rows.ts'
import { find, remove } from './sorted-list.ts'
import { type UpdateOptions, Updating } from './updating.ts'

type Group = [rowCount: number, ...states: unknown[]]

/** Computes aggregates without a window, and DISTINCT. A row has a value for each accumulator. */
export class GroupBy extends Updating<Group> {
  readonly #accumulators: readonly Accumulator[]

  constructor(options: UpdateOptions, accumulators: readonly Accumulator[]) {
    super(options)
    this.#accumulators = accumulators
  }

  protected update({ key, weight, values }: Row, known: Group | undefined): void {
    if (weight < 0 && !known?.[0]) {
      this.output.unknown++
      return
    }
    this.beforeChange(key, known)
    const group = known ?? this.#newGroup(key)
    group[0] += weight
    for (let index = 0; index < values.length; index++) {
      if (values[index] === '') continue
      const accumulator = this.#accumulators[index]!
      const seen = accumulator.seen?.(group[index + 1])
      if (seen && !this.options.changes && !find(seen, values[index]!))
        this.renew(key, `${index} ${values[index]}`)
      const state = accumulator.add(group[index + 1], values[index]!, weight)
      if (state === undefined) this.output.unknown++
      else group[index + 1] = state
    }
    this.renew(key)
    if (group[0] === 0 && !this.keepsEmpty) this.states.delete(key)
  }

  protected rowsOf(key: string, group: Group): string[] {
    return [this.#accumulators.reduce((row, each, index) => row + each.cell(group[index + 1]), key)]
  }

  /** As in Flink, a value of DISTINCT expires on its own, and counts again if it comes again. */
  protected override entriesOf(group: Group): string[] {
    const values = this.#accumulators.flatMap((each, index) =>
      (each.seen?.(group[index + 1]) ?? []).flat().map(([value]) => `${index} ${value}`),
    )
    return this.options.changes ? [''] : [...values, '']
  }

  protected override forgetEntry(_: string, group: Group, entry: string): void {
    const index = Number.parseInt(entry, 10)
    const seen = this.#accumulators[index]?.seen?.(group[index + 1])
    if (seen) remove(seen, entry.slice(entry.indexOf(' ') + 1))
  }

  #newGroup(key: string): Group {
    const group: Group = [0, ...this.#accumulators.map((each) => each.create())]
    this.states.set(key, group)
    return group
  }
}

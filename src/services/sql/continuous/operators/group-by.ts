import type { Accumulator } from './accumulators.ts'
import type { Row } from './rows.ts'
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
      const state = this.#accumulators[index]!.add(group[index + 1], values[index]!, weight)
      if (state === undefined) this.output.unknown++
      else group[index + 1] = state
    }
    if (group[0] === 0 && !this.keepsEmpty) this.states.delete(key)
  }

  protected rowsOf(key: string, group: Group): string[] {
    return [this.#accumulators.reduce((row, each, index) => row + each.cell(group[index + 1]), key)]
  }

  #newGroup(key: string): Group {
    const group: Group = [0, ...this.#accumulators.map((each) => each.create())]
    this.states.set(key, group)
    return group
  }
}

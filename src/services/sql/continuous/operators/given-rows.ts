import { Operator } from './operator.ts'
import type { Row } from './rows.ts'

/**
 * Passes rows on with the values of their volatile expressions, and keeps each row as it gave it.
 * A row that is taken back gets the values that it had when it was added.
 */
export class GivenRows extends Operator<string[]> {
  protected apply(row: Row): void {
    const { key, weight } = row
    const given = this.states.get(key)
    const cells = row.cells + row.values[0]
    if (weight < 0) {
      // The topic may lack its beginning. An operator that needs the missing row reports that.
      this.output.add(row, weight, given?.pop() ?? cells)
      if (given?.length === 0) this.states.delete(key)
      return
    }
    this.renew(key)
    if (given === undefined) this.states.set(key, [cells])
    else given.push(cells)
    this.output.add(row, weight, cells)
  }
}

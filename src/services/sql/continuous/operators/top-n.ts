// The first value of a row is its sort key: a text that sorts as its ORDER BY says.
import type { Row } from './rows.ts'
import { emptyList, insert, itemAt, remove, type SortedList, scan } from './sorted-list.ts'
import { type UpdateOptions, Updating } from './updating.ts'

export interface TopOptions extends UpdateOptions {
  readonly limit: number
  /** Whether the later of two rows with the same sort key comes first. */
  readonly lastWins: boolean
  readonly showsRank: boolean
}

/** A position is a sort key, followed by the row's number in the order of arrival. */
type Ranking = [
  arrivals: number,
  rows: SortedList<[position: string, cells: string]>,
  /** The position of each row by its cells, which finds a row that is taken back. */
  positions: SortedList<[cells: string, position: string]> | null,
]

/** Arrival numbers count up or down from here, so that all have the same number of digits. */
const FIRST_ARRIVAL = 5e15

/** Keeps the first N rows of each key, or all if rows can be taken back, since any may move up. */
export class TopN extends Updating<Ranking> {
  readonly #options: TopOptions

  constructor(options: TopOptions) {
    super(options)
    this.#options = options
    this.isByIndex = options.showsRank || options.limit === 1
  }

  protected update(
    { key, cells, weight, values: [sortKey = ''] }: Row,
    known: Ranking | undefined,
  ): void {
    const { limit, lastWins, changes, upserts } = this.#options
    const ranking =
      known ??
      this.states.getOrInsertComputed(key, () => [0, emptyList(), changes ? emptyList() : null])
    const [, rows, positions] = ranking
    const last = itemAt(rows, limit - 1)?.[0]
    if (positions === null && last !== undefined && sortKey > last) return
    const position =
      weight > 0
        ? `${sortKey} ${FIRST_ARRIVAL + (lastWins ? --ranking[0] : ++ranking[0])}`
        : positions && remove(positions, cells + sortKey)?.[1]
    if (!position) {
      this.output.unknown++
      // The target still has the row of a key that the time to live has removed here.
      if (known === undefined && upserts) this.beforeChange(key, [0, [[['', cells]]], null])
    } else {
      if (last === undefined || position <= last) this.beforeChange(key, ranking)
      if (weight < 0) remove(rows, position)
      else {
        insert(rows, [position, cells])
        this.renew(key, limit === 1 && changes ? position : '')
      }
      if (positions !== null && weight > 0) insert(positions, [cells + sortKey, position])
      if (positions === null && last !== undefined) remove(rows, position > last ? position : last)
    }
    if (itemAt(rows, 0) === undefined) this.states.delete(key)
  }

  /** Several ranks expire together, since one that went alone would shift the others unseen. */
  protected override entriesOf([, rows, positions]: Ranking): string[] {
    return this.#options.limit === 1 && positions ? rows.flat().map(([position]) => position) : ['']
  }

  protected override forgetEntry(key: string, [, rows, positions]: Ranking, position: string) {
    const cells = remove(rows, position)?.[1]
    if (cells !== undefined && positions) remove(positions, cells + position.split(' ')[0])
    if (itemAt(rows, 0) === undefined) this.states.delete(key)
  }

  protected rowsOf(_: string, [, rows]: Ranking): string[] {
    const { limit, showsRank } = this.#options
    const found: string[] = []
    scan(
      rows,
      '',
      ([, cells]) => found.push(`${cells},${showsRank ? found.length + 1 : 1}`) < limit,
    )
    return found
  }
}

/** Keeps the first row of each key by its sort key, for an input that takes no rows back. */
export class OneRow extends Updating<[sortKey: string, cells: string]> {
  readonly #lastWins: boolean

  constructor(options: UpdateOptions, lastWins: boolean) {
    super(options)
    this.#lastWins = lastWins
  }

  protected update({ key, cells, values }: Row, known: [string, string] | undefined): void {
    const sortKey = values[0] ?? ''
    if (known && (this.#lastWins ? sortKey > known[0] : sortKey >= known[0])) return
    this.beforeChange(key, known)
    this.states.set(key, [sortKey, cells])
    this.renew(key)
  }

  protected rowsOf(_: string, known: [string, string]): string[] {
    return [`${known[1]},1`]
  }
}

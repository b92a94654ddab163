import { median } from '../measuring.ts'
import { spreadOf, spreadText, withCommas } from '../spread.ts'
import type { Input, Row } from './row.ts'

export interface Round {
  readonly ownMs: number
  readonly peerMs: number
}

export interface Measured {
  readonly row: Row
  readonly small: readonly Round[]
  readonly large: readonly Round[]
}

/** Places a row without an aim in the table. */
const USUAL_AIM = 3

const ratiosOf = (rounds: readonly Round[]) => rounds.map(({ ownMs, peerMs }) => ownMs / peerMs)
const gapOf = ({ row, large }: Measured) => median(ratiosOf(large)) / (row.aim ?? USUAL_AIM)
const figure = (value: number) => withCommas(Number(value.toPrecision(value < 100 ? 2 : 3)))
const ratioText = (rounds: readonly Round[]) => spreadText(spreadOf(ratiosOf(rounds)), figure)

const inputText = ({ count, atOnce }: Input) =>
  atOnce === 1 ? withCommas(count) : `${withCommas(count)} by ${atOnce}`

function timeEach({ row, large }: Measured, side: keyof Round): string {
  const ms = median(large.map((round) => round[side])) / row.large.count
  return ms < 1 ? `${figure(ms * 1000)} µs` : `${figure(ms)} ms`
}

/** Returns Markdown, with the row that is farthest from its aim first. */
export function tableOf(all: readonly Measured[]): string {
  const rows = all
    .toSorted((one, other) => gapOf(other) - gapOf(one))
    .map((each) => [
      `\`${each.row.name}\``,
      each.row.what,
      inputText(each.row.large),
      timeEach(each, 'ownMs'),
      `${each.row.peer}, ${timeEach(each, 'peerMs')}`,
      ratioText(each.large),
      each.row.aim ?? '',
      inputText(each.row.small),
      ratioText(each.small),
    ])
  return [
    ['row', 'what', 'input', 'Ottla', 'peer or floor', 'ratio', 'aim', 'small input', 'ratio'],
    ['---', '---', '---:', '---:', '---', '---:', '---:', '---:', '---:'],
    ...rows,
  ]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n')
}

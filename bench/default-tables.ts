import { median } from './measuring.ts'
import type { RowResult, Turn } from './turns.ts'

type Figure = keyof Turn

const middle = (turns: readonly Turn[], figure: Figure) => median(turns.map((turn) => turn[figure]))

/** Returns the ratio in each round. */
function ratios(turns: readonly Turn[], baseline: readonly Turn[], figure: Figure): number[] {
  return turns.map((turn, round) => turn[figure] / baseline[round]![figure])
}

const digits = (value: number, count = 3) =>
  value.toLocaleString('en', { maximumSignificantDigits: count })

const latency = (turns: readonly Turn[]) =>
  `${digits(middle(turns, 'p50Ms'), 2)} / ${digits(middle(turns, 'p99Ms'), 2)}`

function withRange(values: readonly number[]): string {
  const [least, most] = [Math.min(...values), Math.max(...values)]
  return `${median(values).toFixed(2)} (${least.toFixed(2)} to ${most.toFixed(2)})`
}

/** The first `textColumns` are aligned left. */
function table(head: readonly string[], rows: readonly string[][], textColumns = 1): string {
  const rule = head.map((_, column) => (column < textColumns ? '---' : '---:'))
  return [head, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('')
}

/** One line per row. `names` are those of the contenders; ratios are to the first. */
export function headlineTable(names: readonly string[], results: readonly RowResult[]): string {
  const [first, ...others] = names
  const head = [
    ...['load', `${first}: records/s`, 'p50 / p99 ms', 'CPU s/GB'],
    ...others.flatMap((name) => [`${name}: rate`, 'p50 / p99 ms', 'CPU']),
  ]
  const rows = results.map(({ row, turns: [baseline = [], ...rest] }) => {
    const times = (turns: readonly Turn[], figure: Figure) =>
      `${median(ratios(turns, baseline, figure)).toFixed(2)}×`
    return [
      ...[row.title, digits(middle(baseline, 'rate')), latency(baseline)],
      digits(middle(baseline, 'cpuSecondsPerGB')),
      ...rest.flatMap((own) => [times(own, 'rate'), latency(own), times(own, 'cpuSecondsPerGB')]),
    ]
  })
  return table(head, rows)
}

/** One line per row and contender, with the range of the ratios. */
export function fullTable(names: readonly string[], results: readonly RowResult[]): string {
  const figures = ['rate', 'p50Ms', 'p99Ms', 'cpuSecondsPerGB'] as const
  const compared = ['rate', 'cpuSecondsPerGB'] as const
  const head = ['load', 'broker', 'records/s', 'p50 ms', 'p99 ms', 'CPU s/GB']
  const rows = results.flatMap(({ row, turns }) =>
    turns.map((own, index) => [
      ...[index === 0 ? row.title : '', names[index]!],
      ...figures.map((figure) => digits(middle(own, figure))),
      ...compared.map((figure) => (index === 0 ? '' : withRange(ratios(own, turns[0]!, figure)))),
      digits(middle(own, 'cpuMsBeforeTurn')),
      middle(own, 'jitShare') > 0 ? `${Math.round(100 * middle(own, 'jitShare'))} %` : '',
    ]),
  )
  const tail = ['rate ratio', 'CPU ratio', 'CPU ms between turns', "JVM compilers' share of CPU"]
  return table([...head, ...tail], rows, 2)
}

/** Each contender's rate in a row, relative to its own in the row that this one refers to. */
export function ownRatioTable(names: readonly string[], results: readonly RowResult[]): string {
  const rows = results.flatMap(({ row, turns }) => {
    const base = results.find((other) => other.row.name === row.relativeTo)
    if (base === undefined) return []
    const shares = turns.map((own, index) => withRange(ratios(own, base.turns[index]!, 'rate')))
    return [[row.title, base.row.title, ...shares]]
  })
  return rows.length === 0 ? '' : table(['rate with', 'relative to', ...names], rows, 2)
}

/** Names the rows and contenders that are slower than the first contender. */
export function slowerThanFirst(names: readonly string[], results: readonly RowResult[]): string[] {
  return results.flatMap(({ row, turns }) =>
    turns.flatMap((own, index) =>
      median(ratios(own, turns[0]!, 'rate')) < 1 ? [`${row.name} (${names[index]})`] : [],
    ),
  )
}

import { useMemo, useState } from 'preact/hooks'
import type { ResultData } from '../../../sql/data.ts'
import { roundedUp } from '../chart.tsx'
import { type Options, Select } from '../inputs.tsx'
import { amount, count } from '../words.ts'
import { isNumber, isTime } from './cells.ts'
import { measuresIn } from './measures.ts'
import { type Axes, type Dot, labelOf, likelyAxes, likelyBy, numberOf, seriesOf } from './series.ts'

interface PlotProps {
  readonly result: ResultData
  readonly axes: Axes
}

const MAX_BARS = 25
/** A chart has at most as many lines as there are colours. */
const MAX_LINES = 6

/** Draws a result as lines over a time or over many numbers, and otherwise as bars. */
export function ResultChart({
  result,
  sql,
}: {
  readonly result: ResultData
  readonly sql: string
}) {
  const { columns, rows } = result
  const isMeasure = useMemo(() => measuresIn(sql), [sql])
  const [axes, setAxes] = useState(() => likelyAxes(result, isMeasure))
  const [across, up] = [columns[axes.x], columns[axes.y]]
  if (across === undefined || up === undefined || rows.length === 0) return null
  const hasLines = isTime(across) || (isNumber(across) && rows.length > MAX_BARS)
  const all = columns.map(({ name }, at) => [String(at), name] as const)
  const choice = (axis: 'x' | 'y', label: string, options: Options) => {
    const choose = (at: string) => {
      const chosen = { ...axes, [axis]: Number(at) }
      setAxes({ ...chosen, by: likelyBy(result, chosen, isMeasure) })
    }
    return <Select aria-label={label} options={options} state={[String(axes[axis]), choose]} />
  }
  const numbers = all.filter((_, at) => columns[at] !== undefined && isNumber(columns[at]))
  return (
    <figure class={hasLines ? 'chart' : 'chart with-bars'} aria-label="Chart">
      <figcaption>
        {choice('y', 'Value', numbers)} <span class="dim">by</span> {choice('x', 'Axis', all)}{' '}
        <Split {...{ result, axes, hasLines }} choose={(by) => setAxes({ ...axes, by })} />
      </figcaption>
      {hasLines ? <Lines result={result} axes={axes} /> : <Bars result={result} axes={axes} />}
    </figure>
  )
}

interface SplitProps extends PlotProps {
  readonly hasLines: boolean
  readonly choose: (by: readonly number[]) => void
}

/** The choice of `Axes.by`: no column, any other column, or the several that were guessed. */
function Split({ result: { columns }, axes: { x, y, by }, hasLines, choose }: SplitProps) {
  const others = [...columns.keys()].filter((at) => at !== x && at !== y).map((at) => [at])
  if (others.length === 0) return null
  const [none, lead] = hasLines ? ['one line', 'a line per'] : ['alone', 'and']
  const choices = [[], ...others, ...(by.length > 1 ? [by] : [])]
  const textOf = (some: readonly number[]) =>
    some.length === 0 ? none : `${lead} ${some.map((at) => columns[at]?.name).join(', ')}`
  return (
    <Select
      aria-label={hasLines ? 'Lines' : 'Further labels'}
      options={choices.map((some) => [some.join(), textOf(some)])}
      state={[by.join(), (key) => choose(choices.find((some) => some.join() === key) ?? [])]}
    />
  )
}

/** Returns the range of an axis. It includes zero, so that lengths can be compared. */
function rangeOf(values: readonly number[]): readonly [bottom: number, top: number] {
  const [least, most] = [Math.min(0, ...values), Math.max(0, ...values)]
  return [least < 0 ? -roundedUp(-least) : 0, most > 0 || least === 0 ? roundedUp(most) : 0]
}

function Bars({ result: { rows }, axes: { x, y, by } }: PlotProps) {
  const shown = rows.slice(0, MAX_BARS)
  const values = shown
    .map((row) => numberOf(row[y]))
    .map((each) => (Number.isFinite(each) ? each : 0))
  const [bottom, top] = rangeOf(values)
  const share = (value: number) => (value / (top - bottom)) * 100
  return (
    <>
      <div class="bars">
        {shown.map((row, at) => (
          <>
            <bdi title={labelOf(row, [x, ...by])}>{labelOf(row, [x, ...by])}</bdi>
            <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
              <rect
                x={share(Math.min(0, values[at] ?? 0) - bottom)}
                width={share(Math.abs(values[at] ?? 0))}
                height={1}
              />
            </svg>
            <span class="number">{row[y] === null ? 'NULL' : amount(numberOf(row[y]))}</span>
          </>
        ))}
      </div>
      {rows.length > MAX_BARS && (
        <p class="legend dim">
          The first {MAX_BARS} of {count(rows.length)} rows.
        </p>
      )}
    </>
  )
}

function Lines({ result, axes }: PlotProps) {
  const all = useMemo(() => seriesOf(result, axes), [result, axes])
  const [pointed, setPointed] = useState<number>()
  const series = all.slice(0, MAX_LINES)
  const dots = series.flatMap((each) => each.dots).sort((one, other) => one.x - other.x)
  const [first, last] = [dots[0], dots.at(-1)]
  if (first === undefined || last === undefined) return <p class="empty">There are no values.</p>
  const [bottom, top] = rangeOf(dots.map(({ y }) => y))
  const across = ({ x }: Dot) =>
    last.x === first.x ? 50 : ((x - first.x) / (last.x - first.x)) * 100
  const place = (dot: Dot) => `${across(dot)} ${((top - dot.y) / (top - bottom)) * 100}`
  const distance = (dot: Dot) => Math.abs(across(dot) - (pointed ?? 100))
  const chosen = dots.reduce((best, dot) => (distance(dot) < distance(best) ? dot : best))
  const chosenOf = (line: readonly Dot[]) => line.find(({ x }) => x === chosen.x)
  return (
    <>
      <div class="scale" aria-hidden="true">
        {[top, (top + bottom) / 2, bottom].map((value) => (
          <span>{amount(value)}</span>
        ))}
      </div>
      <div
        class="plot"
        onPointerMove={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect()
          setPointed(((clientX - left) / width) * 100)
        }}
        onPointerLeave={() => setPointed(undefined)}
      >
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path class="grid" d="M0 0H100M0 50H100M0 100H100" />
          {series.map(({ dots: line }, at) => {
            const marked = line.length === 1 ? line[0] : chosenOf(line)
            return (
              <g class={`series-${at}`}>
                <polyline points={line.map(place).join(' ')} />
                {marked && <path class="dot" d={`M${place(marked)}h0`} />}
              </g>
            )
          })}
        </svg>
      </div>
      <div class="times" aria-hidden="true">
        <span>{first.label}</span>
        <span>{last.label}</span>
      </div>
      <p class="legend">
        <span class="dim">at {chosen.label}</span>
        {series.map(({ name, dots: line }, at) => (
          <span class={`series-${at}`}>
            <bdi>{name}</bdi> <strong>{count(chosenOf(line)?.y)}</strong>
          </span>
        ))}
        {all.length > MAX_LINES && (
          <span class="dim">and {count(all.length - MAX_LINES)} more, not drawn</span>
        )}
      </p>
    </>
  )
}

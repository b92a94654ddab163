import { useMemo, useState } from 'preact/hooks'
import type { ResultData } from '../../../sql/data.ts'
import { roundedUp } from '../chart.tsx'
import { type Options, Select } from '../inputs.tsx'
import { amount, count } from '../words.ts'
import { isNumber, isTime, textOf } from './cells.ts'
import { type Axes, type Dot, likelyAxes, numberOf, seriesOf } from './series.ts'

interface PlotProps {
  readonly result: ResultData
  readonly axes: Axes
}

const MAX_BARS = 25
/** A chart has at most as many lines as there are colours. */
const MAX_LINES = 6

/** Draws a result as lines over a time or over many numbers, and otherwise as bars. */
export function ResultChart({ result }: { readonly result: ResultData }) {
  const { columns, rows } = result
  const [axes, setAxes] = useState(() => likelyAxes(result))
  const [across, up] = [columns[axes.x], columns[axes.y]]
  if (across === undefined || up === undefined || rows.length === 0) return null
  const hasLines = isTime(across) || (isNumber(across) && rows.length > MAX_BARS)
  const all = columns.map(({ name }, at) => [String(at), name] as const)
  const choice = (axis: keyof Axes, label: string, options: Options) => (
    <Select
      aria-label={label}
      options={options}
      state={[String(axes[axis]), (at) => setAxes({ ...axes, [axis]: Number(at) })]}
    />
  )
  const numbers = all.filter((_, at) => columns[at] !== undefined && isNumber(columns[at]))
  const groups = all.map(([at, name]) => [at, `a line per ${name}`] as const)
  return (
    <figure class={hasLines ? 'chart' : 'chart with-bars'} aria-label="Chart">
      <figcaption>
        {choice('y', 'Value', numbers)} <span class="dim">by</span> {choice('x', 'Axis', all)}{' '}
        {hasLines && choice('by', 'Lines', [['-1', 'one line'], ...groups])}
      </figcaption>
      {hasLines ? <Lines result={result} axes={axes} /> : <Bars result={result} axes={axes} />}
    </figure>
  )
}

/** Returns the range of an axis. It includes zero, so that lengths can be compared. */
function rangeOf(values: readonly number[]): readonly [bottom: number, top: number] {
  const [least, most] = [Math.min(0, ...values), Math.max(0, ...values)]
  return [least < 0 ? -roundedUp(-least) : 0, most > 0 || least === 0 ? roundedUp(most) : 0]
}

function Bars({ result: { rows }, axes: { x, y } }: PlotProps) {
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
            <bdi title={textOf(row[x])}>{textOf(row[x])}</bdi>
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

import { useState } from 'preact/hooks'
import type { Point } from '../data.ts'
import { offsetAt, time } from './words.ts'

interface ChartProps {
  readonly title: string
  readonly points: readonly Point[]
  readonly format: (value: number) => string
  /** The text that is shown until there are enough points for a line. */
  readonly waiting?: string
}

const DAY_MS = 86_400_000
const ROUND_NUMBERS = [1, 2, 3, 4, 6, 8, 10]

/** A line over time. The caption has the last value, or the one under the pointer or the slider. */
export function Chart({ title, points, format, waiting = 'Measuring …' }: ChartProps) {
  const [chosenMs, setChosenMs] = useState<number>()
  const [first, last] = [points[0], points.at(-1)]
  if (first === undefined || last === undefined || first.timeMs === last.timeMs) {
    return (
      <figure class="chart">
        <figcaption>
          <span>{title}</span> {last !== undefined && <strong>{format(last.value)}</strong>}
        </figcaption>
        <p class="empty">{waiting}</p>
      </figure>
    )
  }
  const spanMs = last.timeMs - first.timeMs
  const top = roundedUp(Math.max(...points.map(({ value }) => value)))
  const x = ({ timeMs }: Point) => ((timeMs - first.timeMs) / spanMs) * 100
  const y = ({ value }: Point) => 100 - (value / top) * 100
  const line = points.map((point) => `${x(point)},${y(point)}`).join(' ')
  const label = ({ timeMs }: Point) =>
    time(timeMs).slice(...(spanMs > DAY_MS / 2 ? [5, 16] : [11, 19]))
  const distance = ({ timeMs }: Point) => Math.abs(timeMs - (chosenMs ?? last.timeMs))
  const shown = points.reduce((best, point) => (distance(point) < distance(best) ? point : best))
  return (
    <figure class="chart">
      <figcaption>
        <span>{title}</span> <strong>{format(shown.value)}</strong>{' '}
        <span class="dim">
          at {label(shown)} {offsetAt(shown.timeMs)}
        </span>
      </figcaption>
      <div class="scale" aria-hidden="true">
        {[top, top / 2, 0].map((value) => (
          <span>{format(value)}</span>
        ))}
      </div>
      <div
        class="plot"
        onPointerMove={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect()
          setChosenMs(first.timeMs + ((clientX - left) / width) * spanMs)
        }}
        onPointerLeave={() => setChosenMs(undefined)}
      >
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path class="grid" d="M0 0H100M0 50H100M0 100H100" />
          <polygon points={`0,100 ${line} 100,100`} />
          <polyline points={line} />
          <path class="dot" d={`M${x(shown)} ${y(shown)}h0`} />
        </svg>
        <input
          type="range"
          class="unseen"
          max={points.length - 1}
          value={points.indexOf(shown)}
          aria-label={title}
          aria-valuetext={`${format(shown.value)} at ${label(shown)}`}
          onInput={({ currentTarget }) => setChosenMs(points[Number(currentTarget.value)]?.timeMs)}
          onBlur={() => setChosenMs(undefined)}
        />
      </div>
      <div class="times" aria-hidden="true">
        <span>{label(first)}</span>
        <span>{label(last)}</span>
      </div>
    </figure>
  )
}

export function roundedUp(value: number): number {
  if (value <= 0) return 1
  const power = 10 ** Math.floor(Math.log10(value))
  return (ROUND_NUMBERS.find((each) => each * power >= value) ?? 10) * power
}

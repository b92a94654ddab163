// How docs/benchmarks.md gives a figure: the median of its rounds, and their range.
import { median } from './measuring.ts'

/** The page has no figure of fewer rounds. */
export const MIN_ROUNDS = 3

export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
}

export function spreadOf(values: readonly number[]): Spread {
  const rounded = (value: number) => Number(value.toPrecision(3))
  return {
    median: rounded(median(values)),
    min: rounded(Math.min(...values)),
    max: rounded(Math.max(...values)),
  }
}

export const withCommas = (value: number): string => value.toLocaleString('en')
export const withDecimals = (value: number): string => value.toFixed(value < 10 ? 2 : 1)

export function spreadText({ median, min, max }: Spread, format = withCommas): string {
  return `${format(median)} (${format(min)}–${format(max)})`
}

import { SIZE_PREFIXES } from '../../../base/size-text.ts'
import { UsageError } from '../../usage-error.ts'

export function secondsText(seconds: number): string {
  if (seconds < 100) return `${Math.ceil(seconds)} s`
  return seconds < 6_000 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3_600).toFixed(1)} h`
}

/** A lower rate is refused, since it was probably meant in another unit. */
const LEAST_RATE = 1_000

/** Parses `50MB`, `50M`, `1.5GiB` or a number of bytes. Returns NaN for anything else. */
export function bytesIn(text: string): number {
  const match = /^(\d{1,12}(?:\.\d+)?) ?(?:([kKmMgG])(i)?)?[bB]?$/.exec(text)
  const [, amount, prefix = '', binary] = match ?? []
  const power = SIZE_PREFIXES.findIndex((each) => each.toLowerCase() === prefix.toLowerCase())
  return Math.round(Number(amount) * (binary === undefined ? 1_000 : 1_024) ** power)
}

/** Parses a size, with or without `/s`. Throws `UsageError`. */
export function rateOf(text: string): number {
  const rate = bytesIn(text.replace(/\/s$/, ''))
  if (rate >= LEAST_RATE && Number.isSafeInteger(rate)) return rate
  throw new UsageError(
    `--throttle must be bytes per second from 1kB on, such as 50MB, not "${text}"`,
  )
}

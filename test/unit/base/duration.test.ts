import { describe, expect, it } from 'vitest'
import { durationMs, durationText } from '../../../src/base/duration.ts'

describe('durationMs', () => {
  it.each([
    [1_500, 1_500],
    ['0ms', 0],
    ['250ms', 250],
    ['30s', 30_000],
    ['15m', 900_000],
    ['1.5h', 5_400_000],
    ['1h30m', 5_400_000],
    ['7d', 604_800_000],
    ['2w', 1_209_600_000],
  ])('%s is %d ms', (text, ms) => {
    expect(durationMs(text)).toBe(ms)
  })

  it.each(['', '7', 'd', '7 d', '-1s', '1y', '1s!', Number.NaN, -1, Number.POSITIVE_INFINITY])(
    '%s is refused',
    (text) => {
      expect(() => durationMs(text)).toThrow(/not a duration/)
    },
  )
})

it.each(['0ms', '250ms', '1m30s', '1h30m', '8d', '1d1ms'])(
  '%s is written as it is read',
  (text) => {
    expect(durationText(durationMs(text))).toBe(text)
  },
)

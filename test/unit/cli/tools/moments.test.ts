import { expect, it } from 'vitest'
import { momentOf, timeOf } from '../../../../src/cli/tools/moments.ts'

it.each([
  ['2026-12-24', '2026-12-24T00:00:00.000Z'],
  ['2026-12-24T18:00', '2026-12-24T18:00:00.000Z'],
  ['2026-12-24T18:00:00,5', '2026-12-24T18:00:00.500Z'],
  ['2026-12-24T18:00+02', '2026-12-24T16:00:00.000Z'],
  ['2026-12-24T18:00+0200', '2026-12-24T16:00:00.000Z'],
  ['2026-12-24T18:00:00.123-01:30', '2026-12-24T19:30:00.123Z'],
])('the moment %s is %s', (text, time) => {
  expect(momentOf(text)).toBe(Date.parse(time))
})

it.each(['', 'noon', '2026-13-24', '2026-12-24T', '2026-12-24Z', '24.12.2026'])(
  '"%s" is no moment',
  (text) => {
    expect(() => momentOf(text)).toThrow('is not a time of the form 2026-12-24T18:00:00.000')
  },
)

const NOW_MS = 1_000_000_000

it.each([
  ['10m', NOW_MS - 600_000],
  ['-10m', NOW_MS - 600_000],
  ['@-1h30m', NOW_MS - 5_400_000],
  ['1.5s', NOW_MS - 1_500],
  ['PT2H', NOW_MS - 7_200_000],
  ['-PT1S', NOW_MS + 1_000],
  ['now', NOW_MS],
  ['@12', 12],
  ['100w', 0],
  ['1969-12-31', 0],
  ['10', undefined],
  ['10M', undefined],
  ['+10m', undefined],
  ['past', undefined],
])('the time %s is %s', (word, ms) => {
  expect(timeOf(word, NOW_MS)).toBe(ms)
})

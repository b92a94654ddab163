import { expect, it } from 'vitest'
import { parseDate } from '../../../src/env/node/date-at.ts'

it('a day that its month lacks is no date', () => {
  for (const text of ['2026-02-29', '2026-02-30T12:00Z', '2026-04-31T00:00+02:00', '2026-13-01']) {
    expect(parseDate(text), text).toBeNaN()
  }
  expect(parseDate('2028-02-29T23:30-02:00')).toBe(Date.UTC(2028, 2, 1, 1, 30))
  expect(parseDate('Dec 24 18:00:00 2026 GMT')).toBe(Date.UTC(2026, 11, 24, 18))
})

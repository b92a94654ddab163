import { expect, it } from 'vitest'
import { isTimeZone, localTime } from '../../../../src/services/connect/data/local-time.ts'

it('finds a change of the offset within a quarter of an hour', () => {
  const local = localTime('America/St_Johns')
  const times = ['2010-03-14T03:30:10Z', '2010-03-14T03:40Z'].map(Date.parse)
  expect(times.map((ms) => (local(ms) - ms) / 3_600_000)).toEqual([-3.5, -2.5])
})

it("knows Java's short names, and takes no time for a zone", () => {
  expect(localTime('PST')(0)).toBe(-8 * 3_600_000)
  expect(['IST', 'Mars/Base', '2020-01-01T00:00Z'].map(isTimeZone)).toEqual([true, false, false])
})

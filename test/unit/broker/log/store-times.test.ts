import { expect, it } from 'vitest'
import { StoreTimes } from '../../../../src/broker/log/writing/store-times.ts'

it('finds no batch from before a time, and misses at most a few percent of those after it', () => {
  const [times, count] = [new StoreTimes(), 200_000]
  for (let offset = 0; offset < count; offset++) times.add(offset, offset * 10)
  for (const age of [1, 30, 1_000, 50_000, count - 1]) {
    const missed = times.firstOffsetFrom((count - age) * 10) - (count - age)
    expect(missed).toBeGreaterThanOrEqual(0)
    expect(missed).toBeLessThanOrEqual(age / 15)
  }
  expect(times.firstOffsetFrom(count * 10)).toBe(-1)
})

it('forgets the times that lie ahead of a clock that was set back', () => {
  const times = new StoreTimes()
  times.add(0, 5_000)
  times.add(1, 100)
  expect([times.firstOffsetFrom(50), times.firstOffsetFrom(200)]).toEqual([1, -1])
})

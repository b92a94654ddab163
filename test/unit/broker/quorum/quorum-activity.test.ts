import { expect, it } from 'vitest'
import { RecentValues } from '../../../../src/broker/quorum/quorum-activity.ts'
import { ManualClock } from '../../manual-clock.ts'

it('rates and means cover the last 30 to 60 seconds', () => {
  const clock = new ManualClock()
  const values = new RecentValues(clock)
  for (let second = 0; second < 100; second++) {
    values.add(second < 30 ? 1_000 : 4)
    clock.advance(1_000)
  }
  expect([values.perSecond, values.mean]).toEqual([4, 4])
  clock.advance(60_000)
  expect([values.perSecond, values.mean]).toEqual([0, 0])
})

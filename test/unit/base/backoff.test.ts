import { expect, it } from 'vitest'
import { Backoff } from '../../../src/base/backoff.ts'

it('pauses double up to the longest, and begin again after a reset', () => {
  const backoff = new Backoff({ firstMs: 10, longestMs: 30 })
  const step = () => [backoff.isFirst, backoff.isLongest, backoff.next()]
  expect([step(), step(), step(), step()]).toEqual([
    [true, false, 10],
    [false, false, 20],
    [false, true, 30],
    [false, true, 30],
  ])
  backoff.reset()
  expect(step()).toEqual([true, false, 10])
})

import { expect, it } from 'vitest'
import { againstBest } from '../../../bench/releases.ts'

it('judges against the best release, by the ratios within each round', () => {
  const [first, best, last] = [
    [150, 300, 150],
    [100, 200, 500],
    [120, 240, 120],
  ]
  expect(againstBest([125, 250, 125], [first, best, last])).toEqual({
    own: 125,
    best: 200,
    index: 1,
    ratio: 1.25,
  })
})

it('gives no ratio if a release lacks the figure in a round', () => {
  const [whole, lacking] = [
    [1, 1, 1],
    [Number.NaN, 2, 2],
  ]
  expect(againstBest(whole, [whole, lacking])).toMatchObject({ index: 1, ratio: Number.NaN })
})

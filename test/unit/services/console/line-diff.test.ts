import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { lineDiff } from '../../../../src/services/console/page/schema/line-diff.ts'

it('marks only the lines that differ, and no comma at their ends', () => {
  const marks = { same: ' ', added: '+', removed: '-' }
  const lines = lineDiff('a,\nb,\nc,\nd', 'a,\nx,\nc,\nd,\ne').map(
    ({ change, text }) => marks[change] + text,
  )
  expect(lines).toEqual([' a,', '-b,', '+x,', ' c,', ' d,', '+e'])
})

it('contains both texts', async () => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c', '')).map((lines) => lines.join('\n'))
  const holds = (before: string, after: string) => {
    const without = (left: string) =>
      lineDiff(before, after)
        .flatMap(({ change, text }) => (change === left ? [] : [text]))
        .join('\n')
    expect([without('added'), without('removed')]).toEqual([before, after])
  }
  await fc.assert(fc.property(text, text, holds))
})

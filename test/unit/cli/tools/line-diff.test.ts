import fc from 'fast-check'
import { expect, it } from 'vitest'
import { hunksOf, lineDiff } from '../../../../src/cli/tools/schemas/line-diff.ts'

function commonLength(left: readonly string[], right: readonly string[]): number {
  let row: number[] = Array(right.length + 1).fill(0)
  for (const line of left) {
    const next = [0]
    for (const [at, other] of right.entries()) {
      next.push(line === other ? row[at]! + 1 : Math.max(row[at + 1]!, next[at]!))
    }
    row = next
  }
  return row.at(-1)!
}

it('a comparison has both texts, and keeps as many lines as can be kept', () => {
  const texts = fc.array(fc.constantFrom(...'abc'))
  fc.assert(
    fc.property(texts, texts, (before, after) => {
      const diff = lineDiff(before, after)
      const without = (sign: string) => diff.filter((it) => it.sign !== sign).map((it) => it.text)
      expect([without('+'), without('-')]).toEqual([before, after])
      expect(diff.filter(({ sign }) => sign === ' ')).toHaveLength(commonLength(before, after))
    }),
    { numRuns: 500 },
  )
})

it('hunks have three lines around a change', () => {
  expect(hunksOf(lineDiff([...'abcdefghijk'], [...'Abcdefghijkl']))).toEqual([
    ...['@@ -1,4 +1,4 @@', '-a', '+A', ' b', ' c', ' d'],
    ...['@@ -9,3 +9,4 @@', ' i', ' j', ' k', '+l'],
  ])
})

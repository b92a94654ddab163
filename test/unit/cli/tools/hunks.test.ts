import { expect, it } from 'vitest'
import { hunksOf } from '../../../../src/cli/tools/schemas/hunks.ts'

const lines = (letters: string) => [...letters].join('\n')

it('hunks have three lines around a change', () => {
  expect(hunksOf(lines('abcdefghijk'), lines('Abcdefghijkl'))).toEqual([
    ...['@@ -1,4 +1,4 @@', '-a', '+A', ' b', ' c', ' d'],
    ...['@@ -9,3 +9,4 @@', ' i', ' j', ' k', '+l'],
  ])
  expect(hunksOf(lines('abc'), lines('abc'))).toEqual([])
})

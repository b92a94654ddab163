import { expect, it } from 'vitest'
import { isInManual, pages } from './files.ts'
import { readPage } from './markdown.ts'

/** Counts as `wc -w` does, with code and the marks of tables. */
const wordsIn = (page: string) => readPage(page).trim().split(/\s+/).length
const manual = pages.filter(isInManual)
const guides = manual.filter((page) => !page.startsWith('docs/reference/'))
const sumOf = (some: string[]) => some.map(wordsIn).reduce((sum, words) => sum + words)

it('the manual has at most 80,000 words with its reference', () => {
  expect(sumOf(manual)).toBeLessThanOrEqual(80_000)
})

it('only pages of the reference have more than 2,500 words', () => {
  expect(guides.filter((page) => wordsIn(page) > 2_500)).toEqual([])
})

it('the README has at most 750 words', () => {
  expect(wordsIn('README.md')).toBeLessThanOrEqual(750)
})

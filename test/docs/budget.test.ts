import { expect, it } from 'vitest'
import { isInManual, pages } from './files.ts'
import { handWrittenProse, readPage } from './markdown.ts'

/** Examples, diagrams and generated options are free, so that none is dropped to make room. */
const wordsIn = (page: string) =>
  handWrittenProse(readPage(page))
    .split(/\s+/)
    .filter((word) => /[\p{L}\p{N}]/u.test(word)).length
const manual = pages.filter(isInManual)
const guides = manual.filter((page) => !page.startsWith('docs/reference/'))

it('only pages of the reference have more than 2,500 words', () => {
  expect(guides.filter((page) => wordsIn(page) > 2_500)).toEqual([])
})

it('the README has at most 750 words', () => {
  expect(wordsIn('README.md')).toBeLessThanOrEqual(750)
})

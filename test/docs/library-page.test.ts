import { expect, it } from 'vitest'
import { libraryPage } from '../../scripts/library-page.ts'
import { readPage } from './markdown.ts'

it('docs/reference/library.md is current; `npm run docs` writes it', { timeout: 300_000 }, () => {
  expect(readPage('docs/reference/library.md')).toBe(libraryPage())
})

import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { files, isInManual, pages } from './files.ts'
import { anchors, codeBlocks, codeSpans, readPage, relativeLinks } from './markdown.ts'

const withFolders = (path: string): string[] =>
  path === '.' ? [path] : [path, ...withFolders(posix.dirname(path))]
const existing = new Set(files.flatMap(withFolders))

/** Folders that builds and tests create. */
const GENERATED = /^(protocol\/generated|compat-tests\/\.tools)(\/|$)/
const REPOSITORY_PATH =
  /^(?:src|test|scripts|docs|bench|compat-tests|deploy|examples|protocol|\.ci|\.github)\/[\w./-]*$/

/** Returns the file or folder that a link on the page leads to. */
function fileOf(page: string, link: string): string {
  const [path] = link.split('#')
  if (path === '') return page
  return posix.join(posix.dirname(page), decodeURIComponent(path!)).replace(/\/$/, '')
}

function brokenLinks(page: string, text: string): string[] {
  return relativeLinks(text).filter((link) => {
    const file = fileOf(page, link)
    if (!existing.has(file)) return true
    const anchor = link.split('#')[1]
    return anchor !== undefined && file.endsWith('.md') && !anchors(readPage(file)).includes(anchor)
  })
}

/** Paths with a placeholder (`NAME`, `<name>`, `*`) stand for many files, and are not checked. */
function missingPaths(text: string): string[] {
  const commands = codeBlocks(text)
    .filter(({ language }) => language === 'sh' || language === 'console')
    .flatMap(({ lines }) => lines)
  return [...codeSpans(text), ...commands]
    .flatMap((code) => code.split(/\s+/))
    .filter((word) => REPOSITORY_PATH.test(word) && !/\bNAME\b/.test(word) && !GENERATED.test(word))
    .filter((path) => !existing.has(path.replace(/\/$/, '')))
}

/** Dates inside code, and those with a time, are examples of input. */
function dates(text: string): string[] {
  const prose = text.replace(/```[\s\S]*?```|`[^`]+`/g, '')
  const month =
    'January|February|March|April|May|June|July|August|September|October|November|December'
  const date = new RegExp(`\\b20\\d\\d-[01]\\d\\b(?!-\\d\\dT)|\\b(?:${month})\\s+20\\d\\d\\b`, 'g')
  // These are the names of two drafts of JSON Schema.
  return (prose.match(date) ?? []).filter((each) => !['2019-09', '2020-12'].includes(each))
}

function inAllPages(find: (text: string, page: string) => string[]): string[] {
  return pages.flatMap((page) => find(readPage(page), page).map((found) => `${page}: ${found}`))
}

describe('the Markdown files', () => {
  it('link only to files and headings that exist', () => {
    expect(inAllPages((text, page) => brokenLinks(page, text))).toEqual([])
  })

  it('of the package link only to what it has, and name other files by their paths', () => {
    const packed: string[] = JSON.parse(readPage('package.json')).files
    const isBelow = (file: string) => packed.some((it) => `${file}/`.startsWith(`${it}/`))
    const isPacked = (file: string) => isBelow(file) && !/^docs\/(internals|formats)/.test(file)
    const leaving = (text: string, page: string) =>
      isPacked(page) ? relativeLinks(text).filter((link) => !isPacked(fileOf(page, link))) : []
    expect(leaving('[a](internals/README.md) [b](../src)', 'docs/README.md')).toHaveLength(2)
    expect(inAllPages(leaving)).toEqual([])
  })

  it('name only paths that exist', () => {
    expect(inAllPages(missingPaths)).toEqual([])
  })

  it('have no dated entries', () => {
    expect(inAllPages(dates)).toEqual([])
  })

  it.each(['docs/README.md', 'docs/internals/README.md'])('of its part are in %s', (index) => {
    const listed = relativeLinks(readPage(index)).map((link) => fileOf(index, link))
    const docs = pages.filter((page) => page.startsWith('docs/') && page !== index)
    const part = docs.filter((page) => isInManual(page) === isInManual(index))
    expect(part.filter((page) => !listed.includes(page))).toEqual([])
  })
})

describe('these checks', () => {
  it('find a missing file and a missing heading', () => {
    const text = `[a](testing.md#faults) [b](testing.md#nothing) [c](gone.md) [d](../src/)
      [e](https://example.com/gone.md) \`[f](code.md)\` ![g](gone.png)`
    expect(brokenLinks('docs/page.md', text)).toEqual(['testing.md#nothing', 'gone.md', 'gone.png'])
  })

  it('find a missing path, also in a command', () => {
    const text = '`src/gone.ts` `src/` `src/<name>.ts`\n```sh\nnode bench/gone.ts\n```\n'
    expect(missingPaths(text)).toEqual(['src/gone.ts', 'bench/gone.ts'])
  })

  it('find dates outside of code', () => {
    expect(dates('- 2001-11: so. In May 2001. `--from 2001-12-24` 2001-12-24T18:00Z')).toEqual([
      '2001-11',
      'May 2001',
    ])
  })
})

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { anchors, relativeLinks } from '../docs/markdown.ts'
import { sourcesBelow, withoutComments } from '../repository/sources.ts'
import { Project, TIMEOUT_MS } from './project.ts'

/** A path, with a heading as in `PATH#anchor` or `"Heading" in PATH`. */
const MENTION = /(?:"([^"\n]+)" in )?(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g

function pagesNamedIn(text: string): string[] {
  return [...text.matchAll(MENTION)].map(([, before, path, anchor]) => {
    const heading = anchor ?? anchors(`# ${before ?? ''}`)[0]
    return heading === undefined ? path! : `${path}#${heading}`
  })
}

describe('the installed manual', { timeout: TIMEOUT_MS }, () => {
  const project = new Project()
  const inPackage = (path: string) => project.path('node_modules/ottla', path)
  const read = (path: string) => readFileSync(inPackage(path), 'utf8')
  const isMissing = (link: string) => {
    const [path = '', anchor] = link.split('#')
    if (!existsSync(inPackage(path))) return true
    return anchor !== undefined && !anchors(read(path)).includes(anchor)
  }
  const linksOf = (page: string) =>
    relativeLinks(read(page)).map((link) =>
      link.startsWith('#') ? page + link : posix.join(posix.dirname(page), link),
    )

  it('has each page and heading that a message or an alert names, and prints it', async () => {
    const texts = sourcesBelow('src').map(({ text }) => withoutComments(text))
    const named = new Set(
      [...texts, read('deploy/helm/ottla/files/rules.yaml')].flatMap(pagesNamedIn),
    )
    expect(named).toContain('docs/operating/recovery.md#damaged-metadata')
    expect(named).toContain('docs/operating/security.md#taking-access-away')
    expect([...named].filter(isMissing)).toEqual([])
    for (const link of named) {
      const [path = '', anchor = anchors(read(path))[0]] = link.split('#')
      expect(anchors(await project.ottla(`help ${link}`))[0], link).toBe(anchor)
    }
  })

  it('has all that its pages link to', () => {
    const paths = readdirSync(inPackage(''), { recursive: true, encoding: 'utf8' })
    const pages = paths.filter((path) => path.endsWith('.md') && !path.includes('node_modules'))
    const links = pages.flatMap((page) => linksOf(page.replaceAll('\\', '/')))
    expect(links).toEqual(expect.arrayContaining(['docs/README.md', 'examples/README.md']))
    expect(links.filter(isMissing)).toEqual([])
  })

  it('has no pages for contributors', () => {
    expect(readdirSync(inPackage('docs')).filter((it) => /internals|formats/.test(it))).toEqual([])
  })

  it('counts a missing page or heading as missing', () => {
    const text = 'see docs/gone.md, "Gone" in docs/testing.md or docs/testing.md#gone'
    expect(pagesNamedIn(text).filter(isMissing)).toHaveLength(3)
  })
})

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../repository/sources.ts'

export interface CodeBlock {
  readonly language: string
  readonly lines: readonly string[]
}

const FENCED = /^ *```(\w*)\n([\s\S]*?)^ *```$/gm

export function readPage(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

export function codeBlocks(page: string): CodeBlock[] {
  return [...page.matchAll(FENCED)].map(([, language, body]) => ({
    language: language!,
    lines: body!.trimEnd().split('\n'),
  }))
}

/** Returns the text from this heading to the next one of the second level. */
export function section(page: string, heading: string): string {
  const start = page.indexOf(`# ${heading}\n`)
  if (start === -1) throw new Error(`there is no heading "${heading}"`)
  return `${page.slice(start).split('\n## ')[0]}\n`
}

function withoutCodeBlocks(page: string): string {
  return page.replace(FENCED, '')
}

/** Returns what was written by hand, without code blocks, diagrams and generated parts. */
export function handWrittenProse(page: string): string {
  if (page.includes('Written by `npm run docs`')) return ''
  return withoutCodeBlocks(page).replace(/<!--generated:[\s\S]*?<!--end-->/g, '')
}

const CODE_SPAN = /`([^`]+)`/g

export function codeSpans(page: string): string[] {
  return [...withoutCodeBlocks(page).matchAll(CODE_SPAN)].map(([, code]) => code!)
}

/** The targets of links and images that have no scheme such as `https:`. */
export function relativeLinks(page: string): string[] {
  const prose = withoutCodeBlocks(page).replace(CODE_SPAN, '')
  return [...prose.matchAll(/\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)/gm)]
    .map(([, inline, reference]) => inline ?? reference!)
    .filter((target) => !/^[a-z]+:/.test(target))
}

/** The anchors that GitHub gives the headings. It numbers those that are repeated. */
export function anchors(page: string): string[] {
  const counts = new Map<string, number>()
  return [...withoutCodeBlocks(page).matchAll(/^#+ +(.+)$/gm)].map(([, heading]) => {
    const anchor = heading!
      .replace(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-')
    const count = counts.get(anchor) ?? 0
    counts.set(anchor, count + 1)
    return count === 0 ? anchor : `${anchor}-${count}`
  })
}

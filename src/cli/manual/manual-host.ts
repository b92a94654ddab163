// The entry of dist/manual.js, which only `ottla help` loads.
import { posix } from 'node:path'
import { didYouMean } from '../../base/nearest.ts'
import { paragraph, wrapText } from '../columns.ts'
import type { Style } from '../style.ts'
import { pageText } from './page-text.ts'
import { findPage, namePages, type Page } from './pages.ts'
import { type Match, search } from './search.ts'
import { sectionsAt, sectionsOf } from './sections.ts'

/** A problem is no `UsageError`, because the class would be that of this bundle. */
export type Answer = { readonly text: string } | { readonly problem: string }

const MAX_MATCHES = 12
const MAX_EXCERPT_LINES = 2

export class Manual {
  readonly #pages: readonly Page[]
  readonly #commands: readonly string[]
  readonly #style: Style

  /** `texts` has each page by its path in the package. */
  constructor(texts: ReadonlyMap<string, string>, commands: readonly string[], style: Style) {
    this.#pages = namePages(texts, commands)
    this.#commands = commands
    this.#style = style
  }

  /** Returns the page or section that `query` names, or else what a search for it finds. */
  lookUp(query: string): Answer {
    // A path that is copied from a message may bring the end of its sentence.
    const [name = '', anchor] = query.replace(/[.,;)]{1,3}$/, '').split('#')
    const page = findPage(this.#pages, name)
    if (page === undefined) return this.search(query)
    const all = sectionsOf(page.text)
    const sections = anchor ? sectionsAt(all, anchor.toLowerCase()) : all
    if (sections.length === 0) {
      const anchors = all.map((section) => section.anchor)
      const hint = didYouMean(anchor ?? '', anchors, `; see ottla help ${page.name}`)
      return { problem: `${page.path} has no heading "${anchor}"${hint}` }
    }
    const layout = { style: this.#style, targetOf: (link: string) => this.#targetOf(page, link) }
    const tokens = sections.flatMap((section) => section.tokens)
    const hint = `This is from ${page.path}. For a [NAME] in brackets, run: ottla help NAME`
    return { text: `${pageText(layout, tokens)}\n${this.#note(hint)}` }
  }

  search(query: string): Answer {
    const matches = search(this.#pages, query)
    if (matches.length === 0) {
      const names = [...this.#commands, ...this.#pages.map(({ name }) => name)]
      const hint = didYouMean(query, names, '; ottla help manual lists the pages')
      return { problem: `no command or page has "${query}"${hint}` }
    }
    const parts = matches.slice(0, MAX_MATCHES).map((match) => this.#matchText(match))
    if (matches.length > MAX_MATCHES) {
      parts.push(this.#note(`${matches.length - MAX_MATCHES} more match. Add a word to see fewer.`))
    }
    return { text: parts.join('\n') }
  }

  #matchText({ page, title, section, excerpt }: Match): string {
    const style = this.#style
    const isTop = section.level === 1
    const command = `ottla help ${page.name}${isTop ? '' : `#${section.anchor}`}`
    const heading = paragraph(style, isTop ? title : `${title}: ${section.heading}`)
    const lines = wrapText(excerpt.trim(), style.width - 4)
    const shown = lines.slice(0, MAX_EXCERPT_LINES).join('\n  ')
    const rest = lines.length > MAX_EXCERPT_LINES ? ' …' : ''
    return `${style.bold(heading)}\n${shown && `  ${shown}${rest}\n`}  ${style.accent(command)}\n`
  }

  #note(text: string): string {
    return `${this.#style.dim(paragraph(this.#style, text))}\n`
  }

  #targetOf(from: Page, link: string): string {
    if (/^[a-z]+:/.test(link)) return link
    const [file, anchor] = link.split('#')
    const path = file ? posix.join(posix.dirname(from.path), file) : from.path
    const page = this.#pages.find((each) => each.path === path)
    if (page === undefined) return `${path} in Ottla's repository`
    return anchor === undefined ? page.name : `${page.name}#${anchor}`
  }
}

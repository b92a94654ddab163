// The entry of dist/manual.js, which only `ottla help` loads.
import { posix } from 'node:path'
import { didYouMean } from '../../base/nearest.ts'
import { paragraph, wrapText } from '../columns.ts'
import type { Style } from '../style.ts'
import { pageText } from './page-text.ts'
import { findPage, namePages, type Page } from './pages.ts'
import { type Match, QUESTIONS, search } from './search.ts'
import { type Section, sectionsAt, sectionsOf } from './sections.ts'

/** A problem is no `UsageError`, because the class would be that of this bundle. */
export type Answer = { readonly text: string } | { readonly problem: string }

const MAX_MATCHES = 12
/** A question that has no good match gets so many. */
const MAX_SUGGESTED = 5
/** A frequent question that has less of a query's words is about something else. */
const GOOD_MATCH = 0.8
/** So few follow an answer, so that it stays on the screen. */
const MAX_AFTER_ANSWER = 3
const MAX_EXCERPT_LINES = 2

export class Manual {
  readonly #pages: readonly Page[]
  readonly #commands: readonly string[]
  readonly #style: Style
  readonly #keys: readonly string[]

  /** `texts` has each page by its path in the package. */
  constructor(
    texts: ReadonlyMap<string, string>,
    commands: readonly string[],
    style: Style,
    keys: readonly string[] = [],
  ) {
    this.#keys = keys
    this.#pages = namePages(texts, commands)
    this.#commands = commands
    this.#style = style
  }

  /** Returns the page or section that `query` names, or else the answer to it as a question. */
  lookUp(query: string): Answer {
    // A path that is copied from a message may bring the end of its sentence.
    const [name = '', anchor] = query.replace(/[.,;)]{1,3}$/, '').split('#')
    const page = findPage(this.#pages, name)
    if (page === undefined) return this.#answer(query)
    const all = sectionsOf(page.text)
    const sections = anchor ? sectionsAt(all, anchor.toLowerCase()) : all
    if (sections.length === 0) {
      const anchors = all.map((section) => section.anchor)
      const hint = didYouMean(anchor ?? '', anchors, `; see ottla help ${page.name}`)
      return { problem: `${page.path} has no heading "${anchor}"${hint}` }
    }
    return { text: this.#sectionsText(page, sections) }
  }

  search(query: string): Answer {
    return this.#list(query, this.#matchesOf(query), MAX_MATCHES, 'Try a rarer word.')
  }

  #matchesOf(query: string): Match[] {
    return search(this.#pages, query, this.#keys.includes(query))
  }

  /** If a frequent question fits best and well, returns its section and the close runners-up. */
  #answer(query: string): Answer {
    const matches = this.#matchesOf(query)
    const [first, ...others] = matches
    if (
      first === undefined ||
      !QUESTIONS.test(first.page.path) ||
      first.headingShare < GOOD_MATCH
    ) {
      // A question with fewer of the words gives way to a section that is named by all of them.
      const named = matches.slice(0, MAX_SUGGESTED).find(({ isNamed }) => isNamed)
      const givesWay = first && QUESTIONS.test(first.page.path) && named
      const listed = givesWay ? [named, ...matches.filter((each) => each !== named)] : matches
      return this.#list(query, listed, MAX_SUGGESTED, 'Put --search before your words.')
    }
    const close = others.filter(({ score }) => score > first.score / 2).slice(0, MAX_AFTER_ANSWER)
    const parts = [
      this.#sectionsText(first.page, [first.section]),
      ...close.map((match) => this.#matchText(match)),
      this.#note('For more matches, put --search before your words.'),
    ]
    return { text: parts.join('\n') }
  }

  #list(query: string, matches: readonly Match[], maxCount: number, advice: string): Answer {
    if (matches.length === 0) {
      const names = [...this.#commands, ...this.#pages.map(({ name }) => name)]
      const hint = didYouMean(query, names, '; ottla help manual lists the pages')
      return { problem: `no command or page has "${query}"${hint}` }
    }
    const parts = matches.slice(0, maxCount).map((match) => this.#matchText(match))
    if (matches.length > maxCount) {
      parts.push(this.#note(`${matches.length - maxCount} more match. ${advice}`))
    }
    return { text: parts.join('\n') }
  }

  #sectionsText(page: Page, sections: readonly Section[]): string {
    const layout = { style: this.#style, targetOf: (link: string) => this.#targetOf(page, link) }
    const tokens = sections.flatMap((section) => section.tokens)
    const hint = `This is from ${page.path}. For a [NAME] in brackets, run: ottla help NAME`
    return `${pageText(layout, tokens)}\n${this.#note(hint)}`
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

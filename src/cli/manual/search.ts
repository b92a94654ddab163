import type { Page } from './pages.ts'
import { plainText, type Section, sectionsOf } from './sections.ts'

export interface Match {
  readonly page: Page
  readonly title: string
  readonly section: Section
  /** The sentence, row or line of code that has most of the words. */
  readonly excerpt: string
  readonly score: number
}

/** Returns the text in lower case, with one space before each word and no punctuation. */
const normal = (text: string) => ` ${text.toLowerCase()}`.replace(/[^\p{L}\p{N}]+/gu, ' ').trimEnd()

/** The words that make a question of a query. */
const FILLERS = new Set('how do does can i my a the to is what'.split(' ').map(normal))

/** Returns the sections in which each term begins a word, the best first. */
export function search(pages: readonly Page[], query: string): Match[] {
  const terms = query
    .split(/\s/)
    .map(normal)
    .filter((term) => term !== '' && !FILLERS.has(term))
  if (terms.length === 0) return []
  const countIn = (text: string) => {
    const words = normal(text)
    return terms.filter((term) => words.includes(term)).length
  }
  const matchesIn = (page: Page) => {
    const sections = sectionsOf(page.text)
    const title = sections[0]?.heading ?? page.name
    return sections.flatMap((section): Match[] => {
      const passages = passagesOf(section)
      if (countIn(`${section.heading} ${passages.join(' ')}`) < terms.length) return []
      const counts = passages.map(countIn)
      const excerpt = passages[counts.indexOf(Math.max(...counts))] ?? ''
      const inHeadings = (2 * countIn(section.heading) + countIn(title)) / terms.length
      const density = counts.filter((count) => count === terms.length).length / (counts.length + 5)
      const hasPhrase = normal(`${section.heading} ${excerpt}`).includes(terms.join(''))
      return [{ page, title, section, excerpt, score: inHeadings + density + Number(hasPhrase) }]
    })
  }
  return pages
    .filter(({ text }) => countIn(text) === terms.length)
    .flatMap(matchesIn)
    .sort((a, b) => b.score - a.score)
}

/** Returns the sentences, rows of tables and lines of code below the heading. */
function passagesOf({ tokens }: Section): string[] {
  const passages: string[] = []
  let cells: string[] | undefined
  for (const token of tokens.slice(tokens.findIndex(({ type }) => type === 'heading_close'))) {
    if (token.type === 'tr_open') cells = []
    else if (token.type === 'fence') passages.push(...token.content.trim().split('\n'))
    else if (token.type === 'inline' && cells !== undefined) cells.push(plainText(token))
    else if (token.type === 'inline') passages.push(...plainText(token).split(/(?<=\.) (?=[A-Z])/))
    else if (token.type === 'tr_close') {
      passages.push(cells?.join(' | ') ?? '')
      cells = undefined
    }
  }
  return passages
}

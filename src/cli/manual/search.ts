import type { Page } from './pages.ts'
import { plainText, type Section, sectionsOf } from './sections.ts'
import { normal, termsOf } from './terms.ts'

export interface Match {
  readonly page: Page
  readonly title: string
  readonly section: Section
  /** The sentence, row or line of code that has most of the words. */
  readonly excerpt: string
  readonly score: number
  /** How much of the query the heading has, from 0 to 1. Rare words count more. */
  readonly headingShare: number
  /** Whether the heading and the title of its page have all words of the query. */
  readonly isNamed: boolean
}

/** Each section below the title of these pages answers one frequent question. */
export const QUESTIONS = /^docs\/faq\//
const FOR_BEGINNERS = /^docs\/(faq\/|getting-started|concepts|everyday|clients|troubleshooting)/
/** These pages have nearly every word, and seldom the answer. */
const LISTS = /^CHANGELOG|^docs\/README|^docs\/reference\//
const WEIGHT_OF_SYNONYM = 0.7
/** The characters of a usual section. A longer one needs more mentions for the same score. */
const USUAL_LENGTH = 800

const total = (numbers: readonly number[]) => numbers.reduce((sum, each) => sum + each, 0)

/** Counts the words of a normal text that begin with one of a term's forms. */
function mentions(text: string, forms: readonly string[]): number {
  return total(forms.map((it, at) => (text.split(it).length - 1) * (at ? WEIGHT_OF_SYNONYM : 1)))
}

/** A key is searched for its documentation, so no page is preferred for it. */
function weightOf({ path }: Page, isKey: boolean): number {
  if (LISTS.test(path)) return 0.6
  return FOR_BEGINNERS.test(path) && !isKey ? 1.2 : 1
}

/** Returns the sections that have some of the query, ranked by BM25 and by their headings. */
export function search(pages: readonly Page[], query: string, isKey: boolean): Match[] {
  const terms = termsOf(query)
  const all = pages.flatMap((page) => {
    const sections = sectionsOf(page.text)
    const title = sections[0]?.heading ?? page.name
    const answers = isKey ? [] : sections.slice(1)
    return (QUESTIONS.test(page.path) ? answers : sections).map((section) => {
      const passages = passagesOf(section)
      const text = normal(`${section.heading} ${passages.join(' ')}`)
      return { page, title, section, passages, text, counts: terms.map((it) => mentions(text, it)) }
    })
  })
  // A word that no page has, such as a name, must not hide the answer to the others.
  const rarities = terms.map((_, at) => {
    const places = all.filter(({ counts }) => counts[at]).length
    return places === 0 ? 1 : Math.log(1 + all.length / places)
  })
  const weighed = (value: (at: number) => number) =>
    total(rarities.map((rarity, at) => rarity * value(at))) / total(rarities)
  const shareIn = (text: string) => {
    const words = normal(text)
    return weighed((at) => Math.min(1, mentions(words, terms[at]!)))
  }
  const matches = all.flatMap(({ page, title, section, passages, text, counts }): Match[] => {
    if (total(counts) === 0) return []
    const shares = passages.map(shareIn)
    const best = Math.max(0, ...shares)
    const excerpt = passages[shares.indexOf(best)] ?? ''
    const damping = 0.3 + (0.9 * text.length) / USUAL_LENGTH
    const inText = weighed((at) => counts[at]! / (counts[at]! + damping))
    // A question is in the words of those who ask it, so it counts twice.
    const headingShare = shareIn(section.heading)
    const inHeading = headingShare * (QUESTIONS.test(page.path) ? 2 : 1)
    const score = 2 * inText + best + inHeading + shareIn(title) / 2
    const isNamed = shareIn(`${title} ${section.heading}`) === 1
    const match = { page, title, section, excerpt, headingShare, isNamed }
    return [{ ...match, score: score * weightOf(page, isKey) }]
  })
  return matches.sort((a, b) => b.score - a.score)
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

import MarkdownIt, { type Token } from 'markdown-it'

/** A heading, and all up to the next heading of any level. */
export interface Section {
  readonly level: number
  readonly heading: string
  /** What follows `#` in a link to the heading, by GitHub's rules. */
  readonly anchor: string
  readonly tokens: Token[]
}

const markdown = new MarkdownIt({ html: true })

/** Returns the text of a paragraph, heading or cell, without its markup. */
export function plainText({ children, content }: Token): string {
  if (children === null) return content
  return children
    .filter(({ type }) => type !== 'html_inline')
    .map((child) => (child.type === 'softbreak' ? ' ' : child.content))
    .join('')
}

export function sectionsOf(text: string): Section[] {
  const tokens = markdown.parse(text, {}).filter(({ type }) => type !== 'html_block')
  const sections: Section[] = []
  const counts = new Map<string, number>()
  for (const [index, token] of tokens.entries()) {
    if (token.type === 'heading_open') {
      const heading = plainText(tokens[index + 1]!)
      const slug = heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N}_ -]/gu, '')
        .replaceAll(' ', '-')
      const count = counts.get(slug) ?? 0
      counts.set(slug, count + 1)
      const anchor = count === 0 ? slug : `${slug}-${count}`
      sections.push({ level: Number(token.tag.slice(1)), heading, anchor, tokens: [] })
    }
    sections.at(-1)?.tokens.push(token)
  }
  return sections
}

/** Returns the section with this anchor and its subsections, or nothing if there is none. */
export function sectionsAt(sections: readonly Section[], anchor: string): Section[] {
  // The reference of the library also has anchors in the rows of its tables.
  const hasAnchor = (section: Section) =>
    section.anchor === anchor || section.tokens.some((it) => it.content.includes(`id="${anchor}"`))
  const start = sections.findIndex(hasAnchor)
  if (start === -1) return []
  const end = sections.findIndex(({ level }, at) => at > start && level <= sections[start]!.level)
  return sections.slice(start, end === -1 ? undefined : end)
}

// Formats Markdown for a terminal or a pipe.
import { stripVTControlCharacters } from 'node:util'
import type { Token } from 'markdown-it'
import { wrapText } from '../columns.ts'
import type { Style } from '../style.ts'

export interface Layout {
  readonly style: Style
  /** Returns what the reader is told about the target of a link. */
  readonly targetOf: (link: string) => string
}

/** Stands for a space at which no line ends, so that a command can be copied. */
const GLUE = '\u00a0'
const GAP = '  '

const widthOf = (text: string) => stripVTControlCharacters(text).length
const wrapped = (text: string, width: number) => wrapText(text, width, widthOf)
const indented = (lines: readonly string[], first: string, rest = ' '.repeat(first.length)) =>
  lines.map((line, index) => (line === '' ? '' : (index === 0 ? first : rest) + line))

export function pageText(layout: Layout, tokens: readonly Token[]): string {
  const lines = blockLines(layout, tokens, layout.style.width)
  return `${lines.join('\n').replaceAll(GLUE, ' ')}\n`
}

/** Splits tokens into the elements of their outermost level. */
function elementsOf(tokens: readonly Token[]): Token[][] {
  const elements: Token[][] = []
  let depth = 0
  for (const token of tokens) {
    if (depth === 0) elements.push([])
    elements.at(-1)?.push(token)
    depth += token.nesting
  }
  return elements
}

function blockLines(layout: Layout, tokens: readonly Token[], width: number): string[] {
  return elementsOf(tokens).flatMap((element, index) => {
    const lines = elementLines(layout, element[0]!, element.slice(1, -1), width)
    const isNestedList = element[0]!.level > 0 && element[0]!.type.endsWith('_list_open')
    return index === 0 || isNestedList ? lines : ['', ...lines]
  })
}

function elementLines(layout: Layout, first: Token, inner: Token[], width: number): string[] {
  switch (first.type) {
    case 'heading_open':
      return wrapped(`${first.markup} ${inlineText(layout, inner[0]!)}`, width).map(
        layout.style.bold,
      )
    case 'paragraph_open':
      return wrapped(inlineText(layout, inner[0]!), width)
    case 'bullet_list_open':
    case 'ordered_list_open':
      return elementsOf(inner).flatMap((item) => {
        const marker = `${item[0]!.info}${item[0]!.markup} `
        return indented(blockLines(layout, item.slice(1, -1), width - marker.length), marker)
      })
    case 'table_open':
      return tableLines(layout, inner, width)
    case 'blockquote_open':
      return indented(blockLines(layout, inner, width - 2), '> ', '> ')
    default:
      // Code is neither wrapped nor indented, since files and here-documents get copied.
      return [
        layout.style.dim(`\`\`\`${first.info}`),
        ...first.content.trimEnd().split('\n'),
        layout.style.dim('```'),
      ]
  }
}

/** A table that is too wide becomes a list, in which each cell has the name of its column. */
function tableLines(layout: Layout, tokens: readonly Token[], width: number): string[] {
  const rows: string[][] = []
  for (const token of tokens) {
    if (token.type === 'tr_open') rows.push([])
    if (token.type === 'inline') rows.at(-1)?.push(inlineText(layout, token))
  }
  const [head = [], ...body] = rows
  const widths = head.map((_, column) => Math.max(...rows.map((row) => widthOf(row[column]!))))
  const rule = widths.map((each) => '-'.repeat(each))
  if (rule.join(GAP).length <= width) {
    const padded = (cell: string, column: number) =>
      cell + ' '.repeat(widths[column]! - widthOf(cell))
    return [head, rule, ...body].map((row) => row.map(padded).join(GAP).trimEnd())
  }
  const cellLines = (cell: string, column: number) => {
    const label = head[column] === '' ? '' : `${layout.style.dim(`${head[column]}:`)} `
    return cell === '' ? [] : indented(wrapped(label + cell, width - 4), '', GAP)
  }
  return body.flatMap((row) => indented(row.flatMap(cellLines), '- '))
}

function inlineText({ style, targetOf }: Layout, { children }: Token): string {
  let isStrong = false
  let link = ''
  const targetText = (target: string) => ` ${eachWord(`[${targetOf(target)}]`, style.dim)}`
  const textOf = (token: Token): string => {
    switch (token.type) {
      case 'text':
        return isStrong ? eachWord(token.content, style.bold) : token.content
      case 'code_inline':
        return codeText(style, token.content)
      case 'softbreak':
      case 'hardbreak':
        return ' '
      case 'image':
        return `Picture: ${token.content}${targetText(String(token.attrGet('src') ?? ''))}`
      case 'link_close':
        return targetText(link)
      default:
        if (token.type === 'link_open') link = String(token.attrGet('href') ?? '')
        if (token.tag === 'strong') isStrong = token.nesting > 0
        return ''
    }
  }
  return (children ?? []).map(textOf).join('').trim()
}

/** Code has a colour, or else its backticks. */
function codeText(style: Style, code: string): string {
  const glued = code.length <= style.width * 0.75 ? code.replaceAll(' ', GLUE) : code
  const painted = eachWord(glued, style.accent)
  return painted === glued ? `\`${glued}\`` : painted
}

/** Paints words one by one, so that no colour reaches over the end of a line. */
function eachWord(text: string, paint: (word: string) => string): string {
  return text.replace(/[^ ]+/g, (word) => paint(word))
}

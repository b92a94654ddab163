import type { Style } from './style.ts'

const INDENT = '  '
const GAP = 2

/**
 * Formats rows in two columns, with the second one aligned and wrapped to the width. If the first
 * cell is too long, the second one starts on the next line.
 */
export function columns(style: Style, rows: readonly (readonly [string, string])[]): string {
  const widest = style.width * 0.6
  const lengths = rows.map(([left, right]) => (right === '' ? 0 : left.length))
  const firstWidth = Math.max(0, ...lengths.filter((length) => length <= widest)) + GAP
  const secondWidth = style.width - INDENT.length - firstWidth
  const aligned = (text: string) => `${' '.repeat(firstWidth)}${text}`
  return rows
    .flatMap(([left, right]) => {
      if (left === '') return ['']
      if (right === '') return [INDENT + style.accent(left)]
      const [first = '', ...rest] = wrapText(right, secondWidth)
      const gap = firstWidth - left.length
      const head =
        gap < GAP
          ? [style.accent(left), aligned(first)]
          : [`${style.accent(left)}${' '.repeat(gap)}${first}`]
      return [...head, ...rest.map(aligned)].map((line) => INDENT + line)
    })
    .join('\n')
}

/** Formats the title of a help page, with the name of the command in bold. */
export function title(style: Style, name: string, summary: string): string {
  const text = wrapText(`${name}: ${summary}`, style.width).join('\n')
  return style.bold(name) + text.slice(name.length)
}

export function paragraph({ width }: Style, text: string, indent = ''): string {
  return wrapText(text, width - indent.length)
    .map((line) => indent + line)
    .join('\n')
}

/** Breaks a text into lines of at most `width` characters. A longer word gets its own line. */
export function wrapText(
  text: string,
  width: number,
  widthOf = (part: string) => part.length,
): string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last !== undefined && widthOf(last) + 1 + widthOf(word) <= width) {
      lines[lines.length - 1] = `${last} ${word}`
    } else {
      lines.push(word)
    }
  }
  return lines
}

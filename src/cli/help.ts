import { columns, paragraph, title } from './columns.ts'
import type { OptionTable } from './parse-options.ts'
import type { Style } from './style.ts'

export type Row = readonly [term: string, explanation: string]

/** A part of a help page, for a terminal and for docs/reference/cli.md. */
export type Section = { readonly heading?: string } & (
  | { readonly usage: readonly string[] }
  | { readonly text: string }
  | { readonly rows: readonly Row[] }
)

export const helpOption = {
  help: { short: 'h', doc: 'show this help' },
} as const satisfies OptionTable

/** The options of `ottla help`. */
export const manualOptions = {
  search: { argument: 'WORD…', doc: 'search the manual' },
} as const satisfies OptionTable

/** Returns the spelling and the description of each option, with the long names aligned. */
export function optionRows(options: OptionTable): Row[] {
  const indent = Object.values(options).some(({ short }) => short !== undefined) ? '    ' : ''
  return Object.entries(options).map(([name, { short, argument, isOptional, doc }]) => {
    const value = isOptional === true ? ` [${argument}]` : ` ${argument}`
    const long = `--${name}${argument === undefined ? '' : value}`
    return [short === undefined ? indent + long : `-${short}, ${long}`, doc]
  })
}

/** Formats the help page of a command. `name` is such as `ottla topic create`. */
export function helpPage(
  style: Style,
  name: string,
  summary: string,
  sections: readonly Section[],
): string {
  return `${title(style, name, summary)}\n\n${sectionsText(style, sections)}`
}

export function sectionsText(style: Style, sections: readonly Section[]): string {
  const parts = sections.map((section) => {
    const body = bodyOf(style, section)
    return section.heading === undefined ? body : `${style.bold(section.heading)}\n${body}`
  })
  return `${parts.join('\n\n')}\n`
}

function bodyOf(style: Style, section: Section): string {
  if ('usage' in section) return section.usage.map((line) => `  ${line}`).join('\n')
  if ('rows' in section) return columns(style, section.rows)
  return paragraph(style, section.text, section.heading === undefined ? '' : '  ')
}

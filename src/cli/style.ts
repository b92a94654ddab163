import { styleText } from 'node:util'

/** The width and colours of an output. */
export interface Style {
  readonly width: number
  bold(text: string): string
  dim(text: string): string
  accent(text: string): string
  /** `added` and `removed` colour the lines of a diff. */
  added(text: string): string
  removed(text: string): string
}

/** The width has these limits: long lines are hard to read, and short ones fit no two columns. */
const WIDEST = 100
const NARROWEST = 60

/** `terminalWidth` is undefined or 0 if unknown. */
export function styleFor(hasColour: boolean, terminalWidth?: number): Style {
  const paint = (format: Parameters<typeof styleText>[0]) => (text: string) =>
    hasColour ? styleText(format, text, { validateStream: false }) : text
  const width = Math.max(NARROWEST, Math.min(terminalWidth || WIDEST, WIDEST))
  const colours = { accent: paint('cyan'), added: paint('green'), removed: paint('red') }
  return { width, bold: paint('bold'), dim: paint('dim'), ...colours }
}

/**
 * Reports whether to use colours. NO_COLOR takes precedence over FORCE_COLOR, and both over the
 * kind of terminal (no-color.org, force-color.org).
 */
export function wantsColour(
  isTerminal: boolean,
  variables: Readonly<Record<string, string | undefined>>,
): boolean {
  if (variables['NO_COLOR']) return false
  if (variables['FORCE_COLOR']) return variables['FORCE_COLOR'] !== '0'
  return isTerminal && variables['TERM'] !== 'dumb'
}

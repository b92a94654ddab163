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
  const paint = (open: number, close: number) => (text: string) =>
    hasColour ? `\u001b[${open}m${text}\u001b[${close}m` : text
  const width = Math.max(NARROWEST, Math.min(terminalWidth || WIDEST, WIDEST))
  const colours = { accent: paint(36, 39), added: paint(32, 39), removed: paint(31, 39) }
  return { width, bold: paint(1, 22), dim: paint(2, 22), ...colours }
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

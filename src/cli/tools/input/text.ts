import { ToolFailure } from '../tool-failure.ts'

/** Counts LF, CRLF and CR. */
export function lineBreaksIn(text: string): number {
  return text.match(/\r\n?|\n/g)?.length ?? 0
}

const MAX_SHOWN = 60

/** Quotes the beginning of a text from the input, for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text)
}

export function counted(count: number, thing: string): string {
  return `${count} ${thing}${count === 1 ? '' : 's'}`
}

const MAX_NAMES_SHOWN = 12

/** Finds a field by its name, or else the only one in another letter case. Throws `ToolFailure`. */
export function fieldNamed(wanted: string, names: readonly string[], line: number): string {
  if (names.includes(wanted)) return wanted
  const folded = (name: string) => name.normalize().toLowerCase()
  const [only, second] = names.filter((name) => folded(name) === folded(wanted))
  if (only !== undefined && second === undefined) return only
  const some = names.slice(0, MAX_NAMES_SHOWN).map(shown).join(', ')
  const others =
    names.length === 0 ? '' : `, only ${some}${names.length > MAX_NAMES_SHOWN ? ', …' : ''}`
  throw new ToolFailure(`line ${line} has no field ${shown(wanted)}${others}`)
}

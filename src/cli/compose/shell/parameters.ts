// The parameters that just-bash would misread, by itself or beside the hooks of a rewritten script.
import type { SimpleCommandNode } from 'just-bash'
import { expansion, fieldOf, isCommand, literalOf, STATUS, simple } from './syntax.ts'

/** The fields of a node that name a parameter, in a word or in arithmetic. */
const FIELDS = ['parameter', 'content', 'array']
const SAVED_STATUSES = '__pipe_statuses'
export const SAVED_STATUS = '__pipe_status'

/** Turns `${MAP[$1]}` into `${MAP[${1}]}`, since just-bash expands only the latter. */
export function braceSubscript(node: object): void {
  const text = fieldOf(node, 'parameter')
  if (!/^\w+\[/.test(text)) return
  const braced = text.replace(/'[^']*'|\\.|\$([\d#@*])/g, (whole, name) =>
    name === undefined ? whole : `\${${name}}`,
  )
  Reflect.set(node, 'parameter', braced)
}

/** Returns the names of the associative arrays that a node declares. */
export function mapsDeclaredBy(node: object): string[] {
  if (!isCommand(node) || !/^(declare|local|typeset)$/.test(literalOf(node.name) ?? '')) return []
  const words = node.args.map(({ parts }) => fieldOf(parts[0] ?? {}, 'value'))
  if (!words.some((word) => word.startsWith('-') && word.includes('A'))) return []
  return words.flatMap((word) => /^\w+/.exec(word)?.[0] ?? [])
}

/** Lets a node read the copy of `PIPESTATUS`, which no hook overwrites. Reports whether it does. */
export function redirectPipeStatus(node: object): boolean {
  const field = FIELDS.find((each) => /^PIPESTATUS\b/.test(fieldOf(node, each)))
  if (field === undefined) return false
  return Reflect.set(node, field, fieldOf(node, field).replace('PIPESTATUS', SAVED_STATUSES))
}

/** Returns the command that copies `PIPESTATUS`, and `$?` into `SAVED_STATUS`. */
export function savingPipeStatus(): SimpleCommandNode {
  const assignment = { type: 'Assignment', append: false } as const
  return {
    ...simple(),
    assignments: [
      { ...assignment, name: SAVED_STATUS, value: STATUS, array: null },
      { ...assignment, name: SAVED_STATUSES, value: null, array: [expansion('PIPESTATUS[@]')] },
    ],
  }
}

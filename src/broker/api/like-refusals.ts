// Remembers what `ottla.like` has refused, for the report after a failed run.
import { escapeControls } from '../../base/escape-controls.ts'
import type { Release } from '../../config/like/releases.ts'
import { CAUSES, type Cause } from './refusal-causes.ts'

/** The most refusals that are listed for one cause. */
const MAX_LISTED = 10
const MAX_TEXT_LENGTH = 250

/** The refusals of one broker. Equal ones are kept once. */
export class LikeRefusals {
  readonly #release: Release
  readonly #lines = new Map<Cause, Set<string>>()

  constructor(release: Release) {
    this.#release = release
  }

  note(cause: Cause, clientId: string | null, what: string): void {
    const lines = this.#lines.getOrInsertComputed(cause, () => new Set())
    // The line beyond the limit tells the report that there are more.
    if (lines.size > MAX_LISTED) return
    lines.add(escapeControls(`client ${cut(clientId || 'without an id')}: ${what}`))
  }

  /** Returns the report for the nodes of a cluster, which is empty if they refused nothing. */
  static report(nodes: readonly LikeRefusals[]): string {
    const notes = CAUSES.flatMap(([cause, , text]) => {
      const lines = [...new Set(nodes.flatMap((node) => [...(node.#lines.get(cause) ?? [])]))]
      const listed = lines.length > MAX_LISTED ? [...lines.slice(0, MAX_LISTED), 'and more'] : lines
      return listed.length === 0 ? [] : [`  ${text}`, ...listed.map((line) => `    ${line}`)]
    })
    if (notes.length === 0) return ''
    return [`--like ${nodes[0]!.#release} has refused these requests:`, ...notes].join('\n')
  }
}

/** Returns the start of a client's text. */
export function cut(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text
}

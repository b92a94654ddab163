import { createHash } from 'node:crypto'
import { foldName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { tokensOf } from '../../engine/tokens.ts'
import type { Script, Statement } from '../../script/script.ts'

export function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16)
}

/** Returns a hash of a whole script without its blanks. Checkpoints store it. */
export function scriptDigestOf({ text }: SqlText): string {
  return shortHash(text.replace(/\s/g, ''))
}

/**
 * Returns a hash of a statement's query and of the views that it names. Blanks, comments and the
 * case of keywords do not count. Checkpoints store it, so it must stay the same in all releases.
 */
export function digestOf({ views }: Script, { query }: Statement): string {
  const tokens = tokensOf(query.text).map(({ text }) => text)
  const names = new Set(tokens.map(foldName))
  const all = [tokens]
  // A view can name only those before it.
  for (const view of views.toReversed()) {
    if (!names.has(foldName(view.name))) continue
    const own = tokensOf(view.query.text).map(({ text }) => text)
    for (const text of own) names.add(foldName(text))
    all.push(own)
  }
  return shortHash(JSON.stringify(all))
}

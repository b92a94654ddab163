import type { LinearPattern } from '../../../base/linear-pattern.ts'
import { compileRe2, RE2JSException } from '../../../base/re2.ts'

/**
 * Compiles `topics.regex`, or returns undefined if it is invalid. RE2 has Java's syntax, but no
 * lookaround, so such patterns fall back to JavaScript's engine. That may match slowly, so only a
 * connector's process may match with the result.
 */
export function topicPattern(text: string): LinearPattern | undefined {
  try {
    return compileRe2(text)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
  }
  // JavaScript would read Java's escapes, such as `\Q` or `\A`, as plain letters.
  if (/\\[AQZzpP]/.test(text)) return undefined
  try {
    const pattern = new RegExp(`^(?:${new RegExp(text).source})$`)
    return { matches: (topic) => pattern.test(topic) }
  } catch {
    return undefined
  }
}

import type { LinearPattern } from '../../../base/linear-pattern.ts'
import { compileRe2, RE2JSException } from '../../../base/re2.ts'

/**
 * Compiles `topics.regex`; undefined if it is invalid. RE2 has Java's syntax, such as `(?i)` and
 * `\Q…\E`, but no lookaround, by which many patterns leave topics out. Those may match slowly, so
 * only the process of a connector may match with the result.
 */
export function topicPattern(text: string): LinearPattern | undefined {
  try {
    return compileRe2(text)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
  }
  // JavaScript would take these for plain letters.
  if (/\\[AQZzpP]/.test(text)) return undefined
  try {
    const pattern = new RegExp(`^(?:${new RegExp(text).source})$`)
    return { matches: (topic) => pattern.test(topic) }
  } catch {
    return undefined
  }
}

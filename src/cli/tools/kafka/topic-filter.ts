import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'

/**
 * Returns a predicate for `--topic`: regular expressions, separated by commas, that must match the
 * whole name.
 */
export function topicFilter(text: string): (name: string) => boolean {
  const alternatives = text.trim().replaceAll(' ', '').replaceAll(',', '|')
  const bare = alternatives.replace(/^["']+|["']+$/g, '')
  try {
    const pattern = new RegExp(`^(?:${bare})$`)
    return (name) => pattern.test(name)
  } catch {
    throw new UsageError(`${text} is an invalid regex.`)
  }
}

/**
 * Returns the topics of `--topic` or `--include`. Throws `UsageError` unless exactly one of them is
 * given.
 */
export function topicsOf(options: ParsedOptions): readonly string[] | ((name: string) => boolean) {
  const topic = options.one('topic')
  const include = options.one('include')
  if ((topic === undefined) === (include === undefined)) {
    throw new UsageError('Exactly one of --include/--topic is required. ')
  }
  return topic === undefined ? topicFilter(include ?? '') : [topic]
}

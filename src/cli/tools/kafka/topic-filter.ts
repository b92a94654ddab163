import { OWN_PREFIX } from '../../../config/own-topics.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'

/**
 * Returns a predicate for `--topic`: regular expressions, separated by commas, that must match the
 * whole name.
 */
export function topicFilter(text: string): (name: string) => boolean {
  try {
    const pattern = new RegExp(`^(?:${expressionOf(text)})$`)
    return (name) => pattern.test(name)
  } catch {
    throw new UsageError(`${text} is an invalid regex.`)
  }
}

/**
 * Reports whether `--topic` deliberately selects this topic of a service: it has the full name, or
 * is a single expression that begins with `OWN_PREFIX`.
 */
export function isAimedAt(text: string, name: string): boolean {
  const alternatives = expressionOf(text).split('|')
  const [first = '', second] = alternatives
  return alternatives.includes(name) || (second === undefined && first.startsWith(OWN_PREFIX))
}

function expressionOf(text: string): string {
  const alternatives = text.trim().replaceAll(' ', '').replaceAll(',', '|')
  return alternatives.replace(/^["']+|(?<!["'])["']+$/g, '')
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

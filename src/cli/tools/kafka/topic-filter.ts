import { OWN_PREFIX } from '../../../config/own-topics.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { chosenOption } from './kafka-tool.ts'

/**
 * Returns a predicate for `--topic`: regular expressions, separated by commas, that must match the
 * whole name.
 */
export function topicFilter(text: string): (name: string) => boolean {
  try {
    const pattern = new RegExp(`^(?:${expressionOf(text)})$`)
    return (name) => pattern.test(name)
  } catch {
    throw new UsageError(
      `Topics are chosen by a regular expression, and "${text}" is not a valid one.`,
    )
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
  const option = chosenOption(options, ['topic', 'include'])
  const text = options.required(option)
  return option === 'topic' ? [text] : topicFilter(text)
}

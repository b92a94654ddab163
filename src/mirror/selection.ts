import { type LinearPattern, linearPattern } from '../base/linear-pattern.ts'
import type { MirrorImage } from '../broker/metadata/image.ts'
import { isInternalTopic } from '../config/internal-topics.ts'
import { ownTopic, SCHEMAS_TOPIC } from '../config/own-topics.ts'
import { refusal } from './problems.ts'

/** Matches the topics that are internal to the source cluster. */
const OF_THE_CLUSTER = /^(__|_confluent|_redpanda)/

type Definition = Pick<MirrorImage, 'topics' | 'patterns' | 'excludedPatterns' | 'stoppedTopics'>

/** Tells which topics of the source a mirror copies. */
export class Selection {
  readonly #named: ReadonlySet<string>
  readonly #stopped: ReadonlySet<string>
  readonly #patterns: readonly LinearPattern[]
  readonly #excluded: readonly LinearPattern[]

  /** Throws if a pattern is invalid. */
  constructor({ topics, patterns, excludedPatterns, stoppedTopics }: Definition) {
    this.#named = new Set(topics)
    this.#stopped = new Set(stoppedTopics)
    this.#patterns = patterns.map(compiledPattern)
    this.#excluded = excludedPatterns.map(compiledPattern)
  }

  has(topic: string): boolean {
    if (isInternalTopic(topic) || this.#stopped.has(topic)) return false
    if (this.#named.has(topic)) return true
    if (this.#excluded.some((pattern) => pattern.matches(topic))) return false
    if (topic === SCHEMAS_TOPIC) return true
    // Ottla's own topics are skipped: with a copy of the webhooks, each would be sent twice.
    if (ownTopic(topic) !== undefined || OF_THE_CLUSTER.test(topic)) return false
    return this.#patterns.some((pattern) => pattern.matches(topic))
  }
}

export function compiledPattern(text: string): LinearPattern {
  const pattern = linearPattern(text)
  if (pattern !== undefined) return pattern
  throw refusal(`"${text}" is not a regular expression such as orders.* in the syntax of RE2`)
}

import { ErrorCode, KafkaError } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import type { Clock } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import type { ClusterImage, MetadataView } from '../../metadata/image.ts'
import {
  MAX_INSTRUCTIONS_KEPT,
  MAX_PATTERN_LENGTH,
  MAX_PATTERNS_KEPT,
  PATTERN_BUDGET_MS,
} from '../limits.ts'
import type { ResolvedPattern } from './consumer-records.ts'
import type { TopicFilter } from './consumer-requests.ts'

/** The part of re2js used here. Matching takes linear time for any pattern and text. */
interface Pattern {
  matches(text: string): boolean
  /** Returns the number of instructions of the compiled pattern. */
  programSize(): number
}

/** Finds the topics that match the regular expressions of clients (KIP-848, RE2 syntax). */
export class TopicPatterns {
  readonly #clock: Clock
  readonly #metadata: MetadataView
  /** Compiled patterns, oldest first. */
  readonly #patterns = new Map<string, Pattern>()

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    this.#metadata = metadata
  }

  /**
   * Returns the topics whose full name matches, except those that the client may not see. Internal
   * topics match, too, as in Kafka. Throws INVALID_REGULAR_EXPRESSION.
   */
  async resolve(regex: string, maySee: TopicFilter): Promise<ResolvedPattern> {
    const pattern = await this.#pattern(regex)
    const image = this.#metadata.current
    const matching = await this.#matching(regex, pattern, image)
    const topics = matching.filter(maySee)
    return { topics: topics.sort(), version: image.offset, timestampMs: this.#clock.now() }
  }

  async #matching(regex: string, pattern: Pattern, image: ClusterImage): Promise<string[]> {
    const topics: string[] = []
    const budget = new TimeBudget(this.#clock)
    for (const name of image.topicsByName.keys()) {
      if (pattern.matches(name)) topics.push(name)
      if (!budget.isOver(true)) continue
      if (budget.totalMs > PATTERN_BUDGET_MS) throw invalid(regex, 'it takes too long to match')
      await budget.pause()
    }
    return topics
  }

  async #pattern(regex: string): Promise<Pattern> {
    const known = this.#patterns.get(regex)
    if (known !== undefined) return known
    if (regex.length > MAX_PATTERN_LENGTH) throw invalid('', 'it is too long')
    const pattern = await compile(regex)
    if (pattern.programSize() > MAX_INSTRUCTIONS_KEPT) return pattern
    this.#patterns.set(regex, pattern)
    keepNewest(this.#patterns, MAX_PATTERNS_KEPT)
    return pattern
  }
}

/** Compiles a pattern. The library is loaded on first use. */
async function compile(regex: string): Promise<Pattern> {
  const { compileRe2, RE2JSException } = await import('../../../base/re2.ts')
  try {
    return compileRe2(regex)
  } catch (error) {
    if (error instanceof RE2JSException) throw invalid(regex, error.message)
    throw error
  }
}

function invalid(regex: string, reason: string): KafkaError {
  return new KafkaError(
    ErrorCode.INVALID_REGULAR_EXPRESSION,
    `SubscribedTopicRegex ${regex} is not a valid regular expression: ${reason}`,
  )
}

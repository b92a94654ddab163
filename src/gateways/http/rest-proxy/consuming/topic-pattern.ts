import {
  type LinearPattern,
  linearPattern,
  prepareLinearPatterns,
} from '../../../../base/linear-pattern.ts'
import { listTopics } from '../../../../client/topics.ts'
import { TimeBudget } from '../../../../env/time-budget.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { may } from '../../access.ts'
import type { Call } from '../call.ts'

const MAX_PATTERN_LENGTH = 1_000

/** A regular expression for the whole names of topics. */
export class TopicPattern {
  readonly #pattern: LinearPattern

  /** Rejects with `HttpError`. */
  static async of(text: string): Promise<TopicPattern> {
    await prepareLinearPatterns()
    const pattern = text.length > MAX_PATTERN_LENGTH ? undefined : linearPattern(text)
    if (pattern !== undefined) return new TopicPattern(pattern)
    const wanted = `a regular expression in RE2's syntax, of at most ${MAX_PATTERN_LENGTH} characters`
    throw new HttpError(422, `topic_pattern must be ${wanted}`)
  }

  private constructor(pattern: LinearPattern) {
    this.#pattern = pattern
  }

  /** Resolves to the matching topics that are not internal, and that the user may read. */
  async topicsFor({ gateway: { client }, user }: Call): Promise<string[]> {
    const topics = await listTopics(client)
    const budget = new TimeBudget(client.world.clock)
    const names: string[] = []
    for (const { name, isInternal } of topics) {
      const isWanted = !isInternal && this.#pattern.matches(name)
      if (isWanted && may(user, 'READ', 'TOPIC', name)) names.push(name)
      if (budget.isOver(true)) await budget.pause()
    }
    return names
  }
}

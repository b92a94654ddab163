import { ErrorCode, KafkaError } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import { RecentValues } from '../../../base/recent-values.ts'
import type { Clock } from '../../../env/env.ts'
import { STEP_MS, TickQueue } from '../../../env/tick-queue.ts'
import type { ClusterImage, MetadataView } from '../../metadata/image.ts'
import {
  MAX_INSTRUCTIONS_KEPT,
  MAX_MATCHES_KEPT,
  MAX_MS_PER_INSTRUCTION,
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

/** The names of all topics, and the sorted matches of recent patterns among them. */
interface TopicNames {
  readonly all: readonly string[]
  readonly matches: RecentValues<readonly string[]>
}

type Match = Omit<ResolvedPattern, 'timestampMs'>

/**
 * Finds the topics that match the regular expressions of clients (KIP-848, RE2 syntax). Members
 * with the same pattern share one match, which holds until a topic is created or deleted.
 */
export class TopicPatterns {
  readonly #clock: Clock
  readonly #metadata: MetadataView
  readonly #steps: TickQueue
  /** Compiled patterns, oldest first. */
  readonly #patterns = new Map<string, Pattern>()
  readonly #running = new Map<string, Promise<Match>>()
  #latest: { readonly of: ClusterImage['topicsByName']; readonly names: TopicNames } | undefined

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    this.#metadata = metadata
    this.#steps = new TickQueue(clock)
  }

  /**
   * Calls `use` with the topics whose full name matches, except those that the client may not see.
   * Internal topics match, too, as in Kafka. A match that was under way may lack the latest
   * changes, which its version shows. Hundreds of members may wait for it, so the calls of `use`
   * take turns with other requests. Throws INVALID_REGULAR_EXPRESSION.
   */
  async resolve<Result>(
    regex: string,
    maySee: TopicFilter,
    use: (resolved: ResolvedPattern) => Result | Promise<Result>,
  ): Promise<Result> {
    if (regex.length > MAX_PATTERN_LENGTH) throw invalid('', 'it is too long')
    const { topics, version } = await this.#running.getOrInsertComputed(regex, () =>
      this.#match(regex).finally(() => this.#running.delete(regex)),
    )
    return this.#steps.run(() =>
      use({ topics: topics.filter(maySee), version, timestampMs: this.#clock.now() }),
    )
  }

  async #match(regex: string): Promise<Match> {
    const image = this.#metadata.current
    const { all, matches } = this.#namesIn(image)
    const topics = matches.get(regex) ?? (await this.#matching(regex, all))
    matches.set(regex, topics, topics.length)
    return { topics, version: image.offset }
  }

  /** Returns the same object while only the partitions or configs of topics change. */
  #namesIn({ topicsByName }: ClusterImage): TopicNames {
    if (this.#latest?.of === topicsByName) return this.#latest.names
    let names = this.#latest?.names
    if (
      names?.all.length !== topicsByName.size ||
      !names.all.every((name) => topicsByName.has(name))
    ) {
      const matches = new RecentValues<readonly string[]>(MAX_PATTERNS_KEPT, MAX_MATCHES_KEPT)
      names = { all: [...topicsByName.keys()], matches }
    }
    this.#latest = { of: topicsByName, names }
    return names
  }

  async #matching(regex: string, names: readonly string[]): Promise<string[]> {
    const pattern = await this.#pattern(regex)
    const maxMsPerCharacter = pattern.programSize() * MAX_MS_PER_INSTRUCTION
    const topics: string[] = []
    let [next, chargedMs] = [0, 0]
    const step = () => {
      const startMs = this.#clock.monotonicMs()
      for (let nowMs = startMs; next < names.length && nowMs - startMs < STEP_MS / 2;) {
        const [name, beforeMs] = [names[next++]!, nowMs]
        if (pattern.matches(name)) topics.push(name)
        nowMs = this.#clock.monotonicMs()
        chargedMs += Math.min(nowMs - beforeMs, name.length * maxMsPerCharacter)
      }
    }
    while (next < names.length) {
      if (chargedMs > PATTERN_BUDGET_MS) throw invalid(regex, 'it takes too long to match')
      await this.#steps.run(step)
    }
    return topics.sort()
  }

  async #pattern(regex: string): Promise<Pattern> {
    const known = this.#patterns.get(regex)
    if (known !== undefined) return known
    const pattern = await compile(regex, this.#steps)
    if (pattern.programSize() > MAX_INSTRUCTIONS_KEPT) return pattern
    this.#patterns.set(regex, pattern)
    keepNewest(this.#patterns, MAX_PATTERNS_KEPT)
    return pattern
  }
}

/** Compiles a pattern. The library is loaded on first use. */
async function compile(regex: string, steps: TickQueue): Promise<Pattern> {
  const { compileRe2, RE2JSException } = await import('../../../base/re2.ts')
  try {
    return await steps.run(() => compileRe2(regex))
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

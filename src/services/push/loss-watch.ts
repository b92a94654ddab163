import { ErrorCode } from '#protocol'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime, offsetsOfLeader } from '../../client/offsets.ts'
import { type SubscribedGroup, shareStatus } from '../../client/share-status.ts'
import type { Logger, Timer } from '../../env/env.ts'

export interface WatchedGroup extends SubscribedGroup {
  /** Called with the topic's id at each check that finds the topic. */
  readonly onTopic?: (topicId: string) => void
  /** A further topic. `onStarts` is called at each check that finds it. */
  readonly deadLetters?: { readonly topic: string; onStarts(seen: SeenTopic): void }
}

interface SeenTopic {
  readonly topicId: string
  /** The log start offsets, which change whenever records are removed. */
  readonly offsets: number[]
}

const INTERVAL_MS = 2_000
/** Each group and partition adds this to the interval, so that the load does not grow. */
const INTERVAL_OF_EACH_MS = 20

/**
 * Asks for a share group's status whenever its topic's log start has moved. Only then does a leader
 * notice removed records, so this reports the losses of subscriptions that nobody reads.
 */
export class LossWatch {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #groups: () => readonly WatchedGroup[]
  /** What the last check has seen of each group's topic, by group id. */
  #seen = new Map<string, SeenTopic>()
  #missingTopics: ReadonlySet<string> = new Set()
  #partitionCount = 0
  /** The timer of the next check. It stays set while that check runs. */
  #timer: Timer | undefined
  #isClosed = false

  constructor(client: KafkaClient, logger: Logger, groups: () => readonly WatchedGroup[]) {
    this.#client = client.fork()
    this.#logger = logger
    this.#groups = groups
  }

  /** Starts the watch unless it is running. It stops by itself when there are no groups. */
  start(): void {
    if (this.#isClosed) return
    const delayMs = INTERVAL_MS + INTERVAL_OF_EACH_MS * (this.#seen.size + this.#partitionCount)
    this.#timer ??= this.#client.world.clock.after(delayMs, async () => {
      const groups = this.#groups()
      if (groups.length > 0) await this.#look(groups).catch(this.#failed)
      this.#timer = undefined
      if (groups.length > 0) this.start()
    })
  }

  /** Whether the last check has found that the topic of a group does not exist. */
  isMissing(topic: string): boolean {
    return this.#missingTopics.has(topic)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#client.close()
  }

  /** A failure is only logged, because the next check tries again. */
  readonly #failed = (err: unknown) => this.#logger.debug({ err }, 'cannot look for lost records')

  async #look(groups: readonly WatchedGroup[]): Promise<void> {
    const names = groups.flatMap(({ topic, deadLetters }) => [topic, deadLetters?.topic ?? topic])
    const topics = await this.#topics([...new Set(names)])
    this.#missingTopics = new Set(groups.flatMap(({ topic }) => (topics.has(topic) ? [] : topic)))
    const seen = new Map<string, SeenTopic>()
    for (const group of groups) {
      const { groupId, topic, deadLetters } = group
      const letters = deadLetters && topics.get(deadLetters.topic)
      if (letters !== undefined) deadLetters?.onStarts(letters)
      const [before, now] = [this.#seen.get(groupId), topics.get(topic)]
      const isSame = before?.topicId === now?.topicId
      if (before !== undefined && !isSame) {
        this.#logger.warn({ groupId, topic }, TOPIC_WAS_DELETED)
      }
      if (now === undefined) continue
      group.onTopic?.(now.topicId)
      try {
        if (removedOf(now) !== removedOf(isSame ? before : undefined))
          await shareStatus(this.#client, group)
        seen.set(groupId, now)
      } catch (error) {
        this.#failed(error)
      }
    }
    this.#seen = seen
  }

  /** Resolves to the topics that exist. Partitions whose leader is away have the start 0. */
  async #topics(names: readonly string[]): Promise<ReadonlyMap<string, SeenTopic>> {
    const client = this.#client
    const found = new Map<string, SeenTopic>()
    const { topics } = await client.metadata(names)
    const questions = topics.flatMap(({ errorCode, name: topic, topicId, partitions }) => {
      if (errorCode !== ErrorCode.NONE || !topic) return []
      found.set(topic, { topicId, offsets: partitions.map(() => 0) })
      const time = OffsetTime.earliest
      return partitions.map(({ partitionIndex: partition, leaderId }) => ({
        topic,
        partition,
        leaderId,
        time,
      }))
    })
    this.#partitionCount = questions.length
    const asking = [...Map.groupBy(questions, ({ leaderId }) => leaderId)].map(
      async ([id, led]) => {
        const starts = await offsetsOfLeader(await client.broker(id), led, 'read_uncommitted')
        for (const one of starts.values()) found.get(one.topic)!.offsets[one.partition] = one.offset
      },
    )
    await Promise.all(asking.map((each) => each.catch(this.#failed)))
    return found
  }
}

function removedOf(seen: SeenTopic | undefined): number {
  return seen?.offsets.reduce((sum, offset) => sum + offset, 0) ?? 0
}

export const TOPIC_WAS_DELETED = 'the topic was deleted, with any records that were not delivered'

import { ErrorCode } from '#protocol'
import { groupBy } from '../../base/group-by.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime, offsetsOfLeader } from '../../client/offsets.ts'
import { type SubscribedGroup, shareStatus } from '../../client/share-status.ts'
import type { Logger, Timer } from '../../env/env.ts'

export interface WatchedGroup extends SubscribedGroup {
  /** Called at each look that finds a topic of its name. */
  readonly onTopic?: (topicId: string) => void
}

interface SeenTopic {
  readonly topicId: string
  /** The sum of its log start offsets, which changes whenever records are removed. */
  removed: number
}

const INTERVAL_MS = 2_000
/** Added for each group and partition, so that the share of processor time does not grow. */
const INTERVAL_OF_EACH_MS = 20

/**
 * A leader notices removed records only when it is asked for the group. This asks it whenever a log
 * has lost its start, so that the log and the metric also tell of subscriptions that nobody reads.
 */
export class LossWatch {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #groups: () => readonly WatchedGroup[]
  /** By group. */
  #seen = new Map<string, SeenTopic>()
  #partitionCount = 0
  /** Stays set during a look. */
  #timer: Timer | undefined
  #isClosed = false

  constructor(client: KafkaClient, logger: Logger, groups: () => readonly WatchedGroup[]) {
    this.#client = client.fork()
    this.#logger = logger
    this.#groups = groups
  }

  /** Watches until there are no groups. Idempotent. */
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

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#client.close()
  }

  /** The next look tries again. */
  readonly #failed = (err: unknown) => this.#logger.debug({ err }, 'cannot look for lost records')

  async #look(groups: readonly WatchedGroup[]): Promise<void> {
    const topics = await this.#topics([...new Set(groups.map(({ topic }) => topic))])
    const seen = new Map<string, SeenTopic>()
    for (const group of groups) {
      const { groupId, topic } = group
      const [before, now] = [this.#seen.get(groupId), topics.get(topic)]
      const isSame = before?.topicId === now?.topicId
      if (before !== undefined && !isSame) {
        this.#logger.warn({ groupId, topic }, TOPIC_WAS_DELETED)
      }
      if (now === undefined) continue
      group.onTopic?.(now.topicId)
      try {
        if (now.removed !== (isSame ? before?.removed : 0)) await shareStatus(this.#client, group)
        seen.set(groupId, now)
      } catch (error) {
        this.#failed(error)
      }
    }
    this.#seen = seen
  }

  /** Returns those that exist. A leader that is away leaves out only its own partitions. */
  async #topics(names: readonly string[]): Promise<ReadonlyMap<string, SeenTopic>> {
    const client = this.#client
    const found = new Map<string, SeenTopic>()
    const { topics } = await client.metadata(names)
    const questions = topics.flatMap(({ errorCode, name: topic, topicId, partitions }) => {
      if (errorCode !== ErrorCode.NONE || !topic) return []
      found.set(topic, { topicId, removed: 0 })
      const time = OffsetTime.earliest
      return partitions.map(({ partitionIndex: partition, leaderId }) => ({
        topic,
        partition,
        leaderId,
        time,
      }))
    })
    this.#partitionCount = questions.length
    const asking = [...groupBy(questions, ({ leaderId }) => leaderId)].map(async ([id, led]) => {
      const starts = await offsetsOfLeader(await client.broker(id), led, 'read_uncommitted')
      for (const { topic, offset } of starts.values()) found.get(topic)!.removed += offset
    })
    await Promise.all(asking.map((each) => each.catch(this.#failed)))
    return found
  }
}

export const TOPIC_WAS_DELETED = 'the topic was deleted, with any records that were not delivered'

import { ErrorCode } from '#protocol'
import { throwIfError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { LeaseRoutes } from '../../../client/lease-requests.ts'
import type { TopicIdentity } from '../stored.ts'

export type Topic = Pick<TopicIdentity, 'kafkaTopic' | 'topicId'>

export interface TopicRoutes extends LeaseRoutes {
  readonly byLeader: ReadonlyMap<number, readonly number[]>
}

const MAX_AGE_MS = 2_000
/** The cache is cleared when it reaches this size. */
const MAX_TOPICS = 20_000

/** Remembers the leaders of topics. All results are undefined for a topic that was deleted. */
export class Routes {
  readonly #client: KafkaClient
  /** The key is the topic id. */
  readonly #known = new Map<string, { readonly routes: TopicRoutes; readonly atMs: number }>()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  async recent(topic: Topic): Promise<TopicRoutes | undefined> {
    const known = this.#known.get(topic.topicId)
    const ageMs = this.#client.world.clock.monotonicMs() - (known?.atMs ?? 0)
    return known !== undefined && ageMs < MAX_AGE_MS ? known.routes : this.current(topic)
  }

  async current(topic: Topic): Promise<TopicRoutes | undefined> {
    await this.refresh([topic])
    return this.known(topic)
  }

  known({ topicId }: Topic): TopicRoutes | undefined {
    return this.#known.get(topicId)?.routes
  }

  /** Looks up the leaders of all these topics in one request. */
  async refresh(wanted: readonly Topic[]): Promise<void> {
    const names = new Set(wanted.map(({ kafkaTopic }) => kafkaTopic))
    const { clusterId, topics } = await this.#client.metadata([...names])
    const existing = topics.filter(
      ({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    )
    for (const topic of existing) throwIfError(topic)
    const atMs = this.#client.world.clock.monotonicMs()
    if (this.#known.size >= MAX_TOPICS) this.#known.clear()
    for (const topic of wanted) this.forget(topic)
    for (const { name, topicId, partitions } of existing) {
      const leaders = new Map<number, number>()
      const byLeader = new Map<number, number[]>()
      for (const { partitionIndex, leaderId } of partitions) {
        leaders.set(partitionIndex, leaderId)
        byLeader.getOrInsertComputed(leaderId, () => []).push(partitionIndex)
      }
      const routes = { clusterId: clusterId ?? '', topic: name ?? '', topicId, leaders, byLeader }
      this.#known.set(topicId, { routes, atMs })
    }
  }

  forget({ topicId }: Topic): void {
    this.#known.delete(topicId)
  }

  clear(): void {
    this.#known.clear()
  }
}

import { KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { coalesceCalls } from '../../base/coalesced.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { internalReplicas, replicasOn } from '../../config/cluster/internal-replicas.ts'
import type { NodeSettings } from '../../config/cluster/node-settings.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import { hasStateConfigs } from '../../config/own-topics.ts'
import { type Clock, type Logger, NetworkError, type Timer } from '../../env/env.ts'
import type { MetadataView, TopicImage } from '../metadata/image.ts'
import type { WantedReplicas } from './add-replicas.ts'
import { takesReplicas } from './replica-placement.ts'

export interface ReplicaReviewOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly settings: () => NodeSettings
  /** Resolves when this broker has applied the outcome. */
  readonly addReplicas: (topics: readonly WantedReplicas[]) => Promise<void>
}

const MAX_NAMED_TOPICS = 20

/**
 * Gives internal topics, and those of services, the replicas that they could not get when they were
 * created. It looks whenever a broker becomes able to take replicas, and names the other topics that
 * have one copy. Every broker does this, because a controller may lack the settings.
 */
export class ReplicaReview {
  readonly #options: ReplicaReviewOptions
  readonly #backoff = new Backoff({ firstMs: 500, longestMs: 30_000 })
  /** The brokers that could take replicas at the last change of the metadata. */
  #brokerIds: readonly number[] = []
  /** The number of brokers at the last look for topics with one copy. */
  #toldAtCount = 1
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: ReplicaReviewOptions) {
    this.#options = options
  }

  /** Resolves after the first attempt, so that a plan made after this node's start knows of it. */
  start(): Promise<void> {
    this.#options.metadata.subscribe((_, { brokersChanged, created }) => {
      const hasGrown = brokersChanged && this.#noteBrokers()
      // A service may have counted the brokers before the last of them came.
      if (!hasGrown && !created.some(({ name }) => this.#isOfService(name))) return
      this.#backoff.reset()
      this.#reviewAfter(0)
    })
    this.#noteBrokers()
    return this.#review()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** Returns true if a broker has become able to take replicas. */
  #noteBrokers(): boolean {
    const before = this.#brokerIds
    const brokers = [...this.#options.metadata.current.brokers.values()]
    this.#brokerIds = brokers.filter(takesReplicas).map(({ brokerId }) => brokerId)
    return this.#brokerIds.some((id) => !before.includes(id))
  }

  /** The topic with the schemas counts only beside Ottla's registry, since another may own it. */
  #isOfService(topic: string): boolean {
    const { config } = this.#options
    if (topic !== config.get('ottla.schema.registry.topic')) return hasStateConfigs(topic)
    return config.get('ottla.schema.registry.port') !== null
  }

  #reviewAfter(delayMs: number): void {
    this.#timer?.cancel()
    if (this.#isStopped) return
    this.#timer = this.#options.clock.after(delayMs, () => void this.#review())
  }

  readonly #review = coalesceCalls(async () => {
    const { logger, addReplicas } = this.#options
    const lacking = this.#lacking()
    const topics = lacking.map(({ name }) => name)
    this.#tellOfSingleCopies(topics)
    if (lacking.length === 0) return
    try {
      await addReplicas(lacking)
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
      const level = this.#backoff.isLongest && !this.#isStopped ? 'warn' : 'debug'
      logger[level]({ topics, reason: error.message }, 'internal topics cannot get more replicas')
    }
    if (this.#lacking().length > 0) this.#reviewAfter(this.#backoff.next())
  })

  #lacking(): WantedReplicas[] {
    const { metadata, settings } = this.#options
    const brokerCount = this.#brokerIds.length
    return [...metadata.current.topicsByName.values()].flatMap((topic) => {
      const { name } = topic
      if (!isInternalTopic(name) && !this.#isOfService(name)) return []
      const count = fewestReplicas(topic)
      const wanted = count < brokerCount ? internalReplicas(name, settings()) : undefined
      const replicationFactor = wanted === undefined ? 0 : replicasOn(brokerCount, wanted)
      return count < replicationFactor ? { name, replicationFactor } : []
    })
  }

  #tellOfSingleCopies(growing: readonly string[]): void {
    const { metadata, logger } = this.#options
    if (this.#brokerIds.length <= this.#toldAtCount) return
    this.#toldAtCount = this.#brokerIds.length
    const names = [...metadata.current.topicsByName.values()]
      .filter((topic) => fewestReplicas(topic) === 1 && !growing.includes(topic.name))
      .map(({ name }) => name)
    if (names.length === 0) return
    logger.warn(
      { count: names.length, topics: names.sort().slice(0, MAX_NAMED_TOPICS) },
      'topics have only one copy; to add replicas, see docs/operating/cluster.md',
    )
  }
}

/** Returns the lowest number of replicas that a partition has, or will have after its move. */
function fewestReplicas({ partitions }: TopicImage): number {
  return partitions.reduce(
    (fewest, each) => Math.min(fewest, each.replicas.length - each.removingReplicas.length),
    Infinity,
  )
}

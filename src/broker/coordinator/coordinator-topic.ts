import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { ClusterImage, MetadataView, TopicImage } from '../metadata/image.ts'
import type { CoordinatorShard, Decision, RecordCodec, ShardHost } from './coordinator-shard.ts'
import { followLeadership } from './follow-leadership.ts'
import type { InternalTopics } from './internal-topics.ts'
import { coordinatorPartition } from './java-hash.ts'
import type { PartitionStore } from './partition-store.ts'
import { CoordinatorRuntime } from './runtime.ts'

export interface CoordinatorOptions {
  readonly clock: Clock
  /** The clock for retries and waits, which go on while a test stops `clock` (the default). */
  readonly retryClock?: Clock | undefined
  /** Returns the time by which stored state expires. The default is that of `clock`. */
  readonly expiryTimeMs?: (() => number) | undefined
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly store: PartitionStore
  readonly brokerId: number
  readonly internalTopics: InternalTopics
}

/**
 * Maximum time that a client waits for a coordinator that is loading. It saves new clients an error
 * and its back-off.
 */
const LOAD_WAIT_MS = 500

/**
 * The internal topic of one kind of coordinator, with a shard for each partition that this broker
 * leads. The coordinator of a key, such as a group id, is the leader of the partition that the key
 * hashes to.
 */
export class CoordinatorTopic<M extends CoordinatorShard<R>, R> {
  readonly runtime: CoordinatorRuntime<M, R>
  readonly #name: string
  readonly #options: CoordinatorOptions
  #creation: Promise<number> | undefined
  #image: ClusterImage | undefined
  #topic: TopicImage | undefined

  /**
   * Must be called after the module `replica` has subscribed to the metadata, because that module
   * must know a partition before its log can be read.
   */
  constructor(
    name: string,
    options: CoordinatorOptions,
    codec: RecordCodec<R>,
    createShard: (host: ShardHost<R>) => M,
  ) {
    this.#name = name
    this.#options = options
    const { store, clock, retryClock, logger, metadata, brokerId } = options
    const maxBatchBytes = () => this.maxBatchBytes
    const parts = { store, clock, retryClock, logger, codec, createShard, maxBatchBytes }
    this.runtime = new CoordinatorRuntime(parts)
    followLeadership(metadata, name, brokerId, this.runtime)
  }

  /** Runs a decision on the shard of the key. Throws, or rejects with, `KafkaError`. */
  run<Response>(key: string, decide: (shard: M) => Decision<R, Response>): Promise<Response> {
    return this.runtime.run(this.partitionOf(key), decide)
  }

  /** Like `run`, but stores nothing, and returns synchronously if it can. */
  read<Response>(key: string, read: (shard: M) => Response): Response | Promise<Response> {
    return this.runtime.read(this.partitionOf(key), read)
  }

  /** See `CoordinatorContext.peek`. */
  peek<Response>(key: string, read: (shard: M) => Response): Response {
    return this.runtime.peek(this.partitionOf(key), read)
  }

  /**
   * Returns the coordinator of a key; -1 if there is none at the moment. If it is this broker and
   * still loading, waits briefly. Creates the topic if it does not exist, and throws
   * COORDINATOR_NOT_AVAILABLE if that fails. Without `waits`, the creation is only begun.
   */
  async coordinatorOf(key: string, waits = true): Promise<number> {
    if (!waits) {
      const leaderId = this.leaderOf(key)
      if (this.#current === undefined) this.#create().catch(ignoreRefusal)
      return leaderId
    }
    const count = this.#current?.partitions.length ?? (await this.#create())
    const leaderId = this.leaderOf(key)
    if (leaderId === this.#options.brokerId) {
      await this.runtime.whenActive(coordinatorPartition(key, count), LOAD_WAIT_MS)
    }
    return leaderId
  }

  /** Returns a promise, for a brief wait, if the key's partition is loading and `waits` agrees. */
  loadOf(key: string, waits: () => boolean): Promise<unknown> | undefined {
    const partition = this.partitionOf(key)
    if (!this.runtime.isLoading(partition) || !waits()) return undefined
    return this.runtime.whenActive(partition, LOAD_WAIT_MS)
  }

  /** Returns the key's partition. Throws NOT_COORDINATOR while the topic does not exist. */
  partitionOf(key: string): number {
    const topic = this.#current
    if (topic === undefined) throw new KafkaError(ErrorCode.NOT_COORDINATOR)
    return coordinatorPartition(key, topic.partitions.length)
  }

  /** Like `coordinatorOf`, but neither waits nor creates the topic. */
  leaderOf(key: string): number {
    const partitions = this.#current?.partitions ?? []
    return partitions[coordinatorPartition(key, partitions.length)]?.leaderId ?? -1
  }

  get maxBatchBytes(): number {
    return this.#options.config.topicConfig(this.#current?.configs)['max.message.bytes']
  }

  /** The internal topic, cached for each metadata image because every heartbeat needs it. */
  get #current(): TopicImage | undefined {
    const { current } = this.#options.metadata
    if (current !== this.#image) {
      this.#image = current
      this.#topic = current.topicsByName.get(this.#name)
    }
    return this.#topic
  }

  async #create(): Promise<number> {
    const { internalTopics, logger } = this.#options
    this.#creation ??= internalTopics.ensureInternalTopic(this.#name)
    try {
      return await this.#creation
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      logger.warn({ err: error, topic: this.#name }, 'topic was not created')
      throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, error.message)
    } finally {
      this.#creation = undefined
    }
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof KafkaError)) throw error
}

import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../base/assert.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import type { ControllerRules } from '../../config/like/rules/controller.ts'
import { ownTopic, QUERY_STATE_PREFIX, SCHEMAS_LOST } from '../../config/own-topics.ts'
import { type Clock, type Logger, NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import type { OwnTopic } from '../coordinator/internal-topics.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import { decideAddReplicas, type WantedReplicas } from './add-replicas.ts'
import { caseClashWith, topicInAnyCase } from './case-clash.ts'
import type { ControllerOptions, RemoteController } from './controller-options.ts'
import { decideCreatePartitions, type MorePartitions } from './create-partitions.ts'
import {
  type CreatedTopic,
  type CreateTopicsOptions,
  decideCreateTopics,
  type TopicRules,
} from './create-topics.ts'
import type { ChargePartitions, Outcome } from './decision.ts'
import { type DeletedTopic, decideDeleteTopics, type TopicToDelete } from './delete-topics.ts'
import { FormerEpochs } from './former-epochs.ts'
import { configuredSize, internalTopic, type TopicSize } from './internal-topic-settings.ts'
import { logChanges, MAX_LINES } from './log-changes.ts'
import type { MetadataWriter } from './metadata-writer.ts'
import type { NewTopic } from './new-topic.ts'
import type { PartitionsReady } from './partitions-ready.ts'

export interface CreateOptions {
  readonly validateOnly: boolean
  /** How long to wait for the partitions to open on this broker, or undefined for no wait. */
  readonly timeoutMs: number | undefined
  readonly charge?: ChargePartitions | undefined
}

/** Returns false if the client's quota is exhausted, so that it has to retry. */
type MayCreate = (partitions: number) => boolean

interface OnDemandOptions {
  readonly mayCreate?: MayCreate | undefined
  /** The partition count and replication factor that the requesting broker has configured. */
  readonly size?: TopicSize | undefined
}

/** Maximum time to wait for the partitions of internal and automatically created topics. */
const OWN_TOPIC_TIMEOUT_MS = 30_000
const MAX_LOGGED_CLASHES = 1_000

/** The topics of the cluster: creates, extends and deletes them, on request and on demand. */
export class TopicRegistry {
  /** Names of deleted topics, which clients may still ask for. */
  readonly deletedNames = new DeletedNames()
  readonly rules: TopicRules
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #config: BrokerConfig
  readonly #store: MetadataStore
  readonly #writer: MetadataWriter
  readonly #partitions: PartitionsReady
  readonly #remote: RemoteController | undefined
  /** The running attempts to create topics on demand, by name. None rejects with `KafkaError`. */
  readonly #creatingOnDemand = new Map<string, Promise<void>>()
  /** The topics whose clash in case has been logged, so that a client's retries log nothing. */
  readonly #loggedClashes = new Set<string>()

  constructor(options: ControllerOptions, writer: MetadataWriter, rules: ControllerRules) {
    const { config, random, store, ignoresCase = false } = options
    this.#clock = options.clock
    this.#logger = options.logger
    this.#config = config
    this.#store = store
    this.#writer = writer
    this.#partitions = options.partitions
    this.#remote = options.remote
    this.rules = { config, random, ignoresCase, formerEpochs: new FormerEpochs(store), ...rules }
  }

  /**
   * Returns one outcome per distinct name. If the partitions of a new topic are not open on
   * this broker after `timeoutMs`, its outcome is REQUEST_TIMED_OUT, but the topic exists.
   */
  async createTopics(
    topics: readonly NewTopic[],
    { validateOnly, timeoutMs, charge }: CreateOptions,
  ): Promise<ReadonlyMap<string, Outcome<CreatedTopic>>> {
    const internal =
      this.#config.get('ottla.internal.topics.create.enable') ||
      this.rules.letsClientsCreateInternalTopics
    return this.#create(topics, { validateOnly, internal, charge }, timeoutMs)
  }

  async createPartitions(
    topics: readonly MorePartitions[],
    { validateOnly, timeoutMs, charge }: CreateOptions,
  ): Promise<ReadonlyMap<string, Outcome<string>>> {
    const { random } = this.rules
    const outcomes = await this.#writer.write((image) =>
      decideCreatePartitions(image, this.#config, topics, { random, validateOnly, charge }),
    )
    if (validateOnly) return outcomes
    const extended = topics.filter(({ name }) => outcomes.get(name)?.error === undefined)
    const changes = extended.map(({ name, partitionCount }) => ({ topic: name, partitionCount }))
    logChanges(this.#logger, 'partitions added', changes)
    return this.#whenOpen(outcomes, (topicId) => topicId, timeoutMs)
  }

  /** Starts to give these topics more replicas. Rejects if that is refused for a partition. */
  async addReplicas(topics: readonly WantedReplicas[]): Promise<void> {
    const outcomes = await this.#writer.write((image) =>
      decideAddReplicas(image, this.#config, topics),
    )
    for (const { error } of outcomes) if (error !== undefined) throw error
    if (outcomes.length === 0) return
    const changes = topics.map(({ name, replicationFactor }) => ({
      topic: name,
      replicationFactor,
    }))
    logChanges(this.#logger, 'an internal topic gets more replicas', changes)
  }

  async deleteTopics(
    topics: readonly TopicToDelete[],
    charge?: ChargePartitions,
  ): Promise<readonly DeletedTopic[]> {
    const deletionEnabled = this.#config.get('delete.topic.enable')
    const results = await this.#writer.write((image) =>
      decideDeleteTopics(image, topics, { deletionEnabled, charge }),
    )
    const deleted = results.filter(({ error }) => error === undefined)
    for (const { name } of deleted) {
      if (name === null) continue
      this.deletedNames.add(name)
      this.#warnOfLostState(name)
    }
    this.#log(
      'deleted',
      deleted.map(({ name, topicId }) => ({ topic: name, topicId })),
    )
    return results
  }

  #warnOfLostState(topic: string): void {
    const own = ownTopic(topic)
    if (topic === this.#config.get('ottla.schema.registry.topic')) {
      this.#logger.warn({ topic }, SCHEMAS_LOST)
    } else if (own !== undefined && !topic.startsWith(QUERY_STATE_PREFIX)) {
      // The topics of queries are exempt, because a query deletes its own topic when it is removed.
      this.#logger.warn(
        { topic, owner: own.owner },
        'a topic with the state of a service was deleted',
      )
    }
  }

  /** Creates an internal topic if needed. Resolves to its partition count once it is open. */
  async ensureInternalTopic(name: string): Promise<number> {
    assert(isInternalTopic(name), 'only topics of the broker itself are created as internal ones')
    await this.#createOnDemand([name])
    const topic = this.#store.current.topicsByName.get(name)
    if (topic === undefined) {
      throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, `${name} cannot be created now`)
    }
    await this.#partitions.whenReady(topic.topicId)
    return topic.partitions.length
  }

  /**
   * Creates topics that a client has requested but that do not exist, with default settings.
   * Resolves when all attempts have ended, successful or not; the image shows the result.
   * Concurrent requests for the same name share one attempt.
   */
  async createTopicsOnDemand(
    names: readonly string[],
    options: OnDemandOptions = {},
  ): Promise<void> {
    const attempts = names
      .filter(isInternalTopic)
      .map((name) => this.#createOnDemand([name], { size: options.size }))
    const others = names.filter((name) => !isInternalTopic(name))
    attempts.push(this.#createOnDemand(others, options))
    await Promise.all(attempts)
  }

  /**
   * Reports whether a missing topic cannot be created on demand, because its name differs only in
   * case from another. A Metadata response has no room for the cause, so that is logged.
   */
  clashesInCase(name: string): boolean {
    const other = this.rules.ignoresCase ? topicInAnyCase(this.#store.current, name) : undefined
    if (other === undefined || other === name) return false
    if (!this.#loggedClashes.has(other)) {
      keepNewest(this.#loggedClashes.add(other), MAX_LOGGED_CLASHES)
      const reason = caseClashWith(other).message
      this.#logger.warn({ topic: name, reason }, 'topic not created on demand')
    }
    return true
  }

  /** The active controller, if it is not on this node. */
  get #activeElsewhere(): RemoteController | undefined {
    return this.#writer.isActive ? undefined : this.#remote
  }

  /**
   * Creates missing topics, or joins running attempts. `names` are all internal topics, or none.
   */
  #createOnDemand(
    names: readonly string[],
    { mayCreate = () => true, size }: OnDemandOptions = {},
  ): Promise<unknown> {
    const missing = names.filter(
      (name) => !this.#store.current.topicsByName.has(name) && !this.#creatingOnDemand.has(name),
    )
    if (missing.length > 0 && mayCreate(missing.length * this.#config.get('num.partitions'))) {
      const attempt = this.createWithDefaults(missing, size).finally(() => {
        for (const name of missing) this.#creatingOnDemand.delete(name)
      })
      for (const name of missing) this.#creatingOnDemand.set(name, attempt)
    }
    return Promise.all(names.map((name) => this.#creatingOnDemand.get(name)))
  }

  /**
   * Makes one attempt to create topics, without joining a running one. `ControllerChannel` calls
   * this when the controller turns out to be this node, where `createTopicsOnDemand` would wait for
   * itself. `names` are all internal topics, or none.
   */
  async createWithDefaults(names: readonly string[], size?: TopicSize): Promise<void> {
    const remote = this.#activeElsewhere
    const [first] = names
    if (remote !== undefined && first !== undefined) {
      const ownSize = configuredSize(first, this.#config)
      await remote.createTopicsOnDemand(names, ownSize).catch((error: unknown) => {
        if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
        this.#logger.debug({ names, reason: error.message }, 'topics not created on demand')
      })
      return
    }
    const internal = names.some(isInternalTopic)
    const brokers = [...this.#writer.newest.brokers.values()]
    const holders = {
      brokerCount: brokers.filter(({ isCordoned }) => !isCordoned).length,
      isAlone: this.#remote === undefined,
    }
    const options = { validateOnly: false, internal }
    const failed = (topic: string, { message }: KafkaError) => {
      this.#logger.debug({ topic, reason: message }, 'topic not created on demand')
    }
    try {
      const topics = names.map((name) =>
        resized(
          internal ? internalTopic(name, this.#config, holders) : topicWithDefaults(name),
          size,
        ),
      )
      const outcomes = await this.#create(topics, options, OWN_TOPIC_TIMEOUT_MS)
      for (const [name, { error }] of outcomes) if (error !== undefined) failed(name, error)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      for (const name of names) failed(name, error)
    }
  }

  /**
   * Creates topics that a node needs, with their own partition counts and configs, wherever the
   * active controller is. Resolves to the reasons of failures, by topic name.
   */
  async createOwnTopics(topics: readonly OwnTopic[]): Promise<ReadonlyMap<string, string>> {
    const remote = this.#activeElsewhere
    if (remote !== undefined) return remote.createOwnTopics(topics)
    const wanted = topics.map((topic) => ({ ...topic, assignments: [] }))
    const options = { validateOnly: false, internal: false }
    const outcomes = await this.#create(wanted, options, OWN_TOPIC_TIMEOUT_MS)
    const failures = new Map<string, string>()
    for (const [name, { error }] of outcomes) {
      if (error === undefined || error.code === ErrorCode.TOPIC_ALREADY_EXISTS) continue
      this.#logger.warn(
        { topic: name, reason: error.message },
        'a topic that a node has asked for was not created',
      )
      failures.set(name, error.message)
    }
    return failures
  }

  async #create(
    topics: readonly NewTopic[],
    options: CreateTopicsOptions,
    timeoutMs: number | undefined,
  ): Promise<ReadonlyMap<string, Outcome<CreatedTopic>>> {
    const outcomes = await this.#writer.write((image) =>
      decideCreateTopics(image, this.rules, topics, options),
    )
    if (options.validateOnly) return outcomes
    const created = [...outcomes].flatMap(([topic, { value }]) =>
      value === undefined
        ? []
        : [{ topic, topicId: value.topicId, partitionCount: value.partitionCount }],
    )
    this.#log('created', created)
    return this.#whenOpen(outcomes, ({ topicId }) => topicId, timeoutMs)
  }

  #log(change: 'created' | 'deleted', topics: readonly { readonly topic: string | null }[]): void {
    if (topics.length > MAX_LINES) {
      this.#logger.info({ topics: topics.map(({ topic }) => topic) }, `topics ${change}`)
    } else {
      for (const fields of topics) this.#logger.info(fields, `topic ${change}`)
    }
  }

  /**
   * Waits for the partitions of the topics to open. Replaces the outcome of each topic that fails
   * or takes too long.
   */
  async #whenOpen<Value>(
    outcomes: ReadonlyMap<string, Outcome<Value>>,
    topicIdOf: (value: Value) => string,
    timeoutMs: number | undefined,
  ): Promise<ReadonlyMap<string, Outcome<Value>>> {
    if (timeoutMs === undefined) return outcomes
    const results = new Map(outcomes)
    const waiting = new Set<string>()
    const openings: Promise<unknown>[] = []
    for (const [name, outcome] of outcomes) {
      if (outcome.error !== undefined) continue
      waiting.add(name)
      const opening = this.#partitions
        .whenReady(topicIdOf(outcome.value))
        .catch((error: unknown) => {
          if (!(error instanceof KafkaError)) throw error
          results.set(name, { error })
        })
      openings.push(opening.then(() => waiting.delete(name)))
    }
    // All topics share one timer, since there may be thousands.
    await within(this.#clock, timeoutMs, Promise.all(openings), () => {
      for (const name of waiting) results.set(name, timedOut)
    })
    return results
  }
}

function topicWithDefaults(name: string): NewTopic {
  return { name, partitionCount: -1, replicationFactor: -1, assignments: [], configs: [] }
}

function resized(topic: NewTopic, size: TopicSize | undefined): NewTopic {
  return {
    ...topic,
    partitionCount: size?.partitionCount || topic.partitionCount,
    replicationFactor: size?.replicationFactor || topic.replicationFactor,
  }
}

const timedOut: Outcome<never> = {
  error: new KafkaError(
    ErrorCode.REQUEST_TIMED_OUT,
    'done, but the partitions were not available before the timeout of the request',
  ),
}

const MAX_NAMES = 1_000

/**
 * The names of topics that clients have deleted through this broker, and that nobody has requested
 * since. The first Metadata request for such a name does not create the topic, so that a client
 * that checks a deletion finds it gone, as in Kafka, which creates topics after it responds.
 */
class DeletedNames {
  readonly #names = new Set<string>()

  add(name: string): void {
    this.#names.add(name)
    keepNewest(this.#names, MAX_NAMES)
  }

  /** Forgets a name, and returns true if it was remembered as deleted. */
  take(name: string): boolean {
    return this.#names.delete(name)
  }

  clear(): void {
    this.#names.clear()
  }
}

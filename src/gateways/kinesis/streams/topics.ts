import { ErrorCode } from '#protocol'
import { hasCode, throwIfError } from '../../../client/broker-error.ts'
import { alterConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  createTopic,
  deleteTopicById,
  listTopics,
  type TopicListing,
} from '../../../client/topics.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { CLUSTER_METADATA_TOPIC, isInternalTopic } from '../../../config/internal-topics.ts'
import { HOUR_MS } from '../../../config/keys/row.ts'
import { ownTopic } from '../../../config/own-topics.ts'
import { streamNotFound } from '../api/errors.ts'

/** The metadata and configuration of a stream's topic. */
export interface Topic {
  readonly name: string
  readonly topicId: string
  /** The leader of each partition, or -1 if it has none. */
  readonly leaders: readonly number[]
  /** Infinity if records do not expire. */
  readonly retentionMs: number
  readonly maxRecordKiB: number
}

export const RETENTION_HOURS = { min: 24, max: 8_760 }
export const RECORD_KIB = { min: 1_024, max: 10_240 }
/** Room for the key, a header and the batch header. Being under a KiB, it is lost in rounding. */
const BATCH_OVERHEAD_BYTES = 1_000

/** Finds, creates, configures and deletes the topics behind streams. */
export class Topics {
  readonly #client: KafkaClient
  /** A separate client for requests that wait for the controller. */
  readonly #admin: KafkaClient
  readonly #registryTopic: string
  readonly #nodeId: number
  #isOnlyBroker: boolean | undefined

  constructor(client: KafkaClient, config: BrokerConfig) {
    // A slow fetch for one stream must not hold up all others.
    this.#client = client.fork()
    this.#admin = client.fork()
    this.#nodeId = config.get('node.id')
    this.#registryTopic = config.get('ottla.schema.registry.topic')
  }

  /** True if `find` has never seen another broker. A broker that has left may still be running. */
  get isOnlyBroker(): boolean {
    return this.#isOnlyBroker === true
  }

  /** Reports whether the topic is the cluster's own, and so not a stream. */
  isReserved(name: string): boolean {
    return (
      ownTopic(name, this.#registryTopic) !== undefined ||
      name === CLUSTER_METADATA_TOPIC ||
      isInternalTopic(name)
    )
  }

  /** Lists all topics in the order of their names, including the reserved ones. */
  list(): Promise<readonly TopicListing[]> {
    return listTopics(this.#client)
  }

  async find(name: string): Promise<Topic | undefined> {
    if (this.isReserved(name)) return undefined
    return this.#client.withRetries(async () => {
      const configurationKeys = ['retention.ms', 'cleanup.policy', 'max.message.bytes']
      const resource = { resourceType: ResourceType.topic, resourceName: name, configurationKeys }
      const [{ topics, brokers }, { results }] = await Promise.all([
        this.#client.metadata([name]),
        this.#client.send('DescribeConfigs', { resources: [resource], includeSynonyms: false }),
      ])
      this.#isOnlyBroker =
        this.#isOnlyBroker !== false && brokers.every(({ nodeId }) => nodeId === this.#nodeId)
      const [[found], [described]] = [topics, results]
      if (found === undefined || described === undefined) return undefined
      if (NO_TOPIC.has(found.errorCode) || NO_TOPIC.has(described.errorCode)) return undefined
      throwIfError(found)
      throwIfError(described)
      const leaders = found.partitions.map(() => -1)
      for (const { partitionIndex, leaderId } of found.partitions)
        leaders[partitionIndex] = leaderId
      const configs = new Map(described.configs.map(({ name, value }) => [name, value]))
      const retentionMs = Number(configs.get('retention.ms'))
      const expires = retentionMs >= 0 && configs.get('cleanup.policy')?.includes('delete')
      const batchKiB = Math.floor(Number(configs.get('max.message.bytes')) / 1_024)
      return {
        name,
        topicId: found.topicId,
        leaders,
        retentionMs: expires ? retentionMs : Infinity,
        maxRecordKiB: Math.max(RECORD_KIB.min, Math.min(RECORD_KIB.max, batchKiB)),
      }
    })
  }

  /** Creates a topic. Rejects with `BrokerError`, for example if the topic exists. */
  create(name: string, partitionCount: number, maxRecordKiB = RECORD_KIB.min): Promise<void> {
    const configs = new Map([
      ['cleanup.policy', 'delete'],
      retention(RETENTION_HOURS.min),
      recordSize(maxRecordKiB),
    ])
    return createTopic(this.#admin, { name, partitionCount, configs })
  }

  configure(name: string, [key, value]: Setting): Promise<void> {
    const resource = { type: ResourceType.topic, name }
    return alterConfigs(this.#admin, resource, [{ name: key, operation: 'set', value }])
  }

  async delete({ name, topicId }: Topic): Promise<void> {
    await deleteTopicById(this.#admin, topicId).catch((error: unknown) => {
      throw hasCode(error, ErrorCode.UNKNOWN_TOPIC_ID) ? streamNotFound(name) : error
    })
  }
}

const NO_TOPIC: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
])

export type Setting = readonly [key: string, value: string]

export function retention(hours: number): Setting {
  return ['retention.ms', String(hours * HOUR_MS)]
}

export function recordSize(kiB: number): Setting {
  return ['max.message.bytes', String(kiB * 1_024 + BATCH_OVERHEAD_BYTES)]
}

/** Returns the retention in hours, capped at the maximum of the Kinesis API. */
export function retentionHoursOf({ retentionMs }: Topic): number {
  return Math.min(RETENTION_HOURS.max, Math.ceil(retentionMs / HOUR_MS))
}

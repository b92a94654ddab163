import { BrokerError } from '../../../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../../../client/configs.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import { createAndAwait, topicExists } from '../../../../client/topic-existence.ts'
import type { TopicToCreate } from '../../../../client/topics.ts'
import { HEADER_BYTES } from '../../../../records/batch.ts'
import { buildBatch, recordBytes } from '../../../../records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../records/codecs/codec.ts'
import { codecByName } from '../../../../records/codecs/codecs.ts'
import { recompress } from '../../../../records/decompress.ts'
import { deny } from '../../../jobs/rights.ts'
import { cleanupIn } from '../../../tables/cleanup.ts'
import { ConnectError, DataError } from '../../errors.ts'
import { TOPIC_NAME } from '../../plugins/names.ts'
import { shortenText } from '../../plugins/values.ts'
import { COMPRESSION_KEY, REQUEST_SIZE_KEY } from '../../validation/client-overrides.ts'
import type { RunContext } from './run.ts'

/** Topics are limited because a transform may take their names from the data. */
const MAX_TOPICS = 10_000
const DEFAULT_LEVEL = -1

/** The topics that a connector writes to, which it may learn of only from its records. */
export class OutputTopics {
  readonly #run: RunContext
  readonly #shape: (topic: string) => Promise<Omit<TopicToCreate, 'name'>>
  readonly #maxRequestBytes: number
  /** The max.message.bytes of each topic that has been opened. */
  readonly #maxBytes = new Map<string, number>()
  readonly #compacted = new Set<string>()

  /** `shape` returns the partitions, replicas and configs for a topic that must be created. */
  constructor(run: RunContext, shape: (topic: string) => Promise<Omit<TopicToCreate, 'name'>>) {
    this.#run = run
    this.#shape = shape
    this.#maxRequestBytes = Number(run.context.config[REQUEST_SIZE_KEY] ?? Infinity)
  }

  /** True if the record's topic is open and the record fits, so that `admit` is not needed. */
  takes(record: RecordToSend): boolean {
    if (record.key === null && this.#compacted.has(record.topic)) return false
    return sizeOf(record) <= Math.min(this.#maxBytes.get(record.topic) ?? 0, this.#maxRequestBytes)
  }

  /** Creates the record's topic if needed. Rejects with `DataError` if the record cannot go in. */
  async admit(record: RecordToSend): Promise<void> {
    const { topic } = record
    if (!this.#maxBytes.has(topic)) await this.#open(topic, record.key !== null)
    if (record.key === null && this.#compacted.has(topic) && (await this.compacts(topic))) {
      throw new ConnectError(
        `The topic ${topic} is compacted, and takes no record without a key. Give its records a ` +
          'key, or let it keep all records with cleanup.policy=delete, retention.ms=-1 and retention.bytes=-1',
      )
    }
    if (this.takes(record)) return
    if (sizeOf(record) > this.#maxRequestBytes) {
      throw new DataError(`it has ${sizeOf(record)} bytes. Raise ${REQUEST_SIZE_KEY}`)
    }
    // The topic's limit is read again, because it may have been raised.
    const maxBytes = await this.#learnLimit(topic)
    const bytes = this.#storedBytes(record)
    if (bytes <= maxBytes) return
    throw new DataError(
      `it has ${bytes} bytes, and the topic ${topic} takes ${maxBytes}. Raise max.message.bytes of that topic`,
    )
  }

  /** Whether a topic is compacted at this moment. Creates it if needed. */
  async compacts(topic: string): Promise<boolean> {
    await (this.#maxBytes.has(topic) ? this.#learnLimit(topic) : this.#open(topic, true))
    return this.#compacted.has(topic)
  }

  async #open(topic: string, hasKeys: boolean): Promise<void> {
    await this.create(topic, hasKeys)
    await this.#learnLimit(topic)
  }

  /** Creates a topic unless it exists. Rejects if the connector may not write to it. */
  async create(topic: string, hasKeys: boolean): Promise<void> {
    const { client, refusal, context } = this.#run
    if (!TOPIC_NAME.pattern.test(topic)) {
      throw new DataError(
        `${JSON.stringify(shortenText(topic))} is not the name of a topic, which has ${TOPIC_NAME.rule}`,
      )
    }
    if (this.#maxBytes.size >= MAX_TOPICS) {
      throw new ConnectError(
        `A connector writes to at most ${MAX_TOPICS} topics, and ${topic} is one more`,
      )
    }
    deny(await refusal('write', topic))
    if (!(await topicExists(client, topic))) {
      deny(await refusal('create', topic))
      const shape = await this.#shape(topic)
      await createAndAwait(client, { name: topic, ...(hasKeys ? shape : withoutCompaction(shape)) })
      context.logger.info({ topic }, 'a connector has created a topic')
    }
  }

  /** Reads a topic's max.message.bytes and policy. If that is refused, only the broker checks. */
  async #learnLimit(topic: string): Promise<number> {
    const resource = { type: ResourceType.topic, name: topic }
    const [entries] = await describeConfigs(this.#run.client, [resource]).catch(
      (error: unknown) => {
        if (error instanceof BrokerError && !error.isRetriable) return []
        throw error
      },
    )
    const text = entries?.find(({ name }) => name === 'max.message.bytes')?.value
    const maxBytes = Number(text ?? Number.POSITIVE_INFINITY)
    this.#maxBytes.set(topic, maxBytes)
    if (cleanupIn(entries).isCompacted) this.#compacted.add(topic)
    else this.#compacted.delete(topic)
    return maxBytes
  }

  #storedBytes(record: RecordToSend): number {
    const codec = codecByName(this.#run.context.config[COMPRESSION_KEY] ?? 'none')
    if (codec === undefined) return sizeOf(record)
    const batch = buildBatch({ records: [record], timestampMs: record.timestampMs ?? 0 })
    return recompress(batch, codec.id, DEFAULT_LEVEL, DEFAULT_DECOMPRESSION_LIMITS).length
  }
}

/** Compaction needs keys. A topic without them keeps all that compaction might have kept. */
function withoutCompaction(shape: Omit<TopicToCreate, 'name'>): Omit<TopicToCreate, 'name'> {
  const configs = new Map(shape.configs)
  const policy = configs.get('cleanup.policy')
  if (!policy?.includes('compact')) return shape
  if (!policy.includes('delete')) configs.set('retention.ms', '-1').set('retention.bytes', '-1')
  return { ...shape, configs: configs.set('cleanup.policy', 'delete') }
}

/** Returns the size of an uncompressed batch that has only this record. */
function sizeOf(record: RecordToSend): number {
  return HEADER_BYTES + recordBytes(record, 0, 0)
}

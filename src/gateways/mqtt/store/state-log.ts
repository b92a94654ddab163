import { ErrorCode } from '#protocol'
import { errorText } from '../../../base/error-text.ts'
import { BrokerError, hasCode } from '../../../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { Publisher, type RecordToPublish, UnknownOutcome } from '../../../client/publisher.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { deleteTopicById } from '../../../client/topics.ts'
import type { Env } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { NO_RECORD } from '../../../records/expected-offset.ts'
import { IndexedTopic } from '../../../services/state/indexed-topic.ts'
import { ensureTopic, findTopic } from '../../../services/state/topics.ts'
import type { PartChange } from './session-parts.ts'
import { Kind, STATE_TOPIC } from './topic.ts'

const PAUSE_MS = 250
const REPLICAS_MS = 25

/** The last record of a key. */
export interface Stored {
  readonly offset: number
  readonly text: string | undefined
}

export const NOT_STORED: Stored = { offset: NO_RECORD, text: undefined }

/** Applies a record of the state topic. `name` is its key without the prefix for the kind. */
export type Apply = (name: string, record: ReceivedRecord) => void

export interface Replacement {
  readonly kind: Kind
  readonly name: string
  readonly expectedOffset: number
  /** The new value, or undefined to delete the key. */
  readonly text: string | undefined
  /** Records of `Kind.part`, which are stored atomically with this one. */
  readonly parts?: readonly PartChange[]
  /** Whether to try again after each failure, until it is known whether the record is stored. */
  readonly keepsTrying: boolean
}

/** Reads and writes the state topic, and passes each record to the handler of its kind of key. */
export class StateLog {
  /** Applies all records that were stored before the call. */
  readonly catchUp = (): Promise<void> => this.#topic.catchUp()
  readonly #client: KafkaClient
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #publisher: Publisher
  readonly #topic: IndexedTopic
  readonly #appliers = new Map<string, Apply>()
  #isOpen = false

  /** `onLoss` is called if the topic, or records of it, were deleted, or may have been. */
  constructor(client: KafkaClient, env: Pick<Env, 'clock' | 'logger'>, onLoss: () => void) {
    this.#client = client
    this.#env = env
    this.#publisher = new Publisher(client, undefined, { looksUpWhenIdle: false })
    this.#topic = new IndexedTopic({
      client,
      publisher: this.#publisher,
      clock: env.clock,
      logger: env.logger,
      topic: STATE_TOPIC,
      onLoss,
      apply: (records) => {
        for (const record of records) this.#apply(record)
      },
    })
  }

  on(kind: Kind, apply: Apply): void {
    this.#appliers.set(kind, apply)
  }

  /** Logs the failure of work that is repeated later, or that the gateway's closing has ended. */
  readonly logFailure = (error: unknown): undefined => {
    this.#env.logger.debug({ error: errorText(error) }, 'work on the state of MQTT has failed')
    return undefined
  }

  async exists(): Promise<boolean> {
    return (await findTopic(this.#client, STATE_TOPIC)) !== undefined
  }

  /** Creates the topic if need be, and follows it. */
  async open(): Promise<void> {
    if (this.#isOpen) return
    const { topicId, leaders } = await ensureTopic(this.#client, { name: STATE_TOPIC })
    if (leaders.length > 1) await this.#deleteIfEmpty(topicId, leaders.length)
    await this.#topic.open()
    this.#isOpen = true
  }

  /** Stores a record unconditionally. */
  async append(kind: Kind, name: string, record: Omit<RecordToPublish, 'key'>): Promise<void> {
    await this.#topic.append({ key: keyOf(kind, name), ...record })
  }

  /**
   * Stores a record if its key is at `expectedOffset`. Resolves to the key's new offset, or to
   * undefined if another node was faster. Either way this node has applied the result.
   */
  async replace(change: Replacement): Promise<number | undefined> {
    const { kind, name, expectedOffset, text, parts, keepsTrying } = change
    const companions = parts?.map((part) => recordOf(Kind.part, ...part))
    const offset = await this.#topic.replace(
      { expectedOffset, companions, ...recordOf(kind, name, text) },
      (error) => {
        // A session that is too large stays so, and its client would wait for ever.
        const givesUp = !keepsTrying || (kind === Kind.session && isTooLarge(error))
        return givesUp ? Promise.reject(error) : this.#pauseAfter(error)
      },
    )
    if (offset === 'conflict') return undefined
    return text === undefined ? NO_RECORD : offset
  }

  /** Waits briefly after a conflict with a record that is not replicated yet, to avoid spinning. */
  pauseForReplicas(): Promise<void> {
    return pause(this.#client.world.clock, REPLICAS_MS)
  }

  close(): void {
    this.#topic.close()
    this.#publisher.close()
  }

  readonly #pauseAfter = (error: unknown): Promise<void> => {
    const isUsual =
      error instanceof UnknownOutcome || (error instanceof Error && isRetriable(error))
    const level = isUsual ? 'debug' : 'warn'
    this.#env.logger[level]({ error: errorText(error) }, 'the state of MQTT cannot be stored yet')
    return pause(this.#client.world.clock, isUsual ? PAUSE_MS : 20 * PAUSE_MS)
  }

  /** Deletes an empty state topic that a consumer has auto-created with several partitions. */
  async #deleteIfEmpty(topicId: string, length: number): Promise<void> {
    const [client, topic, time] = [this.#client, STATE_TOPIC, OffsetTime.latest]
    const questions = Array.from({ length }, (_, partition) => ({ topic, partition, time }))
    if ((await listOffsets(client, questions)).some(({ offset }) => offset !== 0)) {
      throw new Error(`${topic} must have one partition, and has records in more`)
    }
    // Another node may have deleted the topic, and stored sessions in a new one.
    await deleteTopicById(client, topicId).catch((error: unknown) => {
      if (!hasCode(error, ErrorCode.UNKNOWN_TOPIC_ID)) throw error
    })
    await client.withRetries(async () => {
      const isThere = (await findTopic(client, topic))?.topicId === topicId
      if (isThere) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
    })
  }

  #apply(record: ReceivedRecord): void {
    const key = record.key?.toString() ?? ''
    if (key[1] === '/') this.#appliers.get(key.charAt(0))?.(key.slice(2), record)
  }
}

export function isTooLarge(error: unknown): boolean {
  const code = error instanceof BrokerError ? error.code : undefined
  return code === ErrorCode.MESSAGE_TOO_LARGE || code === ErrorCode.RECORD_LIST_TOO_LARGE
}

function recordOf(kind: Kind, name: string, text: string | undefined) {
  return { key: keyOf(kind, name), value: text === undefined ? null : Buffer.from(text) }
}

function keyOf(kind: Kind, name: string): Buffer {
  return Buffer.from(`${kind}/${name}`)
}

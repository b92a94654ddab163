import type { KafkaClient } from '../../client/kafka-client.ts'
import { type KeyPage, KeyReader } from '../../client/keys.ts'
import { type Publisher, type RecordToPublish, UnknownOutcome } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { ConflictError } from '../../client/refused-records.ts'
import { type Clock, type Logger, NetworkError } from '../../env/env.ts'
import { expectedOffsetHeader, NO_RECORD } from '../../records/expected-offset.ts'
import { TopicCipher } from './encrypted-topics.ts'
import { type Followed, Follower } from './follower.ts'

export interface IndexedTopicOptions extends Pick<Followed, 'apply' | 'begin' | 'onLoss'> {
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly logger: Logger
  /** For the timestamps of records. */
  readonly clock: Clock
  readonly topic: string
}

export interface Replacement {
  readonly key: Buffer
  /** The offset that the key's last record must have, or `NO_RECORD` if there must be none. */
  readonly expectedOffset: number
  /** Null deletes the key. */
  readonly value: Buffer | null
  /** Records of other keys in the same partition, stored atomically just before this one. */
  readonly companions?: readonly RecordToPublish[] | undefined
}

type Place = Pick<ReceivedRecord, 'partition' | 'offset'>

/**
 * A state topic with the key index, which every node follows. Nodes need no transaction to agree on
 * a key: the broker stores a record only if the key's last one is that which the writer has seen.
 */
export class IndexedTopic {
  readonly #options: IndexedTopicOptions
  readonly #follower: Follower
  readonly #keys: KeyReader
  readonly #cipher: TopicCipher
  #isClosed = false

  constructor(options: IndexedTopicOptions) {
    const { client, logger, topic } = options
    this.#options = options
    const cipher = new TopicCipher(client, topic)
    this.#cipher = cipher
    this.#follower = new Follower(client, logger, {
      ...options,
      topic: { name: topic },
      isState: true,
      begin: () => {
        cipher.clear()
        return options.begin?.()
      },
      apply: (records) => options.apply(records.flatMap((record) => cipher.next(record) ?? [])),
    })
    this.#keys = new KeyReader(client)
  }

  /** Creates the topic if need be, and begins to follow it. */
  async open(): Promise<void> {
    await this.#follower.end()
  }

  /** Opens the topic, and applies all that was stored before the call. */
  async catchUp(): Promise<void> {
    await this.#follower.catchUp()
    this.#refuseIfClosed()
    this.#cipher.requireReadable()
  }

  /** Asks the leader for the last record of a key. */
  async latest(key: Buffer): Promise<KeyPage> {
    const page = await this.#keys.read(this.#options.topic, key, { maxRecords: 1 })
    return { ...page, records: page.records.map((record) => this.#cipher.decrypt(record)) }
  }

  /** Stores a record unconditionally. */
  append(record: RecordToPublish): Promise<Place> {
    return this.#store(this.#cipher.encrypt(record))
  }

  async #store(
    record: RecordToPublish,
    companions: readonly RecordToPublish[] = [],
  ): Promise<Place> {
    const { publisher, topic, clock } = this.#options
    const options = { mayCreate: () => false, timestampMs: clock.now(), asBatch: {} }
    const records = [...companions.map((each) => this.#cipher.encrypt(each)), record]
    const outcome = (await publisher.publish(topic, records, options)).at(-1)
    if (outcome === undefined || outcome instanceof Error) throw outcome
    return outcome
  }

  /**
   * Resolves to the offset of the record, or to `conflict` if another has written the key first.
   * Either way this node has applied the result. After a failure it tries again, unless `onFailure`
   * rejects, as it does by default.
   */
  async replace(
    change: Replacement,
    onFailure = (error: unknown): Promise<void> => Promise.reject(error),
  ): Promise<number | 'conflict'> {
    const doubt = { mayBeStored: false }
    // The value is encrypted only once, so that `#find` can recognize any attempt by its bytes.
    const encrypted = this.#cipher.encrypt(change)
    for (let result: Place | 'conflict' | undefined; ;) {
      try {
        result ??= await this.#tryToReplace(encrypted, doubt)
        if (result === 'conflict') {
          await this.catchUp()
          return result
        }
        const offsets = { [result.partition]: result.offset + 1 }
        await this.#follower.reach({ topicId: this.#follower.topicId, offsets })
        this.#refuseIfClosed()
        return result.offset
      } catch (error) {
        if (this.#isClosed) throw error
        await onFailure(error)
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#follower.close()
  }

  async #tryToReplace(
    change: Replacement,
    doubt: { mayBeStored: boolean },
  ): Promise<Place | 'conflict'> {
    const { key, value, expectedOffset, companions } = change
    try {
      const headers = [expectedOffsetHeader(expectedOffset)]
      const place = await this.#store({ key, value, headers }, companions)
      // The answer to a retry may lack the offset.
      if (place.offset < 0) throw new UnknownOutcome(new Error('its offset is not known'))
      return place
    } catch (error) {
      const isConflict = error instanceof ConflictError
      if (error instanceof UnknownOutcome) doubt.mayBeStored = true
      else if (!isConflict) throw error
      // A conflict may be with an attempt whose answer was lost.
      const stored = doubt.mayBeStored ? await this.#find(change) : undefined
      if (stored === undefined && !isConflict) throw error
      return stored ?? 'conflict'
    }
  }

  /** Looks for the record of an attempt whose response was lost, by comparing values. */
  async #find({ key, value, expectedOffset }: Replacement): Promise<Place | undefined> {
    const next = { fromOffset: expectedOffset + 1, oldestFirst: expectedOffset !== NO_RECORD }
    const { records } = await this.#keys.read(this.#options.topic, key, { maxRecords: 1, ...next })
    return records.find((found) =>
      value === null ? found.value === null : found.value?.equals(value),
    )
  }

  #refuseIfClosed(): void {
    if (this.#isClosed) throw new NetworkError('ECANCELED', 'the service is closed')
  }
}

import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import {
  type Keyring,
  keyringOf,
  type StorageLocation,
  Undecryptable,
} from '../../security/keyring.ts'

export interface EncryptedTopic {
  readonly topic: string
  /** The transactional id of the topic's `StateTopic`, or null if it is an `IndexedTopic`. */
  readonly transactionalId: string | null
}

/**
 * Says of each topic whether its values are encrypted. Whole values are encrypted, since a secret
 * may be anywhere: in a URL, a statement, or the message of an error.
 */
const ROWS: Record<keyof typeof OWN_TOPICS, Omit<EncryptedTopic, 'topic'> | 'has no secrets'> = {
  webhooks: { transactionalId: 'ottla-webhooks' },
  queries: { transactionalId: 'ottla-queries' },
  connectors: { transactionalId: 'ottla-connectors' },
  pubsub: { transactionalId: 'ottla-pubsub' },
  devices: { transactionalId: null },
  connectOffsets: 'has no secrets',
  eventHubs: 'has no secrets',
  kinesis: 'has no secrets',
  kinesisClaims: 'has no secrets',
  // The messages in these two are data, like the records of any topic.
  mqtt: 'has no secrets',
  deviceCalls: 'has no secrets',
  init: 'has no secrets',
  redrives: 'has no secrets',
}

export const ENCRYPTED_TOPICS: readonly EncryptedTopic[] = Object.entries(ROWS).flatMap(
  ([name, row]) =>
    typeof row === 'string' ? [] : { topic: Reflect.get(OWN_TOPICS, name).name, ...row },
)

/** The header of a record that stores the value of its key again, with another encryption. */
export const REWRITTEN = 'ottla-rewritten'

/** The last record of a key cannot be decrypted. Trying again does not help. */
export class SecretsUnreadable extends BrokerError {
  override readonly name = 'SecretsUnreadable'
}

/** Encrypts and decrypts a topic's values if it has secrets, and tracks the keys that fail. */
export class TopicCipher {
  readonly #topic: string
  readonly #keyring: Keyring | undefined
  /** The error for each record key whose last record cannot be decrypted. */
  readonly #failures = new Map<string, Undecryptable>()

  constructor(client: KafkaClient, topic: string) {
    this.#topic = topic
    const hasSecrets = ENCRYPTED_TOPICS.some((each) => each.topic === topic)
    this.#keyring = hasSecrets ? keyringOf(client.world) : undefined
  }

  get isReadable(): boolean {
    return this.#failures.size === 0
  }

  encrypt<Stored extends Pick<ReceivedRecord, 'key' | 'value'>>(record: Stored): Stored {
    const keyring = this.#keyring
    if (keyring === undefined || record.value === null) return record
    keyring.warnIfPlain('services')
    return { ...record, value: keyring.encrypt(record.value, this.#placeOf(record)) }
  }

  /** Decrypts the latest record of a key. Throws `SecretsUnreadable`. */
  decrypt(record: ReceivedRecord): ReceivedRecord {
    const result = this.#decrypted(record)
    if (result instanceof Undecryptable) throw this.#refusal(this.#placeOf(record), result)
    return result
  }

  /**
   * Decrypts the next record of the log, or returns undefined if it cannot. That is harmless if a
   * later record replaces it, so records that await compaction do not need old encryption keys.
   */
  next(record: ReceivedRecord): ReceivedRecord | undefined {
    const result = this.#decrypted(record)
    if (result instanceof Undecryptable) {
      this.#failures.set(`${record.key}`, result)
      return undefined
    }
    if (!this.isReadable) this.#failures.delete(`${record.key}`)
    return result
  }

  /** Throws `SecretsUnreadable` unless the last record of each key could be decrypted. */
  requireReadable(): void {
    for (const [key, failure] of this.#failures) {
      throw this.#refusal([this.#topic, Buffer.from(key)], failure)
    }
  }

  /** Called when the log is read from its start again. */
  clear(): void {
    this.#failures.clear()
  }

  #decrypted(record: ReceivedRecord): ReceivedRecord | Undecryptable {
    const keyring = this.#keyring
    if (keyring === undefined || record.value === null) return record
    const value = keyring.decrypt(record.value, this.#placeOf(record))
    if (value instanceof Undecryptable) return value
    if (value !== record.value) return { ...record, value }
    keyring.warnIfPlain('services')
    return record
  }

  #placeOf({ key }: Pick<ReceivedRecord, 'key'>): StorageLocation {
    return [this.#topic, key ?? Buffer.alloc(0)]
  }

  #refusal(place: StorageLocation, failure: Undecryptable): SecretsUnreadable {
    this.#keyring?.complain(place, failure)
    const reason = `an encrypted value in ${this.#topic} ${failure.message}`
    return new SecretsUnreadable(ErrorCode.UNKNOWN_SERVER_ERROR, reason)
  }
}

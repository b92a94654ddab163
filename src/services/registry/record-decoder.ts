import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { type Clock, NetworkError } from '../../env/env.ts'
import type { ParsedSchema } from './formats/format.ts'
import { parseSchema } from './parse-schema.ts'
import { SchemaLog } from './schema-log.ts'
import { SCHEMAS_TOPIC } from './schemas-topic.ts'
import { type StoredSchema, StoredSchemas } from './stored-schemas.ts'

/** Confluent's wire format: a zero byte, the id of the schema, the data. */
const MAGIC = 0
const DATA_START = 5
/**
 * After this time, an id may stand for another schema: a cluster in memory begins again with the
 * first one.
 */
const STALE_MS = 1_000
/** How long records stay undecoded after the schemas could not be read. */
const RETRY_MS = 10_000

/**
 * Converts keys and values in Confluent's wire format to JSON. Reads the schemas from the topic in
 * which a registry keeps them, so that nobody has to name the registry.
 */
export class RecordDecoder {
  readonly #clock: Clock
  readonly #stored = new StoredSchemas()
  readonly #log: SchemaLog
  readonly #parsed = new WeakMap<StoredSchema, ParsedSchema>()
  /** When to read the schemas again for an id that is known, and for one that is not. */
  #staleAtMs = 0
  #retryAtMs = 0

  constructor(cluster: KafkaClient, topic = SCHEMAS_TOPIC) {
    this.#clock = cluster.world.clock
    this.#log = new SchemaLog({ cluster, topic, state: this.#stored })
  }

  /**
   * Resolves to undefined for bytes in another format, without a known schema, or not fitting it.
   */
  async toJson(bytes: Buffer): Promise<string | undefined> {
    if (bytes.length < DATA_START || bytes[0] !== MAGIC) return undefined
    const stored = await this.#schemaOf(bytes.readUInt32BE(1))
    if (stored === undefined) return undefined
    try {
      const schema = this.#parsed.get(stored) ?? parseSchema(this.#stored, stored)
      this.#parsed.set(stored, schema)
      return schema.toJson(bytes.subarray(DATA_START))
    } catch {
      // Any bytes may begin like this format.
      return undefined
    }
  }

  async #schemaOf(id: number): Promise<StoredSchema | undefined> {
    const isKnown = this.#stored.withId(id).length > 0
    if (this.#clock.monotonicMs() >= (isKnown ? this.#staleAtMs : this.#retryAtMs)) {
      await this.#readSchemas()
    }
    return this.#stored.withId(id)[0]
  }

  /**
   * Records are shown without a schema if the cluster does not allow to read it, or does not
   * answer.
   */
  async #readSchemas(): Promise<void> {
    try {
      await this.#log.catchUp()
      this.#staleAtMs = this.#clock.monotonicMs() + STALE_MS
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof BrokerError)) throw error
      this.#retryAtMs = this.#clock.monotonicMs() + RETRY_MS
      this.#staleAtMs = this.#retryAtMs
    }
  }
}

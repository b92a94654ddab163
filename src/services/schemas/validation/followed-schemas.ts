import { ErrorCode } from '#protocol'
import { errorText } from '../../../base/error-text.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { within } from '../../../env/pause.ts'
import type { StateTopic } from '../../state/state-topic.ts'
import { SchemaCache, STALE_MS } from '../schema-cache.ts'
import type { StoredSchemas } from '../stored-schemas.ts'

/** How long a batch, and so its connection, waits for the topic to be read. */
const READ_WAIT_MS = 2_000
/** How long each broker has to say whether the topic exists. One that hangs is ignored. */
const ASK_WAIT_MS = 500

/** The schemas in the topic of a registry, read again when they are used and may have changed. */
export class FollowedSchemas {
  readonly topic: string
  readonly stored: StoredSchemas
  /** Why the last read of the topic failed, if it did. Batches then do not wait for reads. */
  failure: string | undefined
  readonly #client: KafkaClient
  readonly #log: StateTopic
  #freshUntilMs = 0
  #invalidations = 0
  #reads = 0

  constructor(client: KafkaClient, topic: string) {
    this.topic = topic
    this.#client = client
    const { log, stored } = new SchemaCache(client, topic)
    this.#log = log
    this.stored = stored
  }

  /** Called when the topic is known to have changed, so that it is read again. */
  outdate(): void {
    this.#invalidations++
    this.#freshUntilMs = 0
  }

  /** Returns false if `refresh` must come first. While reads fail, known schemas stay in force. */
  isUsable(): boolean {
    if (this.failure === undefined)
      return this.#client.world.clock.monotonicMs() < this.#freshUntilMs
    if (this.#reads === 0) void this.#read(false)
    return true
  }

  async refresh(): Promise<void> {
    if (!this.isUsable()) await this.#waitFor(this.#read(false))
  }

  /** Reads the topic. Afterwards `failure` is set, or `stored` has all earlier registrations. */
  async catchUp(): Promise<void> {
    if (this.failure === undefined) await this.#waitFor(this.#read(true))
  }

  #waitFor(reading: Promise<void>): Promise<void> {
    return within(this.#client.world.clock, READ_WAIT_MS, reading, () => {
      this.failure = `it takes more than ${READ_WAIT_MS} ms`
    })
  }

  async #read(isStrict: boolean): Promise<void> {
    const [startMs, invalidations] = [this.#client.world.clock.monotonicMs(), this.#invalidations]
    this.#reads++
    try {
      if (isStrict) await this.#client.withRetries(() => this.#requireSettled())
      await this.#log.catchUp()
      this.failure = undefined
      if (invalidations === this.#invalidations) this.#freshUntilMs = startMs + STALE_MS
    } catch (error) {
      this.failure = errorText(error)
    } finally {
      this.#reads--
    }
  }

  /** Rejects if another broker knows the topic, and this node has not yet heard of it. */
  async #requireSettled(): Promise<void> {
    const { topic } = this
    const client = this.#client
    const isThere = ({ errorCode }: { errorCode: number }) =>
      errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const { topics, brokers } = await client.metadata([topic])
    if (topics.some(isThere)) return
    const request = { topics: [{ name: topic }], allowAutoTopicCreation: false }
    const answers = await Promise.allSettled(
      brokers.map(({ nodeId }) => {
        const asking = client.sendToBroker(nodeId, 'Metadata', request)
        return within(client.world.clock, ASK_WAIT_MS, asking, () => undefined)
      }),
    )
    if (answers.some((each) => each.status === 'fulfilled' && each.value?.topics.some(isThere))) {
      throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, `${topic} is being created`)
    }
  }
}

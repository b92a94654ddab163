import { ErrorCode } from '#protocol'
import { errorText } from '../../../base/error-text.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { pause, within } from '../../../env/pause.ts'
import type { ServiceContext } from '../../../services/service.ts'
import { MAX_OPEN_SHARDS } from './stream.ts'
import type { Topics } from './topics.ts'

const KEY = 'ottla.kinesis.streams'
const RETRY_PAUSE_MS = 500

/** Creates the streams in the configuration, unless their topics exist. */
export class DeclaredStreams {
  /** Resolves when each stream exists or was refused, and is undefined from then on. */
  creating: Promise<void> | undefined
  readonly #context: ServiceContext
  readonly #client: KafkaClient
  readonly #topics: Topics
  /** Maps the name of each declared stream to its number of shards. */
  readonly #streams = new Map<string, number>()
  #round = 0

  /** Throws `ConfigError`. */
  constructor(context: ServiceContext, client: KafkaClient, topics: Topics) {
    this.#context = context
    this.#client = client
    this.#topics = topics
    const { config } = context
    for (const entry of config.get(KEY)) {
      const refuse = (reason: string) => new ConfigError(KEY, entry, reason, config.sourceOf(KEY))
      const [, name, count = '1'] = /^(?!\.\.?(?::|$))([\w.-]{1,128})(?::(\d+))?$/.exec(entry) ?? []
      if (name === undefined) {
        throw refuse('is not NAME or NAME:SHARDS; a name has 1 to 128 of a-z A-Z 0-9 . _ -')
      }
      const shards = Number(count)
      if (shards < 1 || shards > MAX_OPEN_SHARDS)
        throw refuse(`needs 1 to ${MAX_OPEN_SHARDS} shards`)
      if (topics.isReserved(name)) throw refuse('names a topic of the cluster itself')
      if (this.#streams.has(name)) throw refuse(`names ${name} a second time`)
      this.#streams.set(name, shards)
    }
  }

  /** Begins to create the streams, and retries until the cluster is able to. */
  create(): void {
    const round = ++this.#round
    if (this.#streams.size === 0) return
    this.creating = this.#createAll(() => round === this.#round).then(() => {
      if (round === this.#round) this.creating = undefined
    })
  }

  /** Waits up to `limitMs` for the streams, and resolves to false if that is not enough. */
  created(limitMs: number): Promise<boolean> | undefined {
    const created = this.creating?.then(() => true)
    return created && within(this.#client.world.clock, limitMs, created, () => false)
  }

  close(): void {
    this.#round++
  }

  async #createAll(isWanted: () => boolean): Promise<void> {
    for (const [name, shards] of this.#streams) {
      for (let attempt = 0; isWanted() && !(await this.#create(name, shards, attempt)); attempt++) {
        await pause(this.#client.world.clock, RETRY_PAUSE_MS)
      }
    }
  }

  /** Creates one stream. Resolves to false if that has failed and should be tried again. */
  async #create(name: string, shards: number, attempt: number): Promise<boolean> {
    const round = this.#round
    const { logger } = this.#context.env
    try {
      const partitions = (await this.#topics.find(name))?.leaders.length
      if (partitions === undefined) await this.#topics.create(name, shards)
      else if (partitions < shards) {
        const fields = { stream: name, shards, partitions }
        logger.warn(
          fields,
          'a stream in the configuration exists with fewer partitions, and stays so',
        )
      }
      return true
    } catch (error) {
      const code = error instanceof BrokerError ? error.code : undefined
      if (round !== this.#round) return false
      // Another node with the same configuration may have created the stream.
      if (code === ErrorCode.TOPIC_ALREADY_EXISTS) return true
      const fields = { stream: name, reason: errorText(error) }
      const lacksBrokers = code === ErrorCode.INVALID_REPLICATION_FACTOR
      if (lacksBrokers || (error instanceof Error && isRetriable(error))) {
        if (attempt === 0)
          logger.warn(fields, 'a stream in the configuration waits for the cluster')
        return false
      }
      logger.error(fields, 'a stream in the configuration is refused')
      return true
    }
  }
}

import { Backoff } from '../../base/backoff.ts'
import { errorText } from '../../base/error-text.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { hasStateConfigs, stateConfigs } from '../../config/own-topics.ts'
import type { Logger, Timer } from '../../env/env.ts'
import { partitionRange } from './read-state.ts'
import { SecretReview } from './secret-review.ts'
import { correctSettings } from './topics.ts'

/**
 * After the start of a node, gives the topics of services their settings, and warns of those that
 * have lost records. It tries until that is done, since brokers may be away. It also starts the
 * review of their secrets.
 */
export class StateReview {
  readonly #client: KafkaClient
  readonly #config: BrokerConfig
  readonly #logger: Logger
  readonly #told = new Set<string>()
  readonly #secrets: SecretReview
  readonly #backoff = new Backoff({ firstMs: 500, longestMs: 30_000 })
  #timer: Timer | undefined
  #isClosed = false

  constructor(client: KafkaClient, config: BrokerConfig, logger: Logger) {
    // Each review closes its own client when it is done.
    this.#client = client.fork()
    this.#config = config
    this.#logger = logger
    this.#secrets = new SecretReview(client.fork(), logger)
  }

  start(): void {
    void this.#run()
    this.#secrets.start()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#secrets.close()
    this.#client.close()
  }

  async #run(): Promise<void> {
    try {
      await this.#review()
      this.#client.close()
    } catch (error) {
      if (this.#isClosed) return
      const level = this.#backoff.isLongest ? 'warn' : 'debug'
      this.#logger[level]({ reason: errorText(error) }, 'the topics of services cannot be checked')
      this.#timer = this.#client.world.clock.after(this.#backoff.next(), () => void this.#run())
    }
  }

  async #review(): Promise<void> {
    const client = this.#client
    const schemasTopic = this.#config.get('ottla.schema.registry.topic')
    const { topics } = await client.metadata(undefined)
    for (const { name: topic } of topics) {
      if (topic === null || (topic !== schemasTopic && !hasStateConfigs(topic))) continue
      await correctAndTell(client, topic, this.#logger)
      await this.#tellOfLoss(topic)
    }
  }

  async #tellOfLoss(topic: string): Promise<void> {
    if (stateConfigs(topic).get('cleanup.policy') !== 'compact' || this.#told.has(topic)) return
    const { start } = await partitionRange(this.#client, { topic, partition: 0 })
    if (start === 0) return
    this.#told.add(topic)
    const message = 'records of the topic of a service were deleted, and the state in them is lost'
    this.#logger.warn({ topic, logStartOffset: start }, message)
  }
}

/** Like `correctSettings`, and logs what it has changed. */
export async function correctAndTell(
  client: KafkaClient,
  topic: string,
  logger: Pick<Logger, 'warn'>,
): Promise<void> {
  const settings = await correctSettings(client, topic)
  if (settings.length === 0) return
  logger.warn({ topic, settings }, 'the topic of a service had other settings, and is corrected')
}

import { errorText } from '../../base/error-text.ts'
import { alterConfigs, ConfigSource, describeConfigs, ResourceType } from '../../client/configs.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { TransactionalProducer } from '../../client/transactional-producer.ts'
import type { Logger, Timer } from '../../env/env.ts'
import { keyringOf } from '../../security/keyring.ts'
import { ENCRYPTED_TOPICS, type EncryptedTopic, SecretsUnreadable } from './encrypted-topics.ts'
import { findOutdated, type Outdated, reencrypt } from './reencrypt.ts'
import { findTopic } from './topics.ts'

const FIRST_PAUSE_MS = 500
const MAX_PAUSE_MS = 30_000
/** This many checks for compaction take about ten minutes, with the pauses between them. */
const MAX_COMPACTION_LOOKS = 25
const LAG = 'max.compaction.lag.ms'
/** An unusual value, so that the next start can tell it from one that an operator has set. */
const SHORT_LAG = '499'

type Findings = readonly (readonly [EncryptedTopic, Outdated])[]

/**
 * After a start with encryption keys, rewrites all secrets that do not use the first key, and has
 * the old records compacted away. It runs once, or nodes with different first keys would never end.
 */
export class SecretReview {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #topics: readonly EncryptedTopic[]
  #timer: Timer | undefined
  #isClosed = false

  /** Covers the topic `only`, or else those of all services, even ones that do not run here. */
  constructor(client: KafkaClient, logger: Logger, only?: string) {
    this.#client = client
    this.#logger = logger
    this.#topics = ENCRYPTED_TOPICS.filter(({ topic }) => topic === (only ?? topic))
  }

  /** Starts the review if encryption keys are configured. The client is closed when it ends. */
  start(): void {
    if (keyringOf(this.#client.world).isConfigured) void this.#run().finally(() => this.close())
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#client.close()
  }

  async #run(): Promise<void> {
    for (let attempt = 0; !this.#isClosed; attempt++) {
      try {
        return await this.#review()
      } catch (error) {
        // A retry cannot help, and the keyring has already logged the reason.
        if (error instanceof SecretsUnreadable) return
        const level = attempt >= 3 && !this.#isClosed ? 'warn' : 'debug'
        this.#logger[level]({ reason: errorText(error) }, 'stored secrets cannot be rewritten yet')
      }
      await this.#pause(attempt)
    }
  }

  async #review(): Promise<void> {
    const [client, logger] = [this.#client, this.#logger]
    const { keyId } = keyringOf(client.world)
    // All are read before any is written: if a key is missing, the first may be a wrong one.
    let findings = await this.#find()
    const rewritten = countOf(findings)
    for (const [topic, outdated] of findings) {
      if (outdated.current.size > 0) await reencrypt(client, topic, outdated)
    }
    if (rewritten > 0) findings = await this.#find()
    const left = countOf(findings)
    if (left > 0) {
      const message = 'another node still stores secrets with another first key: restart it too'
      return logger.warn({ keyId, left }, message)
    }
    const topics = findings.map(([{ topic }]) => topic)
    logger.info({ keyId, rewritten, topics }, 'the secrets of services need no key but the first')
    await this.#compact(findings).catch((error: unknown) => {
      const message = 'replaced secrets stay in the logs until those are compacted'
      if (!this.#isClosed) logger.warn({ reason: errorText(error) }, message)
    })
  }

  async #find(): Promise<Findings> {
    const findings: [EncryptedTopic, Outdated][] = []
    for (const row of this.#topics) {
      if ((await findTopic(this.#client, row.topic)) === undefined) continue
      findings.push([row, await findOutdated(this.#client, row.topic)])
    }
    return findings
  }

  /** Forces compaction of the replaced secrets. A segment of these topics would stay for a week. */
  async #compact(all: Findings): Promise<void> {
    let waiting = withReplaced(all)
    const hasWork = waiting.length > 0
    for (let look = 0; waiting.length > 0 && look < MAX_COMPACTION_LOOKS; look++) {
      for (const [{ topic }] of waiting) await this.#setShortLag(topic, true)
      await this.#pause(0)
      for (const [topic, { partitions }] of waiting) await this.#roll(topic, partitions)
      await this.#pause(look)
      waiting = withReplaced(await this.#find())
    }
    if (hasWork && waiting.length === 0) {
      this.#logger.info({}, 'compaction has removed the replaced secrets of services')
      // This pause gives the log cleaners of the followers time to compact too.
      await this.#pause(MAX_COMPACTION_LOOKS)
    }
    for (const [{ topic }] of all) await this.#setShortLag(topic, false)
    if (waiting.length > 0) throw new Error('the log cleaner has not removed them in ten minutes')
  }

  async #setShortLag(name: string, isWanted: boolean): Promise<void> {
    const resource = { type: ResourceType.topic, name }
    const [entries = []] = await describeConfigs(this.#client, [resource])
    const lag = entries.find((entry) => entry.name === LAG)
    if (isWanted && lag?.configSource !== ConfigSource.dynamicTopic) {
      await alterConfigs(this.#client, resource, [
        { name: LAG, operation: 'set', value: SHORT_LAG },
      ])
    } else if (!isWanted && lag?.value === SHORT_LAG) {
      await alterConfigs(this.#client, resource, [{ name: LAG, operation: 'delete' }])
    }
  }

  /** Rolls the active segments by appending an aborted transaction, which changes no state. */
  #roll({ topic, transactionalId }: EncryptedTopic, partitions: Iterable<number>): Promise<void> {
    return this.#client.withRetries(async () => {
      const writer = new TransactionalProducer(this.#client, {
        transactionalId: transactionalId ?? 'ottla-secrets',
        transactionTimeoutMs: 5_000,
        createsTopics: false,
      })
      await writer.init()
      await writer.begin()
      for (const partition of partitions) {
        const record = { topic, partition, key: Buffer.from('roll'), value: null }
        await (await writer.send(record)).delivery
      }
      await writer.abort()
    })
  }

  /** Waits with exponential backoff. It never resolves once the review is closed. */
  #pause(attempt: number): Promise<void> {
    const delayMs = Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** attempt)
    return new Promise((resolve) => {
      if (!this.#isClosed) this.#timer = this.#client.world.clock.after(delayMs, resolve)
    })
  }
}

function countOf(findings: Findings): number {
  return findings.reduce((sum, [, { current }]) => sum + current.size, 0)
}

function withReplaced(findings: Findings): Findings {
  return findings.filter(([, { partitions }]) => partitions.size > 0)
}

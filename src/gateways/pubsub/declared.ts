import { ErrorCode } from '#protocol'
import { errorText } from '../../base/error-text.ts'
import { inChunks } from '../../base/in-chunks.ts'
import { isObject } from '../../base/json/json.ts'
import { hasCode } from '../../client/broker-error.ts'
import { ConfigError } from '../../config/config-error.ts'
import { subscriptionPairs } from '../../config/value-forms.ts'
import { pause } from '../../env/pause.ts'
import { ANYBODY } from '../../http/listener-security.ts'
import { declaredSubscriptions } from '../../services/webhooks/declared-subscriptions.ts'
import type { Gateway } from './gateway.ts'
import { type Message, messageOf, typeOf } from './messages/types.ts'
import { type Collection, nameOf, parseName } from './names.ts'
import { readMessage } from './rest/read-message.ts'
import { invalid, statusOf } from './status.ts'
import { MUTABLE_FIELDS } from './subscriptions/settings.ts'
import type { Subscriptions } from './subscriptions/subscriptions.ts'
import type { Topics } from './topics/topics.ts'

const TOPICS_KEY = 'ottla.pubsub.topics'
const RETRY_PAUSE_MS = 250
const AT_ONCE = 16
const NODE = { user: ANYBODY }

/** Creates the topics and subscriptions that the configuration declares. */
export class Declared {
  /** Resolves when each resource exists or was refused, and is undefined from then on. */
  pending: Promise<void> | undefined
  readonly #gateway: Gateway
  readonly #topics: Topics
  readonly #subscriptions: Subscriptions
  readonly #wantedTopics: readonly string[]
  readonly #wanted: readonly Message<'Subscription'>[]
  /** True for the form NAME:TOPIC, which leaves the settings of an existing subscription alone. */
  #arePairs = false
  #round = 0

  /** Throws `ConfigError`. */
  constructor(gateway: Gateway, topics: Topics, subscriptions: Subscriptions) {
    this.#gateway = gateway
    this.#topics = topics
    this.#subscriptions = subscriptions
    this.#wanted = declaredSubscriptions(
      gateway.context.config,
      'ottla.pubsub.subscriptions',
      (json) => this.#read(json),
      (value) => this.#pairsIn(value),
    )
    const ofSubscriptions = this.#wanted.flatMap(({ topic, deadLetterPolicy }) =>
      deadLetterPolicy?.deadLetterTopic ? [topic, deadLetterPolicy.deadLetterTopic] : [topic],
    )
    this.#wantedTopics = [...new Set([...this.#listedTopics(), ...ofSubscriptions])]
  }

  /** Creates what is missing, as soon as the cluster is able to. */
  begin(): void {
    if (this.#wantedTopics.length === 0) return
    const round = ++this.#round
    this.pending = this.#declare(round).then(() => {
      if (round === this.#round) this.pending = undefined
    })
  }

  stop(): void {
    this.#round++
    this.pending = undefined
  }

  async #declare(round: number): Promise<void> {
    const { client, context } = this.#gateway
    // Kafka clients may write before this is done, and their timestamps follow the machine.
    const fromMs = Math.min(client.world.clock.now(), context.env.clock.now())
    for (const names of inChunks(this.#wantedTopics, AT_ONCE)) {
      await Promise.all(
        names.map((name) => this.#withRetries(round, name, () => this.#topic(name))),
      )
    }
    for (const chunk of inChunks(this.#wanted, AT_ONCE)) {
      const declare = (each: Message<'Subscription'>) =>
        this.#withRetries(round, each.name, () => this.#subscription(each, fromMs))
      await Promise.all(chunk.map(declare))
    }
  }

  async #withRetries(round: number, name: string, declare: () => Promise<void>): Promise<void> {
    const { client, context } = this.#gateway
    for (let attempt = 1; round === this.#round; attempt++) {
      try {
        return await declare()
      } catch (error) {
        if (round !== this.#round) return
        const code = statusOf(error)?.code
        // Another node with the same configuration was faster.
        if (code === 'ALREADY_EXISTS') return
        const fields = { name, reason: errorText(error) }
        if (code !== 'UNAVAILABLE' && !hasCode(error, ErrorCode.INVALID_REPLICATION_FACTOR)) {
          return context.env.logger.error(fields, 'a resource in the configuration is refused')
        }
        if (attempt === 1) {
          context.env.logger.warn(fields, 'a resource in the configuration waits for the cluster')
        }
        await pause(client.world.clock, RETRY_PAUSE_MS)
      }
    }
  }

  async #topic(name: string): Promise<void> {
    await this.#topics.create(messageOf('Topic', { name }), ANYBODY)
  }

  async #subscription(wanted: Message<'Subscription'>, fromMs: number): Promise<void> {
    const { directory, store } = this.#gateway
    await store.catchUp()
    const stored = store.subscriptions.get(wanted.name)
    if (stored !== undefined && (await directory.exists(stored.topic))) {
      if (stored.topic.name !== wanted.topic) {
        throw invalid(`It exists, for the topic ${stored.topic.name}.`)
      }
      if (this.#arePairs) return
      await this.#subscriptions.update(wanted, { paths: MUTABLE_FIELDS }, NODE)
      if (stored.filter === wanted.filter && stored.isOrdered === wanted.enableMessageOrdering)
        return
      throw invalid('It exists with another filter or ordering, which cannot be changed.')
    }
    if (stored !== undefined) await this.#subscriptions.delete(stored.name, ANYBODY, stored.id)
    await this.#subscriptions.create(wanted, NODE, fromMs)
  }

  #listedTopics(): string[] {
    const { config } = this.#gateway.context
    const listed = config.get(TOPICS_KEY)
    try {
      return listed.filter((name) => name !== '').map((name) => this.#whole('topics', name))
    } catch (error) {
      const reason = `cannot be used: ${errorText(error)}`
      throw new ConfigError(TOPICS_KEY, listed.join(), reason, config.sourceOf(TOPICS_KEY))
    }
  }

  #pairsIn(value: string): unknown[] | undefined {
    const pairs = subscriptionPairs(value)
    if (pairs === undefined) return undefined
    this.#arePairs = true
    return pairs.map((pair, index) => {
      if (pair === null) throw new Error(`subscription ${index + 1} is not NAME:TOPIC`)
      return { name: pair[1], topic: pair[2] }
    })
  }

  #read(json: unknown): Message<'Subscription'> {
    if (!isObject(json)) throw new Error('it is not an object')
    // The cast is safe, because the reader and the type follow the same definition.
    const given = readMessage(typeOf('Subscription'), json) as Message<'Subscription'>
    // If only one of the two names has a project, the other is in that project too.
    const [, project] =
      [given.name, given.topic].find((name) => name.includes('/'))?.split('/') ?? []
    const policy = given.deadLetterPolicy
    const subscription: Message<'Subscription'> = {
      ...given,
      name: this.#whole('subscriptions', given.name, project),
      topic: this.#whole('topics', given.topic, project),
      // By default it never expires, or a test that moves the clock would lose the subscription.
      expirationPolicy: given.expirationPolicy ?? { ttl: undefined },
      deadLetterPolicy: policy && {
        ...policy,
        deadLetterTopic: this.#whole('topics', policy.deadLetterTopic, project),
      },
    }
    this.#subscriptions.check(subscription)
    return subscription
  }

  #whole(collection: Collection, name: string, project = this.#gateway.names.defaultProject) {
    return parseName(collection, name.includes('/') ? name : nameOf(project, collection, name)).name
  }
}

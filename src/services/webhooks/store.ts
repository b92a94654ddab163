import { loggable } from '../../base/loggable.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Logger } from '../../env/env.ts'
import { type KeyAndValue, StateTopic } from '../state/state-topic.ts'
import { SUBSCRIPTIONS_TOPIC } from './settings.ts'
import {
  GROUP_PREFIX,
  groupOf,
  readSubscription,
  type Subscription,
  writeSubscription,
} from './subscription.ts'
import { SubscriptionError } from './subscription-error.ts'

export type Update = (subscription: Subscription) => Subscription

const TRANSACTIONAL_ID = 'ottla-webhooks'
const SUBSCRIPTION_KEY = 'subscription/'
const GROUP_KEY = 'group/'

/** The subscriptions of the cluster, in a compacted topic. */
export class Store {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #log: StateTopic
  readonly #stored = new Map<string, Subscription>()
  readonly #groupsToDelete = new Set<string>()
  /** This node's status updates that are not stored yet, by subscription id and by subject. */
  readonly #reports = new Map<string, Map<string, Update>>()
  #isLoaded = false
  #version = 0

  constructor(client: KafkaClient, logger: Logger) {
    this.#client = client
    this.#logger = logger
    this.#log = new StateTopic({
      client,
      topic: SUBSCRIPTIONS_TOPIC,
      transactionalId: TRANSACTIONAL_ID,
      state: { apply: (record) => this.#apply(record), clear: () => this.#clear() },
    })
  }

  /** False until the topic has been read to its end once. */
  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** A counter that goes up with each change of the subscriptions. */
  get version(): number {
    return this.#version
  }

  get all(): Subscription[] {
    return [...this.#stored.values()].map((stored) => this.#withReports(stored))
  }

  /** The share groups of deleted subscriptions, until they are deleted too. */
  get groupsToDelete(): ReadonlySet<string> {
    return this.#groupsToDelete
  }

  get(name: string): Subscription | undefined {
    const stored = this.#stored.get(name)
    return stored && this.#withReports(stored)
  }

  /** Reads all changes that are stored by now. */
  async catchUp(): Promise<void> {
    await this.#log.catchUp()
    if (!this.#isLoaded) this.#version++
    this.#isLoaded = true
  }

  /** Resolves when the cluster has enough brokers for its internal topics, and so for ours. */
  async whenWritable(): Promise<void> {
    await this.#client.withRetries(() => this.#client.transactionCoordinator(TRANSACTIONAL_ID))
  }

  forget(): void {
    this.#reports.clear()
    this.#log.forget()
  }

  /** Stores what `decide` returns. That function sees all earlier changes, and may run again. */
  async put(decide: () => Subscription): Promise<Subscription> {
    // Pending status updates are stored first, so that they cannot overrule this later change.
    await this.storeReports()
    const subscription = await this.#log.change(() => {
      const result = decide()
      const record = recordOf(result)
      const stored = this.#stored.get(result.name)
      const isSame = stored !== undefined && recordOf(stored).value === record.value
      return { records: isSame ? [] : [record], result }
    })
    await this.catchUp()
    return subscription
  }

  async delete({ name, id }: Subscription): Promise<void> {
    const records = [
      { key: SUBSCRIPTION_KEY + name, value: null },
      { key: GROUP_KEY + groupOf({ name, id }), value: JSON.stringify({ version: 1 }) },
    ]
    await this.#write(() => (this.#stored.get(name)?.id === id ? records : []))
  }

  async groupIsDeleted(groupId: string): Promise<void> {
    const records = [{ key: GROUP_KEY + groupId, value: null }]
    await this.#write(() => (this.#groupsToDelete.has(groupId) ? records : []))
  }

  /** Queues a status update, which this node sees at once. It replaces one of the same subject. */
  report({ id }: Subscription, subject: string, update: Update): void {
    this.#version++
    this.#reports.getOrInsertComputed(id, () => new Map()).set(subject, update)
  }

  /** Reports that records will never be delivered. */
  reportLoss(subscription: Subscription, reason: string, time: number): void {
    const lastFailure = { time, reason, record: null }
    this.report(subscription, 'failure', (now) => ({ ...now, lastFailure }))
    this.report(subscription, 'loss', (now) => ({ ...now, loss: reason }))
  }

  get hasReports(): boolean {
    return this.#reports.size > 0
  }

  async storeReports(): Promise<void> {
    if (!this.hasReports) return
    let written = new Map<string, Map<string, Update>>()
    await this.#write(() => {
      written = new Map([...this.#reports].map(([id, updates]) => [id, new Map(updates)]))
      return this.all.filter(({ id }) => written.has(id)).map(recordOf)
    })
    for (const [id, updates] of written) {
      const waiting = this.#reports.get(id)
      for (const [subject, update] of updates) {
        if (waiting?.get(subject) === update) waiting.delete(subject)
      }
      if (waiting?.size === 0) this.#reports.delete(id)
    }
  }

  #write(decide: () => readonly KeyAndValue[]): Promise<void> {
    return this.#log.change(() => ({ records: decide(), result: undefined }))
  }

  #withReports(stored: Subscription): Subscription {
    const updates = this.#reports.get(stored.id)
    if (updates === undefined) return stored
    return [...updates.values()].reduce((subscription, update) => update(subscription), stored)
  }

  #apply({ key, value }: KeyAndValue): void {
    this.#version++
    if (key.startsWith(GROUP_KEY + GROUP_PREFIX)) {
      this.#groupsToDelete[value === null ? 'delete' : 'add'](key.slice(GROUP_KEY.length))
    } else if (key.startsWith(SUBSCRIPTION_KEY)) {
      const name = key.slice(SUBSCRIPTION_KEY.length)
      const subscription = value === null ? undefined : this.#read(name, value)
      if (subscription?.name === name) this.#stored.set(name, subscription)
      else this.#stored.delete(name)
    }
  }

  #read(name: string, value: string): Subscription | undefined {
    try {
      return readSubscription(value)
    } catch (error) {
      if (!(error instanceof SubscriptionError)) throw error
      const fields = { subscription: loggable(name), reason: error.message }
      this.#logger.warn(fields, 'a stored subscription is invalid, and is ignored')
      return undefined
    }
  }

  #clear(): void {
    this.#isLoaded = false
    this.#stored.clear()
    this.#groupsToDelete.clear()
  }
}

function recordOf(subscription: Subscription): KeyAndValue {
  return { key: SUBSCRIPTION_KEY + subscription.name, value: writeSubscription(subscription) }
}

import { once } from '../../../base/once.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { describeOwnership, editorsAfter, keepsOwner } from '../../../services/owners.ts'
import type { KeyAndValue } from '../../../services/state/state-topic.ts'
import { applyFieldMask } from '../checks.ts'
import { checkFilter, checkPushEndpoint } from '../delivery/checks.ts'
import type { Delivery } from '../delivery/delivery.ts'
import { identityOf } from '../directory.ts'
import type { Gateway } from '../gateway.ts'
import { timeOf } from '../messages/time.ts'
import { type Draft, type Message, messageOf } from '../messages/types.ts'
import type { Handlers } from '../methods.ts'
import { DELETED_TOPIC, nameOf, parseName, parseProject } from '../names.ts'
import { pageOf } from '../paging.ts'
import { authorize, may } from '../rights.ts'
import { alreadyExists, invalid, notFound, StatusError, tooMany } from '../status.ts'
import type { Owner, StoredSubscription, SubscriptionSettings } from '../stored.ts'
import type { Deletion } from '../topics/deletion.ts'
import { raiseRetention } from '../topics/retention.ts'
import type { Topics } from '../topics/topics.ts'
import {
  checkRetention,
  MUTABLE_FIELDS,
  settingsOf,
  subscriptionMessageOf,
  VERSION_ATTRIBUTE,
} from './settings.ts'

/** The user who asks for a change. A declared subscription has no `remoteAddress`. */
export interface Caller {
  readonly user: EndUser
  readonly remoteAddress?: string
}

/** Creates, describes, changes and deletes subscriptions. `delivery/` has their messages. */
export class Subscriptions {
  readonly #gateway: Gateway
  readonly #topics: Topics
  readonly #deletion: Deletion
  readonly #delivery: Delivery
  readonly #warnOfDetached = once(() =>
    this.#gateway.context.env.logger.warn(
      {},
      'detached has no effect on a new Pub/Sub subscription',
    ),
  )

  constructor(gateway: Gateway, topics: Topics, deletion: Deletion, delivery: Delivery) {
    this.#gateway = gateway
    this.#topics = topics
    this.#deletion = deletion
    this.#delivery = delivery
  }

  get handlers() {
    const { store } = this.#gateway
    return {
      CreateSubscription: async (given, call) => this.#describe(await this.create(given, call)),
      GetSubscription: async ({ subscription: name }, { user }) => {
        authorize(user, 'DESCRIBE', 'GROUP', this.#groupOf(name))
        await store.catchUp()
        return this.#describe(this.#stored(name))
      },
      ListSubscriptions: async (request, { user }) => {
        const { items, nextPageToken } = await this.#list(request, user)
        const exists = new Map<string, Promise<boolean>>()
        const subscriptions = await Promise.all(items.map((each) => this.#describe(each, exists)))
        return { subscriptions, nextPageToken }
      },
      ListSubscriptionOwners: async (request, { user }) => {
        const { items, nextPageToken } = await this.#list(request, user)
        const owners = await Promise.all(items.map((each) => this.#describeOwner(each)))
        return { owners, nextPageToken }
      },
      AdoptSubscription: async ({ subscription }, call) =>
        this.#describeOwner(await this.#adopt(subscription, call)),
      UpdateSubscription: async ({ subscription, updateMask }, call) => {
        if (subscription === undefined) {
          throw invalid('The subscription in the UpdateSubscriptionRequest must be set.')
        }
        return this.#describe(await this.update(subscription, updateMask, call))
      },
      ModifyPushConfig: async ({ subscription: name, pushConfig }, call) => {
        const given = messageOf('Subscription', { name, pushConfig })
        await this.update(given, { paths: ['push_config'] }, call)
        return {}
      },
      DetachSubscription: ({ subscription }, { user }) =>
        this.#detach(subscription, user).then(() => ({})),
      DeleteSubscription: ({ subscription }, { user }) =>
        this.delete(subscription, user).then(() => ({})),
    } satisfies Partial<Handlers>
  }

  /** Creates a subscription. With `fromMs`, it also gets the records since that time. */
  async create(
    given: Message<'Subscription'>,
    caller: Caller,
    fromMs?: number,
  ): Promise<StoredSubscription> {
    const { context, store } = this.#gateway
    const { user } = caller
    const id = context.env.random.bytes(8).toString('hex')
    const { project } = parseName('topics', given.topic)
    const name = given.name || nameOf(project, 'subscriptions', `subscription-${id}`)
    authorize(user, 'READ', 'GROUP', this.#groupOf(name))
    if (given.detached) this.#warnOfDetached()
    const settings = this.check(given)
    const topic = await this.#topics.find(given.topic, user, 'READ')
    const checkRoom = () => {
      const max = context.config.get('ottla.pubsub.max.subscriptions')
      if (store.subscriptions.get(name) !== undefined) throw alreadyExists(name)
      if (store.subscriptions.size >= max) {
        throw tooMany(`${max} subscriptions (ottla.pubsub.max.subscriptions)`)
      }
    }
    checkRoom()
    await this.#authorizeWork(settings, user)
    const backlog = await this.#delivery.begin(name, topic.kafkaTopic, fromMs)
    const nowMs = context.env.clock.now()
    const subscription: StoredSubscription = {
      name,
      id,
      topic: identityOf(topic),
      createdMs: nowMs,
      activeMs: nowMs,
      isDetached: false,
      owner: ownerOf(caller),
      backlog,
      ...settings,
    }
    try {
      await store.change(async () => {
        // An earlier attempt was stored, although its answer was lost.
        if (store.subscriptions.get(name)?.id === id) return { records: [], result: undefined }
        checkRoom()
        await raiseRetention(this.#gateway, topic, settings.retentionMs, user)
        return { records: [store.subscriptions.put(subscription)], result: undefined }
      })
    } catch (error) {
      // After any other error the subscription may be stored, and then needs its share group.
      if (error instanceof StatusError) await this.#delivery.discard(subscription)
      throw error
    }
    return subscription
  }

  /** Returns the settings of a new subscription. Throws `StatusError`. */
  check(given: Message<'Subscription'>): SubscriptionSettings {
    const settings = settingsOf(given)
    if (given.messageRetentionDuration !== undefined) checkRetention(settings)
    checkFilter(settings.filter)
    if (settings.push !== undefined)
      checkPushEndpoint(this.#gateway.context.config, settings.push.endpoint)
    return settings
  }

  async update(
    given: Message<'Subscription'>,
    mask: Message<'FieldMask'> | undefined,
    caller: Caller,
  ): Promise<StoredSubscription> {
    const { context, directory, store } = this.#gateway
    authorize(caller.user, 'ALTER_CONFIGS', 'GROUP', this.#groupOf(given.name))
    return store.change(async () => {
      const before = this.#stored(given.name)
      authorize(caller.user, 'READ', 'TOPIC', before.topic.kafkaTopic)
      const current = subscriptionMessageOf(before)
      const { merged, fields } = applyFieldMask(
        'Subscription',
        current,
        given,
        mask,
        MUTABLE_FIELDS,
      )
      const settings = settingsOf(keepingVersion(merged, before))
      if (fields.has('pushConfig') && settings.push)
        checkPushEndpoint(context.config, settings.push.endpoint)
      const isNewTopic = fields.has('deadLetterPolicy')
      if (isNewTopic || fields.has('pushConfig')) {
        await this.#authorizeWork(settings, caller.user, isNewTopic)
      }
      const changed = { ...before, ...settings, activeMs: context.env.clock.now() }
      const after = this.#editedBy(ownerOf(caller), before, changed)
      if (fields.has('messageRetentionDuration')) {
        if (given.messageRetentionDuration !== undefined) checkRetention(settings)
        const topic = await directory.topic(parseName('topics', before.topic.name))
        if (topic?.topicId === before.topic.topicId) {
          await raiseRetention(this.#gateway, topic, settings.retentionMs, caller.user)
        }
      }
      return { records: [store.subscriptions.put(after)], result: after }
    })
  }

  /** Deletes a subscription. If `id` is given and differs, it rejects with ALREADY_EXISTS. */
  async delete(name: string, user: EndUser, id?: string): Promise<void> {
    authorize(user, 'DELETE', 'GROUP', this.#groupOf(name))
    const { subscriptions } = this.#gateway.store
    await this.#end(name, (before) => {
      if (id !== undefined && id !== before.id) throw alreadyExists(name)
      return subscriptions.remove(name)
    })
  }

  async #list(request: Message<'ListSubscriptionsRequest'>, user: EndUser) {
    const { store } = this.#gateway
    const prefix = `projects/${parseProject(request.project)}/`
    const isSeen = ({ name }: StoredSubscription) =>
      name.startsWith(prefix) && may(user, 'DESCRIBE', 'GROUP', this.#groupOf(name))
    await store.catchUp()
    return pageOf(store.subscriptions.all().filter(isSeen), request, ({ name }) => name)
  }

  #adopt(name: string, caller: Caller): Promise<StoredSubscription> {
    const { store } = this.#gateway
    authorize(caller.user, 'ALTER_CONFIGS', 'GROUP', this.#groupOf(name))
    return store.change(() => {
      const after = { ...this.#stored(name), owner: ownerOf(caller), editors: [] }
      authorize(caller.user, 'READ', 'TOPIC', after.topic.kafkaTopic)
      const refusal = this.#delivery.refusalOf(after)
      if (refusal !== undefined) throw new StatusError('PERMISSION_DENIED', refusal)
      return { records: [store.subscriptions.put(after)], result: after }
    })
  }

  /** Adds the user as an editor if the change redirects messages. No user means no owner. */
  #editedBy(user: Owner | undefined, before: StoredSubscription, after: StoredSubscription) {
    if (user === undefined) return { ...after, owner: undefined, editors: [] }
    const isRedirected =
      (after.push && after.push.endpoint !== before.push?.endpoint) ||
      (after.deadLetter && after.deadLetter.topic !== before.deadLetter?.topic)
    if (!isRedirected) return after
    const edited = { ...after, editors: editorsAfter(before, user) }
    const refusal = this.#delivery.refusalOf(edited)
    if (refusal === undefined) return edited
    throw keepsOwner(refusal, after.name)
  }

  /** Detaches a subscription. As in Pub/Sub, that takes a right on the topic. */
  #detach(name: string, user: EndUser): Promise<void> {
    const { subscriptions } = this.#gateway.store
    parseName('subscriptions', name)
    return this.#end(name, (before) => {
      authorize(user, 'ALTER', 'TOPIC', before.topic.kafkaTopic)
      return subscriptions.put({ ...before, isDetached: true })
    })
  }

  /** Stores the deletion or detachment of a subscription, and then deletes its share group. */
  async #end(name: string, recordOf: (before: StoredSubscription) => KeyAndValue): Promise<void> {
    const ended = await this.#gateway.store.change(() => {
      const before = this.#stored(name)
      return { records: [recordOf(before)], result: before }
    })
    await this.#delivery.discard(ended)
    if (this.#gateway.directory.isDeleted(ended.topic.topicId)) await this.#deletion.sweep()
  }

  /** Checks the rights for what a subscription does while nobody is connected. */
  async #authorizeWork(
    { push, deadLetter }: SubscriptionSettings,
    user: EndUser,
    mustExist = true,
  ): Promise<void> {
    // Pushing makes brokers send requests, so it takes the same right as a webhook.
    if (push !== undefined) authorize(user, 'ALTER_CONFIGS', 'CLUSTER')
    if (deadLetter !== undefined) {
      const resource = parseName('topics', deadLetter.topic)
      authorize(user, 'WRITE', 'TOPIC', this.#gateway.directory.kafkaTopicOf(resource))
      if (mustExist) await this.#topics.find(deadLetter.topic, user, 'WRITE')
    }
  }

  #groupOf(name: string): string {
    return this.#gateway.names.inAcls('subscriptions', name)
  }

  #stored(name: string): StoredSubscription {
    const stored = this.#gateway.store.subscriptions.get(name)
    if (stored === undefined) throw notFound(name)
    return stored
  }

  async #describeOwner(stored: StoredSubscription): Promise<Draft<'SubscriptionOwner'>> {
    const { owner, editors } = describeOwnership(stored)
    const problem = this.#delivery.refusalOf(stored) ?? ''
    const lostRecords = await this.#delivery.lostRecordsOf(stored)
    return { subscription: stored.name, owner: owner ?? '', editors, problem, lostRecords }
  }

  /** Describes a subscription. `exists` caches whether topics exist, by their ids. */
  async #describe(
    stored: StoredSubscription,
    exists = new Map<string, Promise<boolean>>(),
  ): Promise<Draft<'Subscription'>> {
    const { directory, store } = this.#gateway
    const state = this.#delivery.refusalOf(stored) === undefined ? 'ACTIVE' : 'RESOURCE_ERROR'
    const message = { ...subscriptionMessageOf(stored), state } as const
    const { name, topicId } = stored.topic
    if (!(await exists.getOrInsertComputed(topicId, () => directory.exists(stored.topic)))) {
      return { ...message, topic: DELETED_TOPIC }
    }
    const topic = store.topics.get(name)
    if (topic?.topicId !== topicId || topic.retentionMs === undefined) return message
    return { ...message, topicMessageRetentionDuration: timeOf(topic.retentionMs) }
  }
}

function ownerOf({ user, remoteAddress }: Caller): Owner | undefined {
  return remoteAddress === undefined ? undefined : { principal: user.principal, remoteAddress }
}

/** Keeps the stored `x-goog-version` if the new push config names none. */
function keepingVersion(given: Message<'Subscription'>, { push }: StoredSubscription) {
  const { pushConfig } = given
  if (push === undefined || pushConfig === undefined) return given
  const attributes = new Map([[VERSION_ATTRIBUTE, push.version], ...pushConfig.attributes])
  return { ...given, pushConfig: { ...pushConfig, attributes } }
}

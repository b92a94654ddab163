import { listTopics } from '../../../client/topics.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { applyFieldMask } from '../checks.ts'
import { plainTopic } from '../directory.ts'
import type { Gateway } from '../gateway.ts'
import type { Message } from '../messages/types.ts'
import type { Handlers } from '../methods.ts'
import { type Collection, parseName, parseProject } from '../names.ts'
import { type Paging, pageOf } from '../paging.ts'
import { authorize, authorizeCreation, may, type Right } from '../rights.ts'
import { alreadyExists, invalid, notFound } from '../status.ts'
import type { StoredSnapshot, StoredSubscription, StoredTopic } from '../stored.ts'
import { createWithSettings } from './creation.ts'
import type { Deletion } from './deletion.ts'
import { raiseRetention } from './retention.ts'
import { bindingOf, MUTABLE_FIELDS, settingsOf, topicMessageOf } from './settings.ts'

/** Creates, describes, changes and deletes topics. */
export class Topics {
  readonly #gateway: Gateway
  readonly #deletion: Deletion

  constructor(gateway: Gateway, deletion: Deletion) {
    this.#gateway = gateway
    this.#deletion = deletion
  }

  get handlers() {
    const { store, context } = this.#gateway
    const describe = (topic: StoredTopic) => topicMessageOf(store, topic)
    return {
      CreateTopic: async (topic, { user }) => describe(await this.create(topic, user)),
      GetTopic: async ({ topic }, { user }) => describe(await this.find(topic, user, 'DESCRIBE')),
      UpdateTopic: async (request, { user }) => describe(await this.#update(request, user)),
      DeleteTopic: async ({ topic }, { user }) => {
        await this.#deletion.delete(await this.find(topic, user, 'DELETE'))
        return {}
      },
      ListTopics: async (request, { user }) => {
        const all = await this.#ofProject(parseProject(request.project))
        const seen = all.filter(({ kafkaTopic }) => may(user, 'DESCRIBE', 'TOPIC', kafkaTopic))
        const { items, nextPageToken } = pageOf(seen, request, ({ name }) => name)
        return { topics: items.map(describe), nextPageToken }
      },
      ListTopicSubscriptions: async (request, { user }) => {
        const attached = () => store.subscriptions.all().filter(({ isDetached }) => !isDetached)
        const { items, nextPageToken } = await this.#namesOn(
          request,
          user,
          'subscriptions',
          attached,
        )
        return { subscriptions: items, nextPageToken }
      },
      ListTopicSnapshots: async (request, { user }) => {
        const nowMs = context.env.clock.now()
        const valid = () => store.snapshots.all().filter(({ expireMs }) => expireMs > nowMs)
        const { items, nextPageToken } = await this.#namesOn(request, user, 'snapshots', valid)
        return { snapshots: items, nextPageToken }
      },
    } satisfies Partial<Handlers>
  }

  /** Finds a topic. Rejects with `StatusError` unless it exists and the user has the right. */
  async find(name: string, user: EndUser, right: Right) {
    const { directory } = this.#gateway
    const resource = parseName('topics', name)
    const topic = await directory.topic(resource)
    authorize(user, right, 'TOPIC', topic?.kafkaTopic ?? directory.kafkaTopicOf(resource))
    if (topic === undefined) throw notFound(name)
    return topic
  }

  async create(given: Message<'Topic'>, user: EndUser): Promise<StoredTopic> {
    const { directory, names } = this.#gateway
    const resource = parseName('topics', given.name)
    const settings = settingsOf(given)
    authorizeCreation(user, names.inKafka(resource))
    if ((await directory.topic(resource)) !== undefined) throw alreadyExists(given.name)
    const schema = this.#binding(given, user)
    await this.#deletion.removeDrained(given.name)
    return createWithSettings(this.#gateway, resource, { schema, ...settings }, user)
  }

  #binding({ schemaSettings }: Message<'Topic'>, user: EndUser) {
    const { names, store } = this.#gateway
    if (schemaSettings?.schema) {
      authorize(user, 'DESCRIBE', 'TOPIC', names.inAcls('schemas', schemaSettings.schema))
    }
    return bindingOf(store, schemaSettings)
  }

  async #update({ topic: given, updateMask }: Message<'UpdateTopicRequest'>, user: EndUser) {
    const { store } = this.#gateway
    if (given === undefined) throw invalid('The topic in the UpdateTopicRequest must be set.')
    const found = await this.find(given.name, user, 'ALTER_CONFIGS')
    return store.change(async () => {
      const stored = store.topics.get(found.name)
      const before = stored?.topicId === found.topicId ? stored : found
      const current = topicMessageOf(store, before)
      const { merged, fields } = applyFieldMask('Topic', current, given, updateMask, MUTABLE_FIELDS)
      const schema = fields.has('schemaSettings') ? this.#binding(merged, user) : before.schema
      const topic: StoredTopic = { ...before, ...settingsOf(merged), schema }
      if (fields.has('messageRetentionDuration') && topic.retentionMs !== undefined) {
        await raiseRetention(this.#gateway, topic, topic.retentionMs, user)
      }
      return { records: [store.topics.put(topic)], result: topic }
    })
  }

  async #ofProject(project: string): Promise<StoredTopic[]> {
    const { client, directory, names, store } = this.#gateway
    await store.catchUp()
    const prefix = `projects/${project}/`
    const own = store.topics.all().filter(({ name }) => name.startsWith(prefix))
    const byId = new Map(own.map((topic) => [topic.topicId, topic]))
    return (await listTopics(client)).flatMap(({ name: kafkaTopic, topicId }) => {
      if (directory.isDeleted(topicId)) return []
      const stored = byId.get(topicId)
      if (stored !== undefined) return stored
      const name = names.topicIn(project, kafkaTopic)?.name
      return name === undefined ? [] : plainTopic({ name, kafkaTopic, topicId })
    })
  }

  async #namesOn(
    request: Paging & { readonly topic: string },
    user: EndUser,
    collection: Collection,
    all: () => readonly (StoredSubscription | StoredSnapshot)[],
  ) {
    const { topicId } = await this.find(request.topic, user, 'DESCRIBE')
    const names = all().flatMap(({ name, topic }) => (topic.topicId === topicId ? name : []))
    const seen = names.filter((name) =>
      may(user, 'DESCRIBE', 'GROUP', this.#gateway.names.inAcls(collection, name)),
    )
    return pageOf(seen, request, (name) => name)
  }
}

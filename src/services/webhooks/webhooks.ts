import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { deleteGroups } from '../../client/groups.ts'
import { Leaders } from '../../client/leaders.ts'
import { moveShareGroup } from '../../client/share-offsets.ts'
import { shareStatus } from '../../client/share-status.ts'
import { type Start, startingPoints } from '../../client/starting-points.ts'
import { topicExists } from '../../client/topic-existence.ts'
import { DAY_MS } from '../../config/keys/row.ts'
import { type LimitUse, limitUse } from '../../config/limit-use.ts'
import { pause } from '../../env/pause.ts'
import { editorsAfter, keepsOwner, type StoredUser } from '../owners.ts'
import type { Metric } from '../service.ts'
import { requireBasis } from '../stale-edits.ts'
import { whenTopicIsKnown } from './cluster-answers.ts'
import type { WebhookContext } from './context.ts'
import { createDeadLetterTopic, reportRemovedLetters, waitingLetters } from './dead-letters.ts'
import { figuresOf } from './description.ts'
import { Dispatcher } from './dispatcher.ts'
import { type Change, type Creation, type Rotation, settingsOfNew } from './settings.ts'
import { newSecret } from './signature.ts'
import type { Update } from './store.ts'
import {
  distance,
  groupOf,
  lettersToRedrive,
  revisionOf,
  type Subscription,
  type TopicOffsets,
} from './subscription.ts'
import { invalid, SubscriptionError, unknownSubscription } from './subscription-error.ts'

type LimitKey = 'ottla.webhooks.max.subscriptions' | 'ottla.webhooks.max.concurrency'

const ID_BYTES = 8
const OVERLAP_MS = DAY_MS
/** How long a deletion waits for the share group to be deleted, and how often it checks. */
const DELETION_MS = 3_000
const DELETION_LOOK_MS = 20

/**
 * Manages the webhooks of a cluster through one node. The caller checks the user's rights, and a
 * null user stands for the node's configuration. Methods reject with `SubscriptionError`,
 * `HttpError`, or an error of the client.
 */
export class Webhooks {
  readonly #context: WebhookContext
  readonly #dispatcher: Dispatcher

  /** Begins to deliver. */
  constructor(context: WebhookContext) {
    this.#context = context
    this.#dispatcher = new Dispatcher(context)
  }

  /** Resolves to all subscriptions, sorted by name. */
  async list(): Promise<Subscription[]> {
    const { store } = this.#context
    await store.catchUp()
    return store.all.sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  async find(name: string): Promise<Subscription | undefined> {
    await this.#context.store.catchUp()
    return this.#context.store.get(name)
  }

  /** Creates a subscription. If its topic does not exist yet, it is later read from its start. */
  async create(creation: Creation, owner: StoredUser | null): Promise<Subscription> {
    const { client, store } = this.#context
    const draft = this.#draftOf(creation, owner)
    refuseLoops(draft)
    refuseTarget(this.#context, draft.url)
    const checkRoom = () => {
      const known = store.get(draft.name)
      // This may run again after an unknown outcome, and then finds its own subscription stored.
      if (known !== undefined && known.id !== draft.id) {
        throw new SubscriptionError('conflict', `there is a subscription ${draft.name} already`)
      }
      this.#checkLimits(draft)
    }
    await store.catchUp()
    checkRoom()
    await store.whenWritable()
    const deadLetters = await this.#endOfDeadLetters(draft.deadLetterTopic)
    const topicId = await this.#setStart(draft, creation.from ?? 'latest')
    try {
      return await this.#put(() => {
        checkRoom()
        return store.get(draft.name) ?? { ...draft, topicId, deadLetters }
      })
    } catch (error) {
      // After other errors the subscription may be stored, and then needs its group.
      if (error instanceof SubscriptionError) await deleteGroups(client, [groupOf(draft)])
      throw error
    }
  }

  /** `basis` is the revision that the user has seen, if the change is to apply only to that. */
  async change(
    subscription: Subscription,
    change: Change,
    user: StoredUser | null,
    basis?: unknown,
  ): Promise<Subscription> {
    const { secret, ...settings } = change
    const { url, deadLetterTopic: topic = subscription.deadLetterTopic } = settings
    refuseLoops({ ...subscription, ...settings })
    if (url !== undefined) refuseTarget(this.#context, url)
    const isMoved = topic !== subscription.deadLetterTopic
    const moved = isMoved ? { deadLetters: await this.#endOfDeadLetters(topic), redrive: null } : {}
    return this.#update(subscription, (now) => {
      // Otherwise a user who may change the URL could read the secret headers at a new receiver.
      const keepsHeaders = settings.headers === undefined && Object.keys(now.headers).length > 0
      if (keepsHeaders && url !== undefined && url !== now.url) {
        throw invalid('headers must be given again with another url; {} removes them')
      }
      const changed = this.#editedBy(user, now, { ...now, ...settings, ...moved })
      if (changed.concurrency > now.concurrency) this.#checkLimits(changed)
      const result = secret === undefined ? changed : this.#withSecret(changed, secret, OVERLAP_MS)
      // After an unknown outcome this runs again, and may find its own change.
      const present = revisionOf(now)
      if (present !== revisionOf(result)) requireBasis(basis, present, `the webhook ${now.name}`)
      return result
    })
  }

  adopt(subscription: Subscription, owner: StoredUser): Promise<Subscription> {
    return this.#update(subscription, (now) => ({ ...now, owner, editors: [] }))
  }

  rotate(subscription: Subscription, rotation: Rotation): Promise<Subscription> {
    const { secret = newSecret(this.#context.env.random), overlapMs = OVERLAP_MS } = rotation
    return this.#update(subscription, (now) => this.#withSecret(now, secret, overlapMs))
  }

  pause(subscription: Subscription): Promise<Subscription> {
    return this.#update(subscription, (now) => ({ ...now, state: 'paused' }))
  }

  /** Makes a subscription active. If it is that already, this accepts what it has lost. */
  async resume(subscription: Subscription): Promise<Subscription> {
    const figures =
      subscription.state === 'active' && (await figuresOf(this.#context.client, subscription))
    return this.#update(subscription, (now) => {
      if (!figures) return { ...now, state: 'active' }
      const acceptedLostRecords = figures.lostRecords ?? now.acceptedLostRecords
      return { ...now, state: 'active', loss: null, acceptedLostRecords }
    })
  }

  /** Ends the pauses of the records that have failed. Their next attempt counts like any other. */
  async retry(subscription: Subscription): Promise<Subscription> {
    const { name, state, topic } = subscription
    if (state !== 'active') {
      throw new SubscriptionError(
        'conflict',
        `${name} is ${state}, and sends nothing; resume it first`,
      )
    }
    const group = { groupId: groupOf(subscription), topic }
    await shareStatus(this.#context.client, group, { endsPauses: true })
    return subscription
  }

  /** Begins to send the present dead letters again, unless a redrive is under way. */
  async redrive(subscription: Subscription): Promise<Subscription> {
    const { env, client } = this.#context
    const { deadLetterTopic, deadLetters } = subscription
    const waiting = await waitingLetters(client, deadLetterTopic, deadLetters)
    const { from = deadLetters, until = [] } = waiting ?? {}
    reportRemovedLetters(this.#context, subscription.name, from)
    const total = distance(from.offsets, until)
    const redrive = { id: this.#newId(), startedAt: env.clock.now(), until, total, failed: 0 }
    return this.#update(subscription, (now) => {
      const isSame =
        now.deadLetterTopic === deadLetterTopic && now.redrive?.id === subscription.redrive?.id
      const isFree = isSame && lettersToRedrive(subscription) === 0
      return isFree ? { ...now, deadLetters: from, redrive } : now
    })
  }

  /** Deletes a subscription and its share group. Its dead letter topic stays. */
  async delete(subscription: Subscription): Promise<void> {
    const { client, store } = this.#context
    const { clock } = client.world
    await store.delete(subscription)
    this.#dispatcher.reconcile()
    const endMs = clock.monotonicMs() + DELETION_MS
    while (store.groupsToDelete.has(groupOf(subscription)) && clock.monotonicMs() < endMs) {
      await pause(clock, DELETION_LOOK_MS)
    }
  }

  limits(): LimitUse[] {
    const { config, store } = this.#context
    const concurrency = store.all.reduce((sum, each) => sum + each.concurrency, 0)
    return [
      limitUse(config, 'ottla.webhooks.max.subscriptions', store.all.length),
      limitUse(config, 'ottla.webhooks.max.concurrency', concurrency),
    ]
  }

  metrics(): Metric[] {
    return this.#dispatcher.metrics()
  }

  restored(): void {
    this.#dispatcher.restored()
  }

  close(): Promise<void> {
    return this.#dispatcher.close()
  }

  #draftOf(creation: Creation, owner: StoredUser | null): Subscription {
    const { clock, random } = this.#context.env
    return {
      name: creation.name,
      id: this.#newId(),
      topic: creation.topic,
      topicId: '',
      ...settingsOfNew(creation),
      createdAt: clock.now(),
      owner,
      editors: [],
      state: 'active',
      secret: creation.secret ?? newSecret(random),
      previousSecret: null,
      lastFailure: null,
      isFailing: false,
      loss: null,
      acceptedLostRecords: 0,
      problem: null,
      deadLetters: { topicId: '', offsets: [] },
      redrive: null,
    }
  }

  /** Adds the user as an editor if the change redirects records. No user means no owner. */
  #editedBy(user: StoredUser | null, before: Subscription, after: Subscription): Subscription {
    if (user === null) return { ...after, owner: null, editors: [] }
    if (after.url === before.url && after.deadLetterTopic === before.deadLetterTopic) return after
    const edited = { ...after, editors: editorsAfter(before, user) }
    const refusal = this.#context.refusalOf(edited)
    if (refusal === undefined) return edited
    throw keepsOwner(refusal, `the subscription ${after.name}`)
  }

  #newId(): string {
    return this.#context.env.random.bytes(ID_BYTES).toString('hex')
  }

  /**
   * Sets the group's offsets before any node delivers, so that no later record is missed. Resolves
   * to the id of the topic.
   */
  async #setStart(subscription: Subscription, from: Start): Promise<string> {
    const { client } = this.#context
    const { topic } = subscription
    if (!(await topicExists(client, topic))) return ''
    return whenTopicIsKnown(client, async () => {
      const { partitions, topicIds } = await Leaders.of(client, [topic])
      const positions = await startingPoints(client, partitions, from)
      await moveShareGroup(client, groupOf(subscription), positions)
      return topicIds.get(topic) ?? ''
    })
  }

  /** Creates the dead letter topic if need be, and resolves to its end, where our letters begin. */
  async #endOfDeadLetters(topic: string): Promise<TopicOffsets> {
    const { client } = this.#context
    await createDeadLetterTopic(client, topic).catch((error: unknown) => {
      if (!(error instanceof BrokerError) || error.isRetriable) throw error
      const what = `the dead letter topic ${topic} cannot be created`
      throw invalid(`${what} (${error.message}); name another in deadLetterTopic`)
    })
    return whenTopicIsKnown(client, async () => {
      const waiting = await waitingLetters(client, topic)
      if (waiting !== undefined) return { topicId: waiting.from.topicId, offsets: waiting.until }
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${topic}`)
    })
  }

  #checkLimits({ name, concurrency }: Subscription): void {
    const { config, store } = this.#context
    const others = store.all.filter((other) => other.name !== name)
    const check = (key: LimitKey, wanted: number, what: string) => {
      const limit = config.get(key)
      if (wanted <= limit) return
      throw new SubscriptionError('conflict', `${what} at most ${limit}; see ${key}`)
    }
    if (store.get(name) === undefined) {
      check('ottla.webhooks.max.subscriptions', others.length + 1, 'the number of subscriptions is')
    }
    const sum = others.reduce((sum, other) => sum + other.concurrency, concurrency)
    check('ottla.webhooks.max.concurrency', sum, 'the concurrency of all subscriptions together is')
  }

  #withSecret(subscription: Subscription, secret: string, overlapMs: number): Subscription {
    if (secret === subscription.secret) return subscription
    const until = this.#context.env.clock.now() + overlapMs
    const previousSecret = overlapMs === 0 ? null : { secret: subscription.secret, until }
    return { ...subscription, secret, previousSecret }
  }

  /** Updates the subscription with this id, and never a later one of the same name. */
  #update({ name, id }: Subscription, update: Update): Promise<Subscription> {
    return this.#put(() => {
      const now = this.#context.store.get(name)
      if (now?.id !== id) throw unknownSubscription(name)
      return update(now)
    })
  }

  async #put(decide: () => Subscription): Promise<Subscription> {
    try {
      return await this.#context.store.put(decide)
    } finally {
      this.#dispatcher.reconcile()
    }
  }
}

export function refuseLoops({
  topic,
  deadLetterTopic,
}: Pick<Subscription, 'topic' | 'deadLetterTopic'>): void {
  if (topic === deadLetterTopic) throw invalid('deadLetterTopic must differ from topic')
}

export function refuseTarget({ targets }: WebhookContext, url: string): void {
  const refusal = targets.refuseUrl(url)
  if (refusal !== undefined) throw invalid(`url is refused: ${refusal}`)
}

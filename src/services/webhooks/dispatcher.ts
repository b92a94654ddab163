import { ErrorCode } from '#protocol'
import { deleteGroups } from '../../client/groups.ts'
import { MIB } from '../../config/keys/row.ts'
import { isAlone } from '../../config/node-roles.ts'
import type { Timer } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { noticesMetric } from '../notices/metric.ts'
import { RefusedWork } from '../owners.ts'
import { LossWatch, TOPIC_WAS_DELETED, type WatchedGroup } from '../push/loss-watch.ts'
import type { Metric } from '../service.ts'
import { BackgroundTasks } from '../state/background-tasks.ts'
import { HANDOVER_MS, NodeGroup } from '../state/node-group.ts'
import type { WebhookContext } from './context.ts'
import { reportRemovedLetters } from './dead-letters.ts'
import { Delivery } from './delivery.ts'
import { FigureCache } from './figure-cache.ts'
import { failingMetric, hasOpenFailure } from './metrics.ts'
import { webhookNotices } from './notices.ts'
import { groupOf, type Subscription } from './subscription.ts'

/** How often the changes that other nodes have made are read. */
const TICK_MS = 500
/** Status reports are stored in batches this often, since each write is a transaction. */
const REPORT_INTERVAL_MS = 2_000
/** Each subscription adds this to the interval at which rights and nodes are checked again. */
const CHECK_OF_EACH_MS = 4
const MAX_BYTES_OF_ONE = 32 * MIB

/** Keeps a delivery running for each active subscription that is assigned to this node. */
export class Dispatcher {
  readonly #context: WebhookContext
  /** True if the cluster has no other node, so that this one has all subscriptions and changes. */
  readonly #isAlone: boolean
  /** The key is the id of the share group. */
  readonly #deliveries = new Map<string, Delivery>()
  readonly #background: BackgroundTasks
  readonly #refused: RefusedWork
  readonly #losses: LossWatch
  readonly #figures: FigureCache
  #leaving: Promise<void> | undefined
  #nodeGroup: NodeGroup | undefined
  #timer: Timer | undefined
  #reportedMs = Number.NEGATIVE_INFINITY
  #reconciled = { version: -1, untilMs: 0 }
  #isClosed = false

  constructor(context: WebhookContext) {
    this.#context = context
    this.#background = new BackgroundTasks(context.client.world.clock, context.env.logger)
    this.#refused = new RefusedWork(context.env.logger)
    this.#losses = new LossWatch(context.client, context.env.logger, () => this.#watched())
    this.#figures = new FigureCache(context.client)
    this.#isAlone = isAlone(context.config)
    this.#tick()
  }

  /** Starts and stops deliveries to match the subscriptions in the store. */
  reconcile(): void {
    const { store, client, config } = this.#context
    if (this.#isClosed || config.get('ottla.rehearsal')) return
    const { all, version } = store
    const untilMs = client.world.clock.monotonicMs() + all.length * CHECK_OF_EACH_MS
    this.#reconciled = { version, untilMs }
    const isIdle =
      store.isLoaded && all.length + store.groupsToDelete.size + this.#deliveries.size === 0
    if (!(isIdle && this.#isAlone)) {
      this.#timer ??= client.world.clock.after(isIdle ? 2 * TICK_MS : TICK_MS, () => this.#tick())
    }
    if (!store.isLoaded) return
    if (isIdle) this.#leave()
    else if (!this.#isAlone) this.#nodeGroup ??= this.#join()
    const own = all.filter((subscription) => this.#owns(groupOf(subscription)))
    if (own.length > 0) this.#losses.start()
    this.#assign(this.#refused.without(own, this.#context.refusalOf))
    if (store.groupsToDelete.size > 0)
      this.#inBackground('delete groups', () => this.#deleteGroups())
  }

  /** Reports the subscriptions of this node, or all while it cannot tell that a node has them. */
  metrics(): Metric[] {
    const { store, env, refusalOf } = this.#context
    const isAssigning = this.#isAlone || this.#nodeGroup?.isInTouch === true
    const isFailing = (subscription: Subscription) =>
      !isAssigning ||
      subscription.state === 'disabled' ||
      subscription.problem !== null ||
      refusalOf(subscription) !== undefined ||
      this.#losses.isMissing(subscription.topic) ||
      this.#figures.of(subscription).isStalled ||
      (!this.#deliveries.get(groupOf(subscription))?.hasDelivered &&
        hasOpenFailure(subscription, env.clock.now()))
    const all = store.isLoaded ? store.all : []
    const own = all.filter((each) => this.#owns(groupOf(each)))
    this.#inBackground('read figures', () => this.#figures.refresh(own))
    const noticed = own.map((each) => ({
      name: each.name,
      notices: webhookNotices(each, this.#figures.of(each), refusalOf(each), env.clock.now()),
    }))
    const reported = (isAssigning ? own : all).filter(({ state }) => state !== 'paused')
    return [failingMetric(reported, isFailing), noticesMetric('webhook', noticed)]
  }

  restored(): void {
    for (const delivery of this.#deliveries.values()) delivery.abandon()
    this.#context.store.forget()
    this.#tick()
  }

  async close(): Promise<void> {
    const { store, client } = this.#context
    this.#isClosed = true
    this.#losses.close()
    this.#figures.close()
    this.#timer?.cancel()
    await Promise.all([...this.#deliveries.values()].map((each) => each.stop(HANDOVER_MS)))
    this.#leave()
    const storing = this.#background.begin('store the last reports', () => store.storeReports())
    const last = [this.#leaving, storing]
    await within(client.world.clock, HANDOVER_MS, Promise.all(last), () => undefined)
  }

  #tick(): void {
    const { store, client } = this.#context
    this.#timer?.cancel()
    this.#timer = undefined
    this.#inBackground('read subscriptions', () =>
      store.catchUp().then(() => this.#reconcileIfDue()),
    )
    const nodeGroup = this.#nodeGroup
    if (nodeGroup !== undefined) this.#inBackground('look for nodes', () => nodeGroup.refresh())
    const nowMs = client.world.clock.monotonicMs()
    if (store.hasReports && nowMs - this.#reportedMs >= REPORT_INTERVAL_MS) {
      this.#reportedMs = nowMs
      this.#inBackground('store reports', () => store.storeReports())
    }
    // This does not wait for the read above, which hangs while its topic has no leader.
    this.#reconcileIfDue()
  }

  #reconcileIfDue(): void {
    const { store, client } = this.#context
    const { clock } = client.world
    const { version, untilMs } = this.#reconciled
    if (store.version !== version || clock.monotonicMs() >= untilMs) this.reconcile()
    else if (!this.#isClosed) this.#timer ??= clock.after(TICK_MS, () => this.#tick())
  }

  #owns(groupId: string): boolean {
    return this.#isAlone || this.#nodeGroup?.owns(groupId) === true
  }

  #watched(): WatchedGroup[] {
    const { store } = this.#context
    // While the store is read again, it has old offsets and topic ids, which would look like losses.
    if (!store.isLoaded) return []
    const all = store.all.map<WatchedGroup>((subscription) => ({
      groupId: groupOf(subscription),
      topic: subscription.topic,
      onTopic: (topicId) => this.#noteTopic(subscription, topicId),
      deadLetters: {
        topic: subscription.deadLetterTopic,
        onStarts: (starts) => {
          if (store.isLoaded) reportRemovedLetters(this.#context, subscription.name, starts)
        },
      },
    }))
    return all.filter(({ groupId }) => this.#owns(groupId))
  }

  /** Stores the topic's id, and reports a failure if the topic was deleted and created again. */
  #noteTopic(subscription: Subscription, topicId: string): void {
    if (topicId === subscription.topicId) return
    const { store, env } = this.#context
    const { name, topic } = subscription
    // The share group counts the lost records of a new topic from 0.
    store.report(subscription, 'topic', (now) => ({ ...now, topicId, acceptedLostRecords: 0 }))
    if (subscription.topicId === '') return
    store.reportLoss(subscription, TOPIC_WAS_DELETED, env.clock.now())
    env.logger.warn({ subscription: name, topic }, 'a topic was deleted and created again')
  }

  #assign(own: readonly Subscription[]): void {
    const byGroup = new Map(own.map((subscription) => [groupOf(subscription), subscription]))
    for (const [groupId, delivery] of this.#deliveries) {
      const subscription = byGroup.get(groupId)
      const isActive = subscription?.state === 'active'
      if (isActive && delivery.fits(subscription)) continue
      // A paused subscription may finish its requests, since cancelled ones would be repeated.
      void delivery.stop(
        subscription === undefined || isActive ? HANDOVER_MS : subscription.timeoutMs,
      )
    }
    const active = [...byGroup].filter(([, { state }]) => state === 'active')
    const bufferBytes = this.#context.config.get('ottla.webhooks.buffer.bytes')
    const maxBytes = Math.min(MAX_BYTES_OF_ONE, bufferBytes / active.length)
    for (const [groupId, subscription] of active) {
      const delivery = this.#deliveries.get(groupId) ?? this.#begin(groupId, subscription)
      if (delivery.fits(subscription)) delivery.update(subscription, maxBytes)
    }
  }

  #begin(groupId: string, subscription: Subscription): Delivery {
    const delivery = new Delivery(this.#context, subscription, () => {
      this.#deliveries.delete(groupId)
      this.reconcile()
    })
    this.#deliveries.set(groupId, delivery)
    return delivery
  }

  /** Deletes the groups of deleted subscriptions. One with a dead member waits for its session. */
  async #deleteGroups(): Promise<void> {
    const { store, client } = this.#context
    // The loop also visits what is added meanwhile.
    for (const groupId of store.groupsToDelete) {
      if (!this.#owns(groupId) || this.#deliveries.has(groupId)) continue
      const refusal = (await deleteGroups(client, [groupId])).get(groupId)
      const isGone = refusal === undefined || refusal.code === ErrorCode.GROUP_ID_NOT_FOUND
      if (isGone) await store.groupIsDeleted(groupId)
    }
  }

  #join(): NodeGroup {
    const { client, env, config } = this.#context
    return new NodeGroup({
      client,
      logger: env.logger,
      group: 'ottla-webhooks',
      member: String(config.get('node.id')),
      areBrokers: true,
      minSessionMs: config.get('group.min.session.timeout.ms'),
    })
  }

  #leave(): void {
    const nodeGroup = this.#nodeGroup
    this.#nodeGroup = undefined
    if (nodeGroup !== undefined) this.#leaving = nodeGroup.close()
  }

  /** Runs a task unless it is running already. After a failure, the next tick runs it again. */
  #inBackground(name: string, run: () => Promise<void>): void {
    void this.#background.begin(name, run)
  }
}

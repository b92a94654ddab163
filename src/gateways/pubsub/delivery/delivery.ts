import { isAlone } from '../../../config/node-roles.ts'
import type { Timer } from '../../../env/env.ts'
import { ownerRightsIn } from '../../../services/owners.ts'
import type { LossWatch } from '../../../services/push/loss-watch.ts'
import type { Metric } from '../../../services/service.ts'
import { BackgroundTasks } from '../../../services/state/background-tasks.ts'
import type { Gateway } from '../gateway.ts'
import type { Handlers } from '../methods.ts'
import type { Backlog, Owner, StoredSubscription } from '../stored.ts'
import { Acknowledgements } from './acknowledge.ts'
import { Backlogs } from './backlogs.ts'
import { type DeliveryContext, whyNoDeadLetters, whyNotPushed } from './context.ts'
import { Dispatchers } from './dispatchers.ts'
import { Expiry } from './expiry.ts'
import { lostRecordsOf, watchLosses } from './losses.ts'
import { Orphans } from './orphans.ts'
import { offsetsAt } from './progress.ts'
import { pullOf } from './pull.ts'
import type { Pushers } from './push/pushers.ts'
import { seekOf } from './seek.ts'
import { snapshotHandlers } from './snapshots.ts'
import { streamingPullOf } from './streaming-pull.ts'
import { type Group, isPushed } from './terms.ts'

type DeliveryHandlers = ReturnType<typeof snapshotHandlers> &
  Pick<Handlers, 'Pull' | 'StreamingPull' | 'Acknowledge' | 'ModifyAckDeadline' | 'Seek'>

/** How often the changes that other nodes have made are read, and leaders are looked up. */
const TICK_MS = 1_000

/** Pulls, pushes, acknowledges and replays the messages of all subscriptions. */
export class Delivery {
  readonly handlers: DeliveryHandlers
  readonly #context: DeliveryContext
  readonly #expiry: Expiry
  readonly #dispatchers: Dispatchers
  readonly #orphans: Orphans
  readonly #losses: LossWatch
  readonly #background: BackgroundTasks
  /** True if the cluster has no other node, so that all changes pass through this one. */
  readonly #isAlone: boolean
  /** The names of subscriptions that have changed in this turn of the event loop. */
  readonly #changed = new Set<string>()
  /** The code for pushing is loaded when the first push subscription appears. */
  #pushers: Pushers | undefined
  #wantsPushers = false
  #isLoaded = false
  #timer: Timer | undefined
  #isClosed = false

  constructor(gateway: Gateway) {
    const { context: service, ...shared } = gateway
    const { client, store } = shared
    const { env, config } = service
    const context: DeliveryContext = {
      env,
      config,
      rightsOf: ownerRightsIn(service, ({ remoteAddress }: Owner) => remoteAddress),
      clock: env.clock,
      machine: client.world.clock,
      backlogs: new Backlogs(gateway),
      counts: { delivered: 0, acknowledged: 0, filtered: 0, expired: 0, dead_lettered: 0 },
      ...shared,
    }
    this.#context = context
    this.#background = new BackgroundTasks(context.machine, env.logger)
    this.#orphans = new Orphans(client, store, env.logger)
    this.#losses = watchLosses(context)
    this.#isAlone = isAlone(config)
    this.#expiry = new Expiry(context, () => dispatchers.noteSubscribers())
    const dispatchers: Dispatchers = new Dispatchers(context, this.#expiry, () =>
      this.#tickIn(TICK_MS),
    )
    this.#dispatchers = dispatchers
    const acknowledgements = new Acknowledgements(context, dispatchers)
    this.handlers = {
      Pull: pullOf(context, dispatchers),
      StreamingPull: streamingPullOf(context, dispatchers, acknowledgements),
      Acknowledge: ({ subscription, ackIds }, call) =>
        acknowledgements.call(subscription, ackIds, call).then(() => ({})),
      ModifyAckDeadline: ({ subscription, ackIds, ackDeadlineSeconds }, call) =>
        acknowledgements.call(subscription, ackIds, call, ackDeadlineSeconds).then(() => ({})),
      Seek: seekOf(context, dispatchers),
      ...snapshotHandlers(context, dispatchers),
    }
    store.subscriptions.watch((name) => {
      if (this.#changed.size === 0) context.machine.endOfTick(() => this.#follow())
      this.#changed.add(name)
    })
    this.#tickIn(0)
  }

  /** Makes the share group of a new subscription, at the end of the topic or at `fromMs`. */
  async begin(name: string, kafkaTopic: string, fromMs?: number): Promise<Backlog> {
    const { client, backlogs } = this.#context
    const { topics } = await client.withRetries(() => client.metadata([kafkaTopic]))
    // If the topic has no partitions, the next request reports that it is gone.
    const count = topics[0]?.partitions.length || 1
    const start = fromMs === undefined ? 'latest' : { timeMs: fromMs }
    const firstOffsets = await offsetsAt(this.#context, kafkaTopic, count, start)
    return { id: await backlogs.groups.create(name, kafkaTopic, firstOffsets), firstOffsets }
  }

  /** Returns which right the owner or an editor lacks for pushing or for dead letters, if any. */
  refusalOf(subscription: StoredSubscription): string | undefined {
    const context = this.#context
    return whyNotPushed(context, subscription) ?? whyNoDeadLetters(context, subscription)
  }

  lostRecordsOf(subscription: StoredSubscription): Promise<number> {
    return lostRecordsOf(this.#context, subscription)
  }

  /** Deletes a share group that the store does not have, or no longer uses. Never rejects. */
  discard(group: Group): Promise<void> {
    return this.#context.backlogs.groups.delete(group)
  }

  /** Drops all state after a restore. Call it in the same turn as `Store.forget`. */
  restored(): void {
    this.#dispatchers.restored()
    this.#expiry.restored()
    this.#context.backlogs.routes.clear()
    this.#isLoaded = false
    this.#timer?.cancel()
    this.#timer = undefined
    this.#tickIn(0)
  }

  metrics(): Metric[] {
    const subscribers = this.#dispatchers.all.reduce(
      (sum, dispatcher) => sum + dispatcher.subscriberCount,
      0,
    )
    const counts = Object.entries(this.#context.counts)
    return [
      {
        name: 'ottla_pubsub_subscribers',
        type: 'gauge',
        help: 'Streams, waiting calls of Pull, and push subscriptions that this node serves.',
        samples: [{ value: subscribers, labels: {} }],
      },
      {
        name: 'ottla_pubsub_subscription_messages_total',
        type: 'counter',
        help: 'Messages of subscriptions, by what this node has done with them.',
        samples: counts.map(([outcome, value]) => ({ value, labels: { outcome } })),
      },
    ]
  }

  /** Ends streams with UNAVAILABLE, so that their clients connect again. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#expiry.close()
    this.#orphans.close()
    this.#losses.close()
    const closing = this.#pushers?.close()
    this.#dispatchers.close()
    await closing
  }

  #follow(): void {
    const { subscriptions } = this.#context.store
    const names = [...this.#changed]
    this.#changed.clear()
    if (this.#isClosed) return
    for (const name of names) {
      this.#dispatchers.follow(name)
      const subscription = subscriptions.get(name)
      this.#wantsPushers ||= subscription !== undefined && isPushed(subscription)
    }
    this.#pushers?.reconcile()
    if (this.#pushers?.isWaiting) this.#tickIn(TICK_MS)
    this.#loadPushers()
  }

  #loadPushers(): void {
    if (!this.#wantsPushers || this.#pushers !== undefined) return
    this.#tickIn(TICK_MS)
    void this.#background.begin('start to push', async () => {
      const { startPushers } = await import('./push/pushers.ts')
      const pushers = await startPushers(this.#context, this.#dispatchers, this.#expiry)
      if (this.#isClosed) return pushers.close()
      this.#pushers = pushers
      pushers.reconcile()
    })
  }

  #tickIn(delayMs: number): void {
    if (this.#isClosed) return
    this.#timer ??= this.#context.machine.after(delayMs, () => this.#tick())
  }

  #tick(): void {
    const { store } = this.#context
    const pushers = this.#pushers
    this.#timer = undefined
    const mustRead = !this.#isAlone || !this.#isLoaded
    if (mustRead || this.#dispatchers.all.length > 0 || pushers?.isWaiting) this.#tickIn(TICK_MS)
    if (mustRead) {
      void this.#background.begin('read subscriptions', async () => {
        await store.catchUp()
        this.#isLoaded = true
      })
    }
    void this.#background.begin('look for leaders', () => this.#dispatchers.tick())
    if (pushers === undefined) this.#loadPushers()
    else void this.#background.begin('look for nodes', () => pushers.tick())
  }
}

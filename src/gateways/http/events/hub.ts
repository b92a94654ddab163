import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Leases, type Settlement } from '../../../client/leases.ts'
import type { Clock, Timer } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { asHttpError } from '../errors.ts'
import type { Gateway } from '../gateway.ts'
import { Backlog } from './backlog.ts'
import { type BroadcastContext, BroadcastSubscriber } from './broadcast-subscriber.ts'
import type { Caller } from './caller.ts'
import { CutOffWatch } from './cut-off-watch.ts'
import { FairLimit } from './fair-limit.ts'
import { Feed, type FeedContext } from './feed.ts'
import { Group, type Member } from './group.ts'
import { type GroupContext, GroupSubscriber } from './group-subscriber.ts'
import { History } from './history.ts'
import type { GroupOptions, SubscriptionOptions } from './options.ts'
import { ReceiveLimit } from './receive-limit.ts'
import { Scheduler, type Task } from './scheduler.ts'
import { type Start, StartFinder } from './start-finder.ts'
import type { Destination, Subscriber } from './subscriber.ts'

/** Feeds and groups are limited, since each has connections of its own to the leaders. */
const MAX_FEEDS = 2_000
const MAX_GROUPS = 1_000
const MAX_FEED_BYTES = 2 * 1024 * 1024
const MAX_BYTES_OF_FEEDS = 32 * 1024 * 1024
/** Proxies close connections that are silent for 30 s or more. */
const TICK_MS = 15_000

/** What the subscribers of this node share. Without any, nothing of it runs. */
export class Hub implements BroadcastContext, GroupContext, FeedContext {
  readonly gateway: Gateway
  readonly client: KafkaClient
  readonly clientId: string
  /** The machine's clock, which connections follow too. Tests do not move it. */
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly backlog: Backlog
  readonly receiveLimit = new ReceiveLimit()
  readonly startFinder: StartFinder
  readonly history: History
  readonly leases: Leases
  readonly subscriberLimit: FairLimit
  readonly #feedLimit = new FairLimit(MAX_FEEDS, 'topics with subscribers')
  readonly #groupLimit = new FairLimit(MAX_GROUPS, 'groups with subscribers')
  /** The key is the topic id. */
  readonly #feeds = new Map<string, { readonly feed: Feed; readonly free: () => void }>()
  readonly #groups = new Map<string, { readonly group: Group; readonly free: () => void }>()
  readonly #leaving = new Set<Promise<void>>()
  readonly #ticks = new Set<Task>()
  readonly #watch: CutOffWatch
  #timer: Timer | undefined

  constructor(gateway: Gateway) {
    // A request to a node that hangs must not hold up the other parts of the gateway.
    const client = gateway.client.fork()
    const maxSubscribers = gateway.context.config.get('ottla.http.max.subscribers')
    this.gateway = gateway
    this.client = client
    this.clientId = client.settings.clientId
    this.clock = client.world.clock
    this.scheduler = new Scheduler(this.clock)
    this.backlog = new Backlog(this.clock, this.scheduler)
    this.startFinder = new StartFinder(client)
    this.history = new History(client, this.scheduler)
    this.leases = new Leases(client)
    this.subscriberLimit = new FairLimit(maxSubscribers, 'subscribers (ottla.http.max.subscribers)')
    this.#watch = new CutOffWatch({
      clock: this.clock,
      whyNotReady: () => gateway.context.whyNotReady?.() ?? [],
      hasSubscribers: () => this.#feeds.size + this.#groups.size > 0,
      cutOff: (reason) => this.failAll(`this node is cut off, so try another: ${reason}`),
    })
  }

  subscriber(options: SubscriptionOptions, destination: Destination): Subscriber {
    return options.groupId === undefined
      ? new BroadcastSubscriber(this, options, destination)
      : new GroupSubscriber(this, options, destination)
  }

  /** Calls `run` every few seconds, until the returned function is called. */
  onTick(run: () => void): () => void {
    const task: Task = { queue: 'live', run }
    this.#ticks.add(task)
    this.#timer ??= this.clock.after(TICK_MS, () => this.#tick())
    return () => this.#ticks.delete(task)
  }

  refusalOf(error: unknown): HttpError {
    const refusal = asHttpError(error)
    if (refusal instanceof HttpError) return refusal
    this.gateway.context.env.logger.error({ err: error }, 'an event stream failed')
    return new HttpError(500, 'the HTTP gateway failed; its log says why')
  }

  maxFeedBytes(): number {
    return Math.min(MAX_FEED_BYTES, MAX_BYTES_OF_FEEDS / this.#feeds.size)
  }

  joinFeed(subscriber: Subscriber, caller: Caller, { layout, end }: Start): Feed {
    const { feed } = this.#feeds.getOrInsertComputed(layout.topicId, () => ({
      free: this.#feedLimit.take(caller),
      feed: new Feed(this, layout, end),
    }))
    feed.subscribers.add(subscriber)
    this.#watch.start()
    return feed
  }

  leaveFeed(subscriber: Subscriber, feed: Feed): void {
    feed.subscribers.delete(subscriber)
    if (feed.subscribers.size > 0) return
    feed.close()
    this.#feeds.get(feed.layout.topicId)?.free()
    this.#feeds.delete(feed.layout.topicId)
  }

  joinGroup(member: Member, caller: Caller, options: GroupOptions): Group {
    const { group } = this.#groups.getOrInsertComputed(keyOf(options), () => ({
      free: this.#groupLimit.take(caller),
      group: new Group(this.client, options),
    }))
    group.checkAgrees(options)
    group.members.add(member)
    this.#watch.start()
    return group
  }

  leaveGroup(member: Member, options: GroupOptions): void {
    const entry = this.#groups.get(keyOf(options))
    entry?.group.members.delete(member)
    if (entry === undefined || entry.group.members.size > 0) return
    this.#groups.delete(keyOf(options))
    const leaving = entry.group.close().finally(() => {
      entry.free()
      this.#leaving.delete(leaving)
    })
    this.#leaving.add(leaving)
  }

  /** Settles a lease. If a subscriber of this node holds it, that one has room again at once. */
  async settle(groupId: string, topic: string, id: string, how: Settlement): Promise<boolean> {
    const group = this.#groups.get(keyOf({ groupId, topic }))?.group
    if (how.type !== 'extend') group?.unsettled.get(id)?.()
    return this.leases.settle(groupId, topic, id, how)
  }

  /** Ends all subscriptions. Their clients come back if they want more. */
  failAll(reason: string): void {
    const error = new HttpError(503, reason)
    const all = [
      ...[...this.#feeds.values()].flatMap(({ feed }) => [...feed.subscribers]),
      ...[...this.#groups.values()].flatMap(({ group }) => [...group.members]),
    ]
    for (const subscriber of all) subscriber.fail(error)
  }

  async close(): Promise<void> {
    this.failAll('the node stops')
    this.#timer?.cancel()
    this.#watch.stop()
    this.history.close()
    await Promise.all(this.#leaving)
    this.client.close()
  }

  #tick(): void {
    for (const task of this.#ticks) this.scheduler.add(task)
    this.#timer = this.#ticks.size > 0 ? this.clock.after(TICK_MS, () => this.#tick()) : undefined
  }
}

function keyOf({ groupId, topic }: { readonly groupId: string; readonly topic: string }): string {
  return JSON.stringify([groupId, topic])
}

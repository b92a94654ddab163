import { Backoff } from '../../../base/backoff.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import type { Timer } from '../../../env/env.ts'
import { LastingFailure } from '../../../services/state/lasting-failure.ts'
import type { StoredSubscription } from '../stored.ts'
import type { PullAction } from './backlogs.ts'
import type { DeliveryContext } from './context.ts'
import { type LeasedMessages, readLeased } from './read-leased.ts'
import type { TopicRoutes } from './routes.ts'

export interface PollsOptions {
  readonly subscription: () => StoredSubscription
  /** Returns what to ask the leaders for, or undefined while no subscriber has room. */
  readonly wanted: () => PullAction | undefined
  readonly onLeased: (
    subscription: StoredSubscription,
    read: LeasedMessages,
    wanted: PullAction,
  ) => void
}

interface Poll {
  readonly subscription: StoredSubscription
  readonly routes: TopicRoutes
  readonly partitions: readonly number[]
}

/** A long poll ends before the request times out, and before a leader forgets an idle group. */
const MAX_WAIT_MS = 20_000

/**
 * Keeps a long poll at each leader of a subscription's topic while subscribers have room. Leaders
 * that have a backlog are asked in turn, so that none starves the others.
 */
export class Polls {
  readonly #context: DeliveryContext
  readonly #options: PollsOptions
  readonly #client: KafkaClient
  readonly #failure: LastingFailure
  /** The requests in progress, by the node id of the leader. */
  readonly #running = new Map<number, Poll>()
  /** The leaders whose last answer had records, in the order of their turns. */
  readonly #backlogged = new Set<number>()
  /** Partitions that have failed. They are left out until the retry, so as to hold up no others. */
  readonly #failed = new Set<number>()
  /** The leader with a backlog that is being asked now. */
  #turn: number | undefined
  #routes: TopicRoutes | undefined
  #retry: Timer | undefined
  readonly #backoff = new Backoff({ firstMs: 10, longestMs: 1_000 })
  #hasAskedForRoutes = false
  #isClosed = false

  constructor(context: DeliveryContext, options: PollsOptions) {
    const { client, machine, env } = context
    this.#context = context
    this.#options = options
    this.#client = client.fork()
    const work = `deliver the messages of ${options.subscription().name}`
    this.#failure = new LastingFailure(machine, env.logger, work)
  }

  get isIdle(): boolean {
    return this.#running.size === 0
  }

  /** Sends the requests that are missing. Call it whenever subscribers may have more room. */
  poll(): void {
    const wanted = this.#isClosed ? undefined : this.#options.wanted()
    if (wanted === undefined) return
    const routes = this.#routes
    if (routes === undefined) {
      if (!this.#hasAskedForRoutes) void this.#route()
      return
    }
    for (const leader of routes.byLeader.keys()) {
      if (this.#running.has(leader) || this.#backlogged.has(leader)) continue
      void this.#ask(routes, leader, { maxWaitMs: MAX_WAIT_MS, ...wanted }, false)
    }
    const [next] = this.#backlogged
    if (next === undefined || this.#turn !== undefined) return
    this.#backlogged.delete(next)
    void this.#ask(routes, next, wanted, true)
  }

  /** Follows the leaders and partitions that the topic was last seen to have. */
  reroute(): void {
    const routes = this.#context.backlogs.routes.known(this.#options.subscription().topic)
    this.#routes = routes
    for (const leader of this.#backlogged) {
      if (routes?.byLeader.has(leader) !== true) this.#backlogged.delete(leader)
    }
    // A former leader may be silent, and would hold up the others until its request times out.
    if (this.#turn !== undefined && !routes?.byLeader.has(this.#turn)) this.#turn = undefined
    for (const [leader, poll] of this.#running) {
      const asked = new Set(poll.partitions)
      if (this.#usable(routes, leader).some((it) => !asked.has(it))) this.#interrupt(leader, poll)
    }
    this.poll()
  }

  /** Makes the long polls return. Closing their connection instead could lose leased messages. */
  interrupt(): void {
    for (const [leader, poll] of this.#running) this.#interrupt(leader, poll)
  }

  close(): void {
    this.#isClosed = true
    this.#retry?.cancel()
    this.#client.close()
  }

  #interrupt(leader: number, { subscription, routes }: Poll): void {
    void this.#context.backlogs.interrupt(subscription, routes, leader, this.#client)
  }

  #usable(routes: TopicRoutes | undefined, leader: number): readonly number[] {
    const partitions = routes?.byLeader.get(leader) ?? []
    return this.#failed.size === 0 ? partitions : partitions.filter((it) => !this.#failed.has(it))
  }

  async #route(): Promise<void> {
    this.#hasAskedForRoutes = true
    try {
      await this.#context.backlogs.routes.current(this.#options.subscription().topic)
      this.#failed.clear()
      this.reroute()
    } catch (error) {
      this.#fail([], error)
    }
  }

  async #ask(
    routes: TopicRoutes,
    leader: number,
    wanted: PullAction,
    isTurn: boolean,
  ): Promise<void> {
    const context = this.#context
    const subscription = this.#options.subscription()
    const partitions = this.#usable(routes, leader)
    if (partitions.length === 0) return
    this.#running.set(leader, { subscription, routes, partitions })
    if (isTurn) this.#turn = leader
    try {
      const leased = await context.backlogs.acquire(
        subscription,
        routes,
        leader,
        partitions,
        wanted,
        this.#client,
      )
      const latest = this.#options.subscription()
      // The subscription's settings may have changed during the long poll.
      const settings = latest.backlog.id === subscription.backlog.id ? latest : subscription
      const read = await readLeased(context, settings, leased)
      for (const { partition, error } of read.failures) this.#fail([partition], error)
      if (this.#failed.size === 0) {
        this.#backoff.reset()
        this.#failure.succeeded()
      }
      const hasRecords = read.messages.length + read.droppedCount > 0
      const leaders = this.#routes?.byLeader
      if (hasRecords && leaders?.has(leader) && leaders.size > 1) this.#backlogged.add(leader)
      if (hasRecords) this.#options.onLeased(settings, read, wanted)
    } catch (error) {
      this.#fail(partitions, error)
    }
    this.#running.delete(leader)
    if (this.#turn === leader) this.#turn = undefined
    this.poll()
  }

  #fail(partitions: readonly number[], error: unknown): void {
    for (const partition of partitions) this.#failed.add(partition)
    if (this.#isClosed || this.#retry !== undefined) return
    const { machine, backlogs } = this.#context
    const isTemporary = error instanceof Error && isRetriable(error)
    if (!isTemporary || this.#backoff.isLongest) this.#failure.failed(error)
    this.#retry = machine.after(this.#backoff.next(), async () => {
      const subscription = this.#options.subscription()
      // The repair is not awaited, because it can hang for as long as a leader is away.
      if (error instanceof BrokerError)
        void Promise.allSettled([backlogs.groups.repair(subscription)])
      this.#retry = undefined
      await this.#route()
    })
  }
}

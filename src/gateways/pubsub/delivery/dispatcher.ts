import { isDeepStrictEqual } from 'node:util'
import { pushAll } from '../../../base/push-all.ts'
import type { Lease } from '../../../client/leases.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { authorize } from '../rights.ts'
import { StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import { ackIdOf } from './ack-ids.ts'
import { acquireNow } from './acquire-now.ts'
import type { PullAction } from './backlogs.ts'
import { type Batch, type Capacity, divide, MAX_BYTES, MAX_MESSAGES } from './batches.ts'
import type { DeliveryContext } from './context.ts'
import { LeaseWatch } from './lease-watch.ts'
import type { Leased } from './leased.ts'
import { Polls } from './polls.ts'
import { isPushed, termsOf } from './terms.ts'

/** A stream, a call of Pull, or the pushing to an endpoint. */
export interface Subscriber {
  readonly user: EndUser
  readonly capacity: Capacity
  readonly isStream?: boolean
  /** The initial ack deadline of the subscriber's messages. */
  readonly leaseMs: number
  take(messages: readonly Leased[], subscription: StoredSubscription): void
  /** Called with leases that were settled through this node. */
  settled?(ackIds: readonly string[]): void
  /** Called when the subscription has changed. The subscriber ends itself if it must. */
  changed(now: StoredSubscription, before: StoredSubscription): void
  end(error: StatusError): void
}

const MIN_THROTTLE_MS = 50
const SWEEP_LEASE_MS = 60_000

/** Brings the messages of one subscription to its subscribers on this node. */
export class Dispatcher {
  readonly #context: DeliveryContext
  /** The subscribers, in the order of their turns. */
  readonly #subscribers = new Set<Subscriber>()
  readonly #throttled = new Set<Subscriber>()
  readonly #polls: Polls
  /** Watches the leases of last attempts, whose end makes a dead letter even if nobody pulls. */
  readonly #lastAttempts: LeaseWatch<Lease>
  #subscription: StoredSubscription
  /** The average size of the last messages. It estimates how many fit in a response. */
  #usualBytes = 1
  #droppedCount = 0
  #sweep: Promise<void> = Promise.resolve()
  #nextSweep: Promise<void> | undefined
  #isClosed = false

  constructor(context: DeliveryContext, subscription: StoredSubscription) {
    this.#context = context
    this.#subscription = subscription
    this.#polls = new Polls(context, {
      subscription: () => this.#subscription,
      wanted: () => this.#wanted(),
      onLeased: (of, { messages, droppedCount }, { leaseMs }) => {
        this.#droppedCount = droppedCount
        void this.dispatch(of, messages, leaseMs ?? 0, this.#ready())
      },
    })
    this.#lastAttempts = new LeaseWatch(context, {
      subscription: () => this.#subscription,
      isUrgent: () => !this.#isClosed,
      checked: () => void this.forwardDeadLetters(),
    })
  }

  get subscription(): StoredSubscription {
    return this.#subscription
  }

  get subscriberCount(): number {
    return this.#subscribers.size
  }

  get isIdle(): boolean {
    return this.#subscribers.size + this.#lastAttempts.entries.size === 0 && this.#polls.isIdle
  }

  add(subscriber: Subscriber): void {
    this.#subscribers.add(subscriber)
    this.#polls.poll()
  }

  remove(subscriber: Subscriber): void {
    if (this.#subscribers.delete(subscriber) && this.#ready().length === 0) this.#polls.interrupt()
  }

  /** Asks for more messages. Call it when a subscriber has more room. */
  poll(): void {
    this.#polls.poll()
  }

  reroute(): void {
    this.#polls.reroute()
  }

  /** Applies a new version of the same subscription. */
  update(now: StoredSubscription): void {
    const before = this.#subscription
    if (now === before) return
    this.#subscription = now
    const isSameGroup = now.backlog.id === before.backlog.id
    if (!isSameGroup) this.#lastAttempts.entries.clear()
    for (const subscriber of [...this.#subscribers]) subscriber.changed(now, before)
    const isSameTerms = isDeepStrictEqual(termsOf(now), termsOf(before))
    if (!isSameGroup || !isSameTerms || isPushed(now) !== isPushed(before)) this.#polls.interrupt()
    this.#polls.poll()
  }

  /** Frees the room of leases that this node has accepted or released. */
  settled(ackIds: readonly string[]): void {
    this.#lastAttempts.settled(ackIds)
    for (const subscriber of this.#subscribers) subscriber.settled?.(ackIds)
    this.#polls.poll()
  }

  /** Gives the messages to these subscribers, and returns the rest to the leaders. */
  async dispatch(
    leasedFor: StoredSubscription,
    messages: readonly Leased[],
    leaseMs: number,
    subscribers: readonly Subscriber[],
  ): Promise<void> {
    const { backlogs, client } = this.#context
    const subscription = this.#subscription
    if (messages.length === 0 || leasedFor.backlog.id !== subscription.backlog.id) return
    this.#usualBytes = 1 + messages.reduce((sum, { bytes }) => sum + bytes, 0) / messages.length
    const { clientId } = client.settings
    // Leases for pushing follow another clock, so they cannot serve pulls, nor the reverse.
    const isUsable = isPushed(leasedFor) === isPushed(subscription)
    const capacities = isUsable
      ? subscribers.map((subscriber) => capacityOf(subscriber, clientId))
      : []
    const { batches, left } = divide(messages, capacities, subscription.isOrdered)
    for (const [index, batch] of batches.entries()) {
      const subscriber = subscribers[index]!
      if (batch.messages.length === 0) continue
      if (this.#admit(subscriber, batch)) this.#give(subscriber, batch.messages, leaseMs)
      else pushAll(left, batch.messages)
    }
    if (left.length > 0) await backlogs.trySettle(subscription, left, { type: 'return' })
  }

  /** Forwards the messages that have had their last attempt by now. Never rejects. */
  forwardDeadLetters(): Promise<void> {
    this.#nextSweep ??= this.#sweep.then(() => {
      this.#nextSweep = undefined
      this.#sweep = this.#sweepOnce()
      return this.#sweep
    })
    return this.#nextSweep
  }

  close(error: StatusError): void {
    this.#isClosed = true
    this.#polls.close()
    for (const subscriber of [...this.#subscribers]) subscriber.end(error)
    this.#subscribers.clear()
  }

  #ready(): Subscriber[] {
    return [...this.#subscribers].filter((subscriber) => {
      const { messages, bytes } = subscriber.capacity
      return messages > 0 && bytes > 0 && !this.#throttled.has(subscriber)
    })
  }

  #wanted(): PullAction | undefined {
    const ready = this.#ready()
    const [first] = ready
    if (first === undefined) return undefined
    // Asks for more if many were dropped, or a filter would be applied to one message at a time.
    let count = 2 * this.#droppedCount
    for (const { capacity } of ready) {
      count += Math.min(
        capacity.messages,
        Math.ceil(Math.min(capacity.bytes, MAX_BYTES) / this.#usualBytes),
      )
    }
    return {
      maxRecords: Math.min(MAX_MESSAGES, count),
      maxBytes: MAX_BYTES,
      leaseMs: first.leaseMs,
      byMachineClock: isPushed(this.#subscription),
    }
  }

  /** Checks the subscriber's ACLs again, since they may have changed, and charges its quota. */
  #admit(subscriber: Subscriber, { bytes }: Batch): boolean {
    const { names, machine, client } = this.#context
    const { name, topic } = this.#subscription
    const { user } = subscriber
    try {
      authorize(user, 'READ', 'GROUP', names.inAcls('subscriptions', name))
      authorize(user, 'READ', 'TOPIC', topic.kafkaTopic)
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
      subscriber.end(error)
      return false
    }
    const quota = user.quota(client.settings.clientId)
    if (quota === undefined || quota.fetched(bytes)) return true
    this.#throttled.add(subscriber)
    machine.after(Math.max(MIN_THROTTLE_MS, quota.throttleMs), () => {
      this.#throttled.delete(subscriber)
      this.#polls.poll()
    })
    return false
  }

  #give(subscriber: Subscriber, messages: readonly Leased[], leaseMs: number): void {
    const { backlogs, counts } = this.#context
    const subscription = this.#subscription
    if (subscriber.leaseMs !== leaseMs) {
      void backlogs.trySettle(subscription, messages, {
        type: 'extend',
        leaseMs: subscriber.leaseMs,
      })
    }
    const { deadLetter, backlog } = subscription
    if (deadLetter !== undefined) {
      for (const { record: _, ...lease } of messages) {
        if (lease.deliveryCount < deadLetter.maxAttempts) continue
        this.#lastAttempts.entries.set(ackIdOf(backlog.id, lease, subscriber.isStream), lease)
      }
      this.#lastAttempts.watch()
    }
    if (this.#subscribers.delete(subscriber)) this.#subscribers.add(subscriber)
    counts.delivered += messages.length
    subscriber.take(messages, subscription)
  }

  async #sweepOnce(): Promise<void> {
    const context = this.#context
    const subscription = this.#subscription
    if (subscription.deadLetter === undefined) return
    const minDeliveryCount = subscription.deadLetter.maxAttempts
    const wanted = { count: 1, leaseMs: SWEEP_LEASE_MS, minDeliveryCount }
    try {
      const { messages } = await acquireNow(context, subscription, wanted, () => this.#isClosed)
      await context.backlogs.settle(subscription, messages, { type: 'return' })
    } catch (err) {
      const fields = { err, subscription: subscription.name }
      context.env.logger.debug(fields, 'dead letters wait for the next pull')
    }
  }
}

function capacityOf({ capacity, user }: Subscriber, clientId: string): Capacity {
  const maxBytes = user.quota(clientId)?.maxFetchedBytes ?? capacity.bytes
  return { messages: capacity.messages, bytes: Math.min(capacity.bytes, Math.max(1, maxBytes)) }
}

import { pushAll } from '../../../../base/push-all.ts'
import { MIB } from '../../../../config/keys/row.ts'
import type { OutgoingHttp, Timer } from '../../../../env/env.ts'
import type { EndUser } from '../../../../http/listener-security.ts'
import { type Outcome, post } from '../../../../services/push/post.ts'
import { LastingFailure } from '../../../../services/state/lasting-failure.ts'
import type { StoredSubscription } from '../../stored.ts'
import { type Capacity, NO_CAPACITY, orderingKeyOf } from '../batches.ts'
import { type DeliveryContext, whyNotPushed } from '../context.ts'
import type { Dispatcher, Subscriber } from '../dispatcher.ts'
import type { Leased } from '../leased.ts'
import { isPushed } from '../terms.ts'
import { requestOf } from './request.ts'
import { PushWindow } from './window.ts'

export interface PusherOptions {
  readonly http: OutgoingHttp
  readonly onDelivered: (subscription: StoredSubscription) => void
}

/** After this node dies, another sends its messages within this time, by the machine's clock. */
const LEASE_MS = 10_000
const EXTENSION_INTERVAL_MS = 3_000
const MAX_HELD_BYTES = 16 * MIB
const PROCESSING = 102
const SUCCESSES: ReadonlySet<number> = new Set([PROCESSING, 200, 201, 202, 204])

/** Sends a subscription's messages to its endpoint, those of one ordering key one at a time. */
export class Pusher implements Subscriber {
  readonly leaseMs = LEASE_MS
  readonly #context: DeliveryContext
  readonly #options: PusherOptions
  readonly #dispatcher: Dispatcher
  readonly #window: PushWindow
  readonly #failure: LastingFailure
  /** Each entry has the messages of one ordering key, or without ordering a single message. */
  readonly #waiting: (readonly Leased[])[] = []
  readonly #running = new Set<Promise<void>>()
  /** The messages that are waiting or being sent. Their leases are extended. */
  readonly #held = new Set<Leased>()
  #heldBytes = 0
  #delivered: Leased[] = []
  #accepting: Promise<unknown> | undefined
  #subscription: StoredSubscription
  #extension: Timer | undefined
  #stopped: Promise<void> | undefined

  constructor(context: DeliveryContext, dispatcher: Dispatcher, options: PusherOptions) {
    const { clock, machine, env } = context
    this.#context = context
    this.#options = options
    this.#dispatcher = dispatcher
    this.#subscription = dispatcher.subscription
    this.#window = new PushWindow(clock, () => this.#sendMore())
    const work = `push the messages of ${dispatcher.subscription.name}`
    this.#failure = new LastingFailure(machine, env.logger, work)
    dispatcher.add(this)
  }

  get user(): EndUser {
    return this.#context.rightsOf(this.#subscription).owner
  }

  get isStopped(): boolean {
    return this.#stopped !== undefined
  }

  /** The pusher takes one window of messages ahead of those that it is sending. */
  get capacity(): Capacity {
    if (this.isStopped || this.#waiting.length > 0) return NO_CAPACITY
    return { messages: this.#window.size, bytes: MAX_HELD_BYTES - this.#heldBytes }
  }

  take(messages: readonly Leased[]): void {
    const { isOrdered } = this.#subscription
    const sequences = Map.groupBy(
      messages,
      (message) => (isOrdered && orderingKeyOf(message)) || message,
    )
    // A new leader has leased these keys again. The old copies are dropped to keep the order.
    if (isOrdered)
      this.#forget([...this.#held].filter((it) => sequences.has(orderingKeyOf(it) ?? it)))
    for (const message of messages) {
      this.#held.add(message)
      this.#heldBytes += message.bytes
    }
    pushAll(this.#waiting, [...sequences.values()])
    this.#keepExtending()
    this.#startSequences()
  }

  changed(now: StoredSubscription, before: StoredSubscription): void {
    if (!isPushed(now) || now.backlog.id !== before.backlog.id) {
      this.end()
      return
    }
    this.#subscription = now
    if (now.push?.endpoint === before.push?.endpoint) return
    this.#window.reset()
    this.#startSequences()
  }

  end(error?: Error): void {
    if (error !== undefined) this.#failure.failed(error)
    void this.stop()
  }

  /** Starts no more requests. Resolves when the running ones are answered and settled. */
  stop(): Promise<void> {
    this.#stopped ??= Promise.resolve().then(async () => {
      this.#dispatcher.remove(this)
      await Promise.all([this.#return(this.#waiting.splice(0).flat()), ...this.#running])
      await this.#accepting
      this.#window.reset()
      this.#extension?.cancel()
    })
    return this.#stopped
  }

  #sendMore(): void {
    this.#startSequences()
    this.#dispatcher.poll()
  }

  #startSequences(): void {
    while (this.#running.size < this.#window.size && !this.isStopped) {
      const sequence = this.#waiting.shift()
      if (sequence === undefined) return
      const running = this.#sendSequence(sequence).finally(() => {
        this.#running.delete(running)
        this.#sendMore()
      })
      this.#running.add(running)
    }
  }

  /** Sends messages one after another, and stops at the first failure. Never rejects. */
  async #sendSequence(sequence: readonly Leased[]): Promise<void> {
    for (const [index, message] of sequence.entries()) {
      if (whyNotPushed(this.#context, this.#subscription) !== undefined) this.end()
      if (!this.#held.has(message)) return
      const outcome = this.isStopped ? undefined : await this.#send(message)
      if (outcome?.kind === 'delivered') {
        this.#accept(message)
        continue
      }
      const rest = sequence.slice(index)
      if (outcome === undefined || outcome.kind === 'cancelled') return this.#return(rest)
      // On the release, the leader also takes back the later messages of the ordering key.
      this.#forget(rest)
      return this.#release(message, outcome.endMs)
    }
  }

  async #send(message: Leased): Promise<Outcome> {
    const { clock, machine } = this.#context
    const subscription = this.#subscription
    const outcome = await post(
      { clock, machine, http: this.#options.http },
      {
        url: new URL(subscription.push?.endpoint ?? ''),
        timeoutMs: subscription.ackDeadlineSeconds * 1_000,
        finalInterimStatus: PROCESSING,
        ...requestOf(subscription, message),
      },
      (status) => SUCCESSES.has(status),
    )
    // The answer of an earlier endpoint must not change the pace for the present one.
    if (subscription.push?.endpoint === this.#subscription.push?.endpoint)
      this.#window.record(outcome)
    if (outcome.kind === 'delivered') this.#failure.succeeded()
    else if (outcome.kind !== 'cancelled') this.#failure.failed(new Error(outcome.reason))
    return outcome
  }

  /** Acknowledges a message. All those of one turn of the event loop share a request. */
  #accept(message: Leased): void {
    const { backlogs, machine, counts } = this.#context
    this.#forget([message])
    counts.acknowledged++
    if (this.#delivered.push(message) > 1) return
    this.#accepting = new Promise<void>((resolve) => machine.endOfTick(resolve)).then(() => {
      const delivered = this.#delivered
      this.#delivered = []
      this.#options.onDelivered(this.#subscription)
      return backlogs.trySettle(this.#subscription, delivered, { type: 'accept' })
    })
  }

  async #release(message: Leased, failedMs: number): Promise<void> {
    const subscription = this.#subscription
    const settlement = { type: 'release', failedMs } as const
    await this.#context.backlogs.trySettle(subscription, [message], settlement)
    const lastAttempt = subscription.deadLetter?.maxAttempts ?? Number.POSITIVE_INFINITY
    if (message.deliveryCount >= lastAttempt) await this.#dispatcher.forwardDeadLetters()
  }

  async #return(messages: readonly Leased[]): Promise<void> {
    this.#forget(messages)
    await this.#context.backlogs.trySettle(this.#subscription, messages, { type: 'return' })
  }

  #forget(messages: readonly Leased[]): void {
    for (const message of messages) if (this.#held.delete(message)) this.#heldBytes -= message.bytes
  }

  #keepExtending(): void {
    const { machine, backlogs } = this.#context
    if (this.#held.size === 0) return
    this.#extension ??= machine.after(EXTENSION_INTERVAL_MS, () => {
      this.#extension = undefined
      const settlement = { type: 'extend', leaseMs: LEASE_MS } as const
      void backlogs.trySettle(this.#subscription, [...this.#held], settlement)
      this.#keepExtending()
    })
  }
}

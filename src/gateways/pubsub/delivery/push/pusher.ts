import { groupBy } from '../../../../base/group-by.ts'
import { pushAll } from '../../../../base/push-all.ts'
import { MIB } from '../../../../config/keys/row.ts'
import type { OutgoingHttp, Timer } from '../../../../env/env.ts'
import type { EndUser } from '../../../../http/listener-security.ts'
import { type Outcome, post } from '../../../../services/push/post.ts'
import { LastingFailure } from '../../../../services/state/lasting-failure.ts'
import type { StoredSubscription } from '../../stored.ts'
import type { Feed, Subscriber } from '../feed.ts'
import type { Leased } from '../leased.ts'
import { lineOf, NO_ROOM, type Room } from '../portions.ts'
import { ownerOf, type Surroundings } from '../surroundings.ts'
import { isPushed } from '../terms.ts'
import { Pace } from './pace.ts'
import { requestOf } from './request.ts'

export interface PusherOptions {
  readonly http: OutgoingHttp
  readonly onDelivered: (subscription: StoredSubscription) => void
}

/** By the machine's clock: how long after the death of this node another sends its messages. */
const LEASE_MS = 10_000
const EXTENSION_INTERVAL_MS = 3_000
const MAX_HELD_BYTES = 16 * MIB
const PROCESSING = 102
const SUCCESSES: ReadonlySet<number> = new Set([PROCESSING, 200, 201, 202, 204])

/** Sends the messages of one backlog to its endpoint, those of an ordering key one at a time. */
export class Pusher implements Subscriber {
  readonly leaseMs = LEASE_MS
  readonly #surroundings: Surroundings
  readonly #options: PusherOptions
  readonly #feed: Feed
  readonly #pace: Pace
  readonly #failure: LastingFailure
  /** Lines of messages that wait for their turn. Without order, each has one. */
  readonly #waiting: (readonly Leased[])[] = []
  readonly #running = new Set<Promise<void>>()
  /** Their leases are extended. */
  readonly #held = new Set<Leased>()
  #heldBytes = 0
  #delivered: Leased[] = []
  #accepting: Promise<unknown> | undefined
  #subscription: StoredSubscription
  #extension: Timer | undefined
  #stopped: Promise<void> | undefined

  constructor(surroundings: Surroundings, feed: Feed, options: PusherOptions) {
    const { clock, machine, context } = surroundings
    this.#surroundings = surroundings
    this.#options = options
    this.#feed = feed
    this.#subscription = feed.subscription
    this.#pace = new Pace(clock, () => this.#sendMore())
    const work = `push the messages of ${feed.subscription.name}`
    this.#failure = new LastingFailure(machine, context.env.logger, work)
    feed.add(this)
  }

  get user(): EndUser {
    return ownerOf(this.#surroundings, this.#subscription)
  }

  get isStopped(): boolean {
    return this.#stopped !== undefined
  }

  /** It reads one window ahead. */
  get room(): Room {
    if (this.isStopped || this.#waiting.length > 0) return NO_ROOM
    return { messages: this.#pace.window, bytes: MAX_HELD_BYTES - this.#heldBytes }
  }

  take(messages: readonly Leased[]): void {
    const { isOrdered } = this.#subscription
    const lines = groupBy(messages, (message) => (isOrdered && lineOf(message)) || message)
    // A new leader has leased these keys again. Two lines of a key would overtake each other.
    if (isOrdered) this.#letGo([...this.#held].filter((it) => lines.has(lineOf(it) ?? it)))
    for (const message of messages) {
      this.#held.add(message)
      this.#heldBytes += message.bytes
    }
    pushAll(this.#waiting, [...lines.values()])
    this.#keepExtending()
    this.#startLines()
  }

  changed(now: StoredSubscription, before: StoredSubscription): void {
    if (!isPushed(now) || now.backlog.id !== before.backlog.id) {
      this.end()
      return
    }
    this.#subscription = now
    if (now.push?.endpoint === before.push?.endpoint) return
    this.#pace.reset()
    this.#startLines()
  }

  end(error?: Error): void {
    if (error !== undefined) this.#failure.failed(error)
    void this.stop()
  }

  /** Begins no more requests. Resolves when the others are answered, and all is settled. */
  stop(): Promise<void> {
    this.#stopped ??= Promise.resolve().then(async () => {
      this.#feed.remove(this)
      await Promise.all([this.#giveBack(this.#waiting.splice(0).flat()), ...this.#running])
      await this.#accepting
      this.#pace.reset()
      this.#extension?.cancel()
    })
    return this.#stopped
  }

  #sendMore(): void {
    this.#startLines()
    this.#feed.poll()
  }

  #startLines(): void {
    while (this.#running.size < this.#pace.window && !this.isStopped) {
      const line = this.#waiting.shift()
      if (line === undefined) return
      const running = this.#sendLine(line).finally(() => {
        this.#running.delete(running)
        this.#sendMore()
      })
      this.#running.add(running)
    }
  }

  /** Never rejects. */
  async #sendLine(line: readonly Leased[]): Promise<void> {
    for (const [index, message] of line.entries()) {
      if (!this.#held.has(message)) return
      const outcome = this.isStopped ? undefined : await this.#send(message)
      if (outcome?.kind === 'delivered') {
        this.#accept(message)
        continue
      }
      const rest = line.slice(index)
      if (outcome === undefined || outcome.kind === 'cancelled') return this.#giveBack(rest)
      // The leader takes back the later messages of its key with it.
      this.#letGo(rest)
      return this.#release(message, outcome.endMs)
    }
  }

  async #send(message: Leased): Promise<Outcome> {
    const { clock, machine } = this.#surroundings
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
    // What an earlier endpoint says does not hold for the present one.
    if (subscription.push?.endpoint === this.#subscription.push?.endpoint) this.#pace.heed(outcome)
    if (outcome.kind === 'delivered') this.#failure.succeeded()
    else if (outcome.kind !== 'cancelled') this.#failure.failed(new Error(outcome.reason))
    return outcome
  }

  /** Those of one turn of the event loop share a request. */
  #accept(message: Leased): void {
    const { backlogs, machine, counts } = this.#surroundings
    this.#letGo([message])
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
    await this.#surroundings.backlogs.trySettle(subscription, [message], settlement)
    const lastAttempt = subscription.deadLetter?.maxAttempts ?? Number.POSITIVE_INFINITY
    if (message.deliveryCount >= lastAttempt) await this.#feed.forwardDeadLetters()
  }

  async #giveBack(messages: readonly Leased[]): Promise<void> {
    this.#letGo(messages)
    await this.#surroundings.backlogs.trySettle(this.#subscription, messages, { type: 'return' })
  }

  #letGo(messages: readonly Leased[]): void {
    for (const message of messages) if (this.#held.delete(message)) this.#heldBytes -= message.bytes
  }

  #keepExtending(): void {
    const { machine, backlogs } = this.#surroundings
    if (this.#held.size === 0) return
    this.#extension ??= machine.after(EXTENSION_INTERVAL_MS, () => {
      this.#extension = undefined
      const settlement = { type: 'extend', leaseMs: LEASE_MS } as const
      void backlogs.trySettle(this.#subscription, [...this.#held], settlement)
      this.#keepExtending()
    })
  }
}

import type { OutgoingHttp, Timer } from '../../env/env.ts'
import type { Outcome } from '../push/post.ts'
import { attempt, type Message, type Receiver, receiverOf } from './attempt.ts'
import type { WebhookContext } from './context.ts'
import type { Subscription } from './subscription.ts'

interface Waiting {
  readonly message: Message
  readonly resolve: (outcome: Outcome) => void
  readonly reject: (error: unknown) => void
}

/** Each sign of overload in a row adds this to the gap between two requests. */
const GAP_STEP_MS = 2
const MAX_GAP_MS = 1_000
const NOT_SENT: Outcome = {
  kind: 'cancelled',
  reason: '',
  retryAfterMs: 0,
  durationMs: 0,
  endMs: 0,
}

/** Sends the requests of one subscription in their order, no faster than its receiver allows. */
export class RequestQueue {
  readonly #context: WebhookContext
  readonly #http: Promise<OutgoingHttp>
  readonly #waiting: Waiting[] = []
  #receiver: Receiver
  #running = 0
  /** How many requests may run at once. It halves on overload, and grows by one otherwise. */
  #window: number
  #gapMs = 0
  #gap: Timer | undefined
  /** Set while the receiver's Retry-After holds all requests back. */
  #hold: { readonly untilMs: number; readonly timer: Timer } | undefined
  #isStopped = false

  constructor(context: WebhookContext, subscription: Subscription) {
    const { env, trusted, targets } = context
    this.#context = context
    this.#http = env.http.client({ trusted, refuseAddress: targets.refuseAddress })
    this.#receiver = receiverOf(subscription)
    this.#window = subscription.concurrency
  }

  get gapMs(): number {
    return this.#gapMs
  }

  update(subscription: Subscription): void {
    if (subscription === this.#receiver.subscription) return
    const { url, concurrency } = this.#receiver.subscription
    this.#receiver = receiverOf(subscription)
    if (subscription.url === url && subscription.concurrency === concurrency) return
    this.#window = subscription.concurrency
    this.#endPauses()
    this.#sendMore()
  }

  send(message: Message): Promise<Outcome> {
    if (this.#isStopped) return Promise.resolve(NOT_SENT)
    return new Promise((resolve, reject) => {
      this.#waiting.push({ message, resolve, reject })
      this.#sendMore()
    })
  }

  /** Cancels all that is not sent yet. */
  stop(): void {
    this.#isStopped = true
    this.#endPauses()
    for (const { resolve } of this.#waiting.splice(0)) resolve(NOT_SENT)
  }

  /** Stops the queue, and also cancels the requests in progress. */
  async close(): Promise<void> {
    this.stop()
    const http = await this.#http
    http.close()
  }

  #sendMore(): void {
    while (this.#running < this.#window && this.#gap === undefined && this.#hold === undefined) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#running++
      this.#attempt(next.message).then(next.resolve, next.reject)
      if (this.#gapMs === 0) continue
      this.#gap = this.#context.client.world.clock.after(this.#gapMs, () => {
        this.#gap = undefined
        this.#sendMore()
      })
    }
  }

  async #attempt(message: Message): Promise<Outcome> {
    const receiver = this.#receiver
    try {
      const outcome = await attempt(this.#context, await this.#http, receiver, message)
      // The answer of an earlier URL must not slow down or disable the present one.
      if (receiver.subscription.url !== this.#receiver.subscription.url) {
        return outcome.kind === 'gone' ? NOT_SENT : outcome
      }
      if (!this.#isStopped) this.#adaptTo(outcome)
      return outcome
    } finally {
      this.#running--
      this.#sendMore()
    }
  }

  #adaptTo({ kind, retryAfterMs, endMs }: Outcome): void {
    if (kind === 'gone') {
      this.stop()
      return
    }
    if (kind === 'overloaded') {
      this.#window = Math.ceil(this.#window / 2)
      this.#gapMs = Math.min(MAX_GAP_MS, this.#gapMs + GAP_STEP_MS)
    } else {
      this.#window = Math.min(this.#receiver.subscription.concurrency, this.#window + 1)
      this.#endGap()
    }
    if (retryAfterMs > 0) this.#holdUntil(endMs + retryAfterMs)
  }

  #holdUntil(untilMs: number): void {
    const { clock } = this.#context.env
    if (untilMs <= Math.max(clock.now(), this.#hold?.untilMs ?? 0)) return
    this.#hold?.timer.cancel()
    const timer = clock.after(untilMs - clock.now(), () => {
      this.#hold = undefined
      this.#sendMore()
    })
    this.#hold = { untilMs, timer }
  }

  #endGap(): void {
    this.#gapMs = 0
    this.#gap?.cancel()
    this.#gap = undefined
  }

  #endPauses(): void {
    this.#endGap()
    this.#hold?.timer.cancel()
    this.#hold = undefined
  }
}

import { Backoff } from '../../base/backoff.ts'
import { pause } from '../../env/pause.ts'
import type { Outcome } from '../push/post.ts'
import type { Message } from './attempt.ts'
import type { WebhookContext } from './context.ts'
import { type DeadLetter, writeDeadLetter } from './dead-letters.ts'
import { Reporter } from './reporter.ts'
import { RequestQueue } from './request-queue.ts'
import type { Subscription } from './subscription.ts'

/** Takes the records of a subscription, new or redriven, to its receiver or to its dead letters. */
export class WebhookSender {
  readonly reporter: Reporter
  /** Whether the last request has succeeded. It is false before the first. */
  hasDelivered = false
  readonly #context: WebhookContext
  readonly #requests: RequestQueue
  #subscription: Subscription
  #isStopped = false

  constructor(context: WebhookContext, subscription: Subscription) {
    this.reporter = new Reporter(context, subscription)
    this.#context = context
    this.#requests = new RequestQueue(context, subscription)
    this.#subscription = subscription
  }

  get subscription(): Subscription {
    return this.#subscription
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** The least time between two requests. */
  get gapMs(): number {
    return this.#requests.gapMs
  }

  update(subscription: Subscription): void {
    this.#subscription = subscription
    this.#requests.update(subscription)
  }

  /** Makes one attempt. The outcome is `cancelled` if the attempt must not be counted. */
  async send(message: Message): Promise<Outcome> {
    const outcome = await this.#requests.send(message)
    if (outcome.kind === 'cancelled') return outcome
    this.hasDelivered = outcome.kind === 'delivered'
    this.reporter.answered(!this.hasDelivered)
    if (outcome.kind === 'delivered') return outcome
    this.reporter.failed(message, outcome.reason)
    if (outcome.kind !== 'gone') return outcome
    this.reporter.disabled()
    this.stop()
    return { ...outcome, kind: 'cancelled' }
  }

  /** Resolves to true when the dead letter is stored, and to false if stopped before that. */
  async giveUp(letter: DeadLetter): Promise<boolean> {
    const backoff = new Backoff({ firstMs: 50, longestMs: 2_000 })
    for (;;) {
      try {
        await writeDeadLetter(this.#context, this.#subscription, letter, () => this.#isStopped)
        return true
      } catch (error) {
        if (this.#isStopped) return false
        if (!backoff.isFirst) this.reporter.problem('dead letters cannot be stored', error)
      }
      await pause(this.#context.client.world.clock, backoff.next())
      if (this.#isStopped) return false
    }
  }

  /** Sends no more requests. */
  stop(): void {
    this.#isStopped = true
    this.#requests.stop()
  }

  /** Stops the sender, and also cancels the requests in progress. */
  close(): Promise<void> {
    this.stop()
    this.reporter.close()
    return this.#requests.close()
  }
}

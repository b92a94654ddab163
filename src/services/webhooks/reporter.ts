import { errorText } from '../../base/error-text.ts'
import type { Logger, Timer } from '../../env/env.ts'
import type { Message } from './attempt.ts'
import type { WebhookContext } from './context.ts'
import type { Update } from './store.ts'
import type { Subscription } from './subscription.ts'

/** A problem is cleared after this time, unless it has been reported again. */
const PROBLEM_MS = 8_000
const LOG_INTERVAL_MS = 60_000
const MAX_PROBLEM_CHARACTERS = 500

/** Reports what goes wrong with a delivery, in the log and in the subscription's description. */
export class Reporter {
  readonly #context: WebhookContext
  readonly #subscription: Subscription
  readonly #logger: Logger
  /** When each message was last logged. */
  readonly #loggedMs = new Map<string, number>()
  #problem: string | null
  #problemEnd: Timer | undefined
  #isFailing: boolean
  #isClosed = false

  constructor(context: WebhookContext, subscription: Subscription) {
    this.#context = context
    this.#subscription = subscription
    this.#logger = context.env.logger.child({ subscription: subscription.name })
    this.#problem = subscription.problem
    this.#isFailing = subscription.isFailing
    this.#setProblem(null)
  }

  failed({ record: { partition, offset }, attempt }: Message, reason: string): void {
    const [time, record] = [this.#context.env.clock.now(), { partition, offset, attempt }]
    this.#report('failure', { lastFailure: { time, reason, record } })
    this.#warn({ partition, offset, attempt, reason }, 'a webhook failed')
  }

  /** Stores whether the last request has failed, so that every node can tell. */
  answered(isFailing: boolean): void {
    if (isFailing !== this.#isFailing) this.#report('failing', { isFailing })
    this.#isFailing = isFailing
  }

  unreadable(reason: string): void {
    const { store, env } = this.#context
    if (!this.#isClosed) store.reportLoss(this.#subscription, reason, env.clock.now())
    this.#warn({ reason }, 'a subscription skips records that cannot be read')
  }

  /** Logs that the topic is missing. A description finds that out by itself. */
  waitsForTopic(): void {
    this.#warn({ topic: this.#subscription.topic }, 'the topic of a subscription does not exist')
  }

  disabled(): void {
    this.#report('state', { state: 'disabled' })
    this.#warn({}, 'a subscription is disabled, since its receiver answered with status 410')
  }

  /** Reports what holds up the delivery. `what` is a text such as "records cannot be read". */
  problem(what: string, error: unknown): void {
    if (this.#isClosed) return
    const reason = `${what}: ${errorText(error)}`.slice(0, MAX_PROBLEM_CHARACTERS)
    this.#setProblem(reason)
    this.#warn({ reason }, 'a subscription is held up')
    this.#problemEnd?.cancel()
    const { clock } = this.#context.client.world
    this.#problemEnd = clock.after(PROBLEM_MS, () => this.#setProblem(null))
  }

  update(subject: string, update: Update): void {
    if (!this.#isClosed) this.#context.store.report(this.#subscription, subject, update)
  }

  /** Reports nothing from now on. */
  close(): void {
    this.#isClosed = true
    this.#problemEnd?.cancel()
  }

  #setProblem(problem: string | null): void {
    if (problem !== this.#problem) this.#report('problem', { problem })
    this.#problem = problem
  }

  #report(subject: string, fields: Partial<Subscription>): void {
    this.update(subject, (now) => ({ ...now, ...fields }))
  }

  #warn(fields: object, message: string): void {
    const nowMs = this.#context.client.world.clock.monotonicMs()
    const lastMs = this.#loggedMs.get(message) ?? Number.NEGATIVE_INFINITY
    if (this.#isClosed || nowMs - lastMs < LOG_INTERVAL_MS) return
    this.#loggedMs.set(message, nowMs)
    this.#logger.warn(fields, message)
  }
}

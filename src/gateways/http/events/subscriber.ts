import type { Clock, Timer } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { checkMayRead } from '../access.ts'
import type { Backlog } from './backlog.ts'
import type { Caller } from './caller.ts'
import type { ConnectionWriter } from './connection-writer.ts'
import { type Event, Events, failure } from './events.ts'
import type { SubscriptionOptions } from './options.ts'
import type { Scheduler, Task } from './scheduler.ts'

/** A subscriber whose turn takes longer has its next turn in the queue `costly`. */
const SLOW_MS = 2
const MIN_THROTTLE_MS = 100

/** Where the events of a subscriber go. */
export interface Destination {
  readonly caller: Caller
  readonly writer: ConnectionWriter
  /** The name of the subscription on a WebSocket, or undefined for server-sent events. */
  readonly name: string | undefined
  /** Called after a `failure` event. */
  failed(): void
}

export interface SubscriberContext {
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly backlog: Backlog
  /** The client id that quotas are charged to. */
  readonly clientId: string
  /** Converts any error for a client, and logs bugs. */
  refusalOf(error: unknown): HttpError
}

/** Sends events as the connection, the credit, the ACLs and the quota allow. */
export abstract class Subscriber<Options extends SubscriptionOptions = SubscriptionOptions>
  implements Task
{
  readonly options: Options
  /** How many more records the client wants. */
  credit = Infinity
  protected readonly destination: Destination
  protected isClosed = false
  protected isBehind = false
  readonly #context: SubscriberContext
  #greeting: readonly Event[] | undefined
  #state: 'opening' | 'greeting' | 'sending' | 'throttled' = 'opening'
  #failure: HttpError | undefined
  #throttle: Timer | undefined
  readonly #loginWatch: Timer
  #isSlow = false

  constructor(context: SubscriberContext, options: Options, destination: Destination) {
    this.#context = context
    this.options = options
    this.destination = destination
    this.#loginWatch = destination.caller.user.watch((why) => this.fail(new HttpError(401, why)))
  }

  get queue(): Task['queue'] {
    if (this.isBehind) return 'behind'
    return this.#isSlow ? 'costly' : 'live'
  }

  /**
   * Starts the subscription, and resolves once no later record can be missed. `more` is added to
   * the event `subscribed`. If this rejects with `HttpError`, the subscriber must be closed.
   */
  async open(more: object = {}): Promise<void> {
    try {
      this.#checkRights()
      this.#greeting = await this.join(more)
    } catch (error) {
      throw this.#failure ?? this.#context.refusalOf(error)
    }
    if (this.#failure !== undefined) throw this.#failure
    this.#state = 'greeting'
    this.run()
  }

  run(): void {
    const { clock } = this.#context
    if (this.#state === 'opening' || (this.isClosed && this.#failure === undefined)) return
    const startMs = clock.monotonicMs()
    try {
      if (this.#state === 'greeting' || this.#failure !== undefined) this.#announce()
      if (!this.isClosed && this.#state !== 'greeting') this.work()
    } catch (error) {
      this.fail(error)
    }
    this.#isSlow = clock.monotonicMs() - startMs > SLOW_MS
  }

  grant(credit: number): void {
    this.credit += credit
    this.#context.scheduler.add(this)
  }

  /** Checks the user's rights again. It is called every few seconds. */
  tick(): void {
    try {
      if (!this.isClosed) this.#checkRights()
    } catch (error) {
      this.fail(error)
    }
  }

  /** Ends the subscription with a `failure` event. */
  fail(error: unknown): void {
    if (this.isClosed) return
    this.close()
    this.#failure = this.#context.refusalOf(error)
    this.#context.scheduler.add(this)
  }

  close(): void {
    this.#failure = undefined
    this.destination.writer.forget(this)
    if (this.isClosed) return
    this.isClosed = true
    this.#throttle?.cancel()
    this.#loginWatch.cancel()
    this.leave()
  }

  /** Joins a feed or group, unless closed meanwhile, and resolves to the first events. */
  protected abstract join(more: object): Promise<readonly Event[]>

  protected abstract leave(): void

  /** Sends a few events, and makes sure that the subscriber is scheduled again. */
  protected abstract work(): void

  /** Returns whether events can be sent now. If not, the subscriber is run when that may change. */
  protected maySend(): boolean {
    const isWilling = this.credit > 0 && this.#state === 'sending'
    return isWilling && this.destination.writer.isFreeFor(this)
  }

  /** Returns false, and sends nothing, if the quota is used up. Throws `HttpError`. */
  protected send(events: Events): boolean {
    if (events.list.length === 0) return true
    const { clock, clientId, scheduler } = this.#context
    this.#checkRights()
    const quota = this.destination.caller.user.quota(clientId)
    if (quota === undefined || quota.fetched(events.jsonLength)) {
      this.credit -= events.recordCount
      this.write(events)
      return true
    }
    this.#state = 'throttled'
    this.#throttle = clock.after(Math.max(MIN_THROTTLE_MS, quota.throttleMs), () => {
      this.#state = 'sending'
      scheduler.add(this)
    })
    return false
  }

  protected write(events: Events): void {
    this.destination.writer.write(events.chunks(this.destination.name))
  }

  protected get isGreeted(): boolean {
    return this.#state === 'sending' || this.#state === 'throttled'
  }

  /** Sends the initial events and the final failure, which need no credit. */
  #announce(): void {
    if (!this.destination.writer.isFreeFor(this)) return
    const error = this.#failure
    this.write(new Events([...(this.#greeting ?? []), ...(error ? [failure(error)] : [])]))
    this.#greeting = undefined
    this.#failure = undefined
    this.#state = 'sending'
    if (error !== undefined) this.destination.failed()
  }

  #checkRights(): void {
    if (this.destination.caller.user.isDeleted()) throw new HttpError(401, 'the user is deleted')
    checkMayRead(this.destination.caller.user, this.options.topic, this.options.groupId)
  }
}

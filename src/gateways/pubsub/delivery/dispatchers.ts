import type { EndUser } from '../../../http/listener-security.ts'
import { notFound, StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import type { DeliveryContext } from './context.ts'
import { Dispatcher } from './dispatcher.ts'
import type { Expiry } from './expiry.ts'
import { isPushed } from './terms.ts'

/** An idle dispatcher stays for this many ticks, since Pull is usually called in a loop. */
const IDLE_TICKS = 5

/** The dispatchers of the subscriptions that are in use on this node. */
export class Dispatchers {
  readonly #context: DeliveryContext
  readonly #expiry: Expiry
  readonly #onFirst: () => void
  readonly #entries = new Map<string, { readonly dispatcher: Dispatcher; idleTicks: number }>()
  #closed: StatusError | undefined

  constructor(context: DeliveryContext, expiry: Expiry, onFirst: () => void) {
    this.#context = context
    this.#expiry = expiry
    this.#onFirst = onFirst
  }

  get all(): Dispatcher[] {
    return [...this.#entries.values()].map(({ dispatcher }) => dispatcher)
  }

  /**
   * Finds a subscription for a user who may consume from it. If `refuse` returns an error, this
   * reads the changes of other nodes and asks again before it rejects.
   */
  async find(
    name: string,
    user: EndUser,
    refuse: (subscription: StoredSubscription) => StatusError | undefined,
  ): Promise<StoredSubscription> {
    const { directory, store } = this.#context
    let subscription = await directory.subscriptionToConsume(name, user)
    if (refuse(subscription) !== undefined) {
      await store.catchUp()
      subscription = await directory.subscriptionToConsume(name, user)
    }
    const refusal = refuse(subscription)
    if (refusal !== undefined) throw refusal
    this.#expiry.used(subscription)
    return subscription
  }

  known({ name, id }: StoredSubscription): Dispatcher | undefined {
    const dispatcher = this.#entries.get(name)?.dispatcher
    return dispatcher?.subscription.id === id ? dispatcher : undefined
  }

  /** Returns the subscription's dispatcher, which is made if need be. Throws `StatusError`. */
  of({ name, id }: StoredSubscription): Dispatcher {
    if (this.#closed !== undefined) throw this.#closed
    this.follow(name)
    const subscription = this.#context.store.subscriptions.get(name)
    if (subscription?.id !== id) throw notFound(name)
    const dispatcher =
      this.#entries.get(name)?.dispatcher ?? new Dispatcher(this.#context, subscription)
    this.#entries.set(name, { dispatcher, idleTicks: 0 })
    if (this.#entries.size === 1) this.#onFirst()
    return dispatcher
  }

  /** Updates or drops the subscription's dispatcher, according to what the store has now. */
  follow(name: string): void {
    const dispatcher = this.#entries.get(name)?.dispatcher
    if (dispatcher === undefined) return
    const now = this.#context.store.subscriptions.get(name)
    if (now?.id === dispatcher.subscription.id) dispatcher.update(now)
    else this.#drop(dispatcher, notFound(name))
  }

  /** Drops idle dispatchers, and finds new leaders and partitions for the others. */
  async tick(): Promise<void> {
    for (const entry of this.#entries.values()) {
      entry.idleTicks = entry.dispatcher.isIdle ? entry.idleTicks + 1 : 0
      if (entry.idleTicks > IDLE_TICKS)
        this.#drop(entry.dispatcher, unavailable('The call is over.'))
    }
    this.noteSubscribers()
    const topics = this.all.map(({ subscription }) => subscription.topic)
    if (topics.length === 0) return
    await this.#context.backlogs.routes.refresh(topics)
    for (const dispatcher of this.all) dispatcher.reroute()
  }

  /** Marks subscriptions with a connected subscriber as used, so that they do not expire. */
  noteSubscribers(): void {
    for (const { subscription, subscriberCount } of this.all) {
      if (subscriberCount > 0 && !isPushed(subscription)) this.#expiry.used(subscription)
    }
  }

  /** Ends all calls with UNAVAILABLE, so that their clients connect again. */
  restored(): void {
    for (const dispatcher of this.all) this.#drop(dispatcher, unavailable('The data was replaced.'))
  }

  close(): void {
    this.#closed = unavailable('The server is shutting down.')
    for (const dispatcher of this.all) this.#drop(dispatcher, this.#closed)
  }

  #drop(dispatcher: Dispatcher, error: StatusError): void {
    this.#entries.delete(dispatcher.subscription.name)
    dispatcher.close(error)
  }
}

function unavailable(message: string): StatusError {
  return new StatusError('UNAVAILABLE', message)
}

import type { Lease } from '../../../client/leases.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { Draft, Message } from '../messages/types.ts'
import type { StoredSubscription } from '../stored.ts'
import { type Capacity, NO_CAPACITY } from './batches.ts'
import { refusePull } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatcher, Subscriber } from './dispatcher.ts'
import { LeaseWatch } from './lease-watch.ts'
import type { Leased } from './leased.ts'
import { receivedOf } from './received.ts'

export type Response = Draft<'StreamingPullResponse'>

interface Outstanding extends Lease {
  readonly bytes: number
}

/** This limit applies even if the client sets none, since outstanding messages take memory. */
const MAX_OUTSTANDING = 50_000

/** The sending side of one StreamingPull, with its flow control. */
export class Stream implements Subscriber {
  readonly isStream = true
  readonly user: EndUser
  readonly #ending = Promise.withResolvers<unknown>()
  /** Resolves when the stream has ended, to the error for the caller if there is one. */
  readonly ended = this.#ending.promise
  leaseMs: number
  readonly #dispatcher: Dispatcher
  readonly #send: (response: Response) => Promise<void>
  readonly #maxMessages: number
  readonly #maxBytes: number
  readonly #outstanding: LeaseWatch<Outstanding>
  #outstandingBytes = 0
  #sendingCount = 0
  #isOver = false

  constructor(
    context: DeliveryContext,
    dispatcher: Dispatcher,
    user: EndUser,
    first: Message<'StreamingPullRequest'>,
    send: (response: Response) => Promise<void>,
  ) {
    const { maxOutstandingMessages: messages, maxOutstandingBytes: bytes } = first
    this.user = user
    this.leaseMs = first.streamAckDeadlineSeconds * 1_000
    this.#dispatcher = dispatcher
    this.#send = send
    this.#maxMessages = messages > 0 ? Math.min(messages, MAX_OUTSTANDING) : MAX_OUTSTANDING
    this.#maxBytes = bytes > 0 ? bytes : Number.POSITIVE_INFINITY
    this.#outstanding = new LeaseWatch(context, {
      subscription: () => dispatcher.subscription,
      isUrgent: () => !this.#isOver && this.#isFull,
      ended: (entries) => {
        for (const entry of entries) this.#outstandingBytes -= entry.bytes
      },
      checked: () => dispatcher.poll(),
    })
  }

  get isOver(): boolean {
    return this.#isOver
  }

  get #isFull(): boolean {
    const count = this.#outstanding.entries.size
    return count >= this.#maxMessages || this.#outstandingBytes >= this.#maxBytes
  }

  get capacity(): Capacity {
    if (this.#isOver || this.#sendingCount > 0) return NO_CAPACITY
    return {
      messages: this.#maxMessages - this.#outstanding.entries.size,
      bytes: this.#maxBytes - this.#outstandingBytes,
    }
  }

  take(messages: readonly Leased[], subscription: StoredSubscription): void {
    const { entries } = this.#outstanding
    const receivedMessages = messages.map((message) => {
      const received = receivedOf(subscription, message, this.isStream)
      const { partition, offset, deliveryCount, leaseEpoch, bytes } = message
      entries.set(received.ackId, { partition, offset, deliveryCount, leaseEpoch, bytes })
      this.#outstandingBytes += bytes
      return received
    })
    this.#outstanding.watch()
    void this.respond({ receivedMessages })
  }

  /** Sends a response with the subscription's properties, which clients read from every one. */
  async respond(response: Response): Promise<void> {
    if (this.#isOver) return
    const { isExactlyOnce, isOrdered } = this.#dispatcher.subscription
    const subscriptionProperties = {
      exactlyOnceDeliveryEnabled: isExactlyOnce,
      messageOrderingEnabled: isOrdered,
    }
    this.#sendingCount++
    try {
      await this.#send({ subscriptionProperties, ...response })
    } catch (error) {
      this.end(error)
    }
    this.#sendingCount--
    this.#dispatcher.poll()
  }

  settled(ackIds: readonly string[]): void {
    this.#outstanding.settled(ackIds)
  }

  changed(now: StoredSubscription, before: StoredSubscription): void {
    const refusal = refusePull(now)
    if (refusal !== undefined) this.end(refusal)
    if (now.backlog.id !== before.backlog.id) this.settled([...this.#outstanding.entries.keys()])
  }

  /** Ends the stream. Its messages stay leased, since the client may still acknowledge them. */
  end(error?: unknown): void {
    this.#isOver = true
    this.#ending.resolve(error)
  }
}

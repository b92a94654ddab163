import type { TopicWatch } from '../../../client/topic-watch.ts'
import type { Clock, Timer } from '../../../env/env.ts'
import { asKinesisError, inUse, KinesisError } from '../api/errors.ts'
import type { Call } from '../operation.ts'
import { pageBody } from '../records/page-body.ts'
import type { ShardPosition } from '../records/positions.ts'
import { continuationOf, type Page, readShard } from '../records/shard-reader.ts'
import type { Claimant } from './claims.ts'
import { type ConsumerId, consumerIn } from './consumer.ts'
import { eventMessage, exceptionMessage } from './event-stream.ts'

const LIFE_MS = 300_000
/** An empty event is sent after this long without records. */
const HEARTBEAT_MS = 5_000
const THROTTLED_MS = 250
const MAX_EVENT_RECORDS = 10_000
const MAX_EVENT_BYTES = 1024 * 1024
/** While this much is reserved for events that are being read or sent, new events are small. */
const MAX_UNSENT_BYTES = 64 * 1024 * 1024
const SMALL_EVENT_BYTES = 32 * 1024

/** What the subscriptions of a node share. */
export interface SubscriptionContext {
  unsentBytes: number
  watchOf(position: ShardPosition): TopicWatch
}

/** One call of SubscribeToShard. It holds a position and at most one event, never a queue. */
export class Subscription implements Claimant {
  readonly key: string
  readonly #call: Call
  readonly #consumer: ConsumerId
  readonly #context: SubscriptionContext
  /** This is the machine's clock and not the broker's, since the client's timeouts follow it. */
  readonly #clock: Clock
  #position: ShardPosition
  #heartbeatAtMs = 0
  #ending: { readonly error: KinesisError | undefined } | undefined
  #unwatch: (() => void) | undefined
  #wasWoken = false
  #endSleep: (() => void) | undefined

  constructor(
    call: Call,
    consumer: ConsumerId,
    position: ShardPosition,
    context: SubscriptionContext,
  ) {
    this.key = [position.topicId, consumer.name, consumer.createdSeconds, position.shard].join('/')
    this.#call = call
    this.#consumer = consumer
    this.#position = position
    this.#context = context
    this.#clock = call.gateway.client.world.clock
  }

  /**
   * Ends the stream after the event in progress. An error is sent to the client as an exception.
   */
  end(error?: KinesisError): void {
    this.#ending ??= { error }
    this.#endSleep?.()
  }

  takenOver(): void {
    this.end(inUse('Another call of SubscribeToShard has taken over this subscription.'))
  }

  /** Yields the event stream that is the body of the response. */
  async *messages(): AsyncGenerator<Buffer> {
    const { encoding, gateway } = this.#call
    const life: Timer = gateway.context.env.clock.after(LIFE_MS, () => this.end())
    try {
      // boto3 fails unless the stream begins with this event.
      yield eventMessage('initial-response', encoding.contentType, bytesOf(encoding.encode({})))
      while (this.#ending === undefined) yield* this.#step()
    } catch (error) {
      this.#fail(error)
    } finally {
      life.cancel()
      this.#unwatch?.()
    }
    const error = this.#ending?.error
    if (error === undefined) return
    const type = error.status >= 500 ? 'InternalFailureException' : error.type
    const payload = bytesOf(encoding.encode({ message: error.message }))
    yield exceptionMessage(type, encoding.contentType, payload)
  }

  /** Reads one page and sends it. Sleeps afterwards if the shard has no more records. */
  async *#step(): AsyncGenerator<Buffer> {
    const context = this.#context
    const maxBytes = context.unsentBytes < MAX_UNSENT_BYTES ? MAX_EVENT_BYTES : SMALL_EVENT_BYTES
    const before = this.#position
    let page: Page | undefined
    this.#wasWoken = false
    context.unsentBytes += maxBytes
    try {
      page = await this.#read(maxBytes)
      if (this.#ending !== undefined) return
      if (page !== undefined && this.#isWorthSending(page)) yield this.#eventOf(page)
    } finally {
      context.unsentBytes -= maxBytes
    }
    if (page === undefined) return this.#sleep(THROTTLED_MS)
    this.#position = page.next
    if (page.children !== undefined) return this.end()
    if (page.next.offset !== before.offset && !page.isAtTip) return
    this.#watch(page)
    if (!this.#wasWoken) await this.#sleep(this.#heartbeatAtMs - this.#clock.monotonicMs())
  }

  /** Reads a page. Resolves to undefined if the user's quota is used up. */
  async #read(maxBytes: number): Promise<Page | undefined> {
    try {
      const page = await readShard(this.#call, this.#position, {
        limit: MAX_EVENT_RECORDS,
        maxBytes,
      })
      consumerIn(page.stream, this.#consumer)
      return page
    } catch (error) {
      const type = error instanceof KinesisError && error.type
      if (type === 'ProvisionedThroughputExceededException') return undefined
      throw error
    }
  }

  #isWorthSending({ records, children }: Page): boolean {
    const isDue = this.#clock.monotonicMs() >= this.#heartbeatAtMs
    return isDue || records.length > 0 || children !== undefined
  }

  #eventOf(page: Page): Buffer {
    const { encoding } = this.#call
    this.#heartbeatAtMs = this.#clock.monotonicMs() + HEARTBEAT_MS
    // KCL takes an event without a continuation number for the end of the shard.
    const number = page.children === undefined ? continuationOf(page) : undefined
    const body = pageBody(encoding, page, { ContinuationSequenceNumber: number })
    return eventMessage('SubscribeToShardEvent', encoding.contentType, bytesOf(body))
  }

  #watch({ shard: { partition }, next }: Page): void {
    if (this.#unwatch !== undefined) return
    const watch = this.#context.watchOf(next)
    const wake = () => {
      this.#wasWoken = true
      this.#endSleep?.()
    }
    watch.add(partition, next.offset, wake)
    this.#unwatch = () => watch.remove(partition, wake)
    // The watch may have seen records since the last read.
    wake()
  }

  async #sleep(ms: number): Promise<void> {
    if (this.#ending !== undefined) return
    let timer: Timer | undefined
    await new Promise<void>((resolve) => {
      this.#endSleep = resolve
      timer = this.#clock.after(Math.max(1, Math.ceil(ms)), resolve)
    })
    timer?.cancel()
  }

  #fail(error: unknown): void {
    if (this.#ending !== undefined) return
    const refusal = asKinesisError(error)
    const { logger } = this.#call.gateway.context.env
    if (refusal === undefined) logger.error({ err: error }, 'a subscription to a shard failed')
    this.end(refusal ?? new KinesisError('InternalFailure', 'The log of the broker says why.', 500))
  }
}

function bytesOf(body: string | Buffer): Buffer {
  return typeof body === 'string' ? Buffer.from(body) : body
}

import { BrokerError } from '../../client/broker-error.ts'
import { LeaseConsumer, type LeasedRecord } from '../../client/lease-consumer.ts'
import type { Settlement } from '../../client/leases.ts'
import { NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { type Filter, parseFilter } from '../push/filter.ts'
import type { Outcome } from '../push/post.ts'
import type { Message } from './attempt.ts'
import { isUnknownTopic } from './cluster-answers.ts'
import type { WebhookContext } from './context.ts'
import { type DeadLetter, MAX_RECORD_BYTES } from './dead-letters.ts'
import { ReadAhead } from './read-ahead.ts'
import { redrive } from './redrive.ts'
import { Settlements } from './settlements.ts'
import { groupOf, lettersToRedrive, retryDelayAfter, type Subscription } from './subscription.ts'
import { WebhookSender } from './webhook-sender.ts'

const ACCEPT: Settlement = { type: 'accept' }
const RETURN: Settlement = { type: 'return' }
/** A retry delay is shortened by up to this fraction, to spread records that failed together. */
const JITTER = 0.1
/** How long a stop waits for dead letters that are being written, after it cancels requests. */
const CLOSING_MS = 500
/** Filtering a record with more headers can be slow, so the time budget is checked after it. */
const MANY_HEADERS = 100

interface Stopping {
  readonly ended: Promise<void>
  readonly cutShort: () => void
  deadlineMs: number
}

/** Delivers the records of one subscription, on the node to which it is assigned. */
export class Delivery {
  readonly #context: WebhookContext
  readonly #sender: WebhookSender
  readonly #consumer: LeaseConsumer
  readonly #settlements: Settlements
  readonly #ahead = new ReadAhead()
  readonly #isOrderedByKey: boolean
  readonly #onEnd: () => void
  /** The deliveries of records and the redrive in progress. These promises never reject. */
  readonly #tasks = new Set<Promise<void>>()
  #filter: Filter
  #maxBytes = 0
  #isRedriving = false
  #wake = () => {}
  #stopping: Stopping | undefined

  /**
   * Delivery begins with the first `update`. `onEnd` is called when it has left its share group.
   */
  constructor(context: WebhookContext, subscription: Subscription, onEnd: () => void) {
    this.#context = context
    this.#sender = new WebhookSender(context, subscription)
    this.#isOrderedByKey = subscription.orderedByKey
    this.#onEnd = onEnd
    this.#filter = parseFilter(subscription.filter)
    const { topicVersion, config } = context
    this.#consumer = new LeaseConsumer(context.client, {
      groupId: groupOf(subscription),
      topic: subscription.topic,
      // This applies only to partitions added later. The others got offsets at the creation.
      startAt: 'earliest',
      isOrderedByKey: subscription.orderedByKey,
      local: topicVersion && {
        topicVersion: () => topicVersion(subscription.topic),
        sessionTimeoutMs: config.get('group.share.min.session.timeout.ms'),
      },
      onError: (error) => this.#cannotRead(error),
    })
    this.#settlements = new Settlements(context.client.world.clock, this.#consumer)
    this.#lease().catch((error: unknown) => this.#crashed(error))
  }

  get hasDelivered(): boolean {
    return this.#sender.hasDelivered
  }

  /** Returns whether `update` can apply this version. If not, the delivery must be restarted. */
  fits({ orderedByKey }: Subscription): boolean {
    return !this.#sender.isStopped && orderedByKey === this.#isOrderedByKey
  }

  /** Applies a changed subscription. `maxBytes` is its share of the memory for records. */
  update(subscription: Subscription, maxBytes: number): void {
    const { filter } = subscription
    if (filter !== this.#sender.subscription.filter) this.#filter = parseFilter(filter)
    this.#sender.update(subscription)
    if (this.#context.topicVersion !== undefined) this.#consumer.followTopic()
    this.#maxBytes = maxBytes
    this.#wake()
    if (this.#isRedriving || lettersToRedrive(subscription) === 0) return
    this.#isRedriving = true
    void this.#track(redrive(this.#context, this.#sender)).then(() => {
      this.#isRedriving = false
    })
  }

  /**
   * Sends no more requests, and cancels those that take longer than `graceMs`. A later call can
   * shorten that. Resolves after `onEnd`.
   */
  stop(graceMs: number): Promise<void> {
    this.#sender.stop()
    this.#wake()
    this.#stopping ??= this.#beginToStop()
    const { clock } = this.#context.client.world
    const stopping = this.#stopping
    const deadlineMs = clock.monotonicMs() + graceMs
    if (deadlineMs < stopping.deadlineMs) {
      stopping.deadlineMs = deadlineMs
      void within(clock, graceMs, stopping.ended, stopping.cutShort)
    }
    return stopping.ended
  }

  /** Stops at once and reports nothing: the data of the cluster was replaced. */
  abandon(): void {
    this.#sender.reporter.close()
    void this.stop(0)
  }

  #beginToStop(): Stopping {
    let cutShort = () => {}
    const idle = Promise.all(this.#tasks)
    const late = new Promise<void>((resolve) => {
      cutShort = resolve
    })
    const ended = Promise.race([idle, late]).then(async () => {
      await this.#sender.close()
      await within(this.#context.client.world.clock, CLOSING_MS, idle, () => undefined)
      this.#settlements.flush()
      await this.#consumer.close()
      this.#onEnd()
    })
    return { ended, cutShort, deadlineMs: Number.POSITIVE_INFINITY }
  }

  /** Leases records while there is room. Those leased after the stop are returned on closing. */
  async #lease(): Promise<void> {
    while (!this.#sender.isStopped) {
      const room = this.#room
      if (room > 0) await this.#take(await this.#consumer.next(room))
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }

  get #room(): number {
    return this.#ahead.room(this.#sender.subscription.concurrency, this.#maxBytes)
  }

  async #take(records: readonly LeasedRecord[]): Promise<void> {
    // The owner's rights are checked here, since the dispatcher would notice only at its next tick.
    if (this.#context.refusalOf(this.#sender.subscription) !== undefined) this.#sender.stop()
    const budget = new TimeBudget(this.#context.client.world.clock)
    for (const record of records) {
      if (this.#sender.isStopped) return
      const bytes = bytesOf(record)
      this.#ahead.add(bytes)
      if (this.#filter(record)) void this.#track(this.#deliver(record, bytes))
      else this.#settle(record, bytes, ACCEPT, 0)
      if (budget.isOver(record.headers.length > MANY_HEADERS)) await budget.pause()
    }
  }

  async #deliver(record: LeasedRecord, bytes: number): Promise<void> {
    const sender = this.#sender
    const message = { record, attempt: record.deliveryCount }
    if (bytes > MAX_RECORD_BYTES) {
      const reason = `the record has more than ${MAX_RECORD_BYTES} bytes`
      sender.reporter.failed(message, reason)
      this.#settle(record, bytes, await this.#giveUp({ reason, isOmitted: true, ...message }), 0)
      return
    }
    const outcome = await sender.send(message)
    const settlement = outcome.kind === 'delivered' ? ACCEPT : await this.#after(message, outcome)
    const gapsMs = sender.gapMs * sender.subscription.concurrency
    this.#settle(record, bytes, settlement, outcome.durationMs + gapsMs)
  }

  /**
   * Decides between a retry and a dead letter. A lease that ended with its node counts as an
   * attempt, though nothing may have been sent, so only a failed request gives a record up.
   */
  async #after(message: Message, outcome: Outcome): Promise<Settlement> {
    const { kind, reason, endMs, retryAfterMs } = outcome
    if (kind === 'cancelled') return RETURN
    const delayMs = retryDelayAfter(this.#sender.subscription, message.attempt)
    if (delayMs === undefined) return this.#giveUp({ reason, isOmitted: false, ...message })
    const jitterMs = this.#context.env.random.below(Math.floor(delayMs * JITTER) + 1)
    return { type: 'release', notBeforeMs: endMs + Math.max(delayMs - jitterMs, retryAfterMs) }
  }

  async #giveUp(letter: DeadLetter): Promise<Settlement> {
    return (await this.#sender.giveUp(letter)) ? ACCEPT : RETURN
  }

  #settle(record: LeasedRecord, bytes: number, settlement: Settlement, durationMs: number): void {
    this.#ahead.remove(bytes, durationMs)
    // A delayed settlement holds up the key's next record, which is harmless while others wait.
    const isBusy = this.#ahead.count >= this.#sender.subscription.concurrency
    this.#settlements.add(record, settlement, isBusy)
    if (this.#room > 0) this.#wake()
  }

  #track(work: Promise<void>): Promise<void> {
    const end = () => void this.#tasks.delete(task)
    const task: Promise<void> = work.then(end, (error: unknown) => {
      end()
      this.#crashed(error)
    })
    this.#tasks.add(task)
    return task
  }

  #cannotRead(error: Error): void {
    const { reporter } = this.#sender
    const isClusterError = error instanceof BrokerError || error instanceof NetworkError
    if (!isClusterError) reporter.unreadable(error.message)
    else if (isUnknownTopic(error)) reporter.waitsForTopic()
    else reporter.problem('records cannot be read', error)
  }

  /** Called for a bug. The dispatcher then starts another delivery in place of this one. */
  #crashed(error: unknown): void {
    const { name } = this.#sender.subscription
    this.#context.env.logger.error({ subscription: name, err: error }, 'a delivery failed')
    this.#sender.stop()
  }
}

function bytesOf({ key, value, headers }: LeasedRecord): number {
  const own = (key?.length ?? 0) + (value?.length ?? 0)
  return headers.reduce((sum, header) => sum + header.key.length + (header.value?.length ?? 0), own)
}

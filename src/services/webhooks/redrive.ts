import { Reader } from '../../client/reader.ts'
import { describeUnreadable, type ReceivedRecord } from '../../client/received-records.ts'
import { pause } from '../../env/pause.ts'
import { findTopic } from '../state/topics.ts'
import type { WebhookContext } from './context.ts'
import { type DeadLetter, readDeadLetter } from './dead-letters.ts'
import { distance, type Subscription } from './subscription.ts'
import type { WebhookSender } from './webhook-sender.ts'

const WAIT_MS = 200
const RETRY_PAUSE_MS = 1_000
/** The progress is noted after this many dead letters for each concurrent request. */
const LETTERS_PER_REQUEST = 4

/**
 * Sends each dead letter of the subscription's redrive once more. One that fails again becomes a
 * new dead letter, behind the end of this redrive. Resolves at the end, or when the sender stops.
 */
export async function redrive(context: WebhookContext, sender: WebhookSender): Promise<void> {
  const run = new Run(context, sender)
  while (run.goesOn) {
    try {
      await run.nextPartition()
    } catch (error) {
      if (!run.goesOn) return
      sender.reporter.problem('dead letters cannot be read', error)
      await pause(context.client.world.clock, RETRY_PAUSE_MS)
    }
  }
}

class Run {
  readonly #context: WebhookContext
  readonly #sender: WebhookSender
  /** The subscription as it was when the redrive started. */
  readonly #subscription: Subscription
  readonly #until: readonly number[]
  readonly #offsets: number[]
  #failed: number

  constructor(context: WebhookContext, sender: WebhookSender) {
    const { subscription } = sender
    this.#context = context
    this.#sender = sender
    this.#subscription = subscription
    this.#until = subscription.redrive?.until ?? []
    this.#offsets = this.#until.map((_, index) => subscription.deadLetters.offsets[index] ?? 0)
    this.#failed = subscription.redrive?.failed ?? 0
  }

  get goesOn(): boolean {
    const isCurrent = this.#isOf(this.#sender.subscription) && !this.#sender.isStopped
    return isCurrent && distance(this.#offsets, this.#until) > 0
  }

  async nextPartition(): Promise<void> {
    const { client } = this.#context
    const { deadLetterTopic: topic, deadLetters } = this.#subscription
    const partition = this.#until.findIndex((end, index) => (this.#offsets[index] ?? 0) < end)
    const end = this.#until[partition] ?? 0
    const reader = new Reader(client, {
      isolation: 'read_committed',
      reset: 'earliest',
      onUnreadable: (batch) => this.#sender.reporter.unreadable(describeUnreadable(batch)),
    })
    try {
      reader.assign([{ topic, partition, offset: this.#offsets[partition] ?? 0 }])
      while (this.goesOn && (this.#offsets[partition] ?? 0) < end) {
        const found = await client.withRetries(() => findTopic(client, topic))
        const isDeleted = found?.topicId !== deadLetters.topicId
        const records = isDeleted ? [] : await reader.next(WAIT_MS)
        if (!(await this.#sendAll(records.filter(({ offset }) => offset < end)))) return
        const offset = isDeleted ? end : (reader.undelivered[0]?.offset ?? end)
        this.#note(partition, Math.min(offset, end))
      }
    } finally {
      reader.close()
    }
  }

  /** Sends these dead letters again. Resolves to false if the redrive was stopped. */
  async #sendAll(records: readonly ReceivedRecord[]): Promise<boolean> {
    for (let at = 0; at < records.length;) {
      const count = this.#sender.subscription.concurrency * LETTERS_PER_REQUEST
      const some = records.slice(at, at + count)
      const letters = some.flatMap((record) => readDeadLetter(this.#subscription, record) ?? [])
      const queues = [...Map.groupBy(letters, (letter) => this.#queueOf(letter)).values()]
      const complete = await Promise.all(queues.map((queue) => this.#sendInOrder(queue)))
      if (complete.includes(false)) return false
      at += some.length
      const last = some.at(-1)
      if (last !== undefined) this.#note(last.partition, last.offset + 1)
      if (!this.goesOn) return false
    }
    return true
  }

  #queueOf(letter: DeadLetter): unknown {
    const { key } = letter.record
    return this.#subscription.orderedByKey && key !== null ? key.toString('latin1') : letter
  }

  async #sendInOrder(letters: readonly DeadLetter[]): Promise<boolean> {
    for (const letter of letters) {
      const again = letter.isOmitted ? letter : { ...letter, attempt: letter.attempt + 1 }
      const outcome = letter.isOmitted ? undefined : await this.#sender.send(again)
      if (outcome?.kind === 'delivered') continue
      if (outcome?.kind === 'cancelled') return false
      const reason = outcome?.reason ?? letter.reason
      if (!(await this.#sender.giveUp({ ...again, reason }))) return false
      this.#failed++
    }
    return true
  }

  #isOf(subscription: Subscription): boolean {
    return subscription.redrive?.id === this.#subscription.redrive?.id
  }

  #note(partition: number, offset: number): void {
    this.#offsets[partition] = offset
    const offsets = [...this.#offsets]
    const failed = this.#failed
    this.#sender.reporter.update('redrive', (now) => {
      // Another node may have taken over the redrive, and be further.
      const isPast = distance(offsets, now.deadLetters.offsets) > 0
      if (now.redrive === null || !this.#isOf(now) || isPast) return now
      const deadLetters = { ...now.deadLetters, offsets }
      return { ...now, deadLetters, redrive: { ...now.redrive, failed } }
    })
  }
}

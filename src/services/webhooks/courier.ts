import type { ReceivedRecord } from '../../client/received-records.ts'
import { pause } from '../../env/pause.ts'
import type { Outcome } from '../push/post.ts'
import type { Message } from './attempt.ts'
import { type DeadLetter, writeDeadLetter } from './dead-letters.ts'
import { Reporter } from './reporter.ts'
import { Sender } from './sender.ts'
import type { Subscription } from './subscription.ts'
import type { Surroundings } from './surroundings.ts'

const FIRST_PAUSE_MS = 50
const MAX_PAUSE_MS = 2_000

/** Takes the records of a subscription, new or redriven, to its receiver or to its dead letters. */
export class Courier {
  readonly reporter: Reporter
  readonly #surroundings: Surroundings
  readonly #sender: Sender
  #subscription: Subscription
  #isStopped = false

  constructor(surroundings: Surroundings, subscription: Subscription) {
    this.reporter = new Reporter(surroundings, subscription)
    this.#surroundings = surroundings
    this.#sender = new Sender(surroundings, subscription)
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
    return this.#sender.gapMs
  }

  update(subscription: Subscription): void {
    this.#subscription = subscription
    this.#sender.update(subscription)
  }

  /** Makes one attempt. It is `cancelled` if it must not count. */
  async send(message: Message): Promise<Outcome> {
    const outcome = await this.#sender.send(message)
    if (outcome.kind === 'delivered' || outcome.kind === 'cancelled') return outcome
    this.reporter.failed(message, outcome.reason)
    if (outcome.kind !== 'gone') return outcome
    this.reporter.disabled()
    this.stop()
    return { ...outcome, kind: 'cancelled' }
  }

  /** Resolves to true when the dead letter is stored, and to false if stopped before that. */
  async giveUp(letter: DeadLetter): Promise<boolean> {
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(MAX_PAUSE_MS, pauseMs * 2)) {
      try {
        await writeDeadLetter(this.#surroundings, this.#subscription, letter, () => this.#isStopped)
        return true
      } catch (error) {
        if (this.#isStopped) return false
        if (pauseMs > FIRST_PAUSE_MS) this.reporter.problem('dead letters cannot be stored', error)
      }
      await pause(this.#surroundings.client.world.clock, pauseMs)
      if (this.#isStopped) return false
    }
  }

  /** Sends no more requests. */
  stop(): void {
    this.#isStopped = true
    this.#sender.stop()
  }

  /** Also cancels those in progress. */
  close(): Promise<void> {
    this.stop()
    this.reporter.close()
    return this.#sender.close()
  }
}

export function bytesOf({ key, value, headers }: ReceivedRecord): number {
  const own = (key?.length ?? 0) + (value?.length ?? 0)
  return headers.reduce((sum, header) => sum + header.key.length + (header.value?.length ?? 0), own)
}

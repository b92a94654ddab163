import type { KafkaClient } from '../../client/kafka-client.ts'
import { figuresOf } from './description.ts'
import type { Figures } from './notices.ts'
import type { Subscription } from './subscription.ts'

const UNKNOWN: Figures = {
  hasTopic: null,
  isStalled: null,
  nextAttemptAt: null,
  lostRecords: null,
  deadLetters: null,
}
/** Each subscription adds this to the pause between two rounds, so that the load does not grow. */
const PAUSE_OF_EACH_MS = 50

/** The figures of a node's subscriptions for its metrics, which must not wait for the cluster. */
export class FigureCache {
  readonly #client: KafkaClient
  #byId = new Map<string, Figures>()
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(client: KafkaClient) {
    this.#client = client.fork()
  }

  of({ id }: Subscription): Figures {
    return this.#byId.get(id) ?? UNKNOWN
  }

  /** Asks the cluster again. A figure that it does not tell keeps its value. */
  async refresh(subscriptions: readonly Subscription[]): Promise<void> {
    const { clock } = this.#client.world
    if (clock.monotonicMs() < this.#dueMs) return
    this.#byId = new Map(subscriptions.map((each) => [each.id, this.of(each)]))
    for (const each of subscriptions) {
      if (this.#client.isClosed) return
      const figures = Object.entries(await figuresOf(this.#client, each))
      const known = figures.filter(([, value]) => value !== null)
      this.#byId.set(each.id, { ...this.of(each), ...Object.fromEntries(known) })
    }
    this.#dueMs = clock.monotonicMs() + PAUSE_OF_EACH_MS * subscriptions.length
  }

  close(): void {
    this.#client.close()
  }
}

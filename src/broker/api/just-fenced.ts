// Knows which brokers died a moment ago. @platformatic/kafka must still see them: it looks for a new
// coordinator when the old one refuses a connection, but never once that broker is unlisted. A broker
// that stops cleanly has told its members.
import type { Clock } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'

/** Kafka lists a dead broker until its session ends, which takes this long by default. */
const LISTED_MS = 9_000

export class JustFenced {
  readonly #clock: Clock
  readonly #fencedAtMs = new Map<number, number>()

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    let before = metadata.current.brokers
    metadata.subscribe(({ brokers }, { brokersChanged }) => {
      if (!brokersChanged) return
      for (const { brokerId, fenced, inControlledShutdown } of before.values()) {
        if (!brokers.get(brokerId)?.fenced) this.#fencedAtMs.delete(brokerId)
        else if (!fenced && !inControlledShutdown)
          this.#fencedAtMs.set(brokerId, clock.monotonicMs())
      }
      before = brokers
    })
  }

  get brokerIds(): number[] {
    const sinceMs = this.#clock.monotonicMs() - LISTED_MS
    return [...this.#fencedAtMs].flatMap(([id, atMs]) => (atMs > sinceMs ? [id] : []))
  }
}

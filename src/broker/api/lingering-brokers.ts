// Knows which stopping brokers only wait for members of their groups. Most clients must no longer see
// them: sarama keeps its connection to a listed broker, and pauses for 2 s when it later finds it cut.
import type { Clock } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'

/** Kafka lists a broker for about 2 s after its handover. That is when sarama asks. */
const LISTED_MS = 1_900

export class LingeringBrokers {
  readonly #clock: Clock
  readonly #stoppingSinceMs = new Map<number, number>()

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    metadata.subscribe(({ brokers }, { brokersChanged }) => {
      if (!brokersChanged) return
      for (const { brokerId, fenced, inControlledShutdown } of brokers.values()) {
        if (fenced || !inControlledShutdown) this.#stoppingSinceMs.delete(brokerId)
        else this.#stoppingSinceMs.getOrInsert(brokerId, clock.monotonicMs())
      }
    })
  }

  /** These lead nothing: a broker loses its leaderships with the record that begins its stop. */
  get brokerIds(): number[] {
    const beforeMs = this.#clock.monotonicMs() - LISTED_MS
    return [...this.#stoppingSinceMs].flatMap(([id, ms]) => (ms > beforeMs ? [] : id))
  }
}

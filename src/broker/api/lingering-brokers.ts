// Knows which stopping brokers only wait for members of their groups. Most clients must no longer see
// them: sarama keeps its connection to a listed broker, and pauses for 2 s when it later finds it cut.
import type { Clock } from '../../env/env.ts'
import type { ClusterImage, MetadataView } from '../metadata/image.ts'

/** Kafka lists a broker for about 2 s after its handover. That is when sarama asks. */
const LISTED_MS = 1_900

const leadersOfImages = new WeakMap<ClusterImage, ReadonlySet<number>>()

export class LingeringBrokers {
  readonly #clock: Clock
  readonly #metadata: MetadataView
  readonly #stoppingSinceMs = new Map<number, number>()

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    this.#metadata = metadata
    metadata.subscribe(({ brokers }, { brokersChanged }) => {
      if (!brokersChanged) return
      for (const { brokerId, fenced, inControlledShutdown } of brokers.values()) {
        if (fenced || !inControlledShutdown) this.#stoppingSinceMs.delete(brokerId)
        else this.#stoppingSinceMs.getOrInsert(brokerId, clock.monotonicMs())
      }
    })
  }

  get brokerIds(): number[] {
    const beforeMs = this.#clock.monotonicMs() - LISTED_MS
    const leads = (id: number) =>
      leadersOfImages.getOrInsertComputed(this.#metadata.current, leadersIn).has(id)
    return [...this.#stoppingSinceMs].flatMap(([id, ms]) => (ms > beforeMs || leads(id) ? [] : id))
  }
}

function leadersIn({ topicsById }: ClusterImage): Set<number> {
  const partitions = topicsById.values().flatMap((topic) => topic.partitions)
  return new Set(partitions.map(({ leaderId }) => leaderId))
}

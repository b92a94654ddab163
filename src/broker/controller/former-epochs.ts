import { keepNewest } from '../../base/keep-newest.ts'
import type { MetadataView, TopicImage } from '../metadata/image.ts'

const MAX_TOPICS = 1_000

/**
 * Remembers the last leader epochs of deleted topics. A new topic with the same name starts above
 * them: consumers of the deleted topic notice the higher epoch, and read the new one from its
 * beginning. In Kafka all topics start at epoch 0, and the Java consumer continues at its old
 * offset.
 *
 * Every controller learns the epochs from the metadata, even while it is not active.
 * They are kept in memory only, so after a restart new topics start at 0, as in Kafka.
 */
export class FormerEpochs {
  readonly #metadata: MetadataView
  readonly #epochs = new Map<string, number>()

  constructor(metadata: MetadataView) {
    this.#metadata = metadata
    metadata.subscribe((_image, { deleted }) => {
      for (const topic of deleted) this.#remember(topic)
    })
  }

  #remember(topic: TopicImage): void {
    this.#epochs.delete(topic.name)
    this.#epochs.set(topic.name, lastEpochOf(topic))
    keepNewest(this.#epochs, MAX_TOPICS)
  }

  /**
   * Returns the first leader epoch of a new topic. An old one with this name may still exist while
   * its deletion is in progress.
   */
  firstEpoch(name: string): number {
    const leaving = this.#metadata.current.topicsByName.get(name)
    const last = leaving === undefined ? this.#epochs.get(name) : lastEpochOf(leaving)
    return (last ?? -1) + 1
  }
}

function lastEpochOf({ partitions }: TopicImage): number {
  return partitions.reduce((highest, { leaderEpoch }) => Math.max(highest, leaderEpoch), 0)
}

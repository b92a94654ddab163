/** Creates the internal topics of coordinators. The module `controller` implements this. */
export interface InternalTopics {
  /**
   * Creates the internal topic unless it exists. Resolves to the number of its partitions once it
   * is in this broker's metadata; rejects with `KafkaError` if it cannot be created now.
   * Idempotent.
   */
  ensureInternalTopic(name: string): Promise<number>
}

/**
 * A topic that a coordinator creates for its clients: one that a streams application works with, or
 * one for dead letters.
 */
export interface OwnTopic {
  readonly name: string
  /** The number of partitions. As with `replicationFactor`, -1 means the broker's default. */
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

/** Creates topics through the controller. Resolves to the reasons of failures, by topic name. */
export type CreateOwnTopics = (topics: readonly OwnTopic[]) => Promise<ReadonlyMap<string, string>>

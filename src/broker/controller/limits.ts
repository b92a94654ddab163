import { ErrorCode, KafkaError } from '#protocol'

/**
 * Maximum number of topics and partitions that one request may create, alter or delete, as in
 * Kafka. They become one atomic batch of the metadata log, and deciding on them blocks the event
 * loop.
 */
export const MAX_CHANGES_PER_REQUEST = 10_000

/**
 * Refuses a whole request that has too many items. An error for each of a million items would block
 * the event loop for seconds.
 */
export function requireFewChanges(count: number, things: string): void {
  if (count <= MAX_CHANGES_PER_REQUEST) return
  const reason = `one request names at most ${MAX_CHANGES_PER_REQUEST} ${things}`
  throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
}

/**
 * Maximum length of all configs in one request together, each with its resource. In Kafka, an
 * atomic batch of the metadata log has at most 8 MiB.
 */
export const MAX_CONFIG_CHARS_PER_REQUEST = 8 * 1024 * 1024

/** Maximum length of a config value. DescribeConfigs before v4 cannot return longer ones. */
export const MAX_CONFIG_VALUE_BYTES = 32_767

/** The most dynamic broker configs with unknown names, and the maximum length of such names. */
export const MAX_FOREIGN_CONFIGS = 1_000
export const MAX_FOREIGN_CONFIG_NAME_LENGTH = 249

/**
 * The limits on these kinds of entries in the metadata. Every node has all of them in memory, and
 * copies the list of a kind whenever one entry changes. Kafka has no limits.
 */
export const MAX_SCRAM_CREDENTIALS = 100_000
export const MAX_GROUPS_WITH_CONFIGS = 100_000
export const MAX_CLIENT_METRICS = 1_000
export const MAX_CONFIGURED_NAME_LENGTH = 4_096

/** The highest leader epoch that a mirror's source may have, so that higher ones fit an int32. */
export const MAX_SOURCE_EPOCH = 2 ** 30

/**
 * Maximum length of a new transactional id, of which a broker has up to
 * `ottla.transactional.ids.max` in memory. Kafka has no limit.
 */
export const MAX_NEW_ID_LENGTH = 1_024

/**
 * How long a request waits for the previous transaction to complete before it is answered with
 * CONCURRENT_TRANSACTIONS. Writing the markers takes milliseconds, while clients back off for 20 to
 * 300 ms.
 */
export const COMPLETION_WAIT_MS = 500

/** After this time a broker answers another one, even if something is not committed yet. */
export const RESPONSE_WAIT_MS = 1_000

/**
 * After this time without a response from another broker the connection is closed, and all requests
 * in flight on it fail.
 */
export const MESSAGE_TIMEOUT_MS = 5_000

/**
 * Limit on the messages in flight to one broker for one purpose. Further requests are collected for
 * the next message.
 */
export const MESSAGES_UNDER_WAY = 4

/**
 * Limit on the partitions in a message to another broker, unless they belong to a single
 * transaction.
 */
export const MAX_PARTITIONS_PER_MESSAGE = 10_000

/** Number of transactional ids that a search checks before it yields. */
export const TRANSACTIONS_PER_SWEEP = 1_000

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

/** How long a broker waits for commits before it answers another with REQUEST_TIMED_OUT. */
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

/** Limit on the partitions in a message to another broker, unless all are of one transaction. */
export const MAX_PARTITIONS_PER_MESSAGE = 10_000

/** The number of transactional ids that are checked for expiry, or evicted, at a time. */
export const TRANSACTIONS_PER_SWEEP = 1_000

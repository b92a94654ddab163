/**
 * Maximum length of the id of a new group. A broker has up to `ottla.groups.max` in memory. Kafka
 * has no limit.
 */
export const MAX_NEW_GROUP_ID_LENGTH = 1_024

/**
 * Maximum length of a client id within a member id, in UTF-16 code
 * units. Longer ones are truncated so that member ids stay storable.
 */
export const MAX_CLIENT_ID_LENGTH_IN_MEMBER_ID = 255

/** The longest instance id, as for topic names, so that a member id made from it is storable. */
export const MAX_INSTANCE_ID_BYTES = 249

/** Maximum number of protocols per member. Real clients offer one to three. */
export const MAX_PROTOCOLS_PER_MEMBER = 1_000

/**
 * The limit on the total length of a member's topic names: four times what its record holds by
 * default. More would be sorted and hashed for tenths of a second before the record is refused.
 */
export const MAX_SUBSCRIPTION_LENGTH = 4 * 1024 * 1024

/** Maximum number of unused member ids (KIP-394) per group. Beyond that: GROUP_MAX_SIZE_REACHED. */
export const MAX_PENDING_MEMBERS = 10_000

/** Maximum number of offsets in one OffsetCommit. Beyond that: INVALID_REQUEST. */
export const MAX_OFFSETS_PER_COMMIT = 100_000

/**
 * Maximum time that a new member waits for its JoinGroup answer: the
 * client may have given up and joined again with another member id.
 */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 300_000

/** The most groups, and roughly the most tombstones, in one slice of the offset expiry. */
export const GROUPS_PER_SWEEP = 500
export const RECORDS_PER_SWEEP = 1_000

/**
 * Limits for a client's regular expression: its length in UTF-16 code units, and the time to match
 * all topics.
 */
export const MAX_PATTERN_LENGTH = 4_096
export const PATTERN_BUDGET_MS = 2_000
/**
 * The most time that one instruction of a pattern is charged for one character of a name. Any more
 * has passed in a garbage collection, or while a busy machine ran something else.
 */
export const MAX_MS_PER_INSTRUCTION = 0.000_1

/**
 * Maximum number of cached compiled patterns, and of the instructions of each, which take 70 bytes.
 * Most patterns for names of topics have a few dozen. Long lists of names have thousands, and are
 * compiled again for each change of topics.
 */
export const MAX_PATTERNS_KEPT = 1_000
export const MAX_INSTRUCTIONS_KEPT = 1_000
/** The most names in all cached matches together. Each takes 8 bytes. */
export const MAX_MATCHES_KEPT = 1_000_000

/**
 * Delay before patterns are resolved again after a topic change, so that topics created in
 * succession are handled together.
 */
export const PATTERN_REFRESH_DELAY_MS = 1_000

/**
 * Limits for one streams application. Real ones have tens of subtopologies. Beyond that:
 * STREAMS_INVALID_TOPOLOGY.
 */
export const MAX_SUBTOPOLOGIES = 1_000
export const MAX_TASKS = 100_000

/**
 * Maximum time that a member of a streams group waits for the creation of internal topics before it
 * is answered without tasks.
 */
export const TOPIC_CREATION_WAIT_MS = 2_000

/**
 * Heartbeat interval while a group changes. It is at least 1 ms per
 * member, so that a group sends at most 1,000 heartbeats per second.
 */
export const EAGER_HEARTBEAT_MS = 500

/**
 * How long a member may take to acknowledge partitions of a topic that it no longer subscribes to.
 * The Java client never does if it has not yet learned the name of the topic.
 */
export const UNSUBSCRIBED_ACKNOWLEDGEMENT_MS = 10_000

/**
 * Maximum number of topics for which an empty group remembers since when it has read them. It has
 * no members to which that memory could be charged.
 */
export const MAX_TOPICS_OF_EMPTY_GROUP = 10

/** A larger JoinGroup does not wait for a coordinator's load, since no budget counts it meanwhile. */
export const MAX_WAITING_JOIN_BYTES = 64 * 1024

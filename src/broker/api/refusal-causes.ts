// How to recognise the errors that `ottla.like` causes, and what to tell the user about them.
import type { ErrorCode } from '#protocol'
import type { Departure } from '../../config/like/departures.ts'

export type Cause = Departure | 'version' | 'feature' | 'config' | 'session timeout'

export const CLOSED = 'a closed connection'

export type CauseRow = readonly [
  cause: Cause,
  /** The name of the error that the cause leads to, or a pattern for its name and message. */
  error: keyof typeof ErrorCode | typeof CLOSED | RegExp,
  text: string,
  /**
   * The APIs in which a module with state applies the rule. A row without them counts only for a
   * request whose handler has added the cause to `context.likeCauses`.
   */
  apis?: RegExp,
]

/**
 * The causes in the order of the report, which ends with those that clients retry. A text begins
 * with "Perhaps" if the error has other causes too, which the response does not tell apart.
 */
export const CAUSES: readonly CauseRow[] = [
  ['version', CLOSED, 'The release lacks this API or version.'],
  ['feature', 'UNSUPPORTED_VERSION', 'The release has not enabled this kind of group.'],
  [
    'config',
    /\(ottla\.like\)|with ottla\.like,|: kafka-\d\.\d /,
    'The release does not take this setting.',
    /Configs$|^CreateTopics|^UpdateFeatures/,
  ],
  [
    'metadata waits',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'A topic created on demand is unknown at first.',
  ],
  ['session timeout', 'INVALID_SESSION_TIMEOUT', 'The session timeout must be at least 6 s.'],
  ['timeout of 0', 'REQUEST_TIMED_OUT', 'The request needs a timeout above 0.'],
  [
    'any client name',
    'INVALID_REQUEST',
    'The name and version of a client may have only letters, digits, dots and dashes.',
  ],
  ['repeated ApiVersions', CLOSED, 'ApiVersions may come only once before SaslHandshake.'],
  [
    'reauthentication at any time',
    'ILLEGAL_SASL_STATE',
    'Only a session that expires may reauthenticate, and only once a second.',
  ],
  [
    'transactional id once',
    'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
    'Each request with a transactional batch needs the transactional id.',
  ],
  [
    'batched AddPartitionsToTxn',
    'CLUSTER_AUTHORIZATION_FAILED',
    'From version 4 on, this request needs the right ClusterAction.',
  ],
  [
    'conversion for any old client',
    /^UNSUPPORTED_(VERSION|COMPRESSION_TYPE)/,
    'Old consumers cannot read topics with zstd, or with message.downconversion.enable=false.',
  ],
  ['negative fetch size', 'UNKNOWN_SERVER_ERROR', 'The size limit must not be negative.'],
  ['share coordinators in any version', 'INVALID_REQUEST', 'Share groups need version 6.'],
  [
    'odd share requests',
    /^(INVALID_REQUEST|UNKNOWN_SERVER_ERROR)/,
    'The member id is too long, the group has no name, or the partition is negative.',
  ],
  [
    'streams without the protocol',
    'UNSUPPORTED_VERSION',
    'Add streams to group.coordinator.rebalance.protocols.',
  ],
  [
    'new topology',
    /topology of a group cannot change/,
    'Delete the group before you change its topology.',
    /^StreamsGroupHeartbeat/,
  ],
  [
    'both SCRAM credentials',
    /a user appears twice/,
    'Change each SCRAM credential of a user in a request of its own.',
    /^AlterUserScram/,
  ],
  [
    'large commits',
    'INVALID_COMMIT_OFFSET_SIZE',
    'A commit must fit in one batch.',
    /OffsetCommit/,
  ],
  [
    'unknown member of missing group',
    'GROUP_ID_NOT_FOUND',
    'Perhaps the group is gone, and its member is not asked to rejoin.',
    /^OffsetCommit|Heartbeat/,
  ],
  [
    'previous epoch without report',
    'FENCED_MEMBER_EPOCH',
    'Perhaps the heartbeat has the previous epoch, and lists no partitions.',
    /Heartbeat/,
  ],
  [
    'commit with previous epoch',
    'STALE_MEMBER_EPOCH',
    'Perhaps the commit has the previous epoch of its member.',
    /OffsetCommit/,
  ],
  [
    'minimum above the replicas',
    'NOT_ENOUGH_REPLICAS',
    'Perhaps min.insync.replicas is above the number of replicas.',
  ],
  [
    'first batch after an unverified one',
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    'Perhaps an earlier batch came before its partition was in the transaction.',
    /^Produce/,
  ],
  [
    'late commit is fenced',
    'INVALID_TXN_STATE',
    'Perhaps the transaction has timed out, or was aborted before a new epoch.',
    /^EndTxn/,
  ],
  [
    'init retry after failover',
    /^(PRODUCER_FENCED|INVALID_PRODUCER_EPOCH)/,
    'Perhaps the request follows a failover, or an abort by the coordinator.',
    /^InitProducerId/,
  ],
  [
    'doubled SCRAM nonce',
    'SASL_AUTHENTICATION_FAILED',
    'Perhaps the client repeats its SCRAM nonce, as librdkafka before 2.6.1 does.',
    /^SaslAuth/,
  ],
  [
    'kafkajs follows moves',
    /^(NOT_LEADER|NOT_COORDINATOR|NOT_ENOUGH_REPLICAS$|COORDINATOR_)/,
    'Requests of kafkajs do not follow a leader or a coordinator that has moved.',
  ],
  [
    'waits for markers',
    'CONCURRENT_TRANSACTIONS',
    'A request does not wait for the last transaction to end. Most clients retry.',
  ],
  [
    'coordinator look-up waits',
    /^COORDINATOR_/,
    'A look-up does not wait for its coordinator to be ready. Most clients retry.',
  ],
]

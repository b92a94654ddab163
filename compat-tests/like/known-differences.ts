import type { Release } from '../../src/config/like/releases.ts'
import type { Difference } from './answers.ts'

/**
 * The differences that stay, as patterns for the release and the summary. None of them excuses
 * an answer that only Kafka refuses.
 */
const KNOWN: Readonly<Record<string, readonly RegExp[]>> = {
  'Ottla refuses what could harm consumers, or has no meaning': [
    /Produce \((append time|bytes behind|no epoch)\): Kafka NONE/,
    /^kafka-3.6 ListOffsets \(timestamp -[3-7]\): Kafka NONE/,
    /^kafka-3.6 TxnOffsetCommit: .*Ottla INVALID_(TXN_STATE|PRODUCER_)/,
    /[( ](log.cleaner.io.buffer.load.factor|log.(flush.interval|retention|roll|roll.jitter).ms)\): Kafka NONE/,
    /(AlterShareGroupOffsets|AlterClientQuotas): .*Ottla INVALID_REQUEST/,
    /ShareAcknowledge: Kafka NONE, Ottla INVALID_RECORD_STATE/,
    /ShareFetch: .*Ottla NOT_LEADER_OR_FOLLOWER/,
    /^kafka-4.0 Produce \(transactional, gap.*: Kafka NONE, Ottla OUT_OF_ORDER/,
    /^kafka-3.* Produce .*later epoch\): .*Ottla INVALID_PRODUCER_EPOCH/,
    /^kafka-3.9 UpdateFeatures .*: Kafka NONE/,
    /^kafka-4.* \(type 4, log.message.format.version\): Kafka NONE/,
    // Kafka also takes sizes below 14 bytes, into which no record fits.
    /^kafka-4.4 .*[( ]internal.segment.bytes\): Kafka NONE, Ottla INVALID_CONFIG/,
  ],
  'Kafka answers for telemetry without advertising it': [
    /GetTelemetrySubscriptions: .*Ottla closed/,
  ],
  'Kafka keeps the group of a JoinGroup that it has refused': [
    /(DeleteGroups|OffsetDelete): Kafka NONE, Ottla GROUP_ID_NOT_FOUND/,
  ],
  'both refuse with different errors': [
    /CreateTopics: Kafka (INVALID_REQUEST|TOPIC_AUTHORIZATION_FAILED), Ottla INVALID_TOPIC_EXCEPTION/,
    /^kafka-3.9 OffsetCommit: Kafka ILLEGAL_GENERATION, Ottla GROUP_ID_NOT_FOUND/,
    /(Alter|Delete)ShareGroupOffsets: Kafka (?!NONE).*Ottla GROUP_ID_NOT_FOUND/,
    /Share(Fetch|Acknowledge): Kafka INVALID_REQUEST, Ottla \w*SHARE_SESSION/,
    /Produce \((cut off|format 3|no epoch|unknown codec)\): Kafka (?!NONE)/,
  ],
  'a request has two faults, and each broker names another': [
    /Produce .*: Kafka (UNKNOWN_TOPIC|TRANSACTIONAL_ID)\w+, Ottla (INVALID_REQUIRED_ACKS|UNKNOWN_TOPIC)/,
    /AlterConfigs .*: Kafka INVALID_(CONFIG|REQUEST), Ottla (UNKNOWN_TOPIC|INVALID_REQUEST)/,
    /CreateTopics.*: Kafka INVALID_(CONFIG|REQUEST), Ottla (REQUEST_TIMED_OUT|INVALID_REQUEST)/,
    /ShareFetch: Kafka INVALID_REQUEST, Ottla UNKNOWN_TOPIC/,
    /DeleteTopics: Kafka INVALID_REQUEST, Ottla UNKNOWN_TOPIC_OR_PARTITION/,
    /ListOffsets .*: Kafka UNSUPPORTED_VERSION, Ottla (UNKNOWN_TOPIC|UNKNOWN_LEADER_EPOCH)/,
    /UpdateFeatures .*: Kafka INVALID_UPDATE_VERSION, Ottla INVALID_REQUEST/,
    /^kafka-3.* TxnOffsetCommit: Kafka UNKNOWN_MEMBER_ID, Ottla ILLEGAL_GENERATION/,
  ],
  'the same error is in another place of the response, or is repeated': [
    /(ListOffsets|UpdateFeatures).*: errorCode$/,
  ],
  'Kafka 3.9 knows the coordinators of share groups, without having any': [
    /^kafka-3.9 FindCoordinator \(type 2\)/,
  ],
  'Kafka 4.4 sets min.insync.replicas for a new cluster': [
    /^kafka-4.4 (CreateTopics|DescribeConfigs).*: configSource(,topicId|,configType,.*)?$/,
  ],
  'Kafka repeats a switch as it was spelled': [
    /CreateTopics \(.*\): (configSource,)?(topicId,)?value$/,
  ],
  'Ottla lists a topic that was added to a transaction without partitions': [
    /DescribeTransactions: topic$/,
  ],
  'Kafka 3 in KRaft mode calls no config a default in version 0': [
    /^kafka-3.* DescribeConfigs .*: isDefault$/,
  ],
  'values that no client acts on': [
    /CreateTopics.*: topicId$/,
    /Produce \((idempotent|transactional).*: logAppendTimeMs$/,
    /ConsumerGroup\w+: ((assignment|group|member)Epoch,?)+$/,
    /DescribeTransactions: (transaction(StartTimeMs|State),?)+$/,
    /DescribeGroups: memberAssignment$/,
  ],
  'of records with the highest timestamp, Kafka 3.6 names the last of a compressed batch': [
    /^kafka-3.6 ListOffsets \(timestamp -3\): offset$/,
  ],
}

/**
 * The one answer that only Kafka refuses. After a batch has failed its verification, Kafka may keep
 * refusing that producer, also for batches that are in sequence or outside the transaction.
 */
const AFTER_UNVERIFIED = /^Produce \((idempotent.*|transactional)\): Kafka OUT_OF_ORDER_SEQUENCE/

export function isKnown(release: Release, { kind, summary, story }: Difference): boolean {
  if (kind === 'only Kafka refuses') {
    return AFTER_UNVERIFIED.test(summary) && story.includes('unverified-batches')
  }
  return Object.values(KNOWN)
    .flat()
    .some((pattern) => pattern.test(`${release} ${summary}`))
}

import type { ChaosKind } from '../../config/chaos-kinds.ts'

const noteOf = (kind: ChaosKind, text: string) => `${text} To leave it out: --chaos-without ${kind}`

/** What stock clients make of an event. The report has a note only if its client was hit. */
export const NOTES = {
  failedCommit: noteOf(
    'rebalance',
    'A commit failed in a rebalance. Most clients throw then, such as Java with CommitFailedException. Catch it, abort any transaction, and poll again.',
  ),
  failedCommitOfKafkajs: noteOf(
    'rebalance',
    'A commit of kafkajs failed in a rebalance. If commitOffsets throws in a handler, kafkajs stops the consumer for good. Catch the error.',
  ),
  sleepingKafkajs:
    'kafkajs pauses for maxWaitTimeInMs (5 s) at a rebalance or a move if a node leads none of its partitions. Lower it if a test timed out.',
  repeatedBatch: noteOf(
    'lost-produce-response',
    'A producer without idempotence lost a response, so its retry stores the records twice. Enable idempotence, or let consumers skip duplicates.',
  ),
  partialRetryOfKafkajs: noteOf(
    'leader-move',
    'kafkajs itself may lose records of a send to several partitions when a leader moves. Send to one partition at a time.',
  ),
  transactionOfKafkajs: noteOf(
    'coordinator-move',
    'A transactional producer of kafkajs itself fails for good if its coordinator moves before a commit. Make a new producer.',
  ),
  lateTopicOfKafkajs: noteOf(
    'late-topic',
    'kafkajs itself throws UNKNOWN_TOPIC_OR_PARTITION if it subscribes to a topic that is not listed yet. Try again, or create the topic with waitForLeaders.',
  ),
  lateTopic: noteOf(
    'late-topic',
    'A client asked for a topic that was not listed yet. Consumers of librdkafka and of Python may not ask again for minutes. Wait until a new topic is listed.',
  ),
} as const

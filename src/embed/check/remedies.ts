import type { RequestContext } from '../../broker/api/request-context.ts'
import type { CheckKind } from '../../config/check-kinds.ts'

export type Library =
  | 'java'
  | 'librdkafka'
  | 'kafkajs'
  | 'kafka-python'
  | 'aiokafka'
  | 'franz-go'
  | 'sarama'
  | 'kafka-go'
  | 'platformatic'

/** What the name of each library's software (KIP-511), or its default client id, contains. */
const NAMES: readonly (readonly [string, Library])[] = [
  ['apache-kafka-java', 'java'],
  ['segmentio/kafka-go', 'kafka-go'],
  ['platformatic-kafka', 'platformatic'],
  ['rdkafka', 'librdkafka'],
  ['karafka', 'librdkafka'],
  ['confluent-kafka', 'librdkafka'],
  ['aiokafka', 'aiokafka'],
  ['kafka-python', 'kafka-python'],
  ['kgo', 'franz-go'],
  ['sarama', 'sarama'],
]

/** Returns the library at the other end of a connection, if the connection shows it. */
export function libraryOf({ caller, clientId }: RequestContext): Library | undefined {
  const name = caller.software?.name || clientId || ''
  const named = NAMES.find(([part]) => name.includes(part))?.[1]
  if (named !== undefined || caller.software?.name) return named
  // kafkajs and the Writer of kafka-go send no name, and are known by the versions that they use.
  const { apiVersionsVersion, metadataVersion } = caller
  if (apiVersionsVersion === 2 && metadataVersion === 6) return 'kafkajs'
  return apiVersionsVersion === 0 && metadataVersion === 8 ? 'kafka-go' : undefined
}

/** A text for each library that has one. */
type ByLibrary = { readonly [Name in Library]?: string }

const ALL_ACKS: ByLibrary = {
  java: 'acks=all',
  librdkafka: 'acks=all',
  kafkajs: 'acks: -1 in send()',
  'kafka-python': "acks='all'",
  aiokafka: "acks='all'",
  'franz-go': 'kgo.RequiredAcks(kgo.AllISRAcks())',
  sarama: 'Producer.RequiredAcks = sarama.WaitForAll',
  'kafka-go': 'RequiredAcks: kafka.RequireAll in the Writer',
  platformatic: 'acks: ProduceAcks.ALL',
}
const IDEMPOTENCE: ByLibrary = {
  java: 'enable.idempotence=true',
  librdkafka: 'enable.idempotence=true',
  'kafka-python': 'enable_idempotence=True',
  aiokafka: 'enable_idempotence=True',
  'franz-go': 'leave out kgo.DisableIdempotentWrite()',
  sarama: 'Producer.Idempotent = true, with sarama.WaitForAll and Net.MaxOpenRequests = 1',
  platformatic: 'idempotent: true',
}
const WAIT_FOR_ALL = { remedy: 'Wait for all in-sync replicas', setting: ALL_ACKS }
const SKIP_DUPLICATES = {
  remedy: 'Let consumers skip duplicates, or make the producer idempotent',
  setting: IDEMPOTENCE,
  instead: {
    kafkajs:
      'Let consumers skip duplicates. Set idempotent: true only if no two sends of the producer ever overlap, or kafkajs can lose a record',
    'kafka-go': 'Let consumers skip duplicates, since kafka-go has no idempotent producer',
  },
}
const DECLARE =
  'Correct the name, or create the topic before the test if its other side is elsewhere'

interface Explanation {
  readonly consequence: string
  readonly remedy: string
  /** The remedy in the terms of each library. Any other library gets the remedy alone. */
  readonly setting?: ByLibrary
  /** Another remedy, for libraries in which the usual one is missing or unsafe. */
  readonly instead?: ByLibrary
}

const EXPLANATIONS: Readonly<Record<CheckKind, Explanation>> = {
  'split-key': {
    consequence: 'The records of a key are read out of order, and compaction keeps stale values.',
    remedy: 'Let every producer of the topic choose the partition by the same hash of the key',
    setting: {
      java: 'the default is murmur2, which librdkafka calls murmur2_random',
      librdkafka: "partitioner=murmur2_random is that of Java's client",
      kafkajs: "Partitioners.DefaultPartitioner is that of Java's client",
      sarama: "sarama.NewMurmur2Partitioner is that of Java's client",
      'kafka-go': "Balancer: kafka.Murmur2Balancer{} is that of Java's client",
      platformatic: "compatibilityPartitioner is that of Java's client",
    },
  },
  'acks-zero': { consequence: 'Records get lost, and the producer is not told.', ...WAIT_FOR_ALL },
  duplicates: { consequence: 'Each lost response stores records twice.', ...SKIP_DUPLICATES },
  'producer-per-record': {
    consequence:
      'Each record costs new connections, nothing is batched, and brokers keep state for each producer.',
    remedy: 'Create one producer when the program starts, and share it',
  },
  'commit-one-short': {
    consequence: 'Each restart or rebalance processes the last record again, and the lag stays 1.',
    remedy: 'Commit the offset of the next record',
    setting: {
      java: 'record.offset() + 1',
      librdkafka: "the message's offset + 1",
      kafkajs: 'String(Number(message.offset) + 1)',
      'kafka-python': 'message.offset + 1',
      aiokafka: 'message.offset + 1',
      'franz-go': 'CommitRecords',
      sarama: 'MarkMessage',
      'kafka-go': 'CommitMessages',
      platformatic: 'message.commit()',
    },
  },
  'skipped-records': {
    consequence: 'The group never processes these records.',
    remedy: 'Commit for each partition the offset after the last record that was processed in it',
  },
  'mixed-subscriptions': {
    consequence: 'Each service rebalances the other, and some assignors leave partitions unread.',
    remedy: 'Give each set of topics a group id of its own',
  },
  'member-timeout': {
    consequence: 'The group rebalances, and records that were not committed are processed again.',
    remedy: 'Do less work between two polls, or allow more time',
    setting: {
      java: 'max.poll.records, max.poll.interval.ms, session.timeout.ms',
      librdkafka: 'max.poll.interval.ms, session.timeout.ms',
      kafkajs: 'call heartbeat() in the handler, or raise sessionTimeout',
      'kafka-python': 'max_poll_records, max_poll_interval_ms',
      aiokafka: 'max_poll_interval_ms, and do not block the event loop',
      'franz-go': 'kgo.SessionTimeout',
      sarama: 'Consumer.Group.Session.Timeout',
      'kafka-go': 'SessionTimeout in the ReaderConfig',
      platformatic: 'sessionTimeout, and do not block the event loop',
    },
  },
  'unread-topic': {
    consequence: 'If the name is wrong, the records reach nobody, or are refused.',
    remedy: DECLARE,
  },
  'unwritten-topic': {
    consequence: 'If the name is wrong, the consumer waits for ever.',
    remedy: DECLARE,
  },
  'open-transaction': {
    consequence: 'Consumers with read_committed stall until it times out. Its records are lost.',
    remedy: 'Commit or abort each transaction in time, also after an error and before the end',
  },
  'aborted-read': {
    consequence: 'The consumer acts on records that their producer has taken back.',
    remedy: 'Read only committed records',
    setting: {
      java: 'isolation.level=read_committed',
      librdkafka: 'isolation.level=read_committed',
      kafkajs: 'readUncommitted: false',
      'kafka-python': "isolation_level='read_committed'",
      aiokafka: "isolation_level='read_committed'",
      'franz-go': 'kgo.FetchIsolationLevel(kgo.ReadCommitted())',
      sarama: 'Consumer.IsolationLevel = sarama.ReadCommitted',
      'kafka-go': 'IsolationLevel: kafka.ReadCommitted',
      platformatic: 'isolationLevel: FetchIsolationLevels.READ_COMMITTED',
    },
  },
  'removed-version': {
    consequence: 'Kafka 4 closes the connection (KIP-896).',
    remedy: 'Upgrade the client, and do not pin it to a Kafka older than 2.1',
  },
  'no-client': {
    consequence: 'The tests were skipped or used another Kafka, so they show nothing.',
    remedy: 'Give the program the address of this broker',
  },
  'no-redelivery': {
    consequence: 'Records come twice, and this run has not shown that the handler copes with that.',
    remedy:
      'Name the group in --chaos-on, and let each test wait until the group has no lag. If the lag stays, see whether the handler fails at the repeat',
  },
  'internal-error': {
    consequence: 'The check may have missed something. The request itself was served.',
    remedy: 'Report this as a bug of Ottla',
  },
  'acks-one': { consequence: 'Records get lost when their leader fails.', ...WAIT_FOR_ALL },
  'no-idempotence': { consequence: 'A retry may repeat or reorder records.', ...SKIP_DUPLICATES },
  'single-replica': {
    consequence: 'The topic is unavailable while one broker is, and is lost with its disk.',
    remedy: 'Ask for the replication factor -1, which is the default of the cluster',
  },
  'no-commits': {
    consequence: 'After a restart the group reads everything again, or skips what it missed.',
    remedy: 'Commit offsets after processing',
  },
  'unsafe-idempotence': {
    consequence:
      'If two of its sends overlap, one lost response can make kafkajs drop an acknowledged record.',
    remedy:
      'Make sure that no two sends of the producer ever overlap, or leave out idempotence and let consumers skip duplicates',
  },
  'stopped-consumer': {
    consequence: 'After a rebalance, the service runs on and processes nothing.',
    remedy: 'Catch the error of a commit, and restart a consumer that has stopped',
    setting: { kafkajs: 'catch around commitOffsets(), and listen to consumer.events.CRASH' },
  },
  'backward-commit': {
    consequence:
      'A crash after the higher commit loses records, and a restart after the lower one repeats some.',
    remedy: 'Commit an offset only when all records before it are processed',
  },
}

export function explain(kind: CheckKind, library: Library | undefined) {
  const { consequence, remedy, setting, instead } = EXPLANATIONS[kind]
  const [how, other] = library === undefined ? [] : [setting?.[library], instead?.[library]]
  return { consequence, remedy: `${other ?? remedy}${how ? `: ${how}` : ''}.` }
}

// When `.ci/run` runs each suite. The turns should take about equally long: results.json has the
// seconds of each suite. Suites that need the same downloads share a turn.

/** kafkajs, librdkafka and Java. These also run if `compat-tests/run` is given no choice. */
export const EVERY_RUN: readonly string[] = ['kafkajs', 'confluent', 'java-4.4.0']

export const TURNS: readonly (readonly string[])[] = [
  // 1
  [
    'kafka-tests',
    'tools',
    'console',
    'shells',
    'java-3.9.1',
    'java-3.0.2',
    'share',
    'streams-groups',
    'browser',
    'cluster',
  ],
  // 2
  [
    'kafka-tests-tools',
    'like',
    'aiokafka',
    'kafka-python',
    'platformatic',
    'kcat',
    'franz-go',
    'sarama',
    'manual',
    'disks',
  ],
  // 3
  [
    'flink-seeds',
    'kcl',
    'kinesis-js',
    'kinesis-boto3',
    'kinesis-java',
    'mqtt',
    'iot-hub',
    'sensors',
    'fraud',
  ],
  // 4
  [
    'pgbench-seeds',
    'pgbench',
    'postgres-source',
    'postgres-sink',
    'debezium',
    'cdc',
    'transforms',
    'transform-pipelines',
    'connect-client',
    'connect-answers',
    'event-hubs',
    'event-hubs-processors',
    'event-hubs-python',
    'event-hubs-java',
    'event-hubs-go',
  ],
  // 5
  [
    'chaos',
    'redelivery',
    'bugs',
    'flink',
    'postgres-random',
    'connect-in-a-cluster',
    'connect-on-kafka',
    'lake',
    'mirror',
    'mirror-cluster',
  ],
  // 6
  [
    'runtimes',
    'release-kafkajs',
    'release-examples',
    'orders',
    'ledger',
    'replace-kafka',
    'spring',
    'kafkajs-node24',
    'codecs',
    'codecs-node22',
    'codecs-node24',
    'separation',
  ],
  // 7
  [
    'streams',
    'busy',
    'transactions',
    'tiered',
    'restore',
    'import',
    'event-store',
    'event-store-long',
    'topic-checks',
    'confluent-rust',
  ],
  // 8
  [
    'containers',
    'containers-node',
    'containers-java',
    'containers-python',
    'containers-go',
    'containers-rust',
    'operations',
    'security',
    'http',
    'schema-registry',
    'avro',
    'protoc',
    'pubsub-node',
    'pubsub-python',
    'pubsub-go',
  ],
]

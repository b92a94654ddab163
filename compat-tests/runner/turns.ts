// When `.ci/run` runs each suite. The turns should take about equally long: results.json has the
// seconds of each suite. Suites that need the same downloads share a turn.

/** kafkajs, librdkafka and Java. These also run if `compat-tests/run` is given no choice. */
export const EVERY_RUN: readonly string[] = ['kafkajs', 'confluent', 'java-4.4.0']

export const TURNS: readonly (readonly string[])[] = [
  // 1
  ['kafka-tests', 'like', 'tools', 'console', 'shells'],
  // 2
  [
    'kafka-tests-tools',
    'java-3.9.1',
    'java-3.0.2',
    'aiokafka',
    'kafka-python',
    'platformatic',
    'kcat',
    'security',
    'codecs',
    'codecs-node22',
    'codecs-node24',
    'kafkajs-node24',
    'share',
    'streams-groups',
    'cluster',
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
    'lake',
    'connect-client',
    'connect-answers',
    'release-examples',
  ],
  // 5
  [
    'chaos',
    'flink',
    'postgres-random',
    'connect-in-a-cluster',
    'connect-on-kafka',
    'franz-go',
    'sarama',
    'manual',
  ],
  // 6
  ['bugs', 'runtimes', 'release-kafkajs', 'orders', 'ledger', 'replace-kafka'],
  // 7
  [
    'tiered',
    'restore',
    'mirror',
    'mirror-cluster',
    'import',
    'event-store',
    'event-store-long',
    'topic-checks',
    'transactions',
    'busy',
    'streams',
    'separation',
    'disks',
    'operations',
  ],
  // 8
  [
    'containers',
    'containers-node',
    'containers-java',
    'containers-python',
    'containers-go',
    'containers-rust',
    'confluent-rust',
    'browser',
    'http',
    'schema-registry',
    'avro',
    'protoc',
    'pubsub-node',
    'pubsub-python',
    'pubsub-go',
    'event-hubs',
    'event-hubs-processors',
    'event-hubs-python',
    'event-hubs-java',
    'event-hubs-go',
  ],
]

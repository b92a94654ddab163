import { expect, it } from 'vitest'
import { addressVariables, namesLeadingElsewhere } from '../../../src/cli/commands/other-brokers.ts'

const OURS = ['127.0.0.1:9092', '127.0.0.1:9093', 'http://127.0.0.1:8081']

it.each([
  { KAFKA_URL: 'kafka+ssl://kafka.example:9096' },
  { KAFKA_URL: 'localhost:29092' },
  { TEST_KAFKA_BROKER_LIST: 'localhost:9092,kafka.example:9092' },
  { KAFKA_HOST: 'kafka' },
  { KAFKA_HOST: 'localhost', KAFKA_PORT: '29092' },
  { KAFKA_ADDRESSES: '[2001:db8::1]:9092' },
  { Kafka__BootstrapServers: 'kafka.example:9094' },
  { REDPANDA_BROKERS: 'kafka.example:19092' },
  ...[
    'KAFKA_BROKERS_TEST',
    'KAFKA_BROKER_1',
    'KAFKA_URL_DEV',
    'KAFKA',
    'BROKERS',
    'RPK_BROKERS',
  ].map((name) => ({ [name]: 'localhost:19555' })),
  { SCHEMA_REGISTRY: 'http://localhost:18081' },
  { JAVA_TOOL_OPTIONS: '-Xmx1g -Dspring.kafka.bootstrap-servers=localhost:19555' },
  { SPRING_APPLICATION_JSON: '{"spring":{"kafka":{"bootstrap-servers":"kafka:9092"}}}' },
  { EVENTS: 'kafka.example:9092' },
  { SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL: 'https://ann:secret@registry.example' },
])('%j leads to another server', (variables) => {
  expect(namesLeadingElsewhere(variables, OURS)).toEqual(Object.keys(variables).slice(0, 1))
})

it.each([
  { KAFKA_URL: '' },
  { BUILD_TAG: 'app:9092', KAFKA_ZOOKEEPER: 'zk:2181', CELERY_BROKERS: 'redis://localhost:6379' },
  { SCHEMA_REGISTRY: 'enabled', JAVA_OPTS: '-Dbootstrap.servers=localhost:9092' },
  { KAFKA_URL: 'kafka://localhost:9093, PLAINTEXT://[::1]:9092' },
  { KAFKA_HOST: 'localhost' },
  { KAFKA_HOST: 'localhost', KAFKA_PORT: '9093' },
  { KAFKA_URL: 'https://archive.example/kafka_2.13-4.0.0.tgz' },
  { NUM_KAFKA_BROKERS: '3', START_KAFKA_SERVER: 'true', KAFKA_SERVER: '/opt/kafka' },
  { KAFKA_LISTENERS: 'kafka:9092', no_proxy: 'kafka:9092', KAFKA_PORT: 'tcp://10.0.0.1:9092' },
  { KAFKA_CONNECT_URL: 'connect:8083', KAFKA_TOPIC_LIST: 'orders', KAFKA_BROKER_ID: 'one' },
  { SCHEMA_REGISTRY_URL: 'http://localhost:8081/', APP_SCHEMA_REGISTRY_URL: 'mock://tests' },
])('%j leads to no other server', (variables) => {
  expect(namesLeadingElsewhere(variables, OURS)).toEqual([])
})

it('a host whose port is in a sibling gets the two apart', () => {
  const given = (inherited) => addressVariables('KAFKA_HOST', '127.0.0.1:1,127.0.0.1:2', inherited)
  expect(given({ KAFKA_PORT: '19555' })).toEqual({ KAFKA_HOST: '127.0.0.1', KAFKA_PORT: '1' })
  expect(given({})).toEqual({ KAFKA_HOST: '127.0.0.1:1,127.0.0.1:2' })
})

import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { environmentSettings, type Variables } from '../../../src/config/environment.ts'
import { listenersOf } from '../../../src/config/listeners.ts'
import { withOldNames } from '../../../src/config/settings.ts'

function noFiles(path: string): string {
  throw new Error(`no file ${path}`)
}

function read(variables: Variables, readFile = noFiles): Record<string, string> {
  const { settings } = environmentSettings(variables, readFile)
  return Object.fromEntries(withOldNames(settings).map(({ key, value }) => [key, value]))
}

/** Environments from the documentation of the images and from test modules, which users copy. */
const IMAGES: [name: string, variables: Variables, settings: Record<string, string>][] = [
  [
    'apache/kafka, two listeners',
    {
      KAFKA_NODE_ID: '1',
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_LISTENERS:
        'PLAINTEXT_HOST://0.0.0.0:9092,CONTROLLER://localhost:9093,PLAINTEXT://:19092',
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
        'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
      KAFKA_INTER_BROKER_LISTENER_NAME: 'PLAINTEXT',
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      KAFKA_LOG_DIRS: '/tmp/kraft-combined-logs',
      CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw',
      KAFKA_HEAP_OPTS: '-Xmx1G',
      KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN',
      KAFKA_LOG4J_LOGGERS: 'kafka.server=DEBUG',
    },
    {
      'node.id': '1',
      'process.roles': 'broker,controller',
      listeners: 'PLAINTEXT_HOST://0.0.0.0:9092,CONTROLLER://localhost:9093,PLAINTEXT://:19092',
      'advertised.listeners': 'PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092',
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map':
        'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
      'controller.quorum.voters': '1@localhost:9093',
      'inter.broker.listener.name': 'PLAINTEXT',
      'offsets.topic.replication.factor': '1',
      'group.initial.rebalance.delay.ms': '0',
      'log.dirs': '/tmp/kraft-combined-logs',
      'ottla.new.cluster.id': '4L6g3nShT-eMCtK--X86sw',
    },
  ],
  [
    'confluentinc/cp-kafka under testcontainers',
    {
      KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094',
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:32771,BROKER://3f1c0a:9092',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
        'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_BROKER_ID: '1',
      KAFKA_NODE_ID: '1',
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1',
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
      KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: 'false',
      KAFKA_REST_BOOTSTRAP_SERVERS: 'localhost:9092',
      KAFKA_ZOOKEEPER_CONNECT: 'localhost:2181',
      'KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG': 'x required;',
    },
    {
      listeners: 'PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094',
      'advertised.listeners': 'PLAINTEXT://localhost:32771,BROKER://3f1c0a:9092',
      'listener.security.protocol.map': 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'BROKER',
      'controller.listener.names': 'CONTROLLER',
      'broker.id': '1',
      'node.id': '1',
      'offsets.topic.num.partitions': '1',
      'log.flush.interval.messages': '9223372036854775807',
      'listener.name.secure.scram-sha-512.sasl.jaas.config': 'x required;',
    },
  ],
  [
    'bitnami/kafka',
    {
      KAFKA_CFG_NODE_ID: '0',
      KAFKA_CFG_PROCESS_ROLES: 'controller,broker',
      KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093',
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '0@kafka:9093',
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE: 'true',
      KAFKA_KRAFT_CLUSTER_ID: 'abcdefghijklmnopqrs+/w==',
      ALLOW_PLAINTEXT_LISTENER: 'yes',
      KAFKA_ENABLE_KRAFT: 'yes',
      KAFKA_CLIENT_USERS: 'user',
      BITNAMI_DEBUG: 'yes',
    },
    {
      'node.id': '0',
      'process.roles': 'controller,broker',
      listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      'controller.quorum.voters': '0@kafka:9093',
      'controller.listener.names': 'CONTROLLER',
      'auto.create.topics.enable': 'true',
      'ottla.new.cluster.id': 'abcdefghijklmnopqrs+/w==',
    },
  ],
  [
    'wurstmeister/kafka',
    {
      KAFKA_ADVERTISED_HOST_NAME: '192.168.99.100',
      KAFKA_ADVERTISED_PORT: '9094',
      KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181',
      KAFKA_BROKER_ID: '-1',
    },
    { listeners: 'PLAINTEXT://:9092', 'advertised.listeners': 'PLAINTEXT://192.168.99.100:9094' },
  ],
  [
    'wurstmeister/kafka on another port',
    { KAFKA_ADVERTISED_HOST_NAME: 'kafka', KAFKA_PORT: '9095' },
    { listeners: 'PLAINTEXT://:9095', 'advertised.listeners': 'PLAINTEXT://kafka:9095' },
  ],
  [
    'bitnami/kafka with users',
    {
      KAFKA_CLIENT_USERS: 'ann,bob',
      KAFKA_CLIENT_PASSWORDS: 'a;b',
      KAFKA_INTER_BROKER_USER: 'broker',
      KAFKA_INTER_BROKER_PASSWORD: 'c',
    },
    {
      'ottla.sasl.users': 'ann:a,bob:b,broker:c',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    },
  ],
  [
    'Kubernetes with a service called kafka',
    {
      KAFKA_PORT: 'tcp://10.0.0.1:9092',
      KAFKA_PORT_9092_TCP: 'tcp://10.0.0.1:9092',
      KAFKA_PORT_9092_TCP_ADDR: '10.0.0.1',
      KAFKA_SERVICE_HOST: '10.0.0.1',
      KAFKA_SERVICE_PORT: '9092',
      KAFKA_SERVICE_PORT_CLIENT: '9092',
    },
    {},
  ],
  [
    'the shell of somebody who also runs clients',
    {
      PATH: '/bin',
      KAFKA_HOME: '/opt/kafka',
      KAFKA_BROKERS: 'localhost:9092',
      KAFKA_BOOTSTRAP_SERVERS: 'localhost:9092',
      KAFKA_USERNAME: 'me',
      KAFKA_PORT: '9095',
      OTTLA_BROKERS: 'localhost:9092',
      kafka_node_id: '9',
    },
    {},
  ],
]

describe('the environment', () => {
  it.each(IMAGES)('of %s', (_, variables, settings) => {
    expect(read(variables)).toEqual(settings)
  })

  it.each(IMAGES)('of %s makes a configuration without unknown keys', (_, variables) => {
    const config = new BrokerConfig(withOldNames(environmentSettings(variables, noFiles).settings))
    expect(config.notices.unknown).toEqual([])
    expect(listenersOf(config).length).toBeGreaterThan(0)
  })

  it('converts underscores to dots, underscores and dashes', () => {
    expect(read({ KAFKA_LISTENER_NAME_A__B_SCRAM___SHA___256_SASL_JAAS_CONFIG: 'x' })).toEqual({
      'listener.name.a_b.scram-sha-256.sasl.jaas.config': 'x',
    })
  })

  it("accepts this broker's own keys with the prefix OTTLA_", () => {
    expect(read({ OTTLA_FLUSH_POLICY: 'os' })).toEqual({ 'ottla.flush.policy': 'os' })
    expect(read({ KAFKA_OTTLA_FLUSH_POLICY: 'os' })).toEqual({ 'ottla.flush.policy': 'os' })
  })

  it('returns keys that look misspelt, for a warning', () => {
    expect(read({ KAFKA_LOG_RETENTON_MS: '5' })).toEqual({ 'log.retenton.ms': '5' })
  })

  it('gives KAFKA_CFG_X precedence over KAFKA_X', () => {
    expect(read({ KAFKA_CFG_NUM_PARTITIONS: '2', KAFKA_NUM_PARTITIONS: '1' })).toEqual({
      'num.partitions': '2',
    })
  })

  it('removes quotes, and treats an empty variable as unset', () => {
    expect(read({ KAFKA_NUM_PARTITIONS: '"3"', KAFKA_BROKER_RACK: "'a'" })).toEqual({
      'num.partitions': '3',
      'broker.rack': 'a',
    })
    expect(read({ KAFKA_NUM_PARTITIONS: '', KAFKA_ADVERTISED_LISTENERS: ' ' })).toEqual({})
    expect(read({ KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '' })).toEqual({
      'ssl.endpoint.identification.algorithm': '',
    })
  })

  it('reads the file that X_FILE names', () => {
    const files = (path: string) => (path === '/run/secrets/pw' ? 'hunter2\n' : noFiles(path))
    const variables = { KAFKA_CFG_SSL_KEYSTORE_PASSWORD_FILE: '/run/secrets/pw' }
    expect(read(variables, files)).toEqual({ 'ssl.keystore.password': 'hunter2' })
    expect(() => read(variables)).toThrow(
      'environment variable KAFKA_CFG_SSL_KEYSTORE_PASSWORD_FILE: ssl.keystore.password=/run/secrets/pw cannot be read: no file /run/secrets/pw',
    )
  })

  it('supports the secret files of both images', () => {
    const files = (path: string) =>
      path === '/etc/kafka/secrets/key_creds' ? 'hunter2\n' : noFiles(path)
    const variables = {
      KAFKA_SSL_KEYSTORE_FILENAME: 'kafka.keystore.jks',
      KAFKA_SSL_KEYSTORE_CREDENTIALS: 'key_creds',
      KAFKA_SSL_KEY_CREDENTIALS: 'key_creds',
      KAFKA_SSL_TRUSTSTORE_FILENAME: 'kafka.truststore.jks',
    }
    expect(read(variables, files)).toEqual({
      'ssl.keystore.location': '/etc/kafka/secrets/kafka.keystore.jks',
      'ssl.keystore.password': 'hunter2',
      'ssl.key.password': 'hunter2',
      'ssl.truststore.location': '/etc/kafka/secrets/kafka.truststore.jks',
    })
    expect(() => read(variables)).toThrow(
      'ssl.keystore.password=/etc/kafka/secrets/key_creds cannot',
    )
  })

  it('returns the topics to create', () => {
    const topics = (KAFKA_CREATE_TOPICS: string) =>
      environmentSettings({ KAFKA_CREATE_TOPICS }, noFiles).topics
    expect(topics('"a:1:3, b:2:1:compact,c"')).toEqual([
      { name: 'a', partitionCount: 1, configs: [] },
      { name: 'b', partitionCount: 2, configs: [{ name: 'cleanup.policy', value: 'compact' }] },
      { name: 'c', partitionCount: -1, configs: [] },
    ])
    expect(() => topics('a:x')).toThrow('has a:x, which is not NAME:PARTITIONS:REPLICAS')
  })

  it.each([
    ["$'\\n'", 'a:1:1\nb:2:1:compact,delete\n'],
    ['"$$\'\\n\'"', 'a:1:1\r\nb:2:1:compact,delete'],
    ['\n', 'a:1:1\nb:2:1:compact,delete'],
    [';', 'a:1:1; b:2:1:compact,delete'],
    [' ', 'a:1:1 b:2:1:compact,delete'],
  ])('separates the topics by %j', (KAFKA_CREATE_TOPICS_SEPARATOR, KAFKA_CREATE_TOPICS) => {
    const variables = { KAFKA_CREATE_TOPICS, KAFKA_CREATE_TOPICS_SEPARATOR }
    const { topics, settings } = environmentSettings(variables, noFiles)
    expect(topics).toEqual([
      { name: 'a', partitionCount: 1, configs: [] },
      {
        name: 'b',
        partitionCount: 2,
        configs: [{ name: 'cleanup.policy', value: 'compact,delete' }],
      },
    ])
    expect(settings).toEqual([])
  })

  it('knows the listeners and mechanisms whose names have underscores and dashes', () => {
    const keys = read({
      KAFKA_CFG_LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG: 'x',
      KAFKA_LISTENER_NAME_SASL_SSL_KEYSTORE_LOCATION: 'x',
    })
    expect(Object.keys(keys)).toEqual([
      'listener.name.sasl.ssl.keystore.location',
      'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config',
    ])
  })

  it('reports every variable of an image that is not used', () => {
    const withoutEffect = [
      'HOSTNAME_COMMAND',
      'KAFKA_CLIENT_USERS',
      'KAFKA_CONFLUENT_SCHEMA_REGISTRY_URL',
      'KAFKA_INITIAL_CONTROLLERS',
      'KAFKA_TLS_CLIENT_AUTH',
      'KAFKA_ZOOKEEPER_CONNECT',
    ]
    const moot = ['KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE', 'KAFKA_HEAP_OPTS', 'KAFKA_JMX_PORT']
    const others = ['KAFKA_BROKERS', 'KAFKA_SERVICE_HOST', 'KAFKA_BROKER_RACK', 'PATH']
    const names = [...withoutEffect, ...moot, ...others]
    const variables = Object.fromEntries(names.map((name) => [name, 'x']))
    expect(environmentSettings(variables, noFiles).unused()).toEqual({ withoutEffect, moot })
  })

  it.each([
    ['WARN', 'warn'],
    ['debug', 'debug'],
    ['OFF', 'silent'],
    ['NOISY', undefined],
    [undefined, undefined],
  ])('converts the log4j level %s to %s', (level, expected) => {
    const variables = { KAFKA_LOG4J_ROOT_LOGLEVEL: level }
    expect(environmentSettings(variables, noFiles).logLevel).toBe(expected)
  })

  it('names the variable in errors', () => {
    const { settings } = environmentSettings({ KAFKA_NUM_PARTITIONS: 'x' }, noFiles)
    expect(() => new BrokerConfig(settings)).toThrow(
      'environment variable KAFKA_NUM_PARTITIONS: num.partitions=x must be a whole number',
    )
  })
})

import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { brokerKeyRows } from '../../../src/config/keys.ts'
import { BROKER_KEYS } from '../../../src/config/like/recorded/broker-keys.ts'
import { OTHER_KAFKA_KEYS } from '../../../src/config/other-kafka-keys.ts'
import {
  commandLineSetting,
  fileSettings,
  unquote,
  withOldNames,
} from '../../../src/config/settings.ts'

function read(text: string): Record<string, string> {
  return Object.fromEntries(
    withOldNames(fileSettings(text, 'server.properties')).map(({ key, value }) => [key, value]),
  )
}

describe('a properties file', () => {
  it('returns the line of each value', () => {
    expect(fileSettings('# c\nnum.partitions = 3\n', 'a.properties')).toEqual([
      { key: 'num.partitions', value: '3', source: 'a.properties line 2' },
    ])
  })

  it("reads Kafka's own combined-mode example", () => {
    expect(
      read(`
        process.roles=broker,controller
        node.id=1
        controller.quorum.bootstrap.servers=localhost:9093
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093
        inter.broker.listener.name=PLAINTEXT
        advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
        log.dirs=/tmp/kraft-combined-logs
        # The minimum age of a log file
        log.retention.hours=168
        #log.retention.bytes=1073741824
      `),
    ).toEqual({
      'process.roles': 'broker,controller',
      'node.id': '1',
      'controller.quorum.bootstrap.servers': 'localhost:9093',
      listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
      'inter.broker.listener.name': 'PLAINTEXT',
      'advertised.listeners': 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      'log.dirs': '/tmp/kraft-combined-logs',
      'log.retention.hours': '168',
    })
  })

  it('supports the keys of older releases', () => {
    expect(read('host.name=a\nport=1\nadvertised.host.name=b\nadvertised.port=2')).toEqual({
      listeners: 'PLAINTEXT://a:1',
      'advertised.listeners': 'PLAINTEXT://b:2',
    })
    expect(read('port=1\nlisteners=PLAINTEXT://:5')).toMatchObject({ listeners: 'PLAINTEXT://:5' })
    expect(read('broker.id=-1\ncluster.id=abc')).toEqual({ 'ottla.cluster.id': 'abc' })
  })

  it('advertises the host and the port of the listener, unless it has others', () => {
    expect(read('host.name=a \nport=1 \nadvertised.host.name=b')).toEqual({
      listeners: 'PLAINTEXT://a:1',
      'advertised.listeners': 'PLAINTEXT://b:1',
    })
    expect(read('host.name=a\nadvertised.port=2')).toEqual({
      listeners: 'PLAINTEXT://a:9092',
      'advertised.listeners': 'PLAINTEXT://a:2',
    })
  })

  it("returns keys of Confluent's server that concern records, for a warning", () => {
    expect(read('confluent.schema.registry.url=x')).toEqual({
      'confluent.schema.registry.url': 'x',
    })
  })

  it("ignores the keys of Confluent's other products", () => {
    expect(read('confluent.metadata.topic.replication.factor=1\nnode.id=2')).toEqual({
      'node.id': '2',
    })
  })
})

describe('--set', () => {
  it('accepts KEY=VALUE', () => {
    const source = '--set'
    expect(commandLineSetting('num.partitions=3')).toEqual({
      key: 'num.partitions',
      value: '3',
      source,
    })
    expect(commandLineSetting('super.users=User:a=b')).toMatchObject({ value: 'User:a=b' })
    expect(commandLineSetting('broker.rack=')).toMatchObject({ value: '' })
  })

  const configOf = (...texts: string[]) =>
    new BrokerConfig(withOldNames(texts.map((text) => commandLineSetting(text))))
  const ignoredIn = ({ notices }: BrokerConfig) => notices.unknown.map(({ key }) => key)

  it('accepts the keys of all releases of Kafka, with a notice for those without a row', () => {
    const recorded = BROKER_KEYS.trim()
      .split('\n')
      .map((line) => line.split(' ')[2]!)
      .filter((key) => !brokerKeyRows.has(key) && key !== 'config.providers')
    const keys = [...new Set([...recorded, 'zookeeper.sync.time.ms', 'quota.producer.default'])]
    expect(ignoredIn(configOf(...keys.map((key) => `${key}=`)))).toEqual(keys)
    expect([...OTHER_KAFKA_KEYS].filter((key) => brokerKeyRows.has(key))).toEqual([])
  })

  it('accepts the old names of host and port, with a notice if a listener overrides them', () => {
    const old = ['host.name=a', 'port=1', 'advertised.host.name=b', 'advertised.port=2']
    expect(configOf(...old).get('listeners')).toContain('PLAINTEXT://a:1')
    expect(ignoredIn(configOf(...old))).toEqual([])
    expect(ignoredIn(configOf(...old, 'listeners=PLAINTEXT://:5'))).toEqual(['host.name', 'port'])
  })

  it("accepts Kafka's own validator of tokens", () => {
    const key = 'sasl.oauthbearer.jwt.validator.class'
    const config = configOf(
      `${key}=org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator`,
    )
    expect(ignoredIn(config)).toEqual([key])
  })

  it.each([
    ['num.partitions', '--set: num.partitions is not of the form KEY=VALUE'],
    ['=3', '--set: =3 is not of the form KEY=VALUE'],
    [
      'num.partiton=3',
      '--set: num.partiton is not a broker configuration; did you mean num.partitions?',
    ],
    ['zookeeper.conect=a', '--set: zookeeper.conect is not a broker configuration'],
    ['config.providers=env', 'can be set only in a properties file or an environment variable'],
    ['retention.ms=3', /^--set: retention\.ms is not a broker configuration/],
    ['wholly.unheard.of.key=3', '--set: wholly.unheard.of.key is not a broker configuration'],
  ])('refuses %s', (text, message) => {
    expect(() => commandLineSetting(text)).toThrow(message)
  })
})

describe('unquote', () => {
  it.each([
    ['"a b"', 'a b'],
    ["'a'", 'a'],
    [' "a" ', 'a'],
    ['""', ''],
    ['a"b"', 'a"b"'],
    ['"a","b"', '"a","b"'],
    ["it's", "it's"],
  ])('%s is %s', (quoted, plain) => {
    expect(unquote(quoted)).toBe(plain)
  })
})

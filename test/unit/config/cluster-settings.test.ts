import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { differencesOf, valuesText } from '../../../src/config/cluster/differences.ts'
import { takeoverOf } from '../../../src/config/cluster/inherited-settings.ts'
import { settingsOfConfig } from '../../../src/config/cluster/node-settings.ts'
import { appliesToTopic, riskyKeys } from '../../../src/config/cluster/risks.ts'
import { brokerKeyRows } from '../../../src/config/keys.ts'
import { applyingSettings } from '../../../src/config/stored-settings.ts'

const ACLS = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
const SASL = 'listeners=SASL_PLAINTEXT://:1'
const TLS = 'listeners=SSL://:1'
const MAP = 'listener.security.protocol.map'
const BUCKET = 'ottla.remote.storage.url=s3://logs'

const configOf = (line: string) =>
  new BrokerConfig(
    [...line.matchAll(/([^ =]+)=(\S*)/g)].map(([, key, value]) => ({ key, value, source: 'test' })),
  )
const nodesOf = (...lines: string[]) =>
  lines.map((line, id) => settingsOfConfig(configOf(`node.id=${id} ${line}`)))

it('the defaults of topics and groups, and their synonyms, are cluster-wide', () => {
  const inherited = [...brokerKeyRows].filter(([, row]) => row.topicKey ?? row.groupKey)
  const keys = inherited.flatMap(([key, { synonyms = [] }]) => [key, ...synonyms.map((s) => s.key)])
  expect(keys.filter((key) => brokerKeyRows.get(key)?.scope !== 'cluster')).toEqual([])
})

describe('differences', () => {
  const between = (...lines: string[]) =>
    differencesOf(nodesOf(...lines)).map((each) => `${each.key}: ${valuesText(each)}`)

  it.each([
    ['log.retention.hours=1', 'log.retention.ms=3600000'],
    ['log.retention.hours=168 num.partitions=+1 delete.topic.enable=TRUE', ''],
    ['super.users=User:a;User:b', 'super.users=User:b;User:a;'],
    ['broker.rack=a log.dirs=/a listeners=PLAINTEXT://a:1', 'ottla.metrics.port=1'],
    ['ottla.secrets.keys.file=/a', 'ottla.secrets.keys=k'],
    [`${TLS} listener.name.ssl.ssl.client.auth=none`, TLS],
    ['log.retention.ms=-1', 'process.roles=controller'],
  ])('there are none between %j and %j', (left, right) => {
    expect(between(left, right)).toEqual([])
  })

  it('name the nodes with each value, and no secret', () => {
    const kept = 'log.retention.hours=-1 delegation.token.secret.key=hush'
    expect(between(kept, SASL, kept)).toEqual([
      'delegation.token.secret.key: [hidden] on nodes 0, 2; unset on node 1',
      `${MAP}: PLAINTEXT on nodes 0, 2; SASL_PLAINTEXT on node 1`,
      'log.retention.ms: -1 on nodes 0, 2; 604800000 on node 1',
    ])
  })
})

describe('risks', () => {
  it.each([
    ['log.retention.ms=-1', '', 'log.retention.ms'],
    ['', 'log.retention.minutes=5', 'log.retention.ms'],
    ['', 'log.retention.bytes=1000', 'log.retention.bytes'],
    ['log.cleanup.policy=compact', 'log.cleanup.policy=delete,compact', 'log.cleanup.policy'],
    ['min.insync.replicas=2', '', 'min.insync.replicas'],
    ['', 'ottla.storage=memory', 'ottla.storage'],
    [`${ACLS} super.users=User:a allow.everyone.if.no.acl.found=true`, '', 'authorizer.class.name'],
    [`${ACLS} super.users=User:a`, `${ACLS} super.users=User:a;User:b`, 'super.users'],
    [SASL, '', MAP],
    [SASL, `${SASL},PLAINTEXT://:2 inter.broker.listener.name=SASL_PLAINTEXT`, MAP],
    [`${TLS} listener.name.ssl.ssl.client.auth=required`, TLS, MAP],
    [BUCKET, '', 'ottla.remote.storage.url'],
  ])('a move from %j to %j has the risk %s, and the way back has none', (better, worse, key) => {
    const [from, to] = nodesOf(better, worse)
    expect(riskyKeys(from, to)).toContain(key)
    expect(riskyKeys(to, from)).toEqual([])
  })

  it('apply only to the topics that depend on the key', () => {
    const applies = (key: string, topic: string, configs = {}) =>
      appliesToTopic(key, nodesOf('')[0], topic, new Map(Object.entries(configs)))
    expect(applies('log.retention.ms', 'a')).toBe(true)
    expect(applies('log.retention.ms', 'a', { 'retention.ms': '-1' })).toBe(false)
    expect(applies('log.retention.ms', 'a', { 'cleanup.policy': 'compact' })).toBe(false)
    expect(applies('offsets.retention.minutes', 'a')).toBe(false)
    expect(applies('offsets.retention.minutes', '__consumer_offsets')).toBe(true)
  })
})

describe('a joining node', () => {
  const joining = (own: string, others: string[], hasData = false) => {
    const { settings, missing } = takeoverOf(nodesOf(...others), configOf(own), hasData)
    const taken = applyingSettings(settings, configOf(own)).map((s) => `${s.key}=${s.value}`)
    return { taken, missing: missing.map((text) => text.split(' ')[0]) }
  }

  it('keeps a value of its own, in any unit', () => {
    const { taken } = joining('log.retention.hours=1', ['log.retention.ms=-1 num.partitions=4'])
    expect(taken).toEqual(['num.partitions=4'])
  })

  it('follows the node that keeps and guards the most, and else the majority', () => {
    const others = ['num.partitions=9', '', `log.retention.ms=-1 ${ACLS} super.users=User:a`]
    expect(joining('', others).taken).toEqual([ACLS, 'log.retention.ms=-1', 'super.users=User:a'])
  })

  it('takes no shorter retention for the data that it has already', () => {
    expect(joining('', [`log.retention.hours=1 ${ACLS}`], true).taken).toEqual([ACLS])
  })

  it.each([
    ['ottla.sasl.users=a:b', 'ottla.sasl.users=a:b'],
    ['ottla.secrets.keys.file=/a', 'ottla.secrets.keys=k'],
    ['ottla.remote.storage.url=file:///a', 'ottla.remote.storage.url=file:///b'],
    [
      `${BUCKET} ottla.remote.storage.secret.access.key=a`,
      'ottla.remote.storage.secret.access.key=b',
    ],
    [SASL, `${MAP}=PLAINTEXT:PLAINTEXT`],
  ])('cannot take over %j, and needs %j', (ofCluster, given) => {
    expect(joining('', [ofCluster])).toEqual({ taken: [], missing: [given.split('=')[0]] })
    expect(joining(given, [ofCluster]).missing).toEqual([])
  })
})

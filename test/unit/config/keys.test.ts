import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { keysPage } from '../../../scripts/keys-page.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { describeTopic } from '../../../src/config/describe.ts'
import type { KeyRow } from '../../../src/config/keys/row.ts'
import { brokerKeyRows, groupKeyRows, isBrokerKey, topicKeyRows } from '../../../src/config/keys.ts'
import { formatValue, parseValue } from '../../../src/config/value.ts'

const rows = [...brokerKeyRows, ...topicKeyRows]

describe('the table of keys', () => {
  it('has defaults that are valid', () => {
    const offences = rows.flatMap(([name, row]) =>
      [row.default, row.ephemeralDefault ?? null]
        .filter((value) => value !== null)
        .map((value) => parseValue(row, formatValue(row, value) ?? ''))
        .filter((parsed) => 'reason' in parsed)
        .map((parsed) => [name, parsed]),
    )
    expect(offences).toEqual([])
  })

  it('formats every default so that it parses to the same value', () => {
    for (const [name, row] of rows) {
      if (row.default === null) continue
      const text = formatValue(row, row.default) ?? ''
      expect([name, parseValue(row, text)]).toEqual([name, { value: row.default }])
    }
  })

  it('marks each key whose name or description speaks of a path', () => {
    const ofPaths = /\b(paths?|files?|folders?|dirs?|director(y|ies)|locations?|url)\b/i
    const unmarked = rows
      .filter(([, row]) => ['string', 'list', 'password'].includes(row.type) && !row.values)
      .filter(([name, row]) => ofPaths.test(`${name} ${row.doc}`) && row.namesPath === undefined)
    // These keys have such a word, but no value of theirs leads to a file.
    expect(unmarked.map(([name]) => name).sort()).toEqual([
      'ottla.cluster.id',
      'ottla.connect.schema.registry.url',
      'ottla.http.advertised.url',
      'ottla.new.cluster.id',
      'ottla.remote.storage.access.key.id',
      'sasl.jaas.config',
    ])
  })

  it('has valid values in `odd`', () => {
    for (const [name, row] of rows) {
      for (const odd of row.odd ?? []) {
        expect([name, odd, parseValue(row, String(odd))]).toEqual([name, odd, { value: odd }])
      }
    }
  })

  it('lists only existing keys as synonyms, one of which has a default', () => {
    for (const [name, row] of brokerKeyRows) {
      if (row.synonyms === undefined) continue
      expect([name, row.synonyms.every(({ key }) => isBrokerKey(key))]).toEqual([name, true])
      const defaults = row.synonyms.map(({ key }) => brokerKeyRows.get(key)?.default ?? null)
      expect([name, [row.default, ...defaults].some((value) => value !== null)]).toEqual([
        name,
        true,
      ])
    }
  })

  it('describes each key in sentences', () => {
    const offences = rows.filter(([, { doc }]) => !/^\S.*\.$/.test(doc)).map(([name]) => name)
    expect(offences).toEqual([])
  })

  it('assigns each topic key to one broker key only', () => {
    const claimed = [...brokerKeyRows.values()].flatMap(({ topicKey }) => topicKey ?? [])
    expect(new Set(claimed).size).toBe(claimed.length)
  })

  it('matches docs/reference/configuration.md (npm run docs)', () => {
    const page = readFileSync(
      new URL('../../../docs/reference/configuration.md', import.meta.url),
      'utf8',
    )
    expect(page).toBe(keysPage())
  })

  it('is on that page with every key', () => {
    const page = keysPage()
    const isListed = (name: string) => page.includes(`\`${name}\``) || page.includes(`- \`${name}=`)
    expect(rows.map(([name]) => name).filter((name) => !isListed(name))).toEqual([])
  })

  it('has the inherited broker keys as that page describes them', () => {
    const traitsOf = (heirs: typeof topicKeyRows) =>
      new Set(
        [...heirs.values()]
          .flatMap(({ brokerKey }) => brokerKeyRows.get(brokerKey ?? '') ?? [])
          .filter(({ effect }) => effect === undefined)
          .map(({ scope, dynamic }) => `${scope}, ${dynamic === undefined ? 'static' : 'dynamic'}`),
      )
    expect([...traitsOf(topicKeyRows)]).toEqual(['cluster, dynamic'])
    expect([...traitsOf(groupKeyRows)]).toEqual(['cluster, static'])
  })
})

const MAX_LONG = '9223372036854775807'

/** Name, type, default and broker keys of each topic key, as documented for Kafka 4. */
const KAFKA_TOPIC_KEYS: [name: string, type: KeyRow['type'], value: string, synonyms: string][] = [
  ['cleanup.policy', 'list', 'delete', 'log.cleanup.policy'],
  ['compression.gzip.level', 'int', '-1', 'compression.gzip.level'],
  ['compression.lz4.level', 'int', '9', 'compression.lz4.level'],
  ['compression.type', 'string', 'producer', 'compression.type'],
  ['compression.zstd.level', 'int', '3', 'compression.zstd.level'],
  ['delete.retention.ms', 'long', '86400000', 'log.cleaner.delete.retention.ms'],
  ['errors.deadletterqueue.group.enable', 'boolean', 'false', ''],
  ['file.delete.delay.ms', 'long', '60000', 'log.segment.delete.delay.ms'],
  ['flush.messages', 'long', MAX_LONG, 'log.flush.interval.messages'],
  ['flush.ms', 'long', MAX_LONG, 'log.flush.interval.ms log.flush.scheduler.interval.ms'],
  ['follower.replication.throttled.replicas', 'list', '', ''],
  ['index.interval.bytes', 'int', '4096', 'log.index.interval.bytes'],
  ['internal.segment.bytes', 'int', '', ''],
  ['leader.replication.throttled.replicas', 'list', '', ''],
  ['local.retention.bytes', 'long', '-2', 'log.local.retention.bytes'],
  ['local.retention.ms', 'long', '-2', 'log.local.retention.ms'],
  ['max.compaction.lag.ms', 'long', MAX_LONG, 'log.cleaner.max.compaction.lag.ms'],
  ['max.decompressed.message.bytes', 'int', '2147483639', 'max.decompressed.message.bytes'],
  ['max.message.bytes', 'int', '1048588', 'message.max.bytes'],
  ['message.downconversion.enable', 'boolean', 'true', 'log.message.downconversion.enable'],
  ['message.format.version', 'string', '3.0-IV1', 'log.message.format.version'],
  ['message.timestamp.after.max.ms', 'long', '3600000', 'log.message.timestamp.after.max.ms'],
  ['message.timestamp.before.max.ms', 'long', MAX_LONG, 'log.message.timestamp.before.max.ms'],
  [
    'message.timestamp.difference.max.ms',
    'long',
    MAX_LONG,
    'log.message.timestamp.difference.max.ms',
  ],
  ['message.timestamp.type', 'string', 'CreateTime', 'log.message.timestamp.type'],
  ['min.cleanable.dirty.ratio', 'double', '0.5', 'log.cleaner.min.cleanable.ratio'],
  ['min.compaction.lag.ms', 'long', '0', 'log.cleaner.min.compaction.lag.ms'],
  ['min.insync.replicas', 'int', '1', 'min.insync.replicas'],
  ['preallocate', 'boolean', 'false', 'log.preallocate'],
  ['remote.copy.lag.bytes', 'long', '-1', 'log.remote.copy.lag.bytes'],
  ['remote.copy.lag.ms', 'long', '0', 'log.remote.copy.lag.ms'],
  ['remote.log.copy.disable', 'boolean', 'false', ''],
  ['remote.log.delete.on.disable', 'boolean', 'false', ''],
  ['remote.storage.enable', 'boolean', 'false', ''],
  ['retention.bytes', 'long', '-1', 'log.retention.bytes'],
  [
    'retention.ms',
    'long',
    '604800000',
    'log.retention.ms log.retention.minutes log.retention.hours',
  ],
  ['segment.bytes', 'int', '1073741824', 'log.segment.bytes'],
  ['segment.index.bytes', 'int', '10485760', 'log.index.size.max.bytes'],
  ['segment.jitter.ms', 'long', '0', 'log.roll.jitter.ms log.roll.jitter.hours'],
  ['segment.ms', 'long', '604800000', 'log.roll.ms log.roll.hours'],
  ['unclean.leader.election.enable', 'boolean', 'false', 'unclean.leader.election.enable'],
]

describe('topic keys', () => {
  const described = new Map(
    describeTopic(new BrokerConfig(), new Map()).map((entry) => [entry.name, entry]),
  )

  it.each(KAFKA_TOPIC_KEYS)('%s is a %s and %s by default', (name, type, value, synonyms) => {
    const row = topicKeyRows.get(name)
    expect(row?.type).toBe(type)
    expect(described.get(name)?.value).toBe(row?.listedIfSet ? undefined : value)
    const behind = row?.brokerKey
    const chain = behind && [behind, ...(row?.synonyms ?? []).map(({ key }) => key)].join(' ')
    expect(chain ?? '').toBe(synonyms)
  })

  it('are exactly these, besides those of Ottla and of Confluent', () => {
    const ofKafka = [...topicKeyRows.keys()].filter((name) => !/^(ottla|confluent)\./.test(name))
    expect(ofKafka.sort()).toEqual(KAFKA_TOPIC_KEYS.map(([name]) => name))
  })
})

it('accepts edge values with which Kafka starts', () => {
  const config = BrokerConfig.of({
    'num.replica.fetchers': '100',
    'default.replication.factor': '-1',
    'max.connection.creation.rate': '0',
  })
  expect(config.notices).toEqual({ unknown: [], withoutEffect: [] })
})

describe('broker defaults that clients and tools see', () => {
  it.each([
    ['num.partitions', 1],
    ['default.replication.factor', 1],
    ['auto.create.topics.enable', true],
    ['delete.topic.enable', true],
    ['message.max.bytes', 1_048_588],
    ['offsets.topic.num.partitions', 50],
    ['transaction.state.log.num.partitions', 50],
    ['group.initial.rebalance.delay.ms', 3_000],
    ['group.min.session.timeout.ms', 6_000],
    ['group.max.session.timeout.ms', 1_800_000],
    ['offset.metadata.max.bytes', 4_096],
    ['offsets.retention.minutes', 10_080],
    ['transaction.max.timeout.ms', 900_000],
    ['transactional.id.expiration.ms', 604_800_000],
    ['producer.id.expiration.ms', 86_400_000],
    ['fetch.max.bytes', 57_671_680],
    ['max.incremental.fetch.session.cache.slots', 1_000],
    ['request.timeout.ms', 30_000],
    ['replica.lag.time.max.ms', 30_000],
    ['socket.request.max.bytes', 104_857_600],
    ['connections.max.idle.ms', 600_000],
  ] as const)('%s is %s', (key, value) => {
    expect(new BrokerConfig().get(key)).toBe(value)
  })

  it("allows group.min.session.timeout.ms=0, which Kafka's test clusters use", () => {
    const settings = [{ key: 'group.min.session.timeout.ms', value: '0', source: 'a test' }]
    expect(new BrokerConfig(settings).get('group.min.session.timeout.ms')).toBe(0)
  })
})

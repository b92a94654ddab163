import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, it, onTestFinished } from 'vitest'
import { ApiKey, ErrorCode } from '#protocol'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { factsOf } from '../../../src/config/like/facts.ts'
import { RELEASES, type Release } from '../../../src/config/like/releases.ts'
import { type StartBrokerOptions, startBroker } from '../../../src/embed/index.ts'
import { BrokerClient } from '../../broker-client.ts'
import { RawClient, requestFrame, responseIn } from '../../raw-client.ts'

const [TOPIC, BROKER, GROUP] = [2, 4, 32]
const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }

async function start(like: Release | undefined, options: StartBrokerOptions = {}) {
  const broker = await startBroker({ topics: ['orders'], ...options, ...(like && { like }) })
  const client = await BrokerClient.connect(broker.port)
  onTestFinished(() => broker.close())
  return {
    broker,
    client,
    async levels() {
      const { finalizedFeatures } = await client.send('ApiVersions', 3, SOFTWARE)
      return Object.fromEntries(finalizedFeatures.map((each) => [each.name, each.maxVersionLevel]))
    },
    async described(resourceType: number, resourceName: string) {
      const resources = [{ resourceType, resourceName, configurationKeys: null }]
      const [result] = (await client.send('DescribeConfigs', 4, { resources })).results
      return new Map(result?.configs.map(({ name, value }) => [name, value]))
    },
    async set(resourceType: number, resourceName: string, name: string, value: string) {
      const configs = [{ name, configOperation: 0, value }]
      const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
      return (await client.send('IncrementalAlterConfigs', 1, request)).responses[0]?.errorCode
    },
    async create(name: string, value: string) {
      const topic = { name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [] }
      const topics = [{ ...topic, configs: [{ name, value }] }]
      const request = { topics, timeoutMs: 5_000, validateOnly: true }
      return (await client.send('CreateTopics', 5, request)).topics[0]
    },
    update(feature: string, maxVersionLevel: number, upgradeType: number) {
      const featureUpdates = [{ feature, maxVersionLevel, upgradeType }]
      return client.send('UpdateFeatures', 1, { timeoutMs: 5_000, featureUpdates })
    },
  }
}

/** What Ottla lacks of each release. The numbers are Kafka's APIs between nodes, and for plugins. */
const OLD_VERSIONS = [
  'AlterReplicaLogDirs 1',
  'CreateDelegationToken 1',
  'DescribeDelegationToken 1',
  'ExpireDelegationToken 1',
  'OffsetForLeaderEpoch 2',
  'RenewDelegationToken 1',
  'WriteTxnMarkers 1',
]
const LACKING: Record<Release, string[]> = {
  'kafka-4.4': ['83', '84', '85', '86', '87', '93', '94'],
  'kafka-4.0': [],
  'kafka-3.9': OLD_VERSIONS,
  'kafka-3.6': OLD_VERSIONS,
}

describe.each(RELEASES)('like %s', (release) => {
  const facts = factsOf(release)

  it('offers its APIs, versions and features, and no more', async () => {
    const { client, levels } = await start(release)
    const { apiKeys } = await client.send('ApiVersions', 3, SOFTWARE)
    const names = new Map<number, string>(Object.entries(ApiKey).map(([name, key]) => [key, name]))
    const offered = new Map(apiKeys.map((api) => [names.get(api.apiKey) ?? '', api]))
    expect([...offered.keys()].filter((name) => !facts.api.has(name))).toEqual([])
    const lacking = [...facts.api].flatMap(([name, [lowest, highest]]) => {
      const own = offered.get(name)
      if (own === undefined) return [name]
      expect(own.maxVersion, name).toBe(highest)
      return own.minVersion === lowest ? [] : [`${name} ${own.minVersion}`]
    })
    expect(lacking).toEqual(LACKING[release])
    const finalized = [...facts.feature].flatMap(([name, [, , level]]) =>
      level > 0 ? [[name, level]] : [],
    )
    expect(await levels()).toEqual(Object.fromEntries(finalized))
  })

  it('describes its keys, with its defaults', async () => {
    const { described } = await start(release)
    const differing = async (kind: 'topic' | 'group', type: number) => {
      const shown = await described(type, 'orders')
      const listed = [...facts[kind]].filter(([, [, , rules]]) => !rules?.hidden)
      expect([...shown.keys()]).toEqual(listed.map(([name]) => name).sort())
      return [...shown].filter(([name, value]) => facts[kind].get(name)?.[1] !== value)
    }
    // Memory is scarce, so its segments stay small and go at once.
    expect(await differing('topic', TOPIC)).toEqual([
      ['file.delete.delay.ms', '0'],
      ['segment.bytes', '67108864'],
    ])
    expect(await differing('group', GROUP)).toEqual([])
    const ofBroker = await described(BROKER, '1')
    expect([...facts.broker.keys()].filter((name) => !ofBroker.has(name))).toEqual([])
    expect(ofBroker.has('ottla.old.clients.enable')).toBe(false)
    expect(ofBroker.get('group.initial.rebalance.delay.ms')).toBe('3000')
    expect(ofBroker.get('group.min.session.timeout.ms')).toBe('6000')
  })
})

describe('a request outside the release', () => {
  const fetch = { maxWaitMs: 0, minBytes: 0, topics: [] }
  const produce = { acks: 1, timeoutMs: 1_000, topicData: [] }

  it('closes the connection', async () => {
    const closed = /connection was closed/
    await expect((await start('kafka-4.0')).client.send('Fetch', 3, fetch)).rejects.toThrow(closed)
    await expect((await start('kafka-3.6')).client.send('Fetch', 16, fetch)).rejects.toThrow(closed)
    const { client } = await start('kafka-4.4')
    await expect(client.send('Produce', 2, produce)).rejects.toThrow(closed)
    const share = (await start('kafka-4.0')).client.send('ShareGroupDescribe', 1, { groupIds: [] })
    await expect(share).rejects.toThrow(closed)
    expect((await (await start('kafka-3.9')).client.send('Fetch', 3, fetch)).responses).toEqual([])
  })

  it('is told the versions of ApiVersions', async () => {
    const raw = await RawClient.connect((await start('kafka-3.6')).broker.port)
    raw.send(requestFrame('ApiVersions', 4, 1, SOFTWARE))
    await raw.responses(1)
    expect(responseIn('ApiVersions', 0, raw.frames[0]!)).toMatchObject({
      errorCode: ErrorCode.UNSUPPORTED_VERSION,
      apiKeys: [{ apiKey: ApiKey.ApiVersions, minVersion: 0, maxVersion: 3 }],
    })
  })
})

describe('features', () => {
  it('keep the consumer protocol off in Kafka 3.9', async () => {
    const { client } = await start('kafka-3.9')
    const { groups } = await client.send('ConsumerGroupDescribe', 0, { groupIds: ['a'] })
    expect(groups[0]?.errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION)
  })

  it('change within the levels of the release', async () => {
    const { update, levels } = await start('kafka-4.0')
    const refused = { errorCode: ErrorCode.INVALID_UPDATE_VERSION }
    expect(await update('metadata.version', 26, 1)).toMatchObject(refused)
    expect(await update('share.version', 1, 1)).toMatchObject(refused)
    expect(await update('group.version', 0, 2)).toMatchObject({ errorCode: ErrorCode.NONE })
    expect(await levels()).toEqual({ 'metadata.version': 25, 'transaction.version': 2 })
    expect(await (await start('kafka-4.4')).update('share.version', 1, 2)).toMatchObject(refused)
  })

  it('leave nothing in the data directory', async () => {
    const usual = await (await start(undefined)).levels()
    const storage = { dir: mkdtempSync(join(inject('sharedFolder'), 'like-')) }
    const seen = []
    for (const like of ['kafka-4.4', 'kafka-3.6', undefined] as const) {
      const { broker, levels } = await start(like, { storage })
      await broker.produce('orders', [{ value: 'a' }])
      seen.push([await levels(), (await broker.records('orders')).length])
      await broker.close()
    }
    expect(seen).toEqual([
      [expect.objectContaining({ 'metadata.version': 33 }), 1],
      [{ 'metadata.version': 14 }, 2],
      [usual, 3],
    ])
  })
})

describe('configs', () => {
  it('are refused if the release does not know them, or not with this value', async () => {
    const [newest, old] = [await start('kafka-4.4'), await start('kafka-3.6')]
    for (const [name, value, byNewest, byOld] of [
      ['message.format.version', '3.0', ErrorCode.INVALID_CONFIG, ErrorCode.NONE],
      ['segment.bytes', '1000', ErrorCode.INVALID_CONFIG, ErrorCode.NONE],
      ['compression.zstd.level', '1', ErrorCode.NONE, ErrorCode.INVALID_CONFIG],
      ['ottla.key.index.max.keys', '1000', ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_CONFIG],
    ] as const) {
      expect((await newest.create(name, value))?.errorCode, name).toBe(byNewest)
      expect(await newest.set(TOPIC, 'orders', name, value), name).toBe(byNewest)
      expect((await old.create(name, value))?.errorCode, name).toBe(byOld)
    }
    expect((await newest.create('message.format.version', '3.0'))?.errorMessage).toMatch(
      /Unknown topic config name: message.format.version.*kafka-4.4/,
    )
    const session = ['a', 'consumer.session.timeout.ms', '50000'] as const
    expect(await newest.set(GROUP, ...session)).toBe(ErrorCode.NONE)
    expect(await old.set(GROUP, ...session)).toBe(ErrorCode.INVALID_REQUEST)
    expect(await newest.set(BROKER, '', 'log.segment.bytes', '1000')).toBe(
      ErrorCode.INVALID_REQUEST,
    )
    expect(await old.set(BROKER, '1', 'zookeeper.connect', 'a')).toBe(ErrorCode.INVALID_REQUEST)
  })

  it('that only an old release heeds are not reported as without effect there', () => {
    const limit = { 'log.message.timestamp.difference.max.ms': '60000' }
    const unheeded = (like: Release) =>
      BrokerConfig.of({ 'ottla.like': like, ...limit }).notices.withoutEffect.length
    expect([unheeded('kafka-3.9'), unheeded('kafka-4.0')]).toEqual([0, 1])
  })

  it('that are set, or that --dev sets, win over the defaults of the release', () => {
    const like = { 'ottla.like': 'kafka-3.9', 'ottla.storage': 'memory' }
    const [delay, after] = [
      'group.initial.rebalance.delay.ms',
      'log.message.timestamp.after.max.ms',
    ] as const
    expect(BrokerConfig.of(like).get(delay)).toBe(3_000)
    expect(BrokerConfig.of(like).get(after)).toBe(Number.MAX_SAFE_INTEGER)
    expect(BrokerConfig.of({ ...like, [after]: '5' }).get(after)).toBe(5)
    expect(BrokerConfig.of({ ...like, 'ottla.dev': 'true' }).get(delay)).toBe(0)
  })
})

import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { describeConfigs } from '../../../../src/broker/api/handlers/describe-configs.ts'
import { now, setConfigs, startNode, topic } from '../controller/fixtures.ts'
import { callOn, client } from './admin-fixtures.ts'
import { versions } from './handler-client.ts'

const send = client('DescribeConfigs', describeConfigs)

const TOPIC = 2
const BROKER = 4
const CLIENT_METRICS = 16
const GROUP = 32

const resource = (
  resourceType: number,
  resourceName: string,
  configurationKeys: string[] | null = null,
) => ({ resourceType, resourceName, configurationKeys })

async function withTopic() {
  const node = await startNode({ configs: { 'log.retention.ms': '7200000' } })
  const configs = [{ name: 'cleanup.policy', value: 'compact' }]
  await node.controller.topics.createTopics([topic('a', { configs })], now)
  return node
}

describe('DescribeConfigs', () => {
  it.each(versions(0, 4))('v%i returns each config with its source', async (version) => {
    const node = await withTopic()
    const { results } = await send(node, version, {
      resources: [resource(TOPIC, 'a')],
      includeSynonyms: version >= 1,
      includeDocumentation: version >= 3,
    })
    const configs = new Map(results[0]?.configs.map((entry) => [entry.name, entry]))
    const policy = configs.get('cleanup.policy')
    const interval = configs.get('index.interval.bytes')
    expect(policy).toMatchObject({ value: 'compact', readOnly: false, isSensitive: false })
    if (version === 0) {
      expect([policy?.isDefault, interval?.isDefault]).toEqual([false, true])
    } else {
      expect([policy?.configSource, interval?.configSource]).toEqual([1, 5])
      expect(policy?.synonyms).toEqual([
        { name: 'cleanup.policy', value: 'compact', source: 1 },
        { name: 'log.cleanup.policy', value: 'delete', source: 5 },
      ])
    }
    if (version >= 3) {
      expect(policy?.configType).toBe(7)
      expect(policy?.documentation).not.toBe('')
    }
  })

  it('returns the synonyms of a topic config, including broker configs', async () => {
    const node = await withTopic()
    const { results } = await send(node, 2, {
      resources: [resource(TOPIC, 'a', ['retention.ms'])],
      includeSynonyms: true,
    })
    const [retention, ...others] = results[0]?.configs ?? []
    expect(others).toEqual([])
    expect(retention).toMatchObject({ name: 'retention.ms', value: '7200000', configSource: 4 })
    expect(retention?.synonyms).toEqual([
      { name: 'log.retention.ms', value: '7200000', source: 4 },
      { name: 'log.retention.hours', value: '168', source: 5 },
    ])
  })

  it('omits synonyms and documentation unless requested', async () => {
    const node = await withTopic()
    const { results } = await send(node, 4, { resources: [resource(TOPIC, 'a')] })
    for (const entry of results[0]?.configs ?? []) {
      expect(entry).toMatchObject({ synonyms: [], documentation: null })
    }
  })

  it('returns all configs for null and empty keys, and skips unknown ones', async () => {
    const node = await withTopic()
    const count = async (keys: string[] | null) => {
      const { results } = await send(node, 1, { resources: [resource(TOPIC, 'a', keys)] })
      return results[0]?.configs.length ?? 0
    }
    expect(await count(['retention.ms', 'no.such.config'])).toBe(1)
    expect(await count([])).toBe(await count(null))
    expect(await count(null)).toBeGreaterThan(20)
  })

  it('returns the configs of existing and unknown groups, with broker defaults', async () => {
    const node = await startNode({ configs: { 'group.consumer.heartbeat.interval.ms': '900' } })
    const name = 'consumer.session.timeout.ms'
    await setConfigs(node, GROUP, 'readers', { [name]: '50000' })
    const keys = [name, 'consumer.heartbeat.interval.ms']
    const resources = [resource(GROUP, 'readers', keys), resource(GROUP, 'unknown', keys)]
    const { results } = await send(node, 4, { resources })
    expect(
      results.map(({ configs }) => configs.map((entry) => [entry.value, entry.configSource])),
    ).toEqual([
      [
        ['900', 4],
        ['50000', 8],
      ],
      [
        ['900', 4],
        ['45000', 5],
      ],
    ])
  })

  it.each([GROUP, CLIENT_METRICS])('refuses an empty name for resource type %i', async (type) => {
    const { results } = await send(await startNode(), 4, { resources: [resource(type, '')] })
    expect(results).toMatchObject([{ errorCode: ErrorCode.INVALID_REQUEST, configs: [] }])
  })

  it('returns a client metrics subscription with its defaults', async () => {
    const node = await startNode()
    await setConfigs(node, CLIENT_METRICS, 'few', { metrics: 'a,b' })
    const { results } = await send(node, 4, { resources: [resource(CLIENT_METRICS, 'few')] })
    const entries = results[0]?.configs.map((each) => [each.name, each.value, each.configSource])
    expect(entries).toEqual([
      ['interval.ms', '300000', 5],
      ['match', '', 5],
      ['metrics', 'a,b', 7],
    ])
  })

  it('returns the configs of this broker, and the dynamic defaults of the cluster', async () => {
    const node = await withTopic()
    await setConfigs(node, BROKER, '', { 'log.retention.ms': '99' })
    const { results } = await send(node, 4, {
      resources: [resource(BROKER, '1', ['log.retention.ms', 'node.id']), resource(BROKER, '')],
    })
    const entries = results.map(({ configs }) =>
      configs.map((each) => [each.name, each.value, each.configSource, each.readOnly]),
    )
    expect(entries[0]).toContainEqual(['log.retention.ms', '99', 3, false])
    expect(entries[0]?.find(([name]) => name === 'node.id')?.[3]).toBe(true)
    expect(entries[1]).toEqual([['log.retention.ms', '99', 3, false]])
  })

  it('hides the values of unknown configs', async () => {
    const node = await withTopic()
    await setConfigs(node, BROKER, '1', { 'plugin.password': 'hunter2' })
    const { results } = await send(node, 1, { resources: [resource(BROKER, '1')] })
    expect(results[0]?.configs.find(({ name }) => name === 'plugin.password')).toMatchObject({
      value: null,
      isSensitive: true,
      configSource: 2,
    })
  })

  it('returns configs of individual listeners, except secrets', async () => {
    const node = await withTopic()
    await setConfigs(node, BROKER, '1', {
      'listener.name.internal.ssl.truststore.type': 'PKCS12',
      'listener.name.internal.ssl.truststore.password': 'hunter2',
    })
    const { results } = await send(node, 4, { resources: [resource(BROKER, '1')] })
    const told = results[0]?.configs.filter(({ name }) => name.startsWith('listener.name.'))
    expect(told?.map(({ value, isSensitive }) => [value, isSensitive])).toEqual([
      [null, true],
      ['PKCS12', false],
    ])
  })

  it('returns configs of individual listeners that apply to all brokers', async () => {
    const node = await withTopic()
    const name = 'listener.name.internal.max.connections'
    await setConfigs(node, BROKER, '', { [name]: '200' })
    const { results } = await send(node, 4, { resources: [resource(BROKER, '1', [name])] })
    expect(results[0]?.configs).toMatchObject([{ name, value: '200', configSource: 3 }])
  })

  it('never returns a secret', async () => {
    const node = await startNode({ configs: { 'ssl.keystore.password': 'hunter2' } })
    const { results } = await send(node, 4, {
      resources: [resource(BROKER, '1')],
      includeSynonyms: true,
    })
    const password = results[0]?.configs.find(({ name }) => name === 'ssl.keystore.password')
    expect(password).toMatchObject({ value: null, isSensitive: true })
    expect(JSON.stringify(results)).not.toContain('hunter2')
  })

  it('returns an error for each unknown topic, other broker and unknown type', async () => {
    const node = await withTopic()
    const { results } = await send(node, 4, {
      resources: [
        resource(TOPIC, 'x'),
        resource(TOPIC, 'not valid'),
        resource(BROKER, '2'),
        resource(BROKER, 'one'),
        resource(99, 'a'),
        resource(TOPIC, 'a'),
      ],
    })
    expect(results.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.NONE,
    ])
  })

  it('returns the level of the root logger only, if the application sets the levels', async () => {
    const node = await withTopic()
    const { results } = await send(node, 4, { resources: [resource(8, '1')] })
    expect(results[0]?.configs).toMatchObject([{ name: 'root', value: 'OFF', readOnly: true }])
  })

  it('returns one and the same list for topics with equal configs, which is then encoded once', async () => {
    const node = await withTopic()
    await node.controller.topics.createTopics([topic('b'), topic('c')], now)
    const response = await describeConfigs(callOn(node, 4), {
      resources: ['a', 'b', 'c'].map((name) => resource(TOPIC, name)),
      includeSynonyms: false,
      includeDocumentation: false,
    })
    if (typeof response === 'symbol') throw new Error('there is no answer')
    const [a, b, c] = response.results
    expect(b?.configs).toBe(c?.configs)
    expect(a?.configs).not.toBe(b?.configs)
  })

  it('describes thousands of topics with their documentation', async () => {
    const node = await startNode()
    const names = Array.from({ length: 3_000 }, (_, index) => `t${index}`)
    await node.controller.topics.createTopics(
      names.map((name) => topic(name)),
      now,
    )
    const response = await describeConfigs(callOn(node, 4), {
      resources: names.map((name) => resource(TOPIC, name)),
      includeSynonyms: true,
      includeDocumentation: true,
    })
    if (typeof response === 'symbol') throw new Error('there is no answer')
    const described = response.results.filter(({ configs }) => configs.length > 0)
    expect(described.map(({ resourceName }) => resourceName)).toEqual(names)
  })

  it('limits the answer to a request that repeats the same resource', async () => {
    const node = await withTopic()
    const response = await describeConfigs(callOn(node, 4), {
      resources: Array.from({ length: 5_000 }, () => resource(BROKER, '1')),
      includeSynonyms: false,
      includeDocumentation: false,
    })
    if (typeof response === 'symbol') throw new Error('there is no answer')
    const configs = response.results.reduce((sum, result) => sum + result.configs.length, 0)
    expect(configs).toBeLessThan(1_001_000)
    expect(response.results.at(-1)?.errorCode).toBe(ErrorCode.POLICY_VIOLATION)
  })
})

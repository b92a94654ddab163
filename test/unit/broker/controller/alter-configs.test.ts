import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { decideAlterConfigs } from '../../../../src/broker/controller/alter-configs.ts'
import { imageRecords } from '../../../../src/broker/metadata/image-records.ts'
import { emptyImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { AlterOperation } from '../../../../src/config/alter.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { controllerRulesOf } from '../../../../src/config/like/rules/controller.ts'
import { type Node, now, startNode, topic } from './fixtures.ts'

const TOPIC = 2
const BROKER = 4
const CLIENT_METRICS = 16
const GROUP = 32

const set = (name: string, value: string | null) => alteration(name, AlterOperation.set, value)
const remove = (name: string) => alteration(name, AlterOperation.delete, null)
const append = (name: string, value: string) => alteration(name, AlterOperation.append, value)
const subtract = (name: string, value: string) => alteration(name, AlterOperation.subtract, value)

function alteration(name: string, operation: number, value: string | null) {
  return { name, operation, value }
}

function on(type: number, name: string, ...alterations: ReturnType<typeof alteration>[]) {
  return { resource: { type, name }, alterations, replaceAll: false }
}

const replacing = (...parts: Parameters<typeof on>) => ({ ...on(...parts), replaceAll: true })

async function alter(node: Node, ...resources: ReturnType<typeof on>[]) {
  const outcomes = await node.controller.alterConfigs(resources, false)
  return outcomes.map(({ error }) => error?.code ?? ErrorCode.NONE)
}

async function withTopic(configs: Record<string, string> = {}): Promise<Node> {
  const node = await startNode()
  const entries = Object.entries(configs).map(([name, value]) => ({ name, value }))
  await node.controller.topics.createTopics([topic('a', { configs: entries })], now)
  return node
}

const configsOf = (node: Node) =>
  Object.fromEntries(node.store.current.topicsByName.get('a')?.configs ?? [])

describe('altering configs', () => {
  it('stores configs of a group, whether it exists or not, even in a snapshot', async () => {
    const node = await startNode()
    const timeout = 'consumer.session.timeout.ms'
    const codes = await alter(
      node,
      on(GROUP, 'readers', set(timeout, '50000')),
      on(GROUP, 'others', set(timeout, '0')),
      on(GROUP, 'more', set('retention.ms', '5')),
      on(GROUP, '', set(timeout, '50000')),
    )
    expect(codes).toEqual([
      ErrorCode.NONE,
      ErrorCode.INVALID_CONFIG,
      ErrorCode.INVALID_CONFIG,
      ErrorCode.INVALID_REQUEST,
    ])
    const { groupConfigs } = node.store.current
    expect(groupConfigs).toEqual(new Map([['readers', new Map([[timeout, '50000']])]]))
    const copy = new MetadataStore(node.store.current.clusterId)
    copy.committed([...imageRecords(node.store.current)], 0)
    expect(copy.current.groupConfigs).toEqual(groupConfigs)
    await alter(node, on(GROUP, 'readers', remove(timeout)))
    expect(node.store.current.groupConfigs.size).toBe(0)
  })

  it.each([
    ['consumer.session.timeout.ms', '44999', '60000'],
    ['consumer.session.timeout.ms', '60001', '45000'],
    ['consumer.heartbeat.interval.ms', '15001', '5000'],
    ['consumer.assignment.interval.ms', '15001', '0'],
    ['share.session.timeout.ms', '44999', '60000'],
    ['share.heartbeat.interval.ms', '4999', '15000'],
    ['share.record.lock.duration.ms', '14999', '60000'],
    ['share.delivery.count.limit', '11', '10'],
    ['share.partition.max.record.locks', '4001', '100'],
    ['streams.session.timeout.ms', '60001', '45000'],
    ['streams.heartbeat.interval.ms', '4999', '15000'],
    ['streams.num.standby.replicas', '3', '2'],
    ['streams.num.warmup.replicas', '21', '20'],
    ['streams.task.offset.interval.ms', '14999', '15000'],
  ])(
    'refuses configs of groups outside the limits of the broker: %s=%s',
    async (name, beyond, allowed) => {
      const node = await startNode()
      expect(await alter(node, on(GROUP, 'a', set(name, beyond)))).toEqual([
        ErrorCode.INVALID_CONFIG,
      ])
      expect(await alter(node, on(GROUP, 'a', set(name, allowed)))).toEqual([ErrorCode.NONE])
    },
  )

  it('refuses a heartbeat interval of a group that exceeds its session timeout', async () => {
    const configs = { 'group.consumer.max.heartbeat.interval.ms': '50000' }
    const node = await startNode({ configs })
    const beats = set('consumer.heartbeat.interval.ms', '50000')
    const codes = await alter(
      node,
      on(GROUP, 'silent', beats),
      on(GROUP, 'slow', beats, set('consumer.session.timeout.ms', '60000')),
    )
    expect(codes).toEqual([ErrorCode.INVALID_CONFIG, ErrorCode.NONE])
    const back = remove('consumer.session.timeout.ms')
    expect(await alter(node, on(GROUP, 'slow', back))).toEqual([ErrorCode.INVALID_CONFIG])
  })

  it('stores client metrics subscriptions, even in a snapshot', async () => {
    const node = await startNode()
    const match = 'client_id=shop.*,client_software_name=librdkafka'
    const codes = await alter(
      node,
      on(CLIENT_METRICS, 'all', set('metrics', '*'), set('match', match)),
      on(CLIENT_METRICS, 'broken', set('match', 'client_id=(')),
      on(CLIENT_METRICS, 'unknown', set('match', 'client_shoe_size=43')),
      on(CLIENT_METRICS, 'soon', set('interval.ms', 'soon')),
      // Kafka refuses the others with another code.
      on(CLIENT_METRICS, 'quick', set('interval.ms', '99')),
      on(CLIENT_METRICS, 'topic', set('retention.ms', '5')),
      on(CLIENT_METRICS, '', set('metrics', '*')),
    )
    expect(codes).toEqual([
      ErrorCode.NONE,
      ...Array.from({ length: 3 }, () => ErrorCode.INVALID_CONFIG),
      ...Array.from({ length: 3 }, () => ErrorCode.INVALID_REQUEST),
    ])
    const { clientMetricsConfigs } = node.store.current
    const wanted = new Map(Object.entries({ metrics: '*', match }))
    expect(clientMetricsConfigs).toEqual(new Map([['all', wanted]]))
    const copy = new MetadataStore(node.store.current.clusterId)
    copy.committed([...imageRecords(node.store.current)], 0)
    expect(copy.current.clientMetricsConfigs).toEqual(clientMetricsConfigs)
    await alter(node, on(CLIENT_METRICS, 'all', remove('metrics'), remove('match')))
    expect(node.store.current.clientMetricsConfigs.size).toBe(0)
  })

  it.each([
    ['groups', GROUP, 'groupConfigs', 100_000, 'consumer.session.timeout.ms'],
    ['client metrics subscriptions', CLIENT_METRICS, 'clientMetricsConfigs', 1_000, 'interval.ms'],
  ] as const)('limits the number of %s, and their names', (_things, type, field, max, key) => {
    const configs = new Map([[key, '45000']])
    const all = new Map(Array.from({ length: max - 1 }, (_, index) => [`${index}`, configs]))
    const resources = ['0', 'last', 'another', 'x'.repeat(5_000)].map((name) =>
      on(type, name, set(key, '50000')),
    )
    const config = new BrokerConfig([])
    const { records, response } = decideAlterConfigs(
      { ...emptyImage('c'), [field]: all },
      config,
      controllerRulesOf(config),
      { resources, validateOnly: false },
    )
    expect(records).toHaveLength(2)
    expect(response.map(({ error }) => error?.code)).toEqual([
      undefined,
      undefined,
      ErrorCode.POLICY_VIOLATION,
      ErrorCode.INVALID_REQUEST,
    ])
  })

  it('limits the size of all patterns of a request', async () => {
    const node = await startNode()
    const large = (name: string) =>
      on(CLIENT_METRICS, name, set('match', `client_id=${'x{1000}'.repeat(8)}`))
    const { NONE, INVALID_CONFIG } = ErrorCode
    expect(await alter(node, ...['a', 'b', 'c'].map(large))).toEqual([NONE, NONE, INVALID_CONFIG])
    expect(await alter(node, large('c'))).toEqual([NONE])
  })

  it('sets and deletes single configs of a topic', async () => {
    const node = await withTopic({ 'retention.ms': '1', 'segment.ms': '2' })
    await alter(node, on(TOPIC, 'a', set('retention.ms', '5'), remove('segment.ms')))
    expect(configsOf(node)).toEqual({ 'retention.ms': '5' })
  })

  it('appends elements to lists and subtracts them, without duplicates', async () => {
    const node = await withTopic()
    await alter(node, on(TOPIC, 'a', append('cleanup.policy', 'compact')))
    expect(configsOf(node)).toEqual({ 'cleanup.policy': 'delete,compact' })
    await alter(node, on(TOPIC, 'a', append('cleanup.policy', 'compact')))
    expect(configsOf(node)).toEqual({ 'cleanup.policy': 'delete,compact' })
    await alter(node, on(TOPIC, 'a', subtract('cleanup.policy', 'delete')))
    expect(configsOf(node)).toEqual({ 'cleanup.policy': 'compact' })
  })

  it('refuses values that older versions of DescribeConfigs cannot return', async () => {
    const node = await startNode()
    const text = 'é'.repeat(10_000)
    const appending = (value: string) => on(CLIENT_METRICS, 'm', append('metrics', value))
    expect(await alter(node, appending(text))).toEqual([ErrorCode.NONE])
    expect(await alter(node, appending(`x${text}`))).toEqual([ErrorCode.INVALID_CONFIG])
  })

  it('refuses to append to a config that is not a list: INVALID_CONFIG', async () => {
    const node = await withTopic()
    expect(await alter(node, on(TOPIC, 'a', append('retention.ms', '5')))).toEqual([
      ErrorCode.INVALID_CONFIG,
    ])
  })

  it('resets configs that AlterConfigs does not name', async () => {
    const node = await withTopic({ 'retention.ms': '1', 'segment.ms': '2' })
    await alter(node, replacing(TOPIC, 'a', set('segment.ms', '9')))
    expect(configsOf(node)).toEqual({ 'segment.ms': '9' })
    await alter(node, replacing(TOPIC, 'a'))
    expect(configsOf(node)).toEqual({})
  })

  it('refuses unknown topic configs and invalid values: INVALID_CONFIG', async () => {
    const node = await withTopic()
    for (const bad of [set('no.such.config', '1'), set('retention.ms', 'soon')]) {
      expect(await alter(node, on(TOPIC, 'a', bad))).toEqual([ErrorCode.INVALID_CONFIG])
    }
  })

  it('accepts the deletion of an unknown config, as in Kafka', async () => {
    const node = await withTopic({ 'retention.ms': '1' })
    const response = await alter(node, on(TOPIC, 'a', remove('constructor')))
    expect(response).toEqual([ErrorCode.NONE])
    expect(configsOf(node)).toEqual({ 'retention.ms': '1' })
  })

  it('stores unknown broker configs, as in Kafka, but limits them', async () => {
    const node = await withTopic()
    const many = Array.from({ length: 1_000 }, (_, index) => set(`plugin.${index}`, 'x'))
    expect(
      await alter(node, on(BROKER, '1', set('cleanup.policy', 'delete')), on(BROKER, '', ...many)),
    ).toEqual([ErrorCode.NONE, ErrorCode.NONE])
    expect(node.store.current.brokerConfigs.get('1')).toEqual(
      new Map([['cleanup.policy', 'delete']]),
    )
    expect(await alter(node, on(BROKER, '', set('plugin.more', 'x')))).toEqual([
      ErrorCode.POLICY_VIOLATION,
    ])
    expect(await alter(node, on(BROKER, '1', set('x'.repeat(250), 'x')))).toEqual([
      ErrorCode.INVALID_CONFIG,
    ])
    expect(await alter(node, on(BROKER, '1', remove('cleanup.policy')))).toEqual([ErrorCode.NONE])
  })

  it('refuses invalid and read-only broker configs, and topics without a name: INVALID_REQUEST, as in Kafka', async () => {
    const node = await withTopic()
    const bad = [
      on(BROKER, '', set('log.retention.ms', 'soon')),
      on(BROKER, '1', set('log.dirs', '/elsewhere')),
      on(TOPIC, '', set('retention.ms', '1')),
    ]
    expect(await alter(node, ...bad)).toEqual(bad.map(() => ErrorCode.INVALID_REQUEST))
  })

  it('refuses limits with which no client could connect any more, as in Kafka', async () => {
    const node = await startNode()
    const limits = ['max.connections', 'max.connection.creation.rate', 'max.connections.per.ip']
    const ofListener = 'listener.name.plaintext.max.connections'
    for (const key of [...limits, ofListener]) {
      expect(await alter(node, on(BROKER, '', set(key, '0')))).toEqual([ErrorCode.INVALID_REQUEST])
      expect(await alter(node, on(BROKER, '1', set(key, '1')))).toEqual([ErrorCode.NONE])
    }
    const overrides = set('max.connections.per.ip.overrides', '10.0.0.1:5')
    const allowed = on(BROKER, '1', set('max.connections.per.ip', '0'), overrides)
    expect(await alter(node, allowed)).toEqual([ErrorCode.NONE])
  })

  it('changes key and trust stores of single listeners only, as in Kafka', async () => {
    const node = await startNode()
    for (const key of ['ssl.keystore.type', 'ssl.truststore.location', 'ssl.key.password']) {
      expect(await alter(node, on(BROKER, '1', set(key, 'x')))).toEqual([ErrorCode.INVALID_REQUEST])
      const ofListener = set(`listener.name.ssl.${key}`, 'x')
      expect(await alter(node, on(BROKER, '1', ofListener))).toEqual([ErrorCode.NONE])
    }
  })

  it('refuses all changes of a resource if one is invalid, but not those of others', async () => {
    const node = await withTopic()
    await node.controller.topics.createTopics([topic('b')], now)
    expect(
      await alter(
        node,
        on(TOPIC, 'a', set('retention.ms', '5'), set('segment.ms', 'x')),
        on(TOPIC, 'b', set('retention.ms', '6')),
      ),
    ).toEqual([ErrorCode.INVALID_CONFIG, ErrorCode.NONE])
    expect(configsOf(node)).toEqual({})
    expect(node.store.current.topicsByName.get('b')?.configs.get('retention.ms')).toBe('6')
  })

  it('refuses repeated resources and keys, and null values: INVALID_REQUEST', async () => {
    const node = await withTopic()
    const retention = on(TOPIC, 'a', set('retention.ms', '5'))
    expect(await alter(node, retention, retention)).toEqual([
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
    ])
    const malformed = [
      on(TOPIC, 'a', set('retention.ms', '5'), remove('retention.ms')),
      on(BROKER, '', set('log.retention.ms', null)),
      on(BROKER, '1', alteration('log.retention.ms', 4, '1')),
    ]
    expect(await alter(node, ...malformed)).toEqual(malformed.map(() => ErrorCode.INVALID_REQUEST))
  })

  it('refuses unknown topics, brokers and resource types', async () => {
    const node = await withTopic()
    expect(
      await alter(
        node,
        on(TOPIC, 'x', set('retention.ms', '5')),
        on(BROKER, '9', set('log.retention.ms', '5')),
        on(BROKER, 'one', set('log.retention.ms', '5')),
        on(8, '1', set('root', 'DEBUG')),
        on(64, 'x', set('retention.ms', '5')),
      ),
    ).toEqual([
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
    ])
  })

  it('changes nothing with validateOnly', async () => {
    const node = await withTopic()
    const before = node.store.current
    await node.controller.alterConfigs([on(TOPIC, 'a', set('retention.ms', '5'))], true)
    expect(node.store.current).toBe(before)
  })

  it('writes no records if nothing changes', async () => {
    const node = await withTopic({ 'retention.ms': '1' })
    const before = node.store.current
    await alter(node, on(TOPIC, 'a', set('retention.ms', '1')), on(BROKER, ''))
    expect(node.store.current).toBe(before)
  })
})

describe('dynamic broker configs', () => {
  it('take effect at once, and those of the broker have precedence over those of the cluster', async () => {
    const node = await startNode()
    await alter(node, on(BROKER, '', set('log.retention.ms', '5000')))
    expect(node.config.get('log.retention.ms')).toBe(5000)
    await alter(node, on(BROKER, '1', set('log.retention.ms', '7000')))
    expect(node.config.get('log.retention.ms')).toBe(7000)
    await alter(node, on(BROKER, '1', remove('log.retention.ms')))
    expect(node.config.get('log.retention.ms')).toBe(5000)
    await alter(node, replacing(BROKER, ''))
    expect(node.config.isSet('log.retention.ms')).toBe(false)
  })

  it('survive a restart', async () => {
    const durable = { batches: [] }
    const first = await startNode({ durable })
    await alter(first, on(BROKER, '', set('log.retention.ms', '5000')))
    const second = await startNode({ durable })
    expect(second.config.get('log.retention.ms')).toBe(5000)
  })
})

import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createAcls } from '../../../../src/client/acls.ts'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { Producer } from '../../../../src/client/producer.ts'
import { Reader } from '../../../../src/client/reader.ts'
import { createTopic } from '../../../../src/client/topics.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { startWorker } from '../../../../src/env/node/process/worker-process.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { type HttpPort, openHttpPort } from '../../../../src/http/http-port.ts'
import { withoutSecurity } from '../../../../src/http/listener-security.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { ConsoleLogin } from '../../../../src/services/console/console-login.ts'
import type {
  ClusterData,
  GroupData,
  GroupDetails,
  ProblemData,
  TopicData,
  TopicDetails,
} from '../../../../src/services/console/data.ts'
import { consoleApi } from '../../../../src/services/console/http-api.ts'
import { PAGES } from '../../../../src/services/console/pages.ts'
import type { RecordsData } from '../../../../src/services/console/record-data.ts'
import { Sampler } from '../../../../src/services/console/sampler.ts'
import { SharedSchemas } from '../../../../src/services/schemas/shared-schemas.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { connected } from '../../../connected.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { clientOf } from '../../client/with-client.ts'
import { visitorOf } from './visitor.ts'

let broker: EmbeddedBroker
let cluster: KafkaClient
let server: HttpPort
const failures: unknown[] = []

beforeAll(async () => {
  broker = await startBroker({
    schemaRegistry: true,
    topics: [
      { name: 'orders', partitions: 3, configs: { 'retention.ms': '-1' } },
      { name: 'odd', partitions: 1 },
      { name: 'typed', partitions: 1 },
      { name: 'followed', partitions: 1 },
      { name: 'ledger', partitions: 1 },
    ],
  })
  cluster = await clusterClient(broker.bootstrapServers)
  server = await open(cluster)
})

afterAll(async () => {
  await server.close()
  cluster.close()
  await broker.close()
  expect(failures).toEqual([])
})

function open(of: KafkaClient): Promise<HttpPort> {
  const host = '127.0.0.1'
  const logger = { ...quietLogger, error: (fields: object) => failures.push(fields) }
  const schemas = new SharedSchemas(of, startWorker)
  const [decoder, encoder] = [schemas.decoder(), schemas.encoder()]
  const login = new ConsoleLogin({
    client: of,
    security: withoutSecurity(host),
    schemasTopic: schemas.cache.topic,
    writes: false,
    isStandalone: true,
  })
  const api = consoleApi({
    page: '<p>page</p>',
    writes: false,
    login,
    decoder,
    sampler: new Sampler(schemas.cache.topic, logger),
    encoder,
    logger,
  })
  return openHttpPort({ http: nodeHttp, logger }, api, {
    host,
    port: 0,
    allowed: { origins: [], hosts: [] },
  })
}

/** The caller names the type that the path has in data.ts. */
async function view<Data>(path: string): Promise<Data> {
  const response = await fetch(`${server.url}/api/${path}`)
  return (await response.json()) as Data
}

it("a topic's groups omit a forbidden group, but none that cannot be asked", async () => {
  const own = await startBroker({ console: true, topics: ['orders'] })
  const client = await clientOf(own)
  await commitOffsets(client, { groupId: 'billing' }, [
    { topic: 'orders', partition: 0, offset: 0 },
  ])
  const { get } = visitorOf(`${own.consoleUrl}`)
  own.faults.add({ api: 'OffsetFetch', action: { error: 'GROUP_AUTHORIZATION_FAILED' } })
  expect(await get('topics/orders/groups')).toEqual([])
  own.faults.clear()
  own.faults.add({ api: 'OffsetFetch', action: { error: 'UNKNOWN_SERVER_ERROR' } })
  expect(await get('topics/orders/groups')).toMatch(/^503 /)
})

function records(topic: string, query: Readonly<Record<string, string>>): Promise<RecordsData> {
  return view(`topics/${topic}/records?${new URLSearchParams(query)}`)
}

async function produce(
  topic: string,
  values: readonly (Buffer | string | null)[],
  more: { readonly partition?: number; readonly timestampMs?: number } = {},
): Promise<void> {
  const producer = new Producer(cluster)
  for (const value of values) {
    const bytes = typeof value === 'string' ? Buffer.from(value) : value
    await producer.send({ topic, key: null, value: bytes, ...more })
  }
  await producer.flush()
}

describe('the records of a topic', () => {
  /**
   * Each partition has 70 records, one second apart; those of partition 1 are half a second later.
   */
  const START_MS = 1_700_000_000_000
  const COUNT = 70
  beforeAll(async () => {
    for (const partition of [0, 1]) {
      for (let index = 0; index < COUNT; index++) {
        const timestampMs = START_MS + index * 1000 + partition * 500
        await produce('orders', [`value ${partition}-${index}`], { partition, timestampMs })
      }
    }
  })

  const textsOf = ({ records: given }: RecordsData) => given.map(({ value }) => value?.text)

  /** Reads pages until nothing is left. */
  async function readAll(from: string, go: 'before' | 'after', query = {}) {
    const texts: (string | undefined)[] = []
    for (let page = await records('orders', { from, ...query }); ;) {
      texts.push(...textsOf(page))
      if (page.isComplete) return texts
      page = await records('orders', { from: `${go}:${page.position}`, ...query })
    }
  }

  it('come page by page, each once, in the order of their timestamps', async () => {
    const inOrder = Array.from({ length: 2 * COUNT }, (_, at) => `value ${at % 2}-${at >> 1}`)
    expect(await readAll('oldest', 'after')).toEqual(inOrder)
    expect(await readAll('newest', 'before')).toEqual(inOrder.reverse())
  })

  it('are not read in larger numbers than a page needs', async () => {
    const { scanned, records: given } = await records('orders', { from: 'newest' })
    expect(given).toHaveLength(50)
    expect(scanned).toBeLessThan(75)
  })

  it('can be followed: new ones come newest first, and at most a page', async () => {
    const follow = async (cursor: string, count: number) => {
      const values = Array.from({ length: count }, (_, index) => `new ${index}`)
      await produce('followed', values)
      return [await records('followed', { from: `since:${cursor}` }), values.reverse()] as const
    }
    await produce('followed', ['old'])
    const { end } = await records('followed', { from: 'newest' })
    const [few, all] = await follow(end, 3)
    expect([textsOf(few), few.isComplete]).toEqual([all, true])
    const [many, newest] = await follow(few.end, 60)
    expect([textsOf(many), many.isComplete]).toEqual([newest.slice(0, 50), false])
    const older = await records('followed', { from: `before:${many.position}` })
    expect(textsOf(older)).toEqual([...newest.slice(50), ...all, 'old'])
  })

  it('can start at an offset or a time, in one partition or in all', async () => {
    expect(textsOf(await records('orders', { from: 'offset:68', partition: '1' }))).toEqual([
      'value 1-68',
      'value 1-69',
    ])
    expect(textsOf(await records('orders', { from: `time:${START_MS + 68_500}` }))).toEqual([
      'value 1-68',
      'value 0-69',
      'value 1-69',
    ])
    expect(textsOf(await records('orders', { from: `time:${START_MS * 2}` }))).toEqual([])
  })

  it('tell whether their transaction was aborted or is open', async () => {
    const kafka = new Kafka({ brokers: [...broker.brokers], logLevel: logLevel.NOTHING })
    const producer = await connected(
      kafka.producer({ transactionalId: 'bank', maxInFlightRequests: 1 }),
    )
    const value = (text: string) => ({ topic: 'ledger', messages: [{ value: text }] })
    for (const [text, end] of [
      ['kept', 'commit'],
      ['taken back', 'abort'],
      ['kept too', 'commit'],
    ] as const) {
      const transaction = await producer.transaction()
      await transaction.send(value(text))
      await transaction[end]()
    }
    const open = await producer.transaction()
    await open.send(value('uncertain'))
    const states = async () =>
      (await records('ledger', { from: 'oldest' })).records.map((record) => [
        record.value?.text,
        record.transaction,
      ])
    const ended = [
      ['kept', undefined],
      ['taken back', 'aborted'],
      ['kept too', undefined],
    ]
    expect(await states()).toEqual([...ended, ['uncertain', 'open']])
    await open.commit()
    expect(await states()).toEqual([...ended, ['uncertain', undefined]])
  })

  it('say how many are left to search', async () => {
    const { left, records: given } = await records('orders', { from: 'oldest', partition: '0' })
    expect([given.length, left]).toEqual([50, COUNT - 50])
  })

  it('are not read far beyond the page', async () => {
    await createTopic(cluster, { name: 'large', partitionCount: 1 })
    const producer = new Producer(cluster)
    for (let count = 0; count < 300; count++) {
      await producer.send({ topic: 'large', key: null, value: Buffer.alloc(4_000, 'x') })
      await producer.flush()
    }
    const next = vi.spyOn(Reader.prototype, 'next')
    onTestFinished(() => next.mockRestore())
    expect((await records('large', { from: 'oldest' })).records).toHaveLength(50)
    const read = next.mock.settledResults.flatMap(({ type, value }) =>
      type === 'fulfilled' ? value : [],
    )
    expect(read.length).toBeLessThan(100)
  })

  it('can be searched', async () => {
    expect(await readAll('newest', 'before', { search: 'VALUE 1-7' })).toEqual(['value 1-7'])
    expect(await readAll('oldest', 'after', { search: '-1' })).toHaveLength(22)
  })

  it('can be followed from the end', async () => {
    const { end } = await records('orders', {})
    expect(textsOf(await records('orders', { from: `after:${end}` }))).toEqual([])
    await produce('orders', ['fresh'], { partition: 2 })
    const { records: fresh, position } = await records('orders', { from: `after:${end}` })
    expect(fresh.map(({ partition, value }) => [partition, value?.text])).toEqual([[2, 'fresh']])
    expect(textsOf(await records('orders', { from: `after:${position}` }))).toEqual([])
  })

  it('can be read on in a topic with thousands of partitions', async () => {
    const offsets = Array.from({ length: 3_000 }, (_, partition) => `${partition}:0`).join()
    expect(textsOf(await records('orders', { from: `before:${offsets}` }))).toEqual([])
  })

  it('are shown as text, as far as they are', async () => {
    const avro = Buffer.from([0, 0, 0, 1, 2, 8, 0x41, 0x6e, 0x6e, 0x61])
    const json = Buffer.concat([Buffer.from([0, 0, 0, 0, 7]), Buffer.from('{"a":1}')])
    const count = Buffer.from([0, 0, 0, 0, 0, 0, 1, 42])
    await produce('odd', [null, '', 'Grüße\n', Buffer.from([0xff, 0x41]), avro, json, count])
    const { records: given } = await records('odd', { from: 'oldest' })
    expect(given.map(({ value }) => value)).toEqual([
      null,
      { text: '', isBinary: false, bytes: 0 },
      { text: 'Grüße\n', isBinary: false, bytes: 8 },
      { text: '·A', isBinary: true, bytes: 2 },
      { text: '·Anna', isBinary: true, bytes: 10, schemaId: 258 },
      { text: '{"a":1}', isBinary: false, bytes: 12, schemaId: 7 },
      { text: '298', isBinary: true, bytes: 8 },
    ])
  })
})

describe('the console', () => {
  it('decodes records by the schemas in the cluster', { tags: 'system' }, async () => {
    const register = async (subject: string, schema: object) => {
      const response = await fetch(`${broker.schemaRegistryUrl}/subjects/${subject}/versions`, {
        method: 'POST',
        body: JSON.stringify(schema),
      })
      // The registry answers with the id of the schema.
      const { id } = (await response.json()) as { readonly id: number }
      return Buffer.from([0, 0, 0, 0, id])
    }
    const fields = [{ name: 'name', type: 'string' }]
    const avro = JSON.stringify({ type: 'record', name: 'Person', fields })
    const proto = 'syntax = "proto3"; message A {} message B { message C { int64 n = 1; } }'
    const inAvro = [await register('a', { schema: avro }), Buffer.from('\x08Anna')]
    // The path to C: two numbers, 1 for B and 0 for C.
    const inProtobuf = [
      await register('b', { schema: proto, schemaType: 'PROTOBUF' }),
      Buffer.from([4, 2, 0, 8, 42]),
    ]
    // Without message indexes, an empty message is nothing but the id.
    await produce('typed', [Buffer.concat(inAvro), Buffer.concat(inProtobuf), inProtobuf[0]!])
    const { records: given } = await records('typed', { from: 'oldest' })
    expect(given.map(({ value }) => [value?.schemaId, value?.text])).toEqual([
      [1, '{"name":"Anna"}'],
      [2, '{"n":"42"}'],
      [2, '{}'],
    ])
  })

  it('describes the cluster, its topics and its groups', async () => {
    await produce('odd', ['a'])
    await commitOffsets(cluster, { groupId: 'team' }, [{ topic: 'odd', partition: 0, offset: 1 }])
    const { leaderless, underReplicated, brokers } = await view<ClusterData>('cluster')
    expect([leaderless, underReplicated, brokers.length]).toEqual([0, 0, 1])
    expect(brokers[0]).toMatchObject({ isController: true, address: broker.bootstrapServers })

    const topics = await view<TopicData[]>('topics')
    const odd = topics.find(({ name }) => name === 'odd')
    expect(odd).toMatchObject({ partitions: 1, replicas: 1, isInternal: false })

    const details = await view<TopicDetails>('topics/orders')
    expect(details.partitions.map(({ leader, startOffset }) => [leader, startOffset])).toEqual(
      [0, 1, 2].map(() => [brokers[0]?.id, 0]),
    )
    expect(details.settings.filter(({ isDefault }) => !isDefault)).toMatchObject([
      { name: 'retention.ms', value: '-1' },
    ])

    const lag = (odd?.records ?? 0) - 1
    const groups = await view<GroupData[]>('groups')
    expect(groups).toMatchObject([{ groupId: 'team', state: 'Empty', members: 0, lag }])
    const group = await view<GroupDetails>('groups/team')
    expect(group.partitions).toMatchObject([{ topic: 'odd', committedOffset: 1, lag }])
  })

  it('says what is wrong with a request', async () => {
    const send = async (path: string, options?: RequestInit) => {
      const response = await fetch(`${server.url}${path}`, options)
      return [response.status, ((await response.json()) as ProblemData).problem]
    }
    expect(await send('/api/topics/missing')).toEqual([404, 'there is no topic missing'])
    expect(await send('/api/topics/odd/records?partition=4')).toEqual([
      404,
      'odd has no partition 4',
    ])
    expect(await send('/api/topics/odd/records?from=offset:x')).toEqual([
      400,
      '"x" is not a number',
    ])
    expect(await send('/api/nothing')).toEqual([404, 'there is nothing at /api/nothing'])
    expect(await send('/api/topics', { method: 'POST' })).toEqual([405, 'the console only reads'])
  })

  it('refuses every action, and says that it is read-only', async () => {
    for (const [method, path] of PAGES.flatMap(({ actions = [] }) => actions)) {
      const response = await fetch(`${server.url}/api/${path.replace(/:\w+/g, 'odd')}`, { method })
      expect([path, response.status]).toEqual([path, 405])
    }
    expect(await view('session')).toMatchObject({ whyReadOnly: 'it was started without --write' })
  })

  it('serves its page, but not under the name of a stranger', async () => {
    expect(await (await fetch(server.url)).text()).toBe('<p>page</p>')
    const rebound = get({ port: new URL(server.url).port, headers: { host: 'evil.example' } })
    const [{ statusCode }] = (await once(rebound, 'response')) as [IncomingMessage]
    expect(statusCode).toBe(421)
  })

  it('shows a topic to a user who may only read it', async () => {
    const guarded = await startTestBroker({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    })
    onTestFinished(() => guarded.close())
    const reader = await clusterClient(`127.0.0.1:${guarded.port}`)
    const own = await open(reader)
    onTestFinished(async () => {
      await own.close()
      reader.close()
    })
    await createTopic(reader, { name: 'shown', partitionCount: 1 })
    const mayRead = { principal: 'User:ANONYMOUS', host: '*', operation: Operation.READ }
    const shown = { resourceType: ResourceType.TOPIC, resourceName: 'shown' }
    const literally = { patternType: PatternType.LITERAL, permissionType: Permission.ALLOW }
    await createAcls(reader, [{ ...mayRead, ...shown, ...literally }])
    const response = await fetch(`${own.url}/api/topics/shown`)
    expect(await response.json()).toMatchObject({ partitions: [{ endOffset: 0 }], settings: [] })
  })

  it('says that the cluster cannot be reached', async () => {
    const lost = await clusterClient('127.0.0.1:1', { timeoutMs: 500 })
    const alone = await open(lost)
    onTestFinished(async () => {
      await alone.close()
      lost.close()
    })
    const response = await fetch(`${alone.url}/api/topics`)
    expect(response.status).toBe(503)
    expect(((await response.json()) as ProblemData).problem).toMatch(/127\.0\.0\.1:1/)
  })
})

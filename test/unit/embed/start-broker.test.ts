import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { type Consumer, Kafka, type KafkaConfig, logLevel, type SASLOptions } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  type EmbeddedBroker,
  type StartBrokerOptions,
  type StoredRecord,
  startBroker,
} from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HostileClient } from '../../hostile/hostile-client.ts'
import { freePort } from '../../start-node.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

const TIMEOUT_MS = 60_000

async function started(options: StartBrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options)
  onTestFinished(() => broker.close())
  return broker
}

function clientOf(broker: EmbeddedBroker): Kafka {
  return new Kafka({
    brokers: [...broker.brokers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 50, initialRetryTime: 20, maxRetryTime: 200 },
  })
}

async function send(
  broker: EmbeddedBroker,
  topic: string,
  values: readonly string[],
): Promise<void> {
  const producer = clientOf(broker).producer()
  await producer.connect()
  await producer.send({ topic, messages: values.map((value) => ({ value })) })
  await producer.disconnect()
}

/** A group consumer that reads until the end of the test, and the records that it has received. */
async function consumerOf(
  broker: EmbeddedBroker,
  topic: string,
  groupId: string,
): Promise<{ consumer: Consumer; values: string[] }> {
  const consumer = clientOf(broker).consumer({
    groupId,
    sessionTimeout: 10_000,
    // A member that was removed from the group learns that from a heartbeat, and rejoins.
    heartbeatInterval: 9_000,
    maxWaitTimeInMs: 50,
  })
  const values: string[] = []
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      values.push(message.value?.toString() ?? '')
    },
  })
  onTestFinished(() => consumer.disconnect())
  return { consumer, values }
}

it.each([
  [{ topcs: ['orders'] }, 'startBroker has no option topcs; did you mean topics?'],
  [
    { topics: 'orders' },
    'startBroker: topics must be a list of names or { name, partitions, configs }',
  ],
  [{ topics: ['orders', { partitions: 3 }] }, 'a topic needs a name'],
  [{ groups: [{ groupId: 'app' }] }, 'startBroker: groups[0].offsets must be a list'],
  [{ users: 'alice' }, 'startBroker: users must be a list of { username, password }'],
  [{ storage: '/data' }, "startBroker: storage must be 'memory' or { dir }"],
  [{ logger: 'verbose' }, 'startBroker: logger must be a log level or a logger'],
  ['orders', 'startBroker takes an object with options'],
])('the wrong options %j are refused, also without TypeScript', async (options, message) => {
  await expect(Reflect.apply(startBroker, undefined, [options])).rejects.toThrow(message)
})

describe('startBroker', () => {
  it('serves any Kafka client as soon as it resolves', async () => {
    const broker = await started({ topics: ['orders'] })
    await send(broker, 'orders', ['a', 'b'])
    const { values } = await consumerOf(broker, 'orders', 'app')
    await expect.poll(() => values, { timeout: TIMEOUT_MS }).toEqual(['a', 'b'])
  })

  it('creates the given topics with their configs, and groups with offsets', async () => {
    const broker = await started({
      topics: ['plain', { name: 'wide', partitions: 4, configs: { 'retention.ms': 1_000 } }],
      groups: [{ groupId: 'app', offsets: [{ topic: 'wide', partition: 2, offset: 0 }] }],
      properties: { 'auto.create.topics.enable': false },
    })
    const admin = await connected(clientOf(broker).admin())
    expect((await admin.listTopics()).sort()).toEqual(['__consumer_offsets', 'plain', 'wide'])
    const { topics } = await admin.fetchTopicMetadata({ topics: ['wide'] })
    expect(topics[0]?.partitions).toHaveLength(4)
    const offsets = await admin.fetchOffsets({ groupId: 'app', topics: ['wide'] })
    expect(offsets[0]?.partitions.find(({ partition }) => partition === 2)?.offset).toBe('0')
  })

  it('refuses invalid options, and leaves nothing behind', async () => {
    await expect(startBroker({ properties: { 'log.retention.hous': 1 } })).rejects.toThrow(
      /^startBroker: .*did you mean log\.retention\.hours/,
    )
    const nowhere = [{ groupId: 'app', offsets: [{ topic: 'orders', partition: 1, offset: 0 }] }]
    await expect(startBroker({ topics: ['orders'], groups: nowhere })).rejects.toThrow(
      'there is no partition 1 of topic orders',
    )
    await expect(startBroker({ topics: ['no spaces'] })).rejects.toThrow(/no spaces/)
    await expect(startBroker({ host: 'nowhere.invalid' })).rejects.toThrow(/does not resolve/)
    const first = await started()
    await expect(startBroker({ port: first.port })).rejects.toThrow(/EADDRINUSE|in use/)
  })

  it('keeps a given directory', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'ottla-embed-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    const first = await startBroker({ storage: { dir }, topics: ['kept'] })
    await send(first, 'kept', ['a'])
    await first.close()
    expect(existsSync(join(dir, 'kept-0'))).toBe(true)
    const second = await started({ storage: { dir } })
    const [record] = await second.waitForRecords('kept')
    expect(record?.text()).toBe('a')
  })

  it('continues while a test uses fake timers', async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const broker = await startBroker({ topics: ['orders'] })
    await send(broker, 'orders', ['a'])
    expect(await broker.waitForRecords('orders')).toHaveLength(1)
    const second = broker.waitForRecords('orders', { count: 2, timeoutMs: 5 })
    await expect(second).rejects.toThrow('1 of 2 records')
    await broker.close()
  })

  it('closes once, however often it is called, and emits an event', async () => {
    const broker = await startBroker()
    let closed = 0
    broker.on('closed', () => closed++)
    const waiting = expect(broker.waitForGroup('app', 'Stable')).rejects.toThrow(
      'the broker is closed',
    )
    await Promise.all([broker.close(), broker.close(), broker[Symbol.asyncDispose]()])
    await waiting
    expect(closed).toBe(1)
    await expect(broker.reset()).rejects.toThrow('the broker is closed')
    await expect(broker.createTopics(['late'])).rejects.toThrow('the broker is closed')
  })
})

describe('memory', () => {
  it('has a limit, at which producers are refused until a topic is deleted', {
    tags: 'system',
  }, async () => {
    const broker = await started({
      topics: ['orders', 'invoices'],
      properties: { 'ottla.storage.memory.max.bytes': String(4 * 1024 * 1024) },
    })
    const impatient = new Kafka({ brokers: [...broker.brokers], logLevel: logLevel.NOTHING })
    const producer = await connected(impatient.producer({ retry: { retries: 0 } }))
    const messages = [{ value: 'x'.repeat(500_000) }]
    const fill = async () => {
      for (let sent = 0; sent < 10; sent++) await producer.send({ topic: 'orders', messages })
    }
    await expect(fill()).rejects.toThrow('Disk error')
    const admin = clientOf(broker).admin()
    await admin.connect()
    await admin.deleteTopics({ topics: ['orders'] })
    await admin.disconnect()
    await send(broker, 'invoices', ['a'])
    expect(await broker.records('invoices')).toHaveLength(1)
  })
})

describe('records', () => {
  it('are returned decoded, by partition and offset', async () => {
    const broker = await started({ topics: [{ name: 'events', partitions: 2 }] })
    const producer = clientOf(broker).producer()
    await producer.connect()
    const messages = [
      { partition: 1, key: 'k', value: '{"n":1}', headers: { trace: 'x' }, timestamp: '1000' },
      { partition: 1, key: null, value: null, timestamp: '2000' },
      { partition: 0, key: 'z', value: 'last', timestamp: '3000' },
    ]
    for (const message of messages) {
      await producer.send({ topic: 'events', compression: 1, messages: [message] })
    }
    await producer.disconnect()
    const records = await broker.records('events')
    expect(
      records.map(({ partition, offset, timestamp }) => [partition, offset, timestamp]),
    ).toEqual([
      [0, 0, 3_000],
      [1, 0, 1_000],
      [1, 1, 2_000],
    ])
    expect(records[1]?.json()).toEqual({ n: 1 })
    expect(records[1]?.headers).toEqual([{ key: 'trace', value: Buffer.from('x') }])
    expect([records[2]?.key, records[2]?.value, records[2]?.text()]).toEqual([null, null, null])
    expect(await broker.records('events', { partition: 1, limit: 1 })).toHaveLength(1)
  })

  it('can be waited for, and the error after a timeout shows the actual records', async () => {
    const broker = await started({ topics: ['orders'] })
    const waiting = broker.waitForRecords('orders', {
      count: 2,
      where: (record) => record.text() !== 'noise',
      timeoutMs: TIMEOUT_MS,
    })
    await send(broker, 'orders', ['noise', 'one', 'noise', 'two'])
    expect((await waiting).map((record) => record.text())).toEqual(['one', 'two'])
    await expect(broker.waitForRecords('orders', { count: 9, timeoutMs: 1 })).rejects.toThrow(
      /4 of 9 records arrived in orders; its records:\n {2}0@0 {2}null: noise\n/,
    )
    await expect(broker.waitForRecords('nowhere', { timeoutMs: 1 })).rejects.toThrow(
      /there is no such topic/,
    )
  })

  it('are found after any number of others', { tags: 'system' }, async () => {
    const broker = await started({ topics: ['orders'] })
    const values = Array.from({ length: 10_001 }, (_, index) => String(index))
    await send(broker, 'orders', values)
    expect(await broker.waitForRecords('orders', { count: 10_001 })).toHaveLength(10_001)
    const where = (record: StoredRecord) => record.text() === '10000'
    expect(await broker.waitForRecords('orders', { where })).toHaveLength(1)
  })
})

describe('groups', () => {
  it('can be waited for', async () => {
    const broker = await started({ topics: ['orders'] })
    await send(broker, 'orders', ['a', 'b', 'c'])
    await expect(broker.waitForGroup('app', 'Stable', { timeoutMs: 1 })).rejects.toThrow(
      /group app is not Stable; there is no such group/,
    )
    await expect(broker.caughtUp('app', { topic: 'orders', timeoutMs: 1 })).rejects.toThrow(
      /orders-0 at 0 of 3/,
    )
    await expect(broker.caughtUp('app', { topic: 'ordres', timeoutMs: 1 })).rejects.toThrow(
      /there is no topic ordres/,
    )
    const { consumer } = await consumerOf(broker, 'orders', 'app')
    const group = await broker.waitForGroup('app', 'Stable', { timeoutMs: TIMEOUT_MS })
    expect(group.members).toHaveLength(1)
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '3' }])
    await broker.caughtUp('app', { timeoutMs: TIMEOUT_MS })
    await expect(broker.waitForGroup('app', 'Dead', { timeoutMs: 1 })).rejects.toThrow(/Stable/)
    await consumer.stop()
    await consumer.disconnect()
    await broker.reset()
    await broker.waitForGroup('app', 'Dead', { timeoutMs: TIMEOUT_MS })
  })
})

describe('a member that disconnects without leaving', () => {
  async function connectedTo(broker: EmbeddedBroker): Promise<HostileClient> {
    const client = await HostileClient.connect(broker.port)
    onTestFinished(() => client.raw.destroy())
    return client
  }

  async function killed(broker: EmbeddedBroker): Promise<void> {
    const sockets: Socket[] = []
    const kafka = new Kafka({
      brokers: [...broker.brokers],
      logLevel: logLevel.NOTHING,
      connectionTimeout: TIMEOUT_MS,
      socketFactory: ({ host, port, onConnect }) => {
        const socket = connect(port, host, onConnect)
        sockets.push(socket)
        return socket
      },
      retry: { retries: 0 },
    })
    const consumer = kafka.consumer({ groupId: 'app', sessionTimeout: 60_000 })
    await consumer.connect()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    await broker.waitForGroup('app', 'Stable', { timeoutMs: TIMEOUT_MS })
    consumer.on(consumer.events.CRASH, () => consumer.disconnect())
    broker.faults.add({ api: 'ApiVersions', action: { drop: 'before' } })
    for (const socket of sockets) socket.destroy()
  }

  it('is removed from its group at once', async () => {
    const broker = await started({ topics: ['orders'] })
    await killed(broker)
    await broker.waitForGroup('app', 'Empty', { timeoutMs: TIMEOUT_MS / 2 })
  })

  it('does not delay the group if it has not used its new member id yet', async () => {
    const broker = await started()
    const [gone, other] = [await connectedTo(broker), await connectedTo(broker)]
    const request = {
      groupId: 'app',
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    }
    const joined = await other.send('JoinGroup', 3, request)
    const { memberId, generationId } = joined
    const assignments = [{ memberId, assignment: Buffer.alloc(0) }]
    await other.send('SyncGroup', 1, { groupId: 'app', memberId, generationId, assignments })
    const given = await gone.send('JoinGroup', 5, request)
    expect(given.errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED)
    gone.raw.destroy()
    const again = await other.send('JoinGroup', 3, { ...request, memberId })
    expect(again.generationId).toBe(generationId + 1)
  })

  it('is removed from its group at once with the consumer protocol too', async () => {
    const broker = await started({ topics: ['orders'] })
    const [gone, other] = [await connectedTo(broker), await connectedTo(broker)]
    await other.send('FindCoordinator', 2, { key: 'app', keyType: 0 })
    const joined = await gone.send('ConsumerGroupHeartbeat', 1, {
      groupId: 'app',
      memberId: 'gone',
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: ['orders'],
      topicPartitions: [],
    })
    expect(joined.errorCode).toBe(ErrorCode.NONE)
    gone.raw.destroy()
    const members = async () => {
      const request = { groupIds: ['app'], includeAuthorizedOperations: false }
      const { groups } = await other.send('ConsumerGroupDescribe', 1, request)
      return groups[0]?.members.length
    }
    await expect.poll(members).toBe(0)
  })
})

describe('reset', () => {
  it('removes everything, and clients continue to work', async () => {
    const broker = await started({
      topics: ['orders'],
      groups: [{ groupId: 'app', offsets: [{ topic: 'orders', partition: 0, offset: 0 }] }],
    })
    const deleted: string[] = []
    broker.on('topicDeleted', ({ topic }) => deleted.push(topic))
    const producer = await connected(clientOf(broker).producer())
    await producer.send({ topic: 'orders', messages: [{ value: 'before' }] })
    await broker.reset()
    expect(deleted).toContain('orders')
    const admin = await connected(clientOf(broker).admin())
    expect(await admin.listTopics()).toEqual(['__consumer_offsets'])
    expect((await admin.listGroups()).groups).toEqual([])
    await producer.send({ topic: 'orders', messages: [{ value: 'after' }] })
    const records = await broker.waitForRecords('orders', { timeoutMs: TIMEOUT_MS })
    expect(records.map((record) => [record.offset, record.text()])).toEqual([[0, 'after']])
  })
})

describe('the former keys of Kafka', () => {
  it.each([
    (port: number) => ({ port }),
    (port: number) => ({ port, listeners: `PLAINTEXT://127.0.0.1:${port}` }),
    (port: number) => ({ port, 'advertised.host.name': 'localhost', 'zookeeper.connect': 'zk' }),
  ])('give a broker on loopback at the port that they name (%#)', async (propertiesFor) => {
    const port = await freePort()
    const broker = await startBroker({ properties: propertiesFor(port) })
    onTestFinished(() => broker.close())
    expect(broker.bootstrapServers).toBe(`127.0.0.1:${port}`)
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const { brokers } = await (await connected(kafka.admin())).describeCluster()
    expect(brokers).toMatchObject([{ port }])
  })
})

describe('clock', () => {
  it('a retention of seven days passes on request', async () => {
    const broker = await started({
      topics: [{ name: 'orders', configs: { 'retention.ms': 7 * 86_400_000 } }],
    })
    await send(broker, 'orders', ['old'])
    await broker.clock.advance('6d')
    expect(await broker.records('orders')).toHaveLength(1)
    await broker.clock.advance('2d')
    expect(await broker.records('orders')).toEqual([])
  })

  it('time that passes on request is not blamed on the disk', async () => {
    const lines: LogLine[] = []
    const broker = await started({ logger: recordingLogger(lines, ['warn', 'error']) })
    await broker.clock.advance('8d')
    broker.clock.freeze()
    await broker.clock.advance('8d')
    expect(lines).toEqual([])
  })

  it('a session times out on request', async () => {
    const broker = await started({ topics: ['orders'] })
    await consumerOf(broker, 'orders', 'app')
    await broker.waitForGroup('app', 'Stable', { timeoutMs: TIMEOUT_MS })
    broker.clock.freeze()
    await broker.clock.advance('11s')
    expect((await broker.waitForGroup('app', 'Empty', { timeoutMs: TIMEOUT_MS })).members).toEqual(
      [],
    )
  })
})

describe('tls and users', () => {
  const users = [
    { username: 'ann', password: 'ann:secret' },
    { username: 'bob', password: 'bob-secret' },
  ]

  async function offsetsOf(broker: EmbeddedBroker, config: Partial<KafkaConfig>) {
    const kafka = new Kafka({
      brokers: [...broker.brokers],
      logLevel: logLevel.NOTHING,
      connectionTimeout: TIMEOUT_MS,
      retry: { retries: 0 },
      ...config,
    })
    const producer = await connected(kafka.producer())
    const [sent] = await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    return sent?.baseOffset
  }

  it('encrypt with a generated certificate', { tags: 'system' }, async () => {
    const broker = await started({ tls: true, topics: ['orders'] })
    expect(await offsetsOf(broker, { ssl: { ca: broker.ca! } })).toBe('0')
    await expect(offsetsOf(broker, { ssl: true })).rejects.toThrow(/self-signed|certificate/)
    expect((await broker.records('orders')).map((record) => record.text())).toEqual(['a'])
    expect((await started()).ca).toBeUndefined()
  })

  it('make a quick key for each broker, and RSA for a list of cipher suites', async () => {
    const ciphers = 'ECDHE-RSA-AES128-GCM-SHA256'
    const suites = { 'ssl.cipher.suites': ciphers, 'ssl.enabled.protocols': 'TLSv1.2' }
    const [one, other] = [await started({ tls: true }), await started({ tls: true })]
    const withSuites = await started({ tls: true, properties: suites })
    const forEcdsa = { ...suites, 'ssl.cipher.suites': 'ECDHE-ECDSA-AES128-GCM-SHA256' }
    const withEcdsa = await started({ tls: true, properties: forEcdsa })
    const keyOf = ({ ca }: EmbeddedBroker) => new X509Certificate(ca!).publicKey
    expect(keyOf(one).asymmetricKeyType).toBe('ec')
    expect(keyOf(one).equals(keyOf(other))).toBe(false)
    for (const { host, port, ca } of [one, withSuites, withEcdsa]) {
      // Clients check the signature of a certificate only if they are strict.
      expect(new X509Certificate(ca!).verify(new X509Certificate(ca!).publicKey)).toBe(true)
      const socket = connectTls({ host, port, ca, maxVersion: 'TLSv1.2' })
      await once(socket, 'secureConnect').finally(() => socket.destroy())
    }
  })

  it.each([{}, { tls: true }])(
    'lets in its users alone, with %o',
    { tags: 'system' },
    async (options) => {
      const broker = await started({ ...options, users, topics: ['orders'] })
      const ssl = broker.ca === undefined ? {} : { ssl: { ca: broker.ca } }
      const as = (sasl: SASLOptions) => offsetsOf(broker, { ...ssl, sasl })
      expect(await as({ mechanism: 'plain', ...users[0]! })).toBe('0')
      expect(await as({ mechanism: 'scram-sha-256', ...users[1]! })).toBe('1')
      expect(await as({ mechanism: 'scram-sha-512', ...users[0]! })).toBe('2')
      const wrong = as({ mechanism: 'plain', username: 'ann', password: 'bob-secret' })
      await expect(wrong).rejects.toThrow(/Authentication failed/)
      await expect(offsetsOf(broker, ssl)).rejects.toThrow()
    },
  )

  it('refuse usernames and passwords that a list cannot hold, without printing passwords', async () => {
    for (const user of [
      { username: '', password: 'x' },
      { username: 'a:b', password: 'x' },
      { username: 'ann', password: 'x,bob:y' },
      { username: 'ann', password: '' },
    ]) {
      const starting = startBroker({ users: [user] })
      await expect(starting).rejects.toThrow(/^startBroker: ottla\.sasl\.users (has|gives)/)
    }
  })
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { randomUuid } from '#protocol'
import { Leaders } from '../../src/client/leaders.ts'
import { deleteRecords } from '../../src/client/records-deletion.ts'
import { createTopic, deleteTopics } from '../../src/client/topics.ts'
import { clusterNodes, clusterSettings } from '../../src/config/cluster-nodes.ts'
import { subscriptionsAt } from '../../src/embed/contract/subscriptions.ts'
import { startBroker } from '../../src/embed/index.ts'
import { reservedPorts } from '../../src/env/free-ports.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { ownerOf } from '../../src/services/state/node-group.ts'
import { BrokerClient } from '../broker-client.ts'
import { clusterClient } from '../cluster-client.ts'
import { batchOf, recordOf } from '../hostile/batches.ts'
import { type Receiver, startReceiver } from '../receiver.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { tool } from '../unit/cli/tools/tool-run.ts'

const HOST = '127.0.0.1'
const KEYS = 8

const root = mkdtempSync(join(tmpdir(), 'ottla-webhooks-'))
let folder: string
let receiver: Receiver

beforeEach(async () => {
  folder = mkdtempSync(join(root, 'test-'))
  receiver = await startReceiver()
})

afterEach(() => receiver.close())

// After the nodes of all tests have stopped.
afterAll(() => rmSync(root, { recursive: true }))

const soon = <Value>(read: () => Value) => expect.poll(read, { timeout: 60_000 })

/** Node 0 has no gateway. */
async function startNodes() {
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 12)
  const metricsPorts = ports.splice(9)
  const httpPorts = ports.splice(6)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(HOST, ports, []) }
  const start = (id: number) => {
    const settings = [
      ...clusterSettings(plan, plan.nodes[id]!).map(({ key, value }) => `${key}=${value}`),
      ...['offsets', 'share.coordinator.state'].map((of) => `${of}.topic.num.partitions=3`),
      ...['transaction.state.log.num.partitions=3', 'group.initial.rebalance.delay.ms=0'],
      `ottla.metrics.port=${metricsPorts[id]}`,
      ...(id === 0 ? [] : [`ottla.http.port=${httpPorts[id]}`]),
    ]
    const options = settings.flatMap((setting) => ['--set', setting])
    return new OttlaProcess(['serve', '--data-dir', join(folder, `${id}`), ...options], folder)
  }
  const nodes = plan.nodes.map(({ id }) => start(id))
  const kill = async (id: number) => {
    nodes[id]!.process.kill('SIGKILL')
    await nodes[id]!.end()
  }
  onTestFinished(async () => {
    await Promise.all(nodes.map((_, id) => kill(id)))
  })
  await Promise.all(nodes.map((node) => node.ready()))
  return {
    nodes,
    kill,
    brokers: plan.nodes.map(({ port }) => `${HOST}:${port}`),
    at: (id: number) => subscriptionsAt(`http://${HOST}:${httpPorts[id]}`),
    metrics: async (id: number) =>
      (await fetch(`http://${HOST}:${metricsPorts[id]}/metrics`)).text(),
    restart: async (id: number) => {
      nodes[id] = start(id)
      await nodes[id].ready()
    },
  }
}

/** Writes numbers with a few keys, in order, until it is stopped. Resolves to how many. */
async function keepWriting(brokers: string[], topic: string) {
  const retry = { retries: 1_000, maxRetryTime: 300 }
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry })
  await producer.connect()
  await producer.send({ topic, messages: [{ key: 'poison', value: '"poison"' }] })
  let isStopped = false
  let count = 0
  const writing = (async () => {
    for (; !isStopped; count++) {
      await producer.send({ topic, messages: [{ key: `${count % KEYS}`, value: `${count}` }] })
    }
    await producer.disconnect()
  })()
  return async () => {
    isStopped = true
    await writing
    return count
  }
}

describe('webhooks in a cluster of three processes', () => {
  it('miss no record, keep the order of keys and count attempts across kill -9', async () => {
    const { nodes, brokers, at, kill, restart } = await startNodes()
    const client = await clusterClient(brokers.join(), { timeoutMs: 30_000 })
    await createTopic(client, { name: 'orders', partitionCount: 3, replicationFactor: 3 })
    client.close()
    const numbers: number[] = []
    const attempts: number[] = []
    const hook = receiver.hook((request) => {
      const { value } = request.event()
      if (value === 'poison') attempts.push(Number(request.headers['ottla-attempt']))
      else numbers.push(Number(value))
      return value === 'poison' ? 500 : 200
    })
    const wanted = {
      ...{ name: 'billing', topic: 'orders', url: hook.url, orderedByKey: true },
      ...({ retryDelaysMs: [100], maxAttempts: 'unlimited' } as const),
    }
    const creations = await Promise.allSettled([at(1).create(wanted), at(2).create(wanted)])
    const refusals = creations.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []))
    expect(refusals).toMatchObject([{ status: 409 }])
    const stopWriting = await keepWriting(brokers, 'orders')
    await soon(() => Math.min(numbers.length / 20, attempts.length)).toBeGreaterThan(5)
    // The command finds a gateway behind a broker without one.
    expect((await tool(['subscription', 'list', '-b', brokers[0]!])).stdout).toContain('billing')

    // The other node may have delivered too, while it was the only member.
    const delivering = Number(ownerOf(['1', '2'], (await at(1).describe('billing')).group))
    const other = 3 - delivering
    await nodes[delivering]!.prints(/a webhook failed/)
    await soon(() => at(other).describe('billing')).toMatchObject({ lastFailure: { offset: 0 } })
    await kill(delivering)
    const before = { numbers: numbers.length, attempts: [...attempts] }
    await soon(() => numbers.length).toBeGreaterThan(before.numbers + 100)
    await restart(delivering)
    await nodes[delivering]!.prints(/a webhook failed/)
    const count = await stopWriting()

    await soon(() => new Set(numbers).size).toBe(count)
    for (const ofKey of Map.groupBy(new Set(numbers), (number) => number % KEYS).values()) {
      expect(ofKey).toEqual(ofKey.toSorted((left, right) => left - right))
    }
    await soon(() => attempts.at(-1)).toBeGreaterThan(Math.max(...before.attempts))
    // The last counts may not have been stored when the node died.
    expect(Math.min(...attempts.slice(before.attempts.length))).toBeGreaterThan(2)
    await at(other).change('billing', { maxAttempts: 1 })
    await soon(() => at(delivering).describe('billing')).toMatchObject({ lag: 0, deadLetters: 1 })
  }, 180_000)

  it('pass a failing key, keep its order and count its lost records, under a new leader too', async () => {
    const { brokers, at, kill, metrics } = await startNodes()
    const client = await clusterClient(brokers.join(), { timeoutMs: 60_000 })
    onTestFinished(() => client.close())
    const place = { topic: 'orders', partition: 0 }
    const { topic } = place
    await createTopic(client, { name: topic, partitionCount: 1, replicationFactor: 3 })
    const leader = (await Leaders.of(client, [topic])).of(place)
    const survivors = [2, 1, 0].filter((id) => id !== leader)
    const subscriptions = at(survivors[0]!)
    const state = () => soon(() => subscriptions.describe('n'))
    const hook = receiver.hook((request) => (request.event().offset === 0 ? 500 : 200))
    await subscriptions.create({
      name: 'n',
      topic,
      url: hook.url,
      orderedByKey: true,
      retryDelaysMs: [3_600_000],
    })
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
    await producer.connect()
    const keys = [...Array(13_000).fill('bad'), 'good', 'bad', 'good']
    await producer.send({ topic, messages: keys.map((key) => ({ key, value: '' })) })
    await producer.disconnect()
    await state().toMatchObject({ lag: 13_001, problem: null })

    await kill(leader)
    await state().toMatchObject({ lag: 13_001, lostRecords: 0 })
    await deleteRecords(client, [{ ...place, offset: 12_998 }])
    await state().toMatchObject({ lag: 0, lostRecords: 12_998 })
    const offsets = hook.requests.map((request) => request.event().offset)
    expect(offsets.filter(Boolean)).toEqual([13_000, 13_002, 12_998, 12_999, 13_001])
    const texts = await Promise.all(survivors.map(metrics))
    expect(texts.join('')).toContain('ottla_share_records_lost_total 12998')
  }, 180_000)

  it('report in a metric whether they fail, from one node, and also after a takeover', async () => {
    const { brokers, at, kill, metrics } = await startNodes()
    const client = await clusterClient(brokers.join(), { timeoutMs: 60_000 })
    onTestFinished(() => client.close())
    let alive = [1, 2]
    const failing = () =>
      soon(async () => {
        const text = (await Promise.all(alive.map(metrics))).join('')
        return text.match(/(?<=^ottla_webhook_failing\{webhook="n"\} ).*/gm)?.join()
      })
    const send = (value: string) => tool(['produce', 'orders', '-v', value, '-b', brokers[0]!])
    const hook = receiver.hook((request) => Number(request.event().value))
    const wanted = { name: 'n', topic: 'orders', url: hook.url, retryDelaysMs: [3_600_000] }
    await createTopic(client, { name: 'orders', partitionCount: 1, replicationFactor: 3 })
    const { group } = await at(1).create(wanted)
    await failing().toBe('0')
    await send('500')
    await failing().toBe('1')

    const delivering = Number(ownerOf(['1', '2'], group))
    const other = at(3 - delivering)
    await soon(() => other.describe('n')).toMatchObject({ lastFailure: { offset: 0 } })
    await kill(delivering)
    alive = [3 - delivering]
    await failing().toBe('1')
    await send('200')
    await failing().toBe('0')
    await send('410')
    await soon(() => other.describe('n')).toMatchObject({ state: 'disabled' })
    await failing().toBe('1')
    await other.pause('n')
    await failing().toBeUndefined()
    await other.delete('n')
    await other.create(wanted)
    await failing().toBe('0')
    await deleteTopics(client, ['orders'])
    await failing().toBe('1')
  }, 180_000)
})

describe('records that cannot be sent', () => {
  it('are named, and hold up no others', async () => {
    const properties = { 'ottla.compression.validation.enable': false }
    const broker = await startBroker({ http: true, topics: ['t'], properties })
    onTestFinished(() => broker.close())
    const subscriptions = subscriptionsAt(broker.httpUrl)
    const hook = receiver.hook()
    const { deadLetterTopic } = await subscriptions.create({ name: 'n', topic: 't', url: hook.url })
    const client = await BrokerClient.connect(broker.port)
    onTestFinished(() => client.close())
    const produce = (records: Buffer) => {
      const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
      return client.send('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData })
    }
    const gzipped = (payload: Buffer) =>
      batchOf([], { attributes: 1, payload, recordCount: 1, lastOffsetDelta: 0 })
    const reason = async () => (await subscriptions.describe('n')).lastFailure?.reason

    await produce(gzipped(Buffer.from('this is not gzip')))
    await soon(reason).toMatch(/the batch at offset 0 of t-0 cannot be read/)
    await produce(gzipped(gzipSync(recordOf({ value: Buffer.alloc(17 * 1024 * 1024) }, 0))))
    await soon(reason).toBe('the record has more than 16777216 bytes')
    await produce(batchOf([{ value: Buffer.from('after') }]))
    await soon(() => subscriptions.describe('n')).toMatchObject({ lag: 0, deadLetters: 1 })
    expect(hook.values()).toEqual(['after'])
    const [letter] = await broker.records(deadLetterTopic)
    expect(letter?.headers.map(({ key }) => key)).toContain('__dlq.errors.omitted')
  })
})

describe('webhooks of a broker that restarts', () => {
  it('go on with their retries and their redrive', async () => {
    const options = { http: true, storage: { dir: folder }, topics: ['orders'] }
    let broker = await startBroker(options)
    onTestFinished(() => broker.close())
    const restart = async (properties = {}) => {
      await broker.close()
      broker = await startBroker({ properties, ...options })
    }
    const subscriptions = subscriptionsAt(() => broker.httpUrl)
    const state = () => subscriptions.describe('billing')
    const hook = receiver.hook(() => 500)
    const settings = { retryDelaysMs: [3_600_000], concurrency: 1 }
    await subscriptions.create({ name: 'billing', topic: 'orders', url: hook.url, ...settings })
    const values = Array.from({ length: 20 }, (_, index) => index)
    await fetch(`${broker.httpUrl}/v1/topics/orders/records`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(values),
    })
    await soon(state).toMatchObject({ lastFailure: { offset: 19 } })

    await restart()
    await soon(state).toMatchObject({ lag: 20, lastFailure: { offset: 19, attempt: 1 } })
    expect(hook.requests).toHaveLength(20)
    await broker.clock.advance('1h')
    await soon(state).toMatchObject({ lag: 0, deadLetters: 20, lastFailure: { attempt: 2 } })

    hook.requests.length = 0
    hook.answer = () => (hook.requests.length > 10 ? undefined : 200)
    await subscriptions.redrive('billing')
    await hook.received(11)
    expect((await state()).redrive).toMatchObject({ total: 20, done: 8 })
    hook.answer = () => 200
    const declared = [{ name: 'billing', topic: 'orders', url: hook.url, timeoutMs: 40_000 }]
    await restart({ 'ottla.webhooks.subscriptions': JSON.stringify(declared) })
    await soon(state).toMatchObject({ timeoutMs: 40_000, ...settings })
    await soon(state).toMatchObject({ deadLetters: 0, redrive: { done: 20, failed: 0 } })
    expect(new Set(hook.values())).toEqual(new Set(values))
    expect(hook.requests).toHaveLength(11 + 12)
  })
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel, type Producer } from 'kafkajs'
import { describe, expect, inject, it, onTestFinished, vi } from 'vitest'
import { type EmbeddedCluster, startBroker, startCluster } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'

const TIMEOUT_MS = 25_000
const ALL_IN_SYNC = [3, 3, 3, 3, 3, 3]

function clientOf(cluster: EmbeddedCluster): Kafka {
  return new Kafka({
    brokers: [...cluster.brokers],
    logLevel: logLevel.NOTHING,
    connectionTimeout: TIMEOUT_MS,
    retry: { retries: 60, initialRetryTime: 30, maxRetryTime: 300 },
  })
}

async function inSync(kafka: Kafka, topic: string): Promise<number[]> {
  const admin = kafka.admin()
  await admin.connect()
  const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
  await admin.disconnect()
  return (topics[0]?.partitions ?? []).map(({ isr }) => isr.length)
}

describe('startCluster', () => {
  it('continues without its leader, loses nothing, and recovers completely when the node returns', async () => {
    const cluster = await startCluster({ host: HOST, topics: [{ name: 'orders', partitions: 3 }] })
    onTestFinished(() => cluster.close())
    const kafka = clientOf(cluster)
    expect(await inSync(kafka, 'orders')).toEqual([3, 3, 3])
    const producer = await connected(kafka.producer({ idempotent: true }))
    const sent: string[] = []
    await sendThirty(producer, sent)
    for (const node of cluster.nodes) {
      const gone = node.id === 1 ? node.stop() : node.kill()
      await sendThirty(producer, sent)
      await gone
      expect(node.state).toBe('stopped')
      await node.start()
    }
    await expect.poll(() => inSync(kafka, 'orders'), { timeout: TIMEOUT_MS }).toEqual([3, 3, 3])
    expect(await readAll(kafka, sent.length)).toEqual(sent)
  }, 120_000)

  it('starts again on its previous directory, but not without a majority of its nodes', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'ottla-cluster-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    for (const offset of ['0', '1']) {
      const cluster = await startCluster({ host: HOST, storage: { dir }, topics: ['orders'] })
      const producer = clientOf(cluster).producer()
      await producer.connect()
      const [sent] = await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
      await producer.disconnect()
      await cluster.close()
      expect(sent?.baseOffset).toBe(offset)
    }
    await expect(startCluster({ host: HOST, storage: { dir }, brokers: 1 })).rejects.toThrow(
      'a cluster of 3 nodes, not of 1; use brokers: 3',
    )
  }, 120_000)

  it('reconnects an isolated node', async () => {
    const cluster = await startCluster({ host: HOST, topics: ['orders'] })
    onTestFinished(() => cluster.close())
    const kafka = clientOf(cluster)
    cluster.nodes[2]?.isolate()
    expect(cluster.nodes.map(({ state }) => state)).toEqual(['running', 'running', 'isolated'])
    await expect.poll(() => inSync(kafka, 'orders'), { timeout: TIMEOUT_MS }).toEqual([2])
    cluster.nodes[2]?.heal()
    await expect.poll(() => inSync(kafka, 'orders'), { timeout: TIMEOUT_MS }).toEqual([3])
  }, 120_000)
})

describe('transactions', () => {
  it('write to partitions on all brokers, and are visible once committed', async () => {
    const cluster = await startCluster({ host: HOST, topics: [{ name: 'orders', partitions: 3 }] })
    onTestFinished(() => cluster.close())
    const kafka = clientOf(cluster)
    const identity = { transactionalId: 'tx', idempotent: true, maxInFlightRequests: 1 }
    const producer = await connected(kafka.producer(identity))
    for (const end of ['abort', 'commit'] as const) {
      const transaction = await producer.transaction()
      const messages = [0, 1, 2].map((partition) => ({ partition, value: `${end} ${partition}` }))
      await transaction.send({ topic: 'orders', messages })
      await transaction[end]()
    }
    expect(await readAll(kafka, 3)).toEqual(['commit 0', 'commit 1', 'commit 2'])
  }, 120_000)
})

async function sendThirty(producer: Producer, sent: string[]): Promise<void> {
  for (let count = 0; count < 30; count++) {
    const value = String(1_000 + sent.length)
    await producer.send({ topic: 'orders', acks: -1, messages: [{ key: value, value }] })
    sent.push(value)
  }
}

/**
 * Returns all values of the topic, sorted. Lost records are missing, and those stored twice appear
 * twice.
 */
async function readAll(kafka: Kafka, count: number): Promise<string[]> {
  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 50 })
  // By offset, because a consumer may receive a record again after a rebalance.
  const values = new Map<string, string>()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => {
      values.set(`${partition}@${message.offset}`, message.value?.toString() ?? '')
    },
  })
  await expect.poll(() => values.size, { timeout: TIMEOUT_MS }).toBeGreaterThanOrEqual(count)
  await consumer.disconnect()
  return [...values.values()].toSorted()
}

it('a killed node is replaced without waiting for its session to end', async () => {
  const never = 600_000
  const cluster = await startCluster({
    host: HOST,
    topics: [{ name: 'orders', partitions: 6 }],
    properties: { 'broker.session.timeout.ms': never, 'controller.quorum.fetch.timeout.ms': never },
  })
  onTestFinished(() => cluster.close())
  const kafka = clientOf(cluster)
  const producer = await connected(kafka.producer())
  // Each node leads partitions, and one of them may be the active controller.
  for (const node of cluster.nodes.slice(0, 2)) {
    await node.kill()
    const messages = [0, 1, 2, 3, 4, 5].map((partition) => ({ partition, value: 'a' }))
    await producer.send({ topic: 'orders', acks: -1, messages })
    await node.start()
    await expect.poll(() => inSync(kafka, 'orders'), { timeout: TIMEOUT_MS }).toEqual(ALL_IN_SYNC)
  }
}, 120_000)

it('starts empty in a folder of ottla cluster, warns, and leaves its records alone', async () => {
  const dir = mkdtempSync(join(inject('sharedFolder'), 'cluster-'))
  const startNode = () => startBroker({ host: HOST, storage: { dir: join(dir, 'node-0', 'data') } })
  const node = await startNode()
  await node.produce('orders', ['kept']).finally(() => node.close())
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warned.mockRestore())
  const cluster = await startCluster({ host: HOST, storage: { dir }, brokers: 1 })
  const [placed] = await cluster.produce('orders', ['new']).finally(() => cluster.close())
  expect(placed?.offset).toBe(0)
  expect(warned).toHaveBeenCalledWith(expect.stringContaining('of ottla cluster'), 'OttlaWarning')
  await using again = await startNode()
  expect((await again.records('orders')).map(({ value }) => String(value))).toEqual(['kept'])
}, 60_000)

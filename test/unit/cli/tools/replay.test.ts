import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import type { EmbeddedBroker, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { tool } from './tool-run.ts'

const LARGE = 'a'.repeat(20_000)

let folder: string
let recording: string
const brokers: EmbeddedBroker[] = []

async function started(options: StartBrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options)
  brokers.push(broker)
  return broker
}

/**
 * A typical application: an idempotent producer, a transaction, and a group that reads everything.
 */
async function use(broker: EmbeddedBroker): Promise<void> {
  const kafka = new Kafka({
    brokers: [...broker.brokers],
    clientId: 'shop',
    logLevel: logLevel.NOTHING,
  })
  const producer = kafka.producer({
    idempotent: true,
    transactionalId: 'orders',
    maxInFlightRequests: 1,
  })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({
    topic: 'orders',
    messages: [{ key: 'k', value: 'one' }, { value: LARGE }],
  })
  await transaction.commit()
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 50 })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  await broker.caughtUp('billing', { topic: 'orders', timeoutMs: 30_000 })
  await consumer.disconnect()
}

const replay = (broker: EmbeddedBroker, ...options: string[]) =>
  tool(['replay', recording, '-b', broker.bootstrapServers, ...options])

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-replay-'))
  recording = join(folder, 'shop.jsonl')
  const broker = await started({ topics: ['orders'] })
  broker.recorder.clear()
  await use(broker)
  writeFileSync(recording, broker.recorder.toJsonLines())
})
afterEach(async () => {
  await Promise.all(brokers.splice(0).map((broker) => broker.close()))
})
afterAll(() => rmSync(folder, { recursive: true }))

it('repeats the requests with the ids of the present broker', async () => {
  const broker = await started({ topics: ['others', 'orders'] })
  // Gives the recorded producer id to another producer.
  await use(broker)
  await broker.reset()
  await broker.createTopics(['orders'])
  const { code, stdout, stderr } = await replay(broker)
  expect([code, stdout, stderr]).toEqual([
    0,
    expect.stringMatching(/^\d+ requests, no response differs\n$/),
    '',
  ])
  const records = await broker.records('orders', { isolationLevel: 'read_committed' })
  // Of the large batch, the recorder kept only the number of records.
  expect(records.map(({ offset }) => offset)).toEqual([0, 1])
  await broker.caughtUp('billing', { topic: 'orders' })
})

it('prints the responses that differ, also as JSON', async () => {
  const broker = await started({
    topics: [{ name: 'orders', configs: { 'max.message.bytes': 50 } }],
  })
  const { code, stdout } = await replay(broker, '-o', 'json')
  expect(code).toBe(1)
  expect(JSON.parse(stdout)).toContainEqual({
    request: expect.any(Number),
    client: 'shop',
    api: 'Produce',
    field: 'responses.orders.partitionResponses.0.errorCode',
    was: '0',
    is: '10',
  })
})

it('reports missing entries', async () => {
  const path = join(folder, 'listed.jsonl')
  const one = await started({ topics: ['orders'] })
  one.recorder.clear()
  await tool(['topic', 'list', '-b', one.bootstrapServers])
  writeFileSync(path, one.recorder.toJsonLines())
  const other = await started({ topics: ['payments'] })
  const { code, stdout } = await tool(['replay', path, '-b', other.bootstrapServers])
  expect([code, stdout]).toEqual([1, expect.stringMatching(/ topics\.orders .* undefined$/m)])
})

it('reports the line that it cannot parse', async () => {
  const path = join(folder, 'wrong.jsonl')
  writeFileSync(path, '\n{"api":"Dance"}\n')
  const broker = await started()
  expect(await tool(['replay', path, '-b', broker.bootstrapServers])).toEqual({
    code: 1,
    stdout: '',
    stderr: `ottla: ${path}: line 2 is not a request of a flight recorder\n`,
  })
  expect((await tool(['replay', join(folder, 'none')])).stderr).toContain('cannot read')
})

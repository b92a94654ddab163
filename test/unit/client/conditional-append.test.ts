import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { KeyReader } from '../../../src/client/keys.ts'
import { Producer } from '../../../src/client/producer.ts'
import { type Published, Publisher } from '../../../src/client/publisher.ts'
import { ConflictError } from '../../../src/client/refused-records.ts'
import { expectedOffsetHeader } from '../../../src/records/expected-offset.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startGateway, startGuardedGateway, type TestGateway } from '../gateways/gateway.ts'
import { numbers } from './with-client.ts'

const INDEXED = { 'ottla.key.index': 'true' }

let test: TestGateway
let publisher: Publisher
beforeAll(async () => {
  test = await startGateway({ http: false })
  publisher = new Publisher(test.client)
})
afterEach(() => test.broker.faults.clear())
afterAll(() => test.close())

function record(key: string, expected?: number, value = 'v') {
  const headers = expected === undefined ? [] : [expectedOffsetHeader(expected)]
  return { key: Buffer.from(key), value: Buffer.from(value), headers }
}

function brief(outcome: Published): number | string {
  if (outcome instanceof ConflictError) return `is ${outcome.currentOffset}`
  return outcome instanceof Error ? outcome.message : outcome.offset
}

/** Makes the calls in one turn, so that they share a batch. */
async function together(topic: string, ...calls: ReturnType<typeof record>[][]) {
  const outcomes = await Promise.all(calls.map((records) => publisher.publish(topic, records)))
  return outcomes.map((each) => each.map(brief))
}

const produceRequests = () => test.broker.recorder.requests.filter(({ api }) => api === 'Produce')

describe('callers that share a batch', () => {
  it('hear of offsets that exist, and do not fail each other', async () => {
    const topic = await test.topic(1, INDEXED)
    const calls = [
      [record('x', 5)],
      [record('a', -1), record('a')],
      [record('a', -1)],
      [record('y')],
    ]
    expect(await together(topic, ...calls)).toEqual([['is -1'], [0, 1], ['is 1'], [2]])
  })

  it('have no conflict with a record that is not stored, and keep their order', async () => {
    const topic = await test.topic(1, INDEXED)
    const calls = [[record('a', 5), record('a')], [record('a', -1)], [record('a')], [record('b')]]
    expect(await together(topic, ...calls)).toEqual([['is -1', 'is -1'], [0], [1], [2]])
  })

  it('take few requests, however many contend for a key', async () => {
    const topic = await test.topic(1, INDEXED)
    await together(topic, [record('first')])
    test.broker.recorder.clear()
    const calls = numbers(600).map((n) => [record(`${+n % 20}`, -1), record(`${+n % 20}`)])
    const outcomes = (await together(topic, ...calls)).flat()
    expect(outcomes.filter((each) => typeof each === 'number')).toHaveLength(40)
    expect(produceRequests().length).toBeLessThanOrEqual(4)
  })

  it('take the retry of a success for a success', async () => {
    const topic = await test.topic(1, INDEXED)
    const fault = test.broker.faults.add({ api: 'Produce', times: 1, action: { drop: 'after' } })
    expect(await together(topic, [record('a', -1)], [record('b', -1)])).toEqual([[0], [1]])
    expect(fault.fired).toBe(1)
  })

  it('have a conflict with equal records of an earlier epoch', async () => {
    const topic = await test.topic(1, INDEXED)
    const timestampMs = Date.now()
    const create = () => publisher.publish(topic, [record('a', -1)], { timestampMs })
    await create()
    const action = { error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' }
    test.broker.faults.add({ api: 'Produce', times: 1, action })
    expect(await create()).toEqual([expect.any(ConflictError)])
  })

  it('never have the events of a key divided', async () => {
    const topic = await test.topic(1, { 'max.message.bytes': 700_000, ...INDEXED })
    const large = (key: string, expected?: number) => record(key, expected, 'x'.repeat(300_000))
    const [stale, tooLarge, interleaved] = await together(
      topic,
      [large('a', 9), large('a')],
      [large('b', -1), large('b'), large('b')],
      [large('c', -1), large('d', -1), large('c'), large('d')],
    )
    expect(stale).toEqual(['is -1', 'is -1'])
    expect(tooLarge).toEqual(Array(3).fill(expect.stringContaining('must fit into one batch')))
    expect(interleaved).toEqual([0, 2, 1, 3])
  })
})

it('a producer fails the records of the key, and stores the others', async () => {
  const topic = await test.topic(1, INDEXED)
  const producer = new Producer(test.client)
  const deliveries = []
  for (const each of [record('x'), record('a', 3), record('y'), record('a')]) {
    deliveries.push((await producer.send({ topic, ...each })).delivery.catch((error) => error))
  }
  expect((await Promise.all(deliveries)).map(brief)).toEqual([0, 'is -1', 1, 'is -1'])
})

describe('KeyReader', () => {
  const [key, latest] = [Buffer.from('a'), { maxRecords: 1 }]

  it('asks again after a lost connection', async () => {
    const topic = await test.topic(3, INDEXED)
    await together(topic, [record('a')])
    test.broker.faults.add({ api: 'OttlaReadKey', times: 2, action: { drop: 'before' } })
    expect((await new KeyReader(test.client).read(topic, key, latest)).expectedOffset).toBe(0)
  })

  it('looks for the leaders once, however many reads overlap', async () => {
    const topic = await test.topic(3, INDEXED)
    const reader = new KeyReader(test.client)
    const readMany = () => Promise.all(numbers(20).map(() => reader.read(topic, key, latest)))
    await readMany()
    test.broker.recorder.clear()
    await readMany()
    expect(test.broker.recorder.requests.filter(({ api }) => api === 'Metadata')).toEqual([])
  })

  it('recognizes a broker that closes the connection at this request, as Kafka does', async () => {
    test.broker.faults.add({ api: 'OttlaReadKey', action: { drop: 'before' } })
    const reading = new KeyReader(test.client).read(await test.topic(), key, latest)
    await expect(reading).rejects.toThrow('it is not Ottla')
  })

  it('needs Read on the topic, and is throttled by the fetch quota', async () => {
    const guarded = await startGuardedGateway({ http: false })
    const login = {
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.username': 'ann',
      'sasl.password': 'ann-secret',
    }
    const ann = await clusterClient(guarded.broker.bootstrapServers, { login })
    onTestFinished(() => guarded.close())
    onTestFinished(() => ann.close())
    const topic = await guarded.topic(1, INDEXED)
    await guarded.broker.produce(topic, [{ key, value: 'x'.repeat(100_000) }])
    await guarded.broker.get(topic, key)
    await guarded.allow('ann', 'DESCRIBE', 'TOPIC', topic)
    const code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    await expect(new KeyReader(ann).read(topic, key, latest)).rejects.toMatchObject({ code })
    await guarded.allow('ann', 'READ', 'TOPIC', topic)
    await guarded.limit('ann', 'consumer_byte_rate', 1_000)
    const request = { topic, key, maxRecords: 1, maxBytes: 1, oldestFirst: false }
    const response = await (await ann.anyBroker()).requestIn(0, 'OttlaReadKey', request)
    expect(response.records).toHaveLength(1)
    expect(response.throttleTimeMs).toBeGreaterThan(1_000)
  })
})

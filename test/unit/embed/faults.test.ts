import { ConfigResourceTypes, Kafka, logLevel, type Producer } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  type EmbeddedBroker,
  type StartBrokerOptions,
  startBroker,
} from '../../../src/embed/index.ts'
import { PauseAwareClock } from '../../../src/env/pause-aware-clock.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { RawClient, requestFrame, responseIn } from '../../raw-client.ts'
import { clientOf as ownClientOf } from '../client/with-client.ts'

const TIMEOUT_MS = 60_000

async function started(options: StartBrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ host: HOST, topics: ['orders', 'other'], ...options })
  onTestFinished(() => broker.close())
  return broker
}

async function producerOf(
  broker: EmbeddedBroker,
  { idempotent = false, clientId = 'tests' } = {},
): Promise<Producer> {
  const producer = await connected(
    new Kafka({
      clientId,
      brokers: [...broker.brokers],
      logLevel: logLevel.NOTHING,
      retry: { initialRetryTime: 5, maxRetryTime: 50, retries: 20 },
    }).producer({ idempotent }),
  )
  return producer
}

async function values(broker: EmbeddedBroker, topic = 'orders'): Promise<(string | null)[]> {
  return (await broker.records(topic)).map((record) => record.text())
}

function fetchFrame(maxWaitMs: number): Buffer {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  const request = { maxWaitMs, minBytes: 1, topics: [{ topic: 'orders', partitions }] }
  return requestFrame('Fetch', 12, 1, request)
}

describe('faults', () => {
  it('a response lost after the record was stored: stored twice without idempotence, once with it', async () => {
    for (const idempotent of [false, true]) {
      const broker = await started()
      const producer = await producerOf(broker, { idempotent })
      const fault = broker.faults.add({ api: 'Produce', nth: 1, action: { drop: 'after' } })
      await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
      expect(fault.fired).toBe(1)
      expect(await values(broker)).toEqual(idempotent ? ['a'] : ['a', 'a'])
    }
  })

  it('a request lost on the way: stored once', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    broker.faults.add({ api: 'Produce', nth: 1, action: { drop: 'before' } })
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    expect(await values(broker)).toEqual(['a'])
  })

  it('a retriable error for one topic, a limited number of times', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    const action = { error: 'NOT_LEADER_OR_FOLLOWER' }
    const fault = broker.faults.add({ api: 'Produce', topic: 'orders', times: 3, action })
    await producer.send({ topic: 'other', messages: [{ value: 'b' }] })
    expect(fault.fired).toBe(0)
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    expect(fault.fired).toBe(3)
    expect(await values(broker)).toEqual(['a'])
    expect(broker.faults.log).toHaveLength(3)
    expect(broker.faults.log[0]).toMatchObject({
      rule: 0,
      action,
      api: 'Produce',
      clientId: 'tests',
      partitions: ['orders-0'],
    })
  })

  it('an error that clients report', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    broker.faults.add({ api: 'Produce', action: { error: 'TOPIC_AUTHORIZATION_FAILED' } })
    await expect(
      producer.send({ topic: 'orders', messages: [{ value: 'a' }] }),
    ).rejects.toMatchObject({ type: 'TOPIC_AUTHORIZATION_FAILED' })
    broker.faults.clear()
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    expect(broker.faults.log).toEqual([])
  })

  it('a delay for one client only', async () => {
    const broker = await started()
    const slow = await producerOf(broker, { clientId: 'slow-1' })
    const quick = await producerOf(broker, { clientId: 'quick' })
    const timers = vi.spyOn(PauseAwareClock.prototype, 'after')
    onTestFinished(() => timers.mockRestore())
    const delayMs = 1_234_567
    broker.faults.add({ api: 'Produce', clientId: /^slow-/, action: { delayMs } })
    const late = slow.send({ topic: 'orders', messages: [{ value: 'late' }] })
    const [, endDelay] = await vi.waitUntil(
      () => timers.mock.calls.find(([ms]) => ms === delayMs),
      TIMEOUT_MS,
    )
    await quick.send({ topic: 'orders', messages: [{ value: 'early' }] })
    endDelay()
    await late
    expect(await values(broker)).toEqual(['early', 'late'])
    expect(broker.faults.log).toMatchObject([{ clientId: 'slow-1' }])
  })

  it('a request that hangs until the rules are cleared', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    const fault = broker.faults.add({ api: 'Produce', action: { hang: true } })
    const sending = producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await expect.poll(() => fault.fired, { timeout: TIMEOUT_MS }).toBe(1)
    expect(await values(broker)).toEqual([])
    broker.faults.clear()
    await sending
    expect(await values(broker)).toEqual(['a'])
  })

  it('a request that hangs or is delayed does not keep the broker from stopping', async () => {
    for (const action of [{ hang: true }, { delayMs: 60_000 }] as const) {
      const broker = await started()
      const producer = await producerOf(broker)
      const fault = broker.faults.add({ api: 'Produce', nth: 1, action })
      const seeded = broker.snapshot()
      const sending = producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
      await expect.poll(() => fault.fired, { timeout: TIMEOUT_MS }).toBe(1)
      await broker.restore(seeded)
      // Closed at once, not when the deadline of the stop had passed.
      const produce = broker.recorder.requests.find(({ api }) => api === 'Produce')
      expect(produce?.response).toBe('closed')
      await sending
      expect(await values(broker)).toEqual(['a'])
    }
  })

  it('an error where an old client looks for it', async () => {
    const broker = await started()
    broker.faults.add({ api: 'OffsetFetch', action: { error: 'COORDINATOR_LOAD_IN_PROGRESS' } })
    const client = await RawClient.connect(broker.port, HOST)
    onTestFinished(() => client.destroy())
    // Before version 2, there is no error for the whole request.
    const topics = [{ name: 'orders', partitionIndexes: [0] }]
    client.send(requestFrame('OffsetFetch', 1, 1, { groupId: 'billing', topics }))
    await client.responses(1)
    const { topics: answered = [] } = responseIn('OffsetFetch', 1, client.frames[0]!)
    const errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    expect(answered[0]?.partitions).toMatchObject([{ partitionIndex: 0, errorCode }])
  })

  it('an error for a producer with acks=0 closes its connection', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    const fault = broker.faults.add({
      api: 'Produce',
      nth: 1,
      action: { error: 'UNKNOWN_SERVER_ERROR' },
    })
    await producer.send({ topic: 'orders', acks: 0, messages: [{ value: 'a' }] })
    await expect.poll(() => fault.fired, { timeout: TIMEOUT_MS }).toBe(1)
    expect(broker.recorder.requests.at(-1)).toMatchObject({ api: 'Produce', response: 'closed' })
  })

  it('the first matching rule applies, and a removed rule does not', async () => {
    const broker = await started()
    const producer = await producerOf(broker)
    const first = broker.faults.add({ api: ['Produce'], partition: 0, action: { delayMs: 1 } })
    const second = broker.faults.add({ api: 'Produce', action: { delayMs: 1 } })
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    expect([first.fired, second.fired]).toEqual([1, 0])
    first.remove()
    await producer.send({ topic: 'orders', messages: [{ value: 'b' }] })
    expect([first.fired, second.fired]).toEqual([1, 1])
  })

  it('the same seed selects the same requests', async () => {
    const patternOf = async (seed: number) => {
      const broker = await started({ seed })
      const producer = await producerOf(broker)
      const fault = broker.faults.add({ api: 'Produce', probability: 0.5, action: { delayMs: 0 } })
      const pattern: number[] = []
      for (let count = 0; count < 30; count++) {
        await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
        pattern.push(fault.fired)
      }
      return pattern
    }
    const once = await patternOf(7)
    expect(await patternOf(7)).toEqual(once)
    expect(await patternOf(8)).not.toEqual(once)
    expect(once.at(-1)).toBeGreaterThan(5)
    expect(once.at(-1)).toBeLessThan(25)
  })

  it('an invalid rule is refused', async () => {
    const broker = await started()
    const action = { error: 'NOT_LEADER_OR_FOLLOWER' }
    expect(() => broker.faults.add({ api: 'Prodcue', action })).toThrow('there is no API Prodcue')
    expect(() => broker.faults.add({ action: { error: 'NO_SUCH' } })).toThrow('no error NO_SUCH')
  })

  it.each([
    [{ api: 'Produce', action: { delay: 100 } }, 'did you mean delayMs?'],
    [{ api: 'Produce', action: { drop: 'later' } }, "drop must be one of 'before', 'after'"],
    [{ apis: 'Produce', action: { drop: 'before' } }, 'a fault rule has no field apis'],
  ])('an invalid rule that no compiler has checked is refused: %j', async (rule, message) => {
    const broker = await started()
    expect(() => Reflect.apply(broker.faults.add, broker.faults, [rule])).toThrow(message)
  })
})

describe('the flight recorder', () => {
  it('keeps the latest requests with their responses', async () => {
    const broker = await started({ recordedRequests: 50 })
    const producer = await producerOf(broker)
    await producer.send({ topic: 'orders', messages: [{ value: 'a'.repeat(1_000) }] })
    const produce = broker.recorder.requests.find(({ api }) => api === 'Produce')
    expect(produce).toMatchObject({
      clientId: 'tests',
      apiVersion: 7,
      request: {
        topicData: [
          { name: 'orders', partitionData: [{ records: { base64: expect.any(String) } }] },
        ],
      },
      response: { responses: [{ name: 'orders', partitionResponses: [{ errorCode: 0 }] }] },
    })
    expect(produce?.durationMs).toBeGreaterThanOrEqual(0)
    for (let count = 0; count < 60; count++) {
      await producer.send({ topic: 'other', messages: [{ value: 'a' }] })
    }
    const lines = broker.recorder.toJsonLines().trim().split('\n')
    expect(lines).toHaveLength(50)
    const starts = lines.map((line) => JSON.parse(line).startMs)
    expect(starts).toEqual(starts.toSorted((one, other) => one - other))
    broker.recorder.clear()
    expect(broker.recorder.toJsonLines()).toBe('')
  })

  it('keeps no passwords of configs', async () => {
    const broker = await started()
    const admin = await connected(
      new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING }).admin(),
    )
    const configEntries = [
      { name: 'listener.name.internal.plain.sasl.jaas.config', value: 'user_ann="hunter2"' },
      { name: 'log.retention.ms', value: '5000' },
    ]
    const resources = [{ type: ConfigResourceTypes.BROKER, name: '1', configEntries }]
    await admin.alterConfigs({ resources, validateOnly: false })
    const lines = broker.recorder.toJsonLines()
    expect(lines).toContain('"5000"')
    expect(lines).not.toContain('hunter2')
  })

  it('keeps the fields of a fetch while another one waits on the same partition', async () => {
    const broker = await started()
    const fetches = () => broker.recorder.requests.filter(({ api }) => api === 'Fetch')
    const waiting = await RawClient.connect(broker.port, HOST)
    onTestFinished(() => waiting.destroy())
    waiting.send(fetchFrame(60_000))
    await vi.waitFor(() => expect(fetches()).toHaveLength(1), TIMEOUT_MS)
    const client = await RawClient.connect(broker.port, HOST)
    onTestFinished(() => client.destroy())
    client.send(fetchFrame(0))
    await client.responses(1)
    expect(client.correlationIds).toEqual([1])
    const [partition] = Object(fetches()[1]?.response).responses[0].partitions
    expect(partition).toMatchObject({ partitionIndex: 0, errorCode: 0, records: '0 bytes' })
    expect(partition).not.toHaveProperty('target')
  })

  it('warns a test that reads it when the default limit has dropped requests', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warned.mockRestore())
    const broker = await started()
    const client = await ownClientOf(broker)
    for (let count = 0; count <= 1_000; count++) await client.metadata([])
    expect(broker.recorder.requests).toHaveLength(1_000)
    expect(warned).toHaveBeenCalledWith(expect.stringContaining('recordedRequests'), 'OttlaWarning')
  })

  it('can be disabled', async () => {
    const broker = await started({ recordedRequests: 0 })
    await producerOf(broker)
    expect(broker.recorder.requests).toEqual([])
  })
})

describe('errors for share groups', () => {
  it.each(['ShareFetch', 'ShareAcknowledge'] as const)('fail a whole %s', async (api) => {
    const broker = await startBroker()
    onTestFinished(() => broker.close())
    broker.faults.add({ api, action: { error: 'SHARE_SESSION_LIMIT_REACHED' } })
    const session = { groupId: 'a', memberId: 'b', shareSessionEpoch: 1, topics: [] }
    const sizes = { maxWaitMs: 0, minBytes: 0, maxRecords: 1, batchSize: 1 }
    const client = await ownClientOf(broker)
    const response = await client.send(api, { ...session, ...sizes, forgottenTopicsData: [] })
    expect(response.errorCode).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED)
  })
})

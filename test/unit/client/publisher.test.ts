import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { murmur2 } from '../../../src/client/partitioner.ts'
import {
  type Published,
  Publisher,
  type PublisherOptions,
  UnknownOutcome,
} from '../../../src/client/publisher.ts'
import { createPartitions, deleteTopics } from '../../../src/client/topics.ts'
import type { FaultAction } from '../../../src/embed/contract/contract.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startGateway, type TestGateway } from '../gateways/gateway.ts'
import { numbers } from './with-client.ts'

let test: TestGateway
beforeAll(async () => {
  test = await startGateway({ http: false })
})
afterEach(() => test.broker.faults.clear())
afterAll(() => test.close())

/** Can jump ahead, so that deadlines pass. */
class HastyClock extends NodeClock {
  aheadMs = 0

  override monotonicMs(): number {
    return super.monotonicMs() + this.aheadMs
  }
}
const clock = new HastyClock()

async function publisherWith({
  maxHeldBytes = 2 ** 30,
  ...options
}: PublisherOptions & { maxHeldBytes?: number } = {}) {
  const client = await clusterClient(test.broker.bootstrapServers, { clock, timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  return new Publisher(client, maxHeldBytes, options)
}

/** Publishes a record whose attempts all meet the fault, until its time is up. */
async function inVain(publisher: Publisher, topic: string, action: FaultAction) {
  const fault = test.broker.faults.add({ api: 'Produce', action })
  const outcomes = publisher.publish(topic, [record('a')])
  await expect.poll(() => fault.fired, { interval: 1 }).toBeGreaterThan(0)
  clock.aheadMs += 60_000
  return outcomes.finally(() => fault.remove())
}

function record(value: string, partition?: number, key: string | null = 'k') {
  return { key: key === null ? null : Buffer.from(key), value: Buffer.from(value), partition }
}

/** Offsets, and the codes of errors as text. */
function brief(outcomes: readonly Published[]): (number | string)[] {
  return outcomes.map((each) => {
    if (!(each instanceof Error)) return each.offset
    return each instanceof UnknownOutcome ? 'unknown' : String(Reflect.get(each, 'code'))
  })
}

async function stored(topic: string): Promise<(string | null)[]> {
  return (await test.broker.records(topic, { limit: 100_000 })).map((each) => each.text())
}

describe('Publisher', () => {
  it('stores calls in their order, in few requests', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    test.broker.recorder.clear()
    const calls = numbers(500).map((value) => publisher.publish(topic, [record(value)]))
    expect(brief((await Promise.all(calls)).flat())).toEqual(numbers(500).map(Number))
    expect(await stored(topic)).toEqual(numbers(500))
    expect(test.broker.recorder.requests.filter(({ api }) => api === 'Produce')).toHaveLength(1)
  })

  it('fails only the invalid records of a shared batch', async () => {
    const configs = { 'cleanup.policy': 'compact', 'max.message.bytes': 1_000 }
    const [publisher, topic] = [await publisherWith(), await test.topic(1, configs)]
    const records = [
      record('a'),
      record('no key', undefined, null),
      record('b'),
      record('x'.repeat(2_000)),
      { ...record('future'), timestampMs: Date.now() + 1e10 },
      record('x'.repeat(3_000)),
      { ...record('no time'), timestampMs: Number.MAX_SAFE_INTEGER },
      record('nowhere', 1),
      record('c'),
    ]
    const outcomes = await Promise.all(records.map((each) => publisher.publish(topic, [each])))
    const { INVALID_RECORD, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP } = ErrorCode
    const [invalid, large, time] = [INVALID_RECORD, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP].map(
      String,
    )
    const nowhere = String(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    expect(brief(outcomes.flat())).toEqual([0, invalid, 1, large, time, large, time, nowhere, 2])
    expect(await stored(topic)).toEqual(['a', 'b', 'c'])
  })

  it('splits what is too large for one batch, and keeps the order', async () => {
    const [publisher, topic] = [
      await publisherWith(),
      await test.topic(1, { 'max.message.bytes': 500 }),
    ]
    await publisher.publish(
      topic,
      numbers(300).map((value) => record(value)),
    )
    expect(await stored(topic)).toEqual(numbers(300))
  })

  it('stores a record once although its response is lost', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    const fault = test.broker.faults.add({ api: 'Produce', times: 1, action: { drop: 'after' } })
    const first = publisher.publish(topic, [record('a')])
    await expect.poll(() => fault.fired, { interval: 1 }).toBe(1)
    const second = publisher.publish(topic, [record('b')])
    expect(brief([...(await first), ...(await second)])).toEqual([0, 1])
    expect(await stored(topic)).toEqual(['a', 'b'])
  })

  it('says that an outcome is unknown, and goes on', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    expect(brief(await inVain(publisher, topic, { drop: 'after' }))).toEqual(['unknown'])
    // With the same epoch and sequence, it would be taken for a duplicate.
    expect(brief(await publisher.publish(topic, [record('b')]))).toEqual([1])
    expect(await stored(topic)).toEqual(['a', 'b'])
  })

  it('does not call an outcome unknown if the broker has refused the batch', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    const outcomes = await inVain(publisher, topic, { error: 'NOT_ENOUGH_REPLICAS' })
    expect(brief(outcomes)).toEqual([String(ErrorCode.REQUEST_TIMED_OUT)])
    expect(String(outcomes[0])).toContain('NOT_ENOUGH_REPLICAS')
  })

  it.each(['UNKNOWN_PRODUCER_ID', 'OUT_OF_ORDER_SEQUENCE_NUMBER'])(
    'recovers from %s',
    async (error) => {
      const [publisher, topic] = [await publisherWith(), await test.topic()]
      await publisher.publish(topic, [record('a')])
      test.broker.faults.add({ api: 'Produce', times: 1, action: { error } })
      expect(brief(await publisher.publish(topic, [record('b')]))).toEqual([1])
    },
  )

  it('asks whether a record is wanted after what its request waits for', async () => {
    let isWanted = true
    const beforeRequest = async () => {
      await test.broker.records(topic)
      isWanted = false
    }
    const [publisher, topic] = [await publisherWith({ beforeRequest }), await test.topic()]
    const records = [{ isWanted: () => isWanted, ...record('a') }, record('b')]
    expect(brief(await publisher.publish(topic, records))).toEqual(['ECANCELED', 0])
    expect(await stored(topic)).toEqual(['b'])
  })

  it('does not repeat a record that is no longer wanted', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    const action = { error: 'NOT_ENOUGH_REPLICAS' } as const
    const fault = test.broker.faults.add({ api: 'Produce', action, times: 1 })
    const records = [{ isWanted: () => fault.fired === 0, ...record('a') }, record('b')]
    expect(brief(await publisher.publish(topic, records))).toEqual(['ECANCELED', 0])
    expect(await stored(topic)).toEqual(['b'])
  })

  it('keeps memory and time for the partitions that work', async () => {
    const [publisher, topic] = [await publisherWith({ maxHeldBytes: 100_000 }), await test.topic(2)]
    const action = { error: 'NOT_ENOUGH_REPLICAS' }
    const fault = test.broker.faults.add({ api: 'Produce', topic, partition: 0, action })
    const waiting = publisher.publish(topic, [record('x'.repeat(60_000), 0)])
    await expect.poll(() => fault.fired, { interval: 5 }).toBeGreaterThan(1)
    expect(brief(await publisher.publish(topic, [record('a', 0), record('b', 1)]))).toEqual([
      String(ErrorCode.LEADER_NOT_AVAILABLE),
      0,
    ])
    for (const value of numbers(8)) {
      const keyless = record(value.repeat(20_000), undefined, null)
      expect(await publisher.publish(topic, [keyless])).toMatchObject([{ partition: 1 }])
    }
    const filling = publisher.publish(topic, [record('x'.repeat(60_000), 1)])
    const large = publisher.publish(topic, [record('x'.repeat(60_000), 1)])
    const small = numbers(3).map((each) =>
      publisher.publish(topic, [record(each.repeat(20_000), 1)]),
    )
    const refused = { status: 'rejected', reason: { message: expect.stringContaining('too many') } }
    const stored = { status: 'fulfilled', value: [{ partition: 1 }] }
    expect(await Promise.allSettled([large, ...small])).toMatchObject([
      refused,
      stored,
      stored,
      refused,
    ])
    fault.remove()
    expect(brief([...(await waiting), ...(await filling)])).toEqual([0, 9])
  })

  it('notices at once that a topic has grown, is gone, or is new', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    const never = { mayCreate: () => false }
    const keyed = numbers(20).map((key) => record('v', undefined, key))
    await publisher.publish(topic, keyed)
    await createPartitions(test.client, [{ name: topic, partitionCount: 5 }])
    expect(await publisher.publish(topic, keyed)).toMatchObject(
      keyed.map(({ key }) => ({ partition: (murmur2(key!) & 0x7fffffff) % 5 })),
    )
    await deleteTopics(test.client, [topic])
    await expect(publisher.publish(topic, keyed, never)).rejects.toThrow(
      `there is no topic ${topic}`,
    )
    expect(brief(await publisher.publish(topic, keyed))).toEqual(numbers(20).map(Number))
  })

  it('loses no record of a topic that it has forgotten', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    await publisher.publish(topic, [record('a')])
    const never = { mayCreate: () => false }
    await Promise.allSettled(numbers(1_001).map((name) => publisher.publish(name, [], never)))
    expect(brief(await publisher.publish(topic, [record('b')]))).toEqual([1])
    expect(await stored(topic)).toEqual(['a', 'b'])
  })

  it('fails what is on its way when it closes', async () => {
    const [publisher, topic] = [await publisherWith(), await test.topic()]
    const fault = test.broker.faults.add({ api: 'Produce', action: { hang: true } })
    const waiting = publisher.publish(topic, [record('a')])
    await expect.poll(() => fault.fired, { interval: 1 }).toBe(1)
    publisher.close()
    expect(brief(await waiting)).toEqual(['unknown'])
    await expect(publisher.publish(topic, [record('b')])).rejects.toThrow('closed')
  })
})

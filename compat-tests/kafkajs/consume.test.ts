import type { Consumer, EachBatchPayload, FetchOffsetsPartition } from 'kafkajs'
import { describe, expect, it } from 'vitest'
import { timeoutMs, until } from '../servers/until.ts'
import { createTopic, fresh, openAdmin, openConsumer, openProducer } from './clients.ts'
import { Inbox, listen, numbered, readFromBeginning } from './inbox.ts'

/** A fetch may wait for longer than a test waits for its records. */
const LONG_WAIT_MS = 2 * timeoutMs

/** Disconnects, and sends records meanwhile, since kafkajs waits for the answer to its last fetch. */
async function disconnectWhile(consumer: Consumer, send: () => Promise<unknown>): Promise<void> {
  let isOver = false
  const disconnected = consumer.disconnect().finally(() => {
    isOver = true
  })
  await Promise.all([disconnected, until('the disconnect', () => send().then(() => isOver))])
}

async function topicWith(values: readonly string[], partitions = 1): Promise<string> {
  const topic = await createTopic({ partitions })
  const producer = await openProducer()
  await producer.send({
    topic,
    messages: values.map((value, index) => ({ value, partition: index % partitions })),
  })
  await producer.disconnect()
  return topic
}

describe('consume', () => {
  it('eachMessage gets topic, partition, offset, key, value, headers and timestamp', async () => {
    // Otherwise retention would delete the record with its old timestamp 30 seconds after a
    // broker's start.
    const topic = await createTopic({ partitions: 2, config: { 'retention.ms': '-1' } })
    const producer = await openProducer()
    await producer.send({
      topic,
      messages: [
        { partition: 1, key: 'k', value: 'v', headers: { h: 'x' }, timestamp: '1700000000000' },
      ],
    })
    const [delivery] = await readFromBeginning(topic, 1)
    expect(delivery).toMatchObject({
      topic,
      partition: 1,
      offset: '0',
      key: Buffer.from('k'),
      value: Buffer.from('v'),
      headers: { h: Buffer.from('x') },
      timestamp: '1700000000000',
    })
  })

  it('eachBatch gets whole batches with offsets, high watermark and lag', async () => {
    const topic = await topicWith(numbered(10))
    const consumer = await openConsumer()
    const batches: EachBatchPayload['batch'][] = []
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachBatch: async ({ batch }) => {
        batches.push(batch)
      },
    })
    const [batch] = await until('a batch', () => (batches.length > 0 ? batches : undefined))
    expect(batch?.messages.map(({ value }) => value?.toString())).toEqual(numbered(10))
    expect(batch?.firstOffset()).toBe('0')
    expect(batch?.lastOffset()).toBe('9')
    expect(batch?.highWatermark).toBe('10')
    expect(batch?.offsetLag()).toBe('0')
    expect(batch?.isEmpty()).toBe(false)
  })

  it('a compacted topic returns the latest record of each key', async () => {
    const config = {
      'cleanup.policy': 'compact',
      'segment.bytes': '1048576',
      'min.cleanable.dirty.ratio': '0.01',
    }
    const topic = await createTopic({ config })
    const producer = await openProducer()
    const filler = '-'.repeat(1_000)
    // Compaction removes whole segments before those with the latest records.
    for (let round = 0; round < 80; round++) {
      const messages = numbered(50, 'key').map((key) => ({ key, value: `${round} ${filler}` }))
      await producer.send({ topic, messages })
    }
    await producer.send({ topic, messages: [{ key: 'end', value: 'end' }] })
    const newest = numbered(50, 'key').map((key) => `${key} 79`)
    // Compaction may run at any time: consumers must get complete data before and after it.
    await until('the topic is compacted', async () => {
      const consumer = await openConsumer()
      const inbox = await listen(consumer, { topics: [topic] })
      await until('the end', () => inbox.values.includes('end'))
      await consumer.disconnect()
      const last = new Map<string, string>()
      for (const { key, value } of inbox.deliveries) {
        last.set(String(key), `${key} ${value?.toString().split(' ')[0]}`)
      }
      last.delete('end')
      expect([...last.values()].sort()).toEqual([...newest].sort())
      return inbox.deliveries.length < 2_000
    })
  }, 120_000)

  it('fromBeginning: false delivers only messages written after joining', async () => {
    const topic = await topicWith(numbered(5, 'old'))
    const consumer = await openConsumer()
    const inbox = new Inbox()
    await consumer.subscribe({ topics: [topic], fromBeginning: false })
    let fetched = 0
    consumer.on(consumer.events.FETCH, () => {
      fetched += 1
    })
    await consumer.run({ eachMessage: inbox.take })
    await until('a fetch at the end of the log', () => fetched > 0)
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'new' }] })
    await inbox.holds(1)
    expect(inbox.values).toEqual(['new'])
    expect(inbox.deliveries[0]?.offset).toBe('5')
  })

  it('seek moves forward and back', async () => {
    const topic = await topicWith(numbered(10))
    const consumer = await openConsumer()
    const inbox = new Inbox()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({ eachMessage: inbox.take })
    consumer.seek({ topic, partition: 0, offset: '7' })
    await until('the end', () => inbox.values.at(-1) === 'message-9')
    const before = inbox.deliveries.length
    consumer.seek({ topic, partition: 0, offset: '2' })
    await inbox.holds(before + 8)
    expect(inbox.values.slice(before)).toEqual(numbered(10).slice(2))
  })

  it('seek beyond the end falls back to the default offset', async () => {
    const topic = await topicWith(numbered(3))
    const consumer = await openConsumer()
    const inbox = new Inbox()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({ eachMessage: inbox.take })
    await inbox.holds(3)
    consumer.seek({ topic, partition: 0, offset: '1000' })
    await inbox.holds(6)
    expect(inbox.values).toEqual([...numbered(3), ...numbered(3)])
  })

  it('a paused partition delivers nothing until it is resumed, while the others continue', async () => {
    const topic = await createTopic({ partitions: 2 })
    const consumer = await openConsumer()
    const inbox = await listen(consumer, { topics: [topic] })
    consumer.pause([{ topic, partitions: [0] }])
    expect(consumer.paused()).toEqual([{ topic, partitions: [0] }])
    const producer = await openProducer()
    for (const value of numbered(5)) {
      await producer.send({ topic, messages: [0, 1].map((partition) => ({ partition, value })) })
    }
    await until('partition 1 is read', () => inbox.valuesOf(1).length === 5)
    expect(inbox.valuesOf(0)).toEqual([])
    consumer.resume([{ topic, partitions: [0] }])
    await until('partition 0 is read', () => inbox.valuesOf(0).length === 5)
    expect(inbox.valuesOf(0)).toEqual(numbered(5))
    expect(inbox.valuesOf(1)).toEqual(numbered(5))
  })

  it('pausing inside eachMessage by an error delivers the same message again', async () => {
    const topic = await topicWith(numbered(3))
    const consumer = await openConsumer()
    const seen: string[] = []
    let refused = false
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message, pause }) => {
        const value = message.value?.toString() ?? ''
        seen.push(value)
        if (value === 'message-1' && !refused) {
          refused = true
          const resume = pause()
          setImmediate(resume)
          throw new Error('not now')
        }
      },
    })
    await until('all messages', () => seen.includes('message-2'))
    expect(seen).toEqual(['message-0', 'message-1', 'message-1', 'message-2'])
  })

  it('a message whose handler throws is delivered again', async () => {
    const topic = await topicWith(numbered(2))
    const consumer = await openConsumer({ retry: { initialRetryTime: 50, retries: 5 } })
    let attempts = 0
    const seen: string[] = []
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => {
        attempts += 1
        if (attempts <= 2) throw new Error('once more')
        seen.push(message.value?.toString() ?? '')
      },
    })
    await until('both messages', () => seen.length === 2)
    expect(seen).toEqual(numbered(2))
  })

  it('partitionsConsumedConcurrently handles partitions side by side', async () => {
    const topic = await topicWith(numbered(4), 4)
    const consumer = await openConsumer()
    let inHand = 0
    let most = 0
    const release = until('all four at once', () => most === 4)
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      partitionsConsumedConcurrently: 4,
      eachMessage: async () => {
        inHand += 1
        most = Math.max(most, inHand)
        await release
        inHand -= 1
      },
    })
    await release
    expect(most).toBe(4)
  })

  it('a handler slower than the session timeout keeps its partitions by calling heartbeat', async () => {
    const topic = await topicWith(numbered(2))
    const consumer = await openConsumer({ sessionTimeout: 8_000, heartbeatInterval: 100 })
    let joined = 0
    consumer.on(consumer.events.GROUP_JOIN, () => {
      joined += 1
    })
    const seen: string[] = []
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message, heartbeat }) => {
        const end = performance.now() + (seen.length === 0 ? 10_000 : 0)
        await until('more than the session timeout', async () => {
          await heartbeat()
          return performance.now() > end
        })
        seen.push(message.value?.toString() ?? '')
      },
    })
    await until('both messages', () => seen.length === 2)
    expect(seen).toEqual(numbered(2))
    expect(joined).toBe(1)
  })

  it('a long poll returns as soon as a record arrives', async () => {
    const topic = await createTopic()
    const consumer = await openConsumer({ maxWaitTimeInMs: LONG_WAIT_MS })
    const inbox = await listen(consumer, { topics: [topic] })
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'first' }] })
    await inbox.holds(1)
    await producer.send({ topic, messages: [{ value: 'second' }] })
    await inbox.holds(2)
    expect(inbox.values).toEqual(['first', 'second'])
    await disconnectWhile(consumer, () => producer.send({ topic, messages: [{ value: 'more' }] }))
  })

  it('a fetch of an empty partition ends after its own maxWaitTime', async () => {
    const topic = await createTopic()
    const fetching = async (maxWaitTimeInMs: number) => {
      const consumer = await openConsumer({ maxWaitTimeInMs })
      const fetches = { consumer, begun: 0, ended: 0 }
      consumer.on(consumer.events.FETCH_START, () => fetches.begun++)
      consumer.on(consumer.events.FETCH, () => fetches.ended++)
      await listen(consumer, { topics: [topic] })
      await until('a fetch', () => fetches.begun > 0)
      return fetches
    }
    const long = await fetching(LONG_WAIT_MS)
    const short = await fetching(100)
    await until('three short fetches', () => short.ended >= 3)
    expect(long.ended).toBe(0)
    const producer = await openProducer()
    await disconnectWhile(long.consumer, () => producer.send({ topic, messages: [{ value: 'a' }] }))
  })

  it('a fetch waits until minBytes are available', async () => {
    const topic = await createTopic()
    const consumer = await openConsumer({
      minBytes: 50_000,
      maxWaitTimeInMs: LONG_WAIT_MS,
    })
    const inbox = await listen(consumer, { topics: [topic] })
    const producer = await openProducer()
    const value = Buffer.alloc(20_000, 'x')
    await producer.send({ topic, messages: [{ value }] })
    await producer.send({ topic, messages: [{ value }] })
    const whileTooLittle = inbox.deliveries.length
    await producer.send({ topic, messages: [{ value }] })
    await inbox.holds(3)
    expect(whileTooLittle).toBe(0)
    await disconnectWhile(consumer, () => producer.send({ topic, messages: [{ value }] }))
  })

  it('a message larger than maxBytes and maxBytesPerPartition is delivered', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const value = Buffer.alloc(500_000, 'x')
    for (let sent = 0; sent < 3; sent += 1) await producer.send({ topic, messages: [{ value }] })
    const consumer = await openConsumer({ maxBytes: 10_000, maxBytesPerPartition: 1_000 })
    const inbox = await listen(consumer, { topics: [topic] })
    await inbox.holds(3)
    expect(inbox.deliveries.every((delivery) => delivery.value?.equals(value))).toBe(true)
  })

  it('small fetches walk through a long log without skipping or repeating', async () => {
    const values = numbered(3_000)
    const topic = await createTopic()
    const producer = await openProducer()
    for (let from = 0; from < values.length; from += 100) {
      const messages = values.slice(from, from + 100).map((value) => ({ value }))
      await producer.send({ topic, messages })
    }
    const consumer = await openConsumer({ maxBytesPerPartition: 4_096 })
    const inbox = await listen(consumer, { topics: [topic] })
    await inbox.holds(values.length)
    expect(inbox.values).toEqual(values)
  })

  it('every partition of a large topic is read in order, each message once', async () => {
    const partitions = 12
    const topic = await createTopic({ partitions })
    const producer = await openProducer()
    const perPartition = 1_500
    for (let round = 0; round < perPartition; round += 250) {
      const messages = Array.from({ length: partitions * 250 }, (_, index) => ({
        partition: index % partitions,
        value: String(round + Math.floor(index / partitions)),
      }))
      await producer.send({ topic, messages })
    }
    const deliveries = await readFromBeginning(topic, partitions * perPartition)
    for (let partition = 0; partition < partitions; partition += 1) {
      const own = deliveries.filter((delivery) => delivery.partition === partition)
      expect(own.map(({ value }) => Number(value?.toString()))).toEqual(
        Array.from({ length: perPartition }, (_, index) => index),
      )
    }
  })

  it('a consumer of a topic whose head was deleted starts at the new log start', async () => {
    const topic = await topicWith(numbered(10))
    const admin = await openAdmin()
    // kafkajs finds the leaders only in cached metadata.
    await admin.fetchTopicOffsets(topic)
    await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '6' }] })
    const deliveries = await readFromBeginning(topic, 4)
    expect(deliveries.map(({ value }) => value?.toString())).toEqual(numbered(10).slice(6))
    expect(deliveries[0]?.offset).toBe('6')
  })

  it('a regular expression subscribes to all matching topics', async () => {
    const prefix = fresh('pattern')
    const topics = [`${prefix}-a`, `${prefix}-b`]
    for (const name of [...topics, `other-${prefix}`]) await createTopic({ name })
    const consumer = await openConsumer()
    const inbox = await listen(consumer, { topics: [new RegExp(`^${prefix}-.*`)] })
    const producer = await openProducer()
    await producer.sendBatch({
      topicMessages: [`other-${prefix}`, ...topics].map((topic) => ({
        topic,
        messages: [{ value: topic }],
      })),
    })
    await inbox.holdsAll(topics)
    expect(inbox.values.sort()).toEqual(topics)
  })

  it('a restarted consumer continues where it stopped', async () => {
    const topic = await topicWith(numbered(3))
    const consumer = await openConsumer()
    const inbox = new Inbox()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({ eachMessage: inbox.take })
    await inbox.holds(3)
    await consumer.stop()
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'after the stop' }] })
    await consumer.run({ eachMessage: inbox.take })
    await inbox.holds(4)
    expect(inbox.values).toEqual([...numbered(3), 'after the stop'])
  })

  it('both isolation levels return non-transactional records', async () => {
    const topic = await topicWith(numbered(5))
    for (const readUncommitted of [true, false]) {
      const consumer = await openConsumer({ readUncommitted })
      const inbox = await listen(consumer, { topics: [topic] })
      await inbox.holds(5)
      expect(inbox.values).toEqual(numbered(5))
    }
  })
})

describe('offsets: committed by consumers', () => {
  async function committed(groupId: string, topic: string): Promise<FetchOffsetsPartition[]> {
    const admin = await openAdmin()
    const [entry] = await admin.fetchOffsets({ groupId, topics: [topic] })
    return entry?.partitions ?? []
  }

  async function committedOffset(groupId: string, topic: string): Promise<string | undefined> {
    return (await committed(groupId, topic))[0]?.offset
  }

  it('a consumer commits on disconnect, and the next one continues there', async () => {
    const topic = await topicWith(numbered(4))
    const groupId = fresh('group')
    const first = await openConsumer({ groupId })
    const inbox = await listen(first, { topics: [topic] })
    await inbox.holds(4)
    await first.disconnect()
    expect(await committedOffset(groupId, topic)).toBe('4')
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'next' }] })
    const second = await openConsumer({ groupId })
    const later = await listen(second, { topics: [topic] })
    await later.holds(1)
    expect(later.values).toEqual(['next'])
  })

  it('a manual commit stores offset and metadata, and a new member starts there', async () => {
    const topic = await topicWith(numbered(10))
    const groupId = fresh('group')
    const first = await openConsumer({ groupId })
    const inbox = await listen(first, { topics: [topic], run: { autoCommit: false } })
    await inbox.holds(10)
    expect(await committedOffset(groupId, topic)).toBe('-1')
    await first.commitOffsets([{ topic, partition: 0, offset: '6', metadata: 'six, by hand' }])
    expect(await committed(groupId, topic)).toEqual([
      { partition: 0, offset: '6', metadata: 'six, by hand' },
    ])
    await first.disconnect()
    const second = await openConsumer({ groupId })
    const later = await listen(second, { topics: [topic], run: { autoCommit: false } })
    await later.holds(4)
    expect(later.values).toEqual(numbered(10).slice(6))
  })

  it('autoCommit: false never commits by itself', async () => {
    const topic = await topicWith(numbered(3))
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    const inbox = await listen(consumer, { topics: [topic], run: { autoCommit: false } })
    await inbox.holds(3)
    await consumer.disconnect()
    expect(await committedOffset(groupId, topic)).toBe('-1')
  })

  it('autoCommitThreshold commits after that many messages', async () => {
    const topic = await topicWith(numbered(20))
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    const offsets: string[] = []
    consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
      offsets.push(payload.topics[0]?.partitions[0]?.offset ?? '')
    })
    const inbox = await listen(consumer, { topics: [topic], run: { autoCommitThreshold: 5 } })
    await inbox.holds(20)
    await until('the last commit', () => offsets.includes('20'))
    expect(offsets.slice(0, 3)).toEqual(['5', '10', '15'])
  })

  it('autoCommitInterval commits while messages keep coming', async () => {
    const topic = await createTopic()
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    await listen(consumer, { topics: [topic], run: { autoCommitInterval: 300 } })
    const producer = await openProducer()
    let sent = 0
    await until('a commit during the traffic', async () => {
      await producer.send({ topic, messages: [{ value: String(sent) }] })
      sent += 1
      return Number(await committedOffset(groupId, topic)) > 0
    })
    expect(sent).toBeGreaterThan(0)
  })

  it('eachBatch with manual resolving commits exactly what was resolved', async () => {
    const topic = await topicWith(numbered(10))
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    let done = false
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachBatchAutoResolve: false,
      eachBatch: async ({
        batch,
        resolveOffset,
        heartbeat,
        commitOffsetsIfNecessary,
        uncommittedOffsets,
      }) => {
        if (done) return
        for (const message of batch.messages.slice(0, 4)) {
          resolveOffset(message.offset)
          await heartbeat()
        }
        expect(uncommittedOffsets().topics[0]?.partitions[0]?.offset).toBe('4')
        await commitOffsetsIfNecessary(uncommittedOffsets())
        done = true
      },
    })
    await until('the commit', async () => done && (await committedOffset(groupId, topic)) === '4')
    await consumer.disconnect()
    const successor = await openConsumer({ groupId })
    const inbox = await listen(successor, { topics: [topic] })
    await inbox.holds(6)
    expect(inbox.values).toEqual(numbered(10).slice(4))
  })

  it('groups are independent of each other', async () => {
    const topic = await topicWith(numbered(5))
    const one = await listen(await openConsumer(), { topics: [topic] })
    const two = await listen(await openConsumer(), { topics: [topic] })
    await one.holds(5)
    await two.holds(5)
    expect(one.values).toEqual(two.values)
  })

  it('offsets of many partitions are committed separately', async () => {
    const partitions = 8
    const topic = await topicWith(numbered(40), partitions)
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    const inbox = await listen(consumer, { topics: [topic], run: { autoCommit: false } })
    await inbox.holds(40)
    await consumer.commitOffsets(
      Array.from({ length: partitions }, (_, partition) => ({
        topic,
        partition,
        offset: String(partition % 6),
      })),
    )
    const offsets = (await committed(groupId, topic)).sort((a, b) => a.partition - b.partition)
    expect(offsets.map(({ offset }) => Number(offset))).toEqual([0, 1, 2, 3, 4, 5, 0, 1])
  })

  it('metadata above offset.metadata.max.bytes is refused for that commit', async () => {
    const topic = await topicWith(numbered(1))
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId, retry: { retries: 1, initialRetryTime: 50 } })
    const inbox = await listen(consumer, { topics: [topic], run: { autoCommit: false } })
    await inbox.holds(1)
    await expect(
      consumer.commitOffsets([{ topic, partition: 0, offset: '1', metadata: 'x'.repeat(4_097) }]),
    ).rejects.toThrow(/metadata/i)
    await consumer.commitOffsets([
      { topic, partition: 0, offset: '1', metadata: 'x'.repeat(4_096) },
    ])
    expect(await committedOffset(groupId, topic)).toBe('1')
  })
})

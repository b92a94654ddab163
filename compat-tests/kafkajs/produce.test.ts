import { type Message, Partitioners } from 'kafkajs'
import { describe, expect, it } from 'vitest'
import { createTopic, fresh, newKafka, openAdmin, openProducer } from './clients.ts'
import { numbered, readFromBeginning } from './inbox.ts'

/** Few retries, because these tests expect errors. */
const impatient = () => newKafka({ retry: { initialRetryTime: 50, retries: 1 } })

async function produceAndRead(messages: Message[]) {
  const topic = await createTopic()
  const producer = await openProducer()
  await producer.send({ topic, messages })
  return readFromBeginning(topic, messages.length)
}

describe('produce', () => {
  it('acks=-1 returns partition and base offset, and the records are readable', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const [response] = await producer.send({
      topic,
      acks: -1,
      messages: [{ value: 'a' }, { value: 'b' }],
    })
    expect(response).toMatchObject({
      topicName: topic,
      partition: 0,
      errorCode: 0,
      baseOffset: '0',
    })
    const deliveries = await readFromBeginning(topic, 2)
    expect(deliveries.map(({ value }) => value?.toString())).toEqual(['a', 'b'])
  })

  it('acks=1 returns the base offset', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const [response] = await producer.send({ topic, acks: 1, messages: [{ value: 'a' }] })
    expect(response).toMatchObject({ errorCode: 0, baseOffset: '0' })
  })

  it('the end offset includes a record as soon as acks=1 is acknowledged', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const admin = await openAdmin()
    for (let sent = 1; sent <= 50; sent += 1) {
      await producer.send({ topic, acks: 1, messages: [{ value: 'a' }] })
      expect((await admin.fetchTopicOffsets(topic))[0]?.high).toBe(String(sent))
    }
  })

  it('with acks=0 there is no answer, the records are stored, and the connection stays usable', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    for (const value of numbered(20)) {
      await producer.send({ topic, acks: 0, messages: [{ value }] })
    }
    const [response] = await producer.send({ topic, acks: -1, messages: [{ value: 'last' }] })
    expect(response?.baseOffset).toBe('20')
    const deliveries = await readFromBeginning(topic, 21)
    expect(deliveries.map(({ value }) => value?.toString())).toEqual([...numbered(20), 'last'])
  })

  it('the offsets of a partition have no gaps', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const offsets: (string | undefined)[] = []
    for (const count of [3, 1, 5]) {
      const messages = numbered(count).map((value) => ({ value }))
      offsets.push((await producer.send({ topic, messages }))[0]?.baseOffset)
    }
    expect(offsets).toEqual(['0', '3', '4'])
  })

  it('logAppendTime is -1 and the log start offset is 0 for a topic with create time', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const [response] = await producer.send({ topic, messages: [{ value: 'a' }] })
    expect(response).toMatchObject({ logAppendTime: '-1', logStartOffset: '0' })
  })

  it('keys and values: text, bytes, unicode, empty and null come back as sent', async () => {
    const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte))
    const deliveries = await produceAndRead([
      { key: 'key', value: 'value' },
      { key: everyByte, value: everyByte },
      { key: 'żółw 🐢', value: '日本語 🦦 ottla' },
      { key: '', value: '' },
      { key: null, value: 'no key' },
      { key: 'tombstone', value: null },
      { key: null, value: null },
    ])
    expect(deliveries.map(({ key, value }) => [key, value])).toEqual([
      [Buffer.from('key'), Buffer.from('value')],
      [everyByte, everyByte],
      [Buffer.from('żółw 🐢'), Buffer.from('日本語 🦦 ottla')],
      [Buffer.alloc(0), Buffer.alloc(0)],
      [null, Buffer.from('no key')],
      [Buffer.from('tombstone'), null],
      [null, null],
    ])
  })

  it('headers: text, bytes, empty, unicode names and repeated names come back as sent', async () => {
    const [first, second] = await produceAndRead([
      {
        value: 'a',
        headers: {
          text: 'plain',
          bytes: Buffer.from([0, 255, 128]),
          empty: '',
          naïve: 'ключ',
          repeated: ['one', Buffer.from('two'), 'three'],
        },
      },
      { value: 'no headers' },
    ])
    expect(first?.headers).toEqual({
      text: Buffer.from('plain'),
      bytes: Buffer.from([0, 255, 128]),
      empty: Buffer.alloc(0),
      naïve: Buffer.from('ключ'),
      repeated: [Buffer.from('one'), Buffer.from('two'), Buffer.from('three')],
    })
    expect(second?.headers).toEqual({})
  })

  it('a record with a thousand headers is returned unchanged', async () => {
    const headers = Object.fromEntries(numbered(1_000, 'header').map((name) => [name, name]))
    const [delivery] = await produceAndRead([{ value: 'a', headers }])
    expect(Object.keys(delivery?.headers ?? {})).toHaveLength(1_000)
    expect(delivery?.headers?.['header-999']?.toString()).toBe('header-999')
  })

  it('concurrent sends of a producer are all stored, at different offsets', async () => {
    const topic = await createTopic()
    const producer = await openProducer()
    const values = numbered(300)
    const responses = await Promise.all(
      values.map((value) => producer.send({ topic, messages: [{ value }] })),
    )
    const offsets = responses.map(([response]) => Number(response?.baseOffset))
    expect([...offsets].sort((a, b) => a - b)).toEqual(values.map((_, index) => index))
    const deliveries = await readFromBeginning(topic, values.length)
    for (const [index, offset] of offsets.entries()) {
      expect(deliveries[offset]?.value?.toString()).toBe(values[index])
    }
  })

  it('a batch of ten thousand small messages keeps its order', async () => {
    const values = numbered(10_000)
    const deliveries = await produceAndRead(values.map((value) => ({ value })))
    expect(deliveries.map(({ value }) => value?.toString())).toEqual(values)
  })

  it('sendBatch writes several topics and partitions in one call and answers for each', async () => {
    const topics = [await createTopic({ partitions: 2 }), await createTopic({ partitions: 3 })]
    const producer = await openProducer()
    const responses = await producer.sendBatch({
      topicMessages: topics.map((topic, index) => ({
        topic,
        messages: Array.from({ length: index + 2 }, (_, partition) => ({
          partition,
          value: `${topic}/${partition}`,
        })),
      })),
    })
    expect(
      responses
        .map(({ topicName, partition, baseOffset }) => [topicName, partition, baseOffset].join(' '))
        .sort(),
    ).toEqual(
      [
        `${topics[0]} 0 0`,
        `${topics[0]} 1 0`,
        `${topics[1]} 0 0`,
        `${topics[1]} 1 0`,
        `${topics[1]} 2 0`,
      ].sort(),
    )
    for (const [topic, count] of [
      [topics[0]!, 2],
      [topics[1]!, 3],
    ] as const) {
      const deliveries = await readFromBeginning(topic, count)
      for (const { partition, value } of deliveries) {
        expect(value?.toString()).toBe(`${topic}/${partition}`)
      }
    }
  })

  it('the default partitioner spreads keys as the Java client does', async () => {
    const topic = await createTopic({ partitions: 10 })
    const producer = await openProducer({ createPartitioner: Partitioners.DefaultPartitioner })
    const keys = numbered(50, 'key')
    await producer.send({ topic, messages: keys.map((key) => ({ key, value: key })) })
    await producer.send({ topic, messages: keys.map((key) => ({ key, value: key })) })
    const deliveries = await readFromBeginning(topic, 100)
    const partitionsOf = new Map<string, Set<number>>()
    for (const { key, partition } of deliveries) {
      const name = key?.toString() ?? ''
      partitionsOf.set(name, (partitionsOf.get(name) ?? new Set()).add(partition))
    }
    expect([...partitionsOf.values()].every((partitions) => partitions.size === 1)).toBe(true)
    expect(new Set(deliveries.map(({ partition }) => partition)).size).toBeGreaterThan(5)
  })

  it('a custom partitioner gets all partitions with a leader', async () => {
    const topic = await createTopic({ partitions: 4 })
    const seen: number[][] = []
    const producer = await openProducer({
      createPartitioner:
        () =>
        ({ message, partitionMetadata }) => {
          seen.push(partitionMetadata.map(({ partitionId }) => partitionId).sort())
          expect(partitionMetadata.every(({ leader }) => leader >= 0)).toBe(true)
          return Number(message.value?.toString()) % 4
        },
    })
    await producer.send({ topic, messages: ['0', '1', '2', '3', '7'].map((value) => ({ value })) })
    expect(seen[0]).toEqual([0, 1, 2, 3])
    const deliveries = await readFromBeginning(topic, 5)
    expect(deliveries.every((d) => d.partition === Number(d.value?.toString()) % 4)).toBe(true)
  })

  it('producing to an unknown topic creates it with the default number of partitions', async () => {
    const topic = fresh('automatic')
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'first' }] })
    const admin = await openAdmin()
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
    expect(topics[0]?.partitions).toHaveLength(1)
    expect((await readFromBeginning(topic, 1))[0]?.value?.toString()).toBe('first')
  })

  it('without allowAutoTopicCreation, producing to an unknown topic fails', async () => {
    const topic = fresh('absent')
    const producer = await openProducer({ allowAutoTopicCreation: false }, impatient())
    await expect(producer.send({ topic, messages: [{ value: 'a' }] })).rejects.toThrow(
      /does not host this topic-partition/,
    )
    const admin = await openAdmin()
    expect(await admin.listTopics()).not.toContain(topic)
  })

  it('an invalid topic name is refused', async () => {
    const producer = await openProducer({}, impatient())
    await expect(
      producer.send({ topic: 'no spaces allowed', messages: [{ value: 'a' }] }),
    ).rejects.toThrow(/not a valid|invalid topic|illegal/i)
  })

  it('min.insync.replicas above the number of replicas does not block writes', async () => {
    const topic = await createTopic({ config: { 'min.insync.replicas': '2' } })
    const producer = await openProducer({}, impatient())
    const [response] = await producer.send({ topic, acks: -1, messages: [{ value: 'a' }] })
    expect(response).toMatchObject({ errorCode: 0, baseOffset: '0' })
  })

  it('a compacted topic refuses records without a key', async () => {
    const topic = await createTopic({ config: { 'cleanup.policy': 'compact' } })
    const producer = await openProducer({}, impatient())
    await expect(producer.send({ topic, messages: [{ value: 'no key' }] })).rejects.toMatchObject({
      type: 'INVALID_RECORD',
    })
    const [response] = await producer.send({ topic, messages: [{ key: 'k', value: 'v' }] })
    expect(response?.baseOffset).toBe('0')
  })
})

describe('produce: size limits', () => {
  /** Upper limit of the bytes that kafkajs adds to a single record. */
  const framing = 200

  it('a message just below message.max.bytes is accepted and read back whole', async () => {
    const value = Buffer.alloc(1_048_588 - framing, 'x')
    const [delivery] = await produceAndRead([{ value }])
    expect(delivery?.value?.equals(value)).toBe(true)
  })

  it('a message above message.max.bytes is refused and the connection stays usable', async () => {
    const topic = await createTopic()
    const producer = await openProducer({}, impatient())
    await expect(
      producer.send({ topic, messages: [{ value: Buffer.alloc(1_048_588, 'x') }] }),
    ).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' })
    const [response] = await producer.send({ topic, messages: [{ value: 'small' }] })
    expect(response?.baseOffset).toBe('0')
  })

  it('a lower max.message.bytes of a topic applies', async () => {
    const topic = await createTopic({ config: { 'max.message.bytes': '1000' } })
    const producer = await openProducer({}, impatient())
    await expect(
      producer.send({ topic, messages: [{ value: Buffer.alloc(1_001) }] }),
    ).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' })
    const [response] = await producer.send({ topic, messages: [{ value: Buffer.alloc(800) }] })
    expect(response?.errorCode).toBe(0)
  })

  it('a higher max.message.bytes of a topic allows messages of many megabytes', async () => {
    const topic = await createTopic({ config: { 'max.message.bytes': String(12 * 1024 * 1024) } })
    const producer = await openProducer()
    const values = [10, 1, 7].map((megabytes, index) =>
      Buffer.alloc(megabytes * 1024 * 1024, `${index}`),
    )
    for (const value of values) await producer.send({ topic, messages: [{ value }] })
    const deliveries = await readFromBeginning(topic, 3)
    expect(deliveries.map(({ value }, index) => value?.equals(values[index]!))).toEqual([
      true,
      true,
      true,
    ])
  })
})

describe('produce: timestamps', () => {
  it('the timestamp of the client is kept', async () => {
    const timestamps = [Date.now() - 86_400_000, Date.now(), 1_000]
    const deliveries = await produceAndRead(
      timestamps.map((timestamp) => ({ value: 'a', timestamp: String(timestamp) })),
    )
    expect(deliveries.map(({ timestamp }) => Number(timestamp))).toEqual(timestamps)
  })

  it('message.timestamp.type=LogAppendTime replaces it by the time of the broker', async () => {
    const topic = await createTopic({ config: { 'message.timestamp.type': 'LogAppendTime' } })
    const producer = await openProducer()
    const before = Date.now()
    const [response] = await producer.send({ topic, messages: [{ value: 'a', timestamp: '1000' }] })
    const after = Date.now()
    expect(Number(response?.logAppendTime)).toBeGreaterThanOrEqual(before)
    expect(Number(response?.logAppendTime)).toBeLessThanOrEqual(after)
    const [delivery] = await readFromBeginning(topic, 1)
    expect(delivery?.timestamp).toBe(response?.logAppendTime)
  })

  it('a timestamp outside the allowed distance is refused', async () => {
    const topic = await createTopic({
      config: { 'message.timestamp.before.max.ms': '3600000' },
    })
    const producer = await openProducer({}, impatient())
    const tooOld = String(Date.now() - 2 * 3_600_000)
    await expect(
      producer.send({ topic, messages: [{ value: 'a', timestamp: tooOld }] }),
    ).rejects.toMatchObject({ type: 'INVALID_TIMESTAMP' })
    const [response] = await producer.send({ topic, messages: [{ value: 'now' }] })
    expect(response?.baseOffset).toBe('0')
  })
})

import { describe, expect, it } from 'vitest'
import { createTopic, openAdmin, openProducer } from './clients.ts'
import { numbered, readFromBeginning } from './inbox.ts'
import { LossyProxy } from './lossy-proxy.ts'

const idempotent = { idempotent: true, maxInFlightRequests: 1 } as const
const produceKey = 0

describe('idempotence', () => {
  it('an idempotent producer gets an id and writes in order', async () => {
    const topic = await createTopic()
    const producer = await openProducer(idempotent)
    expect(producer.isIdempotent()).toBe(true)
    const offsets: (string | undefined)[] = []
    for (const value of numbered(20)) {
      offsets.push((await producer.send({ topic, messages: [{ value }] }))[0]?.baseOffset)
    }
    expect(offsets).toEqual(Array.from({ length: 20 }, (_, index) => String(index)))
  })

  it('concurrent sends are each written exactly once', async () => {
    const topic = await createTopic({ partitions: 3 })
    const producer = await openProducer(idempotent)
    const values = numbered(150)
    await Promise.all(
      values.map((value, index) =>
        producer.send({ topic, messages: [{ value, partition: index % 3 }] }),
      ),
    )
    const deliveries = await readFromBeginning(topic, values.length)
    expect(deliveries.map(({ value }) => value?.toString()).sort()).toEqual([...values].sort())
    const admin = await openAdmin()
    const ends = await admin.fetchTopicOffsets(topic)
    expect(ends.map(({ high }) => high)).toEqual(['50', '50', '50'])
  })

  it('several idempotent producers can write to one partition', async () => {
    const topic = await createTopic()
    await Promise.all(
      ['a', 'b', 'c'].map(async (name) => {
        const producer = await openProducer(idempotent)
        for (const value of numbered(20, name)) {
          await producer.send({ topic, messages: [{ key: name, value }] })
        }
      }),
    )
    const deliveries = await readFromBeginning(topic, 60)
    for (const name of ['a', 'b', 'c']) {
      const own = deliveries.filter(({ key }) => key?.toString() === name)
      expect(own.map(({ value }) => value?.toString())).toEqual(numbered(20, name))
    }
  })

  it('a batch resent after a lost answer is written once', async () => {
    const topic = await createTopic()
    const proxy = new LossyProxy()
    await proxy.listen()
    const producer = await openProducer(idempotent, proxy.kafka())
    await producer.send({ topic, messages: [{ value: 'before' }] })
    for (const round of [1, 2, 3]) {
      proxy.loseNextResponseTo(produceKey)
      await producer.send({ topic, messages: [{ value: `lost-${round}` }] })
    }
    await producer.send({ topic, messages: [{ value: 'after' }] })
    expect(proxy.responsesLost).toBe(3)
    const deliveries = await readFromBeginning(topic, 5)
    expect(deliveries.map(({ value }) => value?.toString())).toEqual([
      'before',
      'lost-1',
      'lost-2',
      'lost-3',
      'after',
    ])
    const admin = await openAdmin()
    expect((await admin.fetchTopicOffsets(topic))[0]?.high).toBe('5')
  })

  it('without idempotence, a batch resent after a lost answer is written twice', async () => {
    const topic = await createTopic()
    const proxy = new LossyProxy()
    await proxy.listen()
    const producer = await openProducer({}, proxy.kafka())
    await producer.send({ topic, messages: [{ value: 'before' }] })
    proxy.loseNextResponseTo(produceKey)
    await producer.send({ topic, messages: [{ value: 'twice' }] })
    const deliveries = await readFromBeginning(topic, 3)
    expect(deliveries.map(({ value }) => value?.toString())).toEqual(['before', 'twice', 'twice'])
  })
})

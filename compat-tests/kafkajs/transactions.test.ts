import type { Producer } from 'kafkajs'
import { describe, expect, it } from 'vitest'
import { createTopic, fresh, newKafka, openAdmin, openConsumer, openProducer } from './clients.ts'
import { Inbox, listen, numbered, readFromBeginning } from './inbox.ts'

function openTransactional(transactionalId = fresh('id')): Promise<Producer> {
  return openProducer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
}

async function values(topic: string, count: number): Promise<(string | undefined)[]> {
  return (await readFromBeginning(topic, count)).map(({ value }) => value?.toString())
}

async function committed(groupId: string, topic: string): Promise<string | undefined> {
  const admin = await openAdmin()
  const [offsets] = await admin.fetchOffsets({ groupId, topics: [topic] })
  return offsets?.partitions[0]?.offset
}

describe('transactions', () => {
  it('are read as a whole or not at all', async () => {
    const topic = await createTopic({ partitions: 2 })
    const producer = await openTransactional()
    for (const [index, end] of (
      ['commit', 'abort', 'commit', 'abort', 'commit'] as const
    ).entries()) {
      const transaction = await producer.transaction()
      for (const partition of [0, 1, 0]) {
        await transaction.send({ topic, messages: [{ value: `${end}-${index}`, partition }] })
      }
      await transaction[end]()
    }
    const read = await values(topic, 9)
    expect(read.filter((value) => value?.startsWith('abort'))).toEqual([])
    expect([...read].sort()).toEqual(
      ['commit-0', 'commit-2', 'commit-4'].flatMap((value) => [value, value, value]).sort(),
    )
  })

  it('that are open block later records for readCommitted', async () => {
    const topic = await createTopic()
    const producer = await openTransactional()
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages: [{ value: 'open' }] })
    const plain = await openProducer()
    await plain.send({ topic, messages: [{ value: 'plain' }] })
    const eager = await openConsumer({ readUncommitted: true })
    const everything = await listen(eager, { topics: [topic] })
    await everything.holds(2)
    const patient = await openConsumer()
    const stable = await listen(patient, { topics: [topic] })
    expect(stable.values).toEqual([])
    await transaction.commit()
    await stable.holds(2)
    expect(stable.values).toEqual(['open', 'plain'])
  })

  it('commit offsets and records atomically', async () => {
    const [input, output] = [await createTopic(), await createTopic()]
    const groupId = fresh('group')
    const producer = await openTransactional()
    const offsetsTo = (offset: string) => ({
      consumerGroupId: groupId,
      topics: [{ topic: input, partitions: [{ partition: 0, offset }] }],
    })
    const aborted = await producer.transaction()
    await aborted.send({ topic: output, messages: [{ value: 'never' }] })
    await aborted.sendOffsets(offsetsTo('5'))
    await aborted.abort()
    expect(await committed(groupId, input)).toBe('-1')
    const transaction = await producer.transaction()
    await transaction.send({ topic: output, messages: [{ value: 'once' }] })
    await transaction.sendOffsets(offsetsTo('7'))
    await transaction.commit()
    const next = await producer.transaction()
    await next.send({ topic: output, messages: [{ value: 'then' }] })
    await next.commit()
    expect(await values(output, 2)).toEqual(['once', 'then'])
    expect(await committed(groupId, input)).toBe('7')
  })

  it('of a fenced producer cannot be ended', async () => {
    const topic = await createTopic()
    const transactionalId = fresh('id')
    const zombie = await openTransactional(transactionalId)
    const old = await zombie.transaction()
    await old.send({ topic, messages: [{ value: 'zombie' }] })
    const successor = await openTransactional(transactionalId)
    const transaction = await successor.transaction()
    await transaction.send({ topic, messages: [{ value: 'successor' }] })
    await transaction.commit()
    await expect(old.commit()).rejects.toThrow()
    expect(await values(topic, 1)).toEqual(['successor'])
  })

  it('copy a topic exactly once while the copying producer is replaced repeatedly', async () => {
    const [input, output] = [await createTopic(), await createTopic()]
    const source = numbered(60)
    const plain = await openProducer()
    await plain.send({ topic: input, messages: source.map((value) => ({ value })) })
    const groupId = fresh('group')
    const transactionalId = fresh('id')
    for (let life = 0; life < 4; life++) {
      const producer = await openTransactional(transactionalId)
      // The transaction starts when the previous one is complete; from then on, its offsets are
      // readable.
      const transaction = await producer.transaction()
      const start = Math.max(0, Number((await committed(groupId, input)) ?? -1))
      const inbox = new Inbox()
      const consumer = await openConsumer({ groupId: fresh('reader') })
      await listen(consumer, { topics: [input] }, inbox)
      await inbox.holds(source.length)
      const batch = inbox.deliveries.slice(start, start + 20)
      const messages = batch.map(({ value }) => ({ value }))
      if (messages.length > 0) await transaction.send({ topic: output, messages })
      await transaction.sendOffsets({
        consumerGroupId: groupId,
        topics: [
          { topic: input, partitions: [{ partition: 0, offset: String(start + batch.length) }] },
        ],
      })
      // One of the producers stops in the middle of a transaction.
      if (life === 1) continue
      await transaction.commit()
    }
    expect(await values(output, source.length)).toEqual(source)
    const [end] = await (await openAdmin(newKafka())).fetchTopicOffsets(output)
    expect(Number(end?.high)).toBeGreaterThan(source.length)
  })
})

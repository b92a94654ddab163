import { Kafka, logLevel } from 'kafkajs'
import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { committedOffsets } from '../../../src/client/committed-offsets.ts'
import { Consumer } from '../../../src/client/consumer.ts'
import { GroupMember } from '../../../src/client/group-member.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Leaders } from '../../../src/client/leaders.ts'
import { Producer } from '../../../src/client/producer.ts'
import { listTopics } from '../../../src/client/topics.ts'
import {
  ProducerFencedError,
  TransactionAbortableError,
  TransactionalProducer,
  type TransactionalProducerOptions,
} from '../../../src/client/transactional-producer.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { clientOf, numbers, record, take, valuesOf } from './with-client.ts'

async function setUp(options: Partial<TransactionalProducerOptions> = {}) {
  const broker = await startBroker({
    topics: [
      { name: 'out', partitions: 2, configs: { 'max.message.bytes': 1_000 } },
      { name: 'in', partitions: 1 },
    ],
  })
  const client = await clientOf(broker)
  return { broker, client, producer: await producerOf(client, options) }
}

async function producerOf(
  client: KafkaClient,
  options: Partial<TransactionalProducerOptions> = {},
) {
  const producer = new TransactionalProducer(client, { transactionalId: 'job', ...options })
  await producer.init()
  return producer
}

/** Begins a transaction, and resolves when the values are in partition 0. */
async function write(producer: TransactionalProducer, ...values: string[]): Promise<void> {
  await producer.begin()
  for (const value of values) await (await producer.send(record('out', value))).delivery
}

/** Returns the committed values of a partition, up to a last one that it commits itself. */
async function committed(client: KafkaClient, partition = 0): Promise<string[]> {
  const producer = await producerOf(client, { transactionalId: 'last' })
  await producer.begin()
  await producer.send(record('out', 'last', partition))
  await producer.commit()
  const consumer = new Consumer(client, {
    topics: ['out'],
    partitions: [partition],
    start: 'earliest',
    isolation: 'read_committed',
  })
  const values: string[] = []
  while (values.at(-1) !== 'last') values.push(...valuesOf(await take(consumer, 1)))
  await consumer.close()
  return values.slice(0, -1)
}

it('readers see the records of committed transactions, and none of aborted ones', async () => {
  const { broker, client, producer } = await setUp({ codec: 'gzip' })
  for (const [value, outcome] of [
    ['a', 'commit'],
    ['b', 'abort'],
    ['c', 'commit'],
  ] as const) {
    await write(producer, `${value}0`)
    await (await producer.send(record('out', `${value}1`, 1))).delivery
    await producer[outcome]()
  }
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
  const consumer = await connected(kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 20 }))
  await consumer.subscribe({ topic: 'out', fromBeginning: true })
  const seen: string[] = []
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  await expect.poll(() => seen.toSorted()).toEqual(['a0', 'a1', 'c0', 'c1'])
  expect(await committed(client, 0)).toEqual(['a0', 'c0'])
  expect(await committed(client, 1)).toEqual(['a1', 'c1'])
})

it('commit waits for records that nobody has waited for, and abort drops them', async () => {
  const { client, producer } = await setUp()
  await producer.begin()
  const sent = ['a', 'b'].map((value) => producer.send(record('out', value)))
  await producer.commit()
  await Promise.all(sent)
  await producer.begin()
  const { delivery } = await producer.send(record('out', 'dropped'))
  await producer.abort()
  await expect(delivery).rejects.toThrow(TransactionAbortableError)
  await write(producer, 'c')
  await producer.commit()
  expect(await committed(client)).toEqual(['a', 'b', 'c'])
})

it('refuses calls out of order, and ends empty transactions', async () => {
  const { client, producer } = await setUp()
  const fresh = new TransactionalProducer(client, { transactionalId: 'other' })
  await expect(fresh.begin()).rejects.toThrow('cannot begin: init has not succeeded')
  await expect(producer.send(record('out', 'a'))).rejects.toThrow('no transaction is open')
  await producer.begin()
  await expect(producer.begin()).rejects.toThrow('cannot begin: a transaction is open')
  const committing = producer.commit()
  await expect(producer.abort()).rejects.toThrow('cannot abort: another call is in progress')
  await committing
  await producer.begin()
  await producer.abort()
  await expect(producer.commit()).rejects.toThrow('cannot commit: no transaction is open')
})

it.each(['send', 'sendOffsets', 'commit', 'abort'] as const)(
  'a newer producer fences an older one, which learns it from %s',
  async (call) => {
    const { client, producer: older } = await setUp()
    await write(older, 'older')
    const newer = await producerOf(client)
    await write(newer, 'newer')
    const calls = {
      send: async () => (await older.send(record('out', 'late'))).delivery,
      sendOffsets: () =>
        older.sendOffsets({ groupId: 'g' }, [{ topic: 'in', partition: 0, offset: 1 }]),
      commit: () => older.commit(),
      abort: () => older.abort(),
    }
    await expect(calls[call]()).rejects.toThrow(ProducerFencedError)
    await expect(older.begin()).rejects.toThrow('the producer job is fenced')
    await newer.commit()
    expect(await committed(client)).toEqual(['newer'])
  },
)

it('a producer whose transaction has timed out is fenced until it calls init', async () => {
  const { broker, client, producer } = await setUp({ transactionTimeoutMs: 5_000 })
  await write(producer, 'slow')
  await broker.clock.advance('20s')
  await expect(producer.commit()).rejects.toThrow(ProducerFencedError)
  await producer.init()
  await write(producer, 'quick')
  await producer.commit()
  expect(await committed(client)).toEqual(['quick'])
})

it('after a record has failed, the transaction can only be aborted', async () => {
  const { client, producer } = await setUp()
  await write(producer, 'a')
  await producer.send(record('out', 'x'.repeat(2_000)))
  await expect(producer.commit()).rejects.toMatchObject({
    name: 'TransactionAbortableError',
    cause: { code: ErrorCode.MESSAGE_TOO_LARGE },
  })
  await expect(producer.send(record('out', 'b'))).rejects.toThrow('must be aborted')
  await producer.abort()
  await write(producer, 'c')
  await producer.commit()
  expect(await committed(client)).toEqual(['c'])
})

it('the new epoch after a failure does not take the id back from a newer producer', async () => {
  const { client, producer } = await setUp({ createsTopics: false })
  await producer.begin()
  await expect(producer.send(record('missing', 'a'))).rejects.toThrow('there is no topic missing')
  await producer.abort()
  expect((await listTopics(client)).map(({ name }) => name)).not.toContain('missing')
  await producerOf(client)
  await expect(producer.begin()).rejects.toThrow(ProducerFencedError)
})

it('offsets are committed and aborted with the transaction', async () => {
  const { client, producer } = await setUp()
  const member = new GroupMember(client, 'g')
  await member.join(['in'])
  const at = (offset: number) => [{ topic: 'in', partition: 0, offset }]
  const stable = () => committedOffsets(client, 'g', at(0), { requireStable: true })
  await write(producer, 'a')
  await producer.sendOffsets(member.committer, at(5))
  expect(await committedOffsets(client, 'g')).toEqual([])
  const waiting = stable()
  await producer.commit()
  expect(await waiting).toMatchObject(at(5))

  await producer.begin()
  await producer.sendOffsets(member.committer, at(9))
  await producer.abort()
  expect(await stable()).toMatchObject(at(5))

  await member.leave()
  await write(producer, 'b')
  await expect(producer.sendOffsets(member.committer, at(7))).rejects.toThrow(
    TransactionAbortableError,
  )
  await expect(producer.commit()).rejects.toThrow(TransactionAbortableError)
  await producer.abort()
  expect(await stable()).toMatchObject(at(5))
  expect(await committed(client)).toEqual(['a'])
})

it.each(['AddPartitionsToTxn', 'Produce', 'EndTxn'])(
  'stores each record once if the response to %s is lost',
  async (api) => {
    const { broker, client, producer } = await setUp()
    const fault = broker.faults.add({ api, times: 1, action: { drop: 'after' } })
    for (const value of ['a', 'b']) {
      await write(producer, value)
      await producer.commit()
    }
    expect(fault.fired).toBe(1)
    expect(await committed(client)).toEqual(['a', 'b'])
  },
)

it('a commit with an unknown outcome can be repeated, but not aborted', async () => {
  const { broker, client } = await setUp()
  const producer = await producerOf(await clientOf(broker, { timeoutMs: 0 }))
  await write(producer, 'a')
  broker.faults.add({ api: 'EndTxn', times: 1, action: { drop: 'before' } })
  await expect(producer.commit()).rejects.toMatchObject({ code: 'ECONNRESET' })
  await expect(producer.abort()).rejects.toThrow('the outcome of commit is unknown')
  await producer.commit()
  expect(await committed(client)).toEqual(['a'])
})

it('loses and repeats nothing when the coordinator, a leader too, is killed', async () => {
  const cluster = await startCluster({
    host: HOST,
    topics: ['out', 'idle'].map((name) => ({ name, partitions: 3 })),
  })
  const client = await clientOf(cluster)
  const producer = await producerOf(client)
  const coordinator = await client.nodeAt((await client.transactionCoordinator('job')).endpoint)
  const leaders = await Leaders.of(client, ['out'])
  expect(leaders.partitions.map((each) => leaders.of(each))).toContain(coordinator.id)
  const idle = new Producer(client)
  await (await idle.send(record('idle', 'before'))).delivery
  const values = numbers(12)
  for (const value of values) {
    if (Number(value) % 3 === 0) await producer.begin()
    const sent = await Promise.all([0, 1, 2].map((at) => producer.send(record('out', value, at))))
    if (value === '3') await Promise.all(sent.map(({ delivery }) => delivery))
    if (value === '4') await cluster.nodes.find(({ id }) => id === coordinator.id)?.kill()
    if (Number(value) % 3 === 2) await producer.commit()
  }
  expect(cluster.nodes.filter(({ state }) => state === 'stopped')).toHaveLength(1)
  for (const partition of [0, 1, 2]) expect(await committed(client, partition)).toEqual(values)
  // This producer still has the dead broker as a leader, which the client has forgotten by now.
  for (const partition of [0, 1, 2]) {
    const { delivery } = await idle.send(record('idle', 'after', partition))
    expect(await delivery).toMatchObject({ partition, offset: partition === 0 ? 1 : 0 })
  }
})

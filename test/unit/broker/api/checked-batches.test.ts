import { randomBytes } from 'node:crypto'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { MAX_CONNECTION_BYTES } from '../../../../src/broker/log/checker/check-pool.ts'
import { codecOf, maxTimestampOf } from '../../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS as limits } from '../../../../src/records/codecs/codec.ts'
import { codecWork, recompress } from '../../../../src/records/decompress.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { batchesIn, turn } from '../log/harness.ts'
import { HeldThreads } from '../log/held-threads.ts'

let threads: HeldThreads
let broker: TestBroker
let producer: BrokerClient
let other: BrokerClient

beforeEach(async () => {
  threads = new HeldThreads()
  const machine = { startChecker: threads.start, cores: 2 }
  const settings = { 'transaction.state.log.num.partitions': '1' }
  broker = await startTestBroker(settings, undefined, undefined, undefined, machine)
  producer = await BrokerClient.connect(broker.port)
  other = await BrokerClient.connect(broker.port)
  await other.send('CreateTopics', 5, {
    topics: [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 30_000,
  })
})

afterEach(async () => {
  threads.passAll()
  producer.close()
  other.close()
  await broker.close()
  expect(threads.alive).toBe(0)
})

const ZSTD = 4

function batchWith(value: Buffer, options: Partial<BatchToBuild> = {}, codec = ZSTD): Buffer {
  const batch = buildBatch({ records: [{ key: null, value }], timestampMs: Date.now(), ...options })
  return recompress(batch, codec, 1, limits)
}

const large = (options?: Partial<BatchToBuild>) => batchWith(randomBytes(40_000), options)
const small = (options?: Partial<BatchToBuild>) => batchWith(Buffer.from('small'), options)

function requestWith(records: Buffer, acks = -1, transactionalId: string | null = null) {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  return { transactionalId, acks, timeoutMs: 30_000, topicData }
}

async function produce(client: BrokerClient, records: Buffer, transactionalId?: string) {
  const { responses } = await client.send('Produce', 9, requestWith(records, -1, transactionalId))
  return responses[0]!.partitionResponses[0]!
}

const untilHeld = (count: number) =>
  expect.poll(() => threads.held.length, { interval: 2 }).toBe(count)
const endOffset = () => broker.context.replicas.find('t', false, 0)!.log.logEndOffset

async function stored(): Promise<Buffer[]> {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 24 }]
  const { responses } = await other.send('Fetch', 11, {
    maxWaitMs: 0,
    minBytes: 0,
    forgottenTopicsData: [],
    topics: [{ topic: 't', partitions }],
  })
  return batchesIn(responses[0]!.partitions[0]!.records!).map(({ bytes }) => bytes)
}

async function configure(name: string, value: string): Promise<void> {
  const { responses } = await other.send('IncrementalAlterConfigs', 1, {
    resources: [
      { resourceType: 2, resourceName: 't', configs: [{ name, configOperation: 0, value }] },
    ],
    validateOnly: false,
  })
  expect(responses[0]!.errorCode).toBe(ErrorCode.NONE)
}

/** Resolves to the first response that is not about a coordinator that has yet to start. */
async function whenReady<Response>(
  send: () => Promise<Response>,
  codeOf: (response: Response) => number,
): Promise<Response> {
  let response!: Response
  const attempt = async () => {
    response = await send()
    return codeOf(response)
  }
  await expect.poll(attempt, { interval: 5 }).toBe(ErrorCode.NONE)
  return response
}

async function newProducer(transactionalId: string | null) {
  if (transactionalId !== null) {
    await other.send('FindCoordinator', 3, { key: transactionalId, keyType: 1 })
  }
  const { producerId, producerEpoch } = await whenReady(
    () => other.send('InitProducerId', 2, { transactionalId, transactionTimeoutMs: 600_000 }),
    ({ errorCode }) => errorCode,
  )
  return { producerId, producerEpoch }
}

async function beginTransaction() {
  const id = await newProducer('tx')
  const { resultsByTopicV3AndBelow: results } = await other.send('AddPartitionsToTxn', 3, {
    v3AndBelowTransactionalId: 'tx',
    v3AndBelowProducerId: id.producerId,
    v3AndBelowProducerEpoch: id.producerEpoch,
    v3AndBelowTopics: [{ name: 't', partitions: [0] }],
  })
  expect(results[0]!.resultsByPartition[0]!.partitionErrorCode).toBe(ErrorCode.NONE)
  return { ...id, transactional: true }
}

it('small batches start no thread', async () => {
  expect((await produce(producer, small())).errorCode).toBe(ErrorCode.NONE)
  expect(threads.alive).toBe(0)
})

it('batches are appended in the order sent, whichever check finishes first', async () => {
  const id = await newProducer(null)
  const batches = [large, small, large, small].map((make, baseSequence) =>
    make({ ...id, baseSequence }),
  )
  const results = Promise.all(batches.map((batch) => produce(producer, batch)))
  await untilHeld(2)
  await threads.held.pop()!.pass()
  // Another connection does not wait, not even in the same partition.
  expect((await produce(other, small())).baseOffset).toBe(0)
  threads.passAll()
  expect((await results).map(({ baseOffset }) => baseOffset)).toEqual([1, 2, 3, 4])
  const withoutOffset = (batch: Buffer) => batch.toString('hex', 16)
  expect((await stored()).slice(1).map(withoutOffset)).toEqual(batches.map(withoutOffset))
})

it('a retry on a new connection may overtake its original, which is then a duplicate', async () => {
  const batch = large({ ...(await newProducer(null)), baseSequence: 0 })
  const original = produce(producer, batch)
  await untilHeld(1)
  threads.isHolding = false
  expect((await produce(other, batch)).baseOffset).toBe(0)
  threads.passAll()
  expect(await original).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 0 })
  expect(endOffset()).toBe(1)
})

it('a small batch that decompresses to much is not decompressed on the event loop', async () => {
  const zeros = Buffer.alloc(7 << 20)
  const bombs = [batchWith(zeros, {}, 1), batchWith(zeros, {}, 3), batchWith(zeros)]
  const late = batchWith(zeros, { timestampMs: Date.now() + 1e10 })
  threads.passAll()
  for (const bomb of [...bombs, late]) {
    expect(bomb.length).toBeLessThan(32 * 1024)
    const before = codecWork()
    const expected = bomb === late ? ErrorCode.INVALID_TIMESTAMP : ErrorCode.NONE
    expect((await produce(producer, bomb)).errorCode).toBe(expected)
    expect(codecWork() - before).toBeLessThan(zeros.length)
  }
  expect(threads.replies).toBe(4)
})

it('a config that changes during the check applies to the batch', async () => {
  const converted = produce(producer, large())
  await untilHeld(1)
  await configure('compression.type', 'gzip')
  await threads.held.pop()!.pass()
  await untilHeld(1)
  await threads.held.pop()!.pass()
  expect((await converted).errorCode).toBe(ErrorCode.NONE)
  expect(codecOf((await stored())[0]!, 0)).toBe(1)
  const keyless = produce(producer, large())
  await untilHeld(1)
  await configure('cleanup.policy', 'compact')
  threads.passAll()
  expect(await keyless).toMatchObject({
    errorCode: ErrorCode.INVALID_RECORD,
    recordErrors: [{ batchIndex: 0 }],
  })
})

it('the log append time is that of the append, not of the check', async () => {
  await configure('message.timestamp.type', 'LogAppendTime')
  const result = produce(producer, large())
  await untilHeld(1)
  const checkedMs = Date.now()
  await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(checkedMs)
  threads.passAll()
  const { logAppendTimeMs } = await result
  expect(logAppendTimeMs).toBeGreaterThan(checkedMs)
  expect(maxTimestampOf((await stored())[0]!, 0)).toBe(logAppendTimeMs)
})

it('a topic that is deleted during the check refuses the batch', async () => {
  const result = produce(producer, large())
  await untilHeld(1)
  await other.send('DeleteTopics', 4, { topicNames: ['t'], timeoutMs: 30_000 })
  threads.passAll()
  expect((await result).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
})

it('the first batches of a transaction wait for their check and for the coordinator', async () => {
  const id = await beginTransaction()
  const results = Promise.all(
    [large, small, large].map((make, baseSequence) =>
      produce(producer, make({ ...id, baseSequence }), 'tx'),
    ),
  )
  await untilHeld(2)
  await threads.held.pop()!.pass()
  threads.passAll()
  expect((await results).map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2])
})

it('a batch whose transaction is aborted during the check does not follow the marker', async () => {
  const id = await beginTransaction()
  await produce(producer, small({ ...id, baseSequence: 0 }), 'tx')
  const result = produce(producer, large({ ...id, baseSequence: 1 }), 'tx')
  await untilHeld(1)
  await other.send('EndTxn', 3, { ...id, transactionalId: 'tx', committed: false })
  await expect.poll(endOffset, { interval: 2 }).toBe(2)
  threads.passAll()
  expect((await result).errorCode).not.toBe(ErrorCode.NONE)
  expect(endOffset()).toBe(2)
})

it('a connection whose batches wait is no longer read', async () => {
  const batch = batchWith(randomBytes(1_000_000))
  const results = Promise.all(Array.from({ length: 20 }, () => produce(producer, batch)))
  const pool = broker.context.checkPool!
  const { submit } = pool
  let submitted = 0
  pool.submit = (...values) => {
    submitted++
    return submit.apply(pool, values)
  }
  const admitted = Math.ceil(MAX_CONNECTION_BYTES / batch.length)
  await expect.poll(() => submitted, { interval: 2 }).toBe(admitted)
  for (let count = 0; count < 50; count++) await turn()
  expect(submitted).toBe(admitted)
  threads.passAll()
  expect((await results).map(({ baseOffset }) => baseOffset)).toEqual([...Array(20).keys()])
})

it('a producer with acks=0 that closes at once loses nothing', async () => {
  const client = await RawClient.connect(broker.port)
  const batches = [large(), ...Array<Buffer>(400).fill(small())]
  client.socket.end(
    Buffer.concat(
      batches.map((batch, id) => requestFrame('Produce', 9, id, requestWith(batch, 0))),
    ),
  )
  await untilHeld(1)
  for (let count = 0; count < 50; count++) await turn()
  threads.passAll()
  await client.closing()
  await expect.poll(endOffset, { interval: 2 }).toBe(batches.length)
})

it('the event loop checks the batches of a thread that dies', async () => {
  await configure('cleanup.policy', 'compact')
  const keyed = large({ records: [{ key: Buffer.from('k'), value: randomBytes(40_000) }] })
  const results = Promise.all([produce(producer, keyed), produce(producer, large())])
  await untilHeld(2)
  for (const { kill } of threads.held.splice(0)) kill()
  const codes = (await results).map(({ errorCode }) => errorCode)
  expect(codes).toEqual([ErrorCode.NONE, ErrorCode.INVALID_RECORD])
})

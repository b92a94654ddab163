import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../../src/records/build.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'

// Tests a whole broker over a socket, as clients of every version see it.

let broker: TestBroker
let client: BrokerClient
let counter = 0

beforeAll(async () => {
  broker = await startTestBroker({ 'group.initial.rebalance.delay.ms': '0' })
  client = await BrokerClient.connect(broker.port)
})

afterAll(async () => {
  client.close()
  await broker.close()
})

interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  producerEpoch: number
  sequence: number
}

async function topic(partitions = 1): Promise<string> {
  const name = `topic-${counter++}`
  const draft = {
    topics: [
      { name, numPartitions: partitions, replicationFactor: 1, assignments: [], configs: [] },
    ],
    timeoutMs: 30_000,
    validateOnly: false,
  }
  const { topics } = await client.send('CreateTopics', 5, draft)
  expect(topics[0]!.errorCode).toBe(ErrorCode.NONE)
  return name
}

async function topicIdOf(name: string): Promise<string> {
  const { topics } = await client.send('Metadata', 12, { topics: [{ name }] })
  return topics[0]!.topicId
}

async function findCoordinator(key: string, keyType: number): Promise<void> {
  const response = await client.send('FindCoordinator', 2, { key, keyType })
  expect(response).toMatchObject({ errorCode: ErrorCode.NONE, port: broker.port })
}

async function init(transactionalId: string | null, version = 4, more = {}) {
  if (transactionalId !== null) await findCoordinator(transactionalId, 1)
  const draft = { transactionalId, transactionTimeoutMs: 60_000, ...more }
  return client.send('InitProducerId', version, draft)
}

async function producer(): Promise<Producer> {
  const transactionalId = `id-${counter++}`
  const { errorCode, producerId, producerEpoch } = await init(transactionalId)
  expect(errorCode).toBe(ErrorCode.NONE)
  return { transactionalId, producerId, producerEpoch, sequence: 0 }
}

async function add(by: Producer, name: string, partitions: readonly number[] = [0], version = 3) {
  const topics = [{ name, partitions }]
  const { transactionalId, producerId, producerEpoch } = by
  const draft =
    version >= 4
      ? { transactions: [{ transactionalId, producerId, producerEpoch, topics }] }
      : {
          v3AndBelowTransactionalId: transactionalId,
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: producerEpoch,
          v3AndBelowTopics: topics,
        }
  const response = await client.send('AddPartitionsToTxn', version, draft)
  const results =
    version >= 4
      ? response.resultsByTransaction[0]!.topicResults
      : response.resultsByTopicV3AndBelow
  return results[0]!.resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode)
}

interface Sending {
  readonly version?: number
  readonly transactionalId?: string | null
  readonly partition?: number
  readonly sequence?: number
}

/** Sends one transactional record. Returns the error code and the record's offset. */
async function send(by: Producer, name: string, value: string, sending: Sending = {}) {
  const { version = 11, partition = 0, transactionalId = by.transactionalId } = sending
  const records = buildBatch({
    records: [{ key: null, value: Buffer.from(value) }],
    timestampMs: Date.now(),
    transactional: true,
    producerId: by.producerId,
    producerEpoch: by.producerEpoch,
    baseSequence: sending.sequence ?? by.sequence++,
  })
  const draft = {
    transactionalId,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData: [{ index: partition, records }] }],
  }
  const { responses } = await client.send('Produce', version, draft)
  const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
  return { errorCode, baseOffset }
}

async function end(by: Producer, committed: boolean, version = 3) {
  const { transactionalId, producerId, producerEpoch } = by
  const draft = { transactionalId, producerId, producerEpoch, committed }
  return client.send('EndTxn', version, draft)
}

async function fetched(name: string, fetchOffset = 0, isolationLevel = 1, version = 12) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }]
  const draft = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1_000_000,
    isolationLevel,
    sessionEpoch: -1,
    topics: [{ topic: name, partitions }],
    forgottenTopicsData: [],
  }
  const { responses } = await client.send('Fetch', version, draft)
  const response = responses[0]!.partitions[0]!
  expect(response.errorCode).toBe(ErrorCode.NONE)
  return {
    highWatermark: response.highWatermark,
    lastStableOffset: response.lastStableOffset,
    aborted: response.abortedTransactions,
    bytes: Buffer.concat(response.records ?? []).length,
  }
}

async function latest(name: string, isolationLevel: number): Promise<number> {
  const partitions = [{ partitionIndex: 0, timestamp: -1 }]
  const draft = { replicaId: -1, isolationLevel, topics: [{ name, partitions }] }
  const { topics } = await client.send('ListOffsets', 5, draft)
  return topics[0]!.partitions[0]!.offset
}

/** Waits until all markers are written, after which the next transaction can begin. */
async function completed(by: Producer): Promise<void> {
  for (;;) {
    const draft = { transactionalIds: [by.transactionalId] }
    const response = await client.send('DescribeTransactions', 0, draft)
    if (response.transactionStates[0]!.transactionState.startsWith('Complete')) return
  }
}

describe('a transaction of a client with protocol version 1', () => {
  it.each([0, 1, 2, 3])('becomes visible with its commit (EndTxn v%i)', async (version) => {
    const name = await topic()
    const by = await producer()
    expect(await add(by, name, [0], version)).toEqual([ErrorCode.NONE])
    expect(await send(by, name, 'a')).toEqual({ errorCode: ErrorCode.NONE, baseOffset: 0 })
    expect(await send(by, name, 'b')).toEqual({ errorCode: ErrorCode.NONE, baseOffset: 1 })
    expect(await fetched(name)).toMatchObject({
      highWatermark: 2,
      lastStableOffset: 0,
      aborted: [],
      bytes: 0,
    })
    expect(await latest(name, 0)).toBe(2)
    expect(await latest(name, 1)).toBe(0)
    expect((await end(by, true, version)).errorCode).toBe(ErrorCode.NONE)
    await completed(by)
    expect(await fetched(name)).toMatchObject({ highWatermark: 3, lastStableOffset: 3 })
    expect(await latest(name, 1)).toBe(3)
    // With version 1, sequence numbers continue in the next transaction.
    expect(await add(by, name)).toEqual([ErrorCode.NONE])
    expect((await send(by, name, 'c')).errorCode).toBe(ErrorCode.NONE)
    await end(by, false)
    await completed(by)
    const { aborted } = await fetched(name)
    expect(aborted).toEqual([{ producerId: by.producerId, firstOffset: 3 }])
    expect((await fetched(name, 0, 0)).aborted).toBeNull()
  })

  it('adds all partitions of a topic that the request names twice', async () => {
    const name = await topic(2)
    const { transactionalId, producerId, producerEpoch } = await producer()
    const response = await client.send('AddPartitionsToTxn', 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [0, 1].map((partition) => ({ name, partitions: [partition] })),
    })
    for (const { resultsByPartition } of response.resultsByTopicV3AndBelow) {
      expect(resultsByPartition).toMatchObject([{ partitionErrorCode: ErrorCode.NONE }])
    }
    const draft = { transactionalIds: [transactionalId] }
    const { transactionStates } = await client.send('DescribeTransactions', 0, draft)
    expect(transactionStates[0]!.topics).toEqual([{ topic: name, partitions: [0, 1] }])
  })

  it('adds all partitions or none', async () => {
    const name = await topic(2)
    const by = await producer()
    for (const version of [0, 3, 4, 5]) {
      expect(await add(by, name, [0, 7], version)).toEqual([
        ErrorCode.OPERATION_NOT_ATTEMPTED,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ])
      expect(await add(by, '__transaction_state', [0], version)).toEqual([
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      ])
    }
    expect((await end(by, true)).errorCode).toBe(ErrorCode.INVALID_TXN_STATE)
  })

  it('refuses batches for a partition that was not added', async () => {
    const name = await topic(2)
    const by = await producer()
    await add(by, name, [0])
    const refused = (version: number, errorCode: ErrorCode) =>
      expect(send(by, name, 'x', { version, partition: 1, sequence: 0 })).resolves.toEqual({
        errorCode,
        baseOffset: -1,
      })
    await refused(9, ErrorCode.INVALID_TXN_STATE)
    await refused(10, ErrorCode.INVALID_TXN_STATE)
    await refused(11, ErrorCode.TRANSACTION_ABORTABLE)
    await end(by, false)
  })

  it('refuses batches with the transactional id of another producer', async () => {
    const name = await topic()
    const [by, other] = [await producer(), await producer()]
    await add(by, name)
    const sent = async (transactionalId: string | null) =>
      (await send(by, name, 'x', { transactionalId, sequence: 0 })).errorCode
    expect(await sent(null)).toBe(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    expect(await sent(other.transactionalId)).toBe(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    expect(await sent('nobody')).toBe(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    expect(await sent(by.transactionalId)).toBe(ErrorCode.NONE)
    await end(by, false)
  })

  it.each([
    [1, ErrorCode.INVALID_PRODUCER_EPOCH],
    [2, ErrorCode.PRODUCER_FENCED],
  ])('of a fenced producer is refused (v%i)', async (version, errorCode) => {
    const name = await topic()
    const zombie = await producer()
    await add(zombie, name)
    await send(zombie, name, 'old')
    expect((await init(zombie.transactionalId)).producerEpoch).toBe(2)
    expect(await add(zombie, name, [0], version)).toEqual([errorCode])
    expect((await end(zombie, true, version)).errorCode).toBe(errorCode)
    // The marker has fenced the producer in the partition, so the coordinator need not be asked.
    expect((await send(zombie, name, 'late')).errorCode).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
    const identity = { producerId: zombie.producerId, producerEpoch: zombie.producerEpoch }
    expect((await init(zombie.transactionalId, 3, identity)).errorCode).toBe(
      ErrorCode.INVALID_PRODUCER_EPOCH,
    )
    expect((await init(zombie.transactionalId, 4, identity)).errorCode).toBe(
      ErrorCode.PRODUCER_FENCED,
    )
  })

  it('is not opened again by a batch that arrives after its end', async () => {
    const name = await topic()
    const by = await producer()
    await add(by, name)
    await send(by, name, 'a')
    await end(by, false)
    await completed(by)
    expect((await send(by, name, 'late')).errorCode).toBe(ErrorCode.TRANSACTION_ABORTABLE)
    expect(await fetched(name)).toMatchObject({ highWatermark: 2, lastStableOffset: 2 })
  })

  it('keeps the order of batches that are sent without waiting', async () => {
    const name = await topic()
    const by = await producer()
    await add(by, name)
    const sent = Array.from({ length: 20 }, (_, index) => send(by, name, `v${index}`))
    const offsets = (await Promise.all(sent)).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual(Array.from({ length: 20 }, (_, index) => index))
    await end(by, true)
  })
})

describe('a transaction of a client with protocol version 2 (KIP-890)', () => {
  it('adds its partitions by writing, and gets the next epoch with each end', async () => {
    const name = await topic()
    const by = await producer()
    for (let round = 0; round < 4; round++) {
      by.sequence = 0
      const sends = [0, 1, 2].map((index) => send(by, name, `${round}/${index}`, { version: 12 }))
      for (const { errorCode } of await Promise.all(sends)) expect(errorCode).toBe(ErrorCode.NONE)
      const ended = await end(by, round % 2 === 0, 5)
      expect(ended).toMatchObject({
        errorCode: ErrorCode.NONE,
        producerId: by.producerId,
        producerEpoch: round + 1,
      })
      by.producerEpoch = ended.producerEpoch
    }
    await completed(by)
    const { aborted, lastStableOffset } = await fetched(name)
    expect(aborted).toEqual([
      { producerId: by.producerId, firstOffset: 4 },
      { producerId: by.producerId, firstOffset: 12 },
    ])
    expect(lastStableOffset).toBe(16)
    // Only the aborted transactions in the requested range.
    expect((await fetched(name, 8)).aborted).toEqual([
      { producerId: by.producerId, firstOffset: 12 },
    ])
  })

  it('refuses a batch that arrives before the first one', async () => {
    const name = await topic()
    const by = await producer()
    // If the first batch was refused for now, the second one arrives right after it.
    const ahead = await send(by, name, 'second', { version: 12, sequence: 1 })
    expect(ahead.errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    for (const sequence of [0, 1]) {
      const sent = await send(by, name, 'again', { version: 12, sequence })
      expect(sent).toEqual({ errorCode: ErrorCode.NONE, baseOffset: sequence })
    }
    await end(by, true, 5)
  })

  it('does not accept late batches of the previous transaction', async () => {
    const name = await topic()
    const by = await producer()
    await send(by, name, 'a', { version: 12 })
    const late = { ...by }
    by.producerEpoch = (await end(by, false, 5)).producerEpoch
    await completed(by)
    by.sequence = 0
    await send(by, name, 'b', { version: 12 })
    expect((await send(late, name, 'late', { version: 12 })).errorCode).toBe(
      ErrorCode.INVALID_PRODUCER_EPOCH,
    )
    await end(by, true, 5)
  })
})

describe('offsets in a transaction', () => {
  async function commitOffsets(by: Producer, groupId: string, name: string, version: number) {
    const { transactionalId, producerId, producerEpoch } = by
    const partitions = [
      { partitionIndex: 0, committedOffset: 7, committedMetadata: 'note' },
      { partitionIndex: 9, committedOffset: 7, committedMetadata: null },
    ]
    const topicId = await topicIdOf(name)
    const topics = [version >= 6 ? { topicId, partitions } : { name, partitions }]
    const draft = { transactionalId, groupId, producerId, producerEpoch, topics }
    const response = await client.send('TxnOffsetCommit', version, draft)
    return response.topics[0]!.partitions.map(({ errorCode }) => errorCode)
  }

  async function addOffsets(by: Producer, groupId: string, version = 3): Promise<number> {
    const { transactionalId, producerId, producerEpoch } = by
    const draft = { transactionalId, producerId, producerEpoch, groupId }
    return (await client.send('AddOffsetsToTxn', version, draft)).errorCode
  }

  async function committed(groupId: string, name: string, requireStable: boolean) {
    const draft = { groupId, topics: [{ name, partitionIndexes: [0] }], requireStable }
    const { topics } = await client.send('OffsetFetch', 7, draft)
    const { committedOffset, errorCode } = topics[0]!.partitions[0]!
    return errorCode === ErrorCode.NONE ? committedOffset : errorCode
  }

  it.each([0, 1, 2, 3, 4, 5, 6])(
    'take effect with its commit (TxnOffsetCommit v%i)',
    async (version) => {
      const name = await topic()
      const groupId = `group-${counter++}`
      await findCoordinator(groupId, 0)
      const by = await producer()
      const unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      if (version < 5) {
        const outside = version < 4 ? ErrorCode.INVALID_TXN_STATE : ErrorCode.TRANSACTION_ABORTABLE
        expect(await commitOffsets(by, groupId, name, version)).toEqual([outside, unknown])
        expect(await addOffsets(by, groupId)).toBe(ErrorCode.NONE)
      }
      expect(await commitOffsets(by, groupId, name, version)).toEqual([ErrorCode.NONE, unknown])
      expect(await committed(groupId, name, false)).toBe(-1)
      expect(await committed(groupId, name, true)).toBe(ErrorCode.UNSTABLE_OFFSET_COMMIT)
      expect((await end(by, true, version < 5 ? 3 : 5)).errorCode).toBe(ErrorCode.NONE)
      await completed(by)
      expect(await committed(groupId, name, true)).toBe(7)
    },
  )

  it('are discarded with its abort', async () => {
    const name = await topic()
    const groupId = `group-${counter++}`
    const by = await producer()
    // The coordinator of the group may not have been looked up yet.
    expect(await addOffsets(by, groupId)).toBe(ErrorCode.NONE)
    await commitOffsets(by, groupId, name, 3)
    await end(by, false)
    await completed(by)
    expect(await committed(groupId, name, true)).toBe(-1)
  })

  it.each([
    [1, ErrorCode.INVALID_PRODUCER_EPOCH],
    [2, ErrorCode.PRODUCER_FENCED],
  ])('of a fenced producer are refused (AddOffsetsToTxn v%i)', async (version, errorCode) => {
    const name = await topic()
    const groupId = `group-${counter++}`
    const zombie = await producer()
    await addOffsets(zombie, groupId)
    await commitOffsets(zombie, groupId, name, 3)
    await init(zombie.transactionalId)
    expect(await addOffsets(zombie, groupId, version)).toBe(errorCode)
    const [code] = await commitOffsets(zombie, groupId, name, 3)
    expect(code).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
  })
})

describe('transactions for administrators (KIP-664)', () => {
  it('are described and listed', async () => {
    const name = await topic(2)
    const by = await producer()
    await add(by, name, [0, 1])
    const describing = { transactionalIds: [by.transactionalId, 'nobody', ''] }
    const described = await client.send('DescribeTransactions', 0, describing)
    expect(described.transactionStates).toMatchObject([
      {
        errorCode: ErrorCode.NONE,
        transactionState: 'Ongoing',
        transactionTimeoutMs: 60_000,
        producerId: by.producerId,
        topics: [{ topic: name, partitions: [0, 1] }],
      },
      { errorCode: ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, transactionalId: 'nobody' },
      { errorCode: ErrorCode.INVALID_REQUEST },
    ])
    const list = async (version: number, filter: object) => {
      const draft = { stateFilters: [], producerIdFilters: [], ...filter }
      return client.send('ListTransactions', version, draft)
    }
    const states = ['Ongoing', 'Unheard']
    const listed = await list(0, { stateFilters: states, producerIdFilters: [by.producerId] })
    expect(listed).toMatchObject({
      errorCode: ErrorCode.NONE,
      unknownStateFilters: ['Unheard'],
      transactionStates: [{ transactionalId: by.transactionalId, transactionState: 'Ongoing' }],
    })
    const old = await list(1, { durationFilter: 3_600_000, producerIdFilters: [by.producerId] })
    expect(old.transactionStates).toEqual([])
    const matching = async (transactionalIdPattern: string) => {
      const response = await list(2, { transactionalIdPattern, producerIdFilters: [by.producerId] })
      return response.errorCode === ErrorCode.NONE
        ? response.transactionStates.length
        : response.errorCode
    }
    expect(await matching('id-[0-9]+')).toBe(1)
    expect(await matching('d-')).toBe(0)
    expect(await matching('(')).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION)
    await end(by, false)
  })

  it('can be ended in a single partition, even if no coordinator knows them', async () => {
    const name = await topic()
    const by = await producer()
    await add(by, name)
    await send(by, name, 'a')
    const describe = async () => {
      const draft = { topics: [{ name, partitionIndexes: [0] }] }
      const { topics } = await client.send('DescribeProducers', 0, draft)
      return topics[0]!.partitions[0]!.activeProducers[0]!
    }
    expect(await describe()).toMatchObject({
      producerId: by.producerId,
      currentTxnStartOffset: 0,
      coordinatorEpoch: -1,
    })
    const marker = {
      producerId: by.producerId,
      producerEpoch: by.producerEpoch,
      transactionResult: false,
      coordinatorEpoch: 0,
      topics: [{ name, partitionIndexes: [0, 3] }],
    }
    for (const version of [1, 2]) {
      const response = await client.send('WriteTxnMarkers', version, { markers: [marker] })
      expect(response.markers[0]!.topics[0]!.partitions).toEqual([
        { partitionIndex: 0, errorCode: ErrorCode.NONE },
        { partitionIndex: 3, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      ])
    }
    expect(await describe()).toMatchObject({ currentTxnStartOffset: -1, coordinatorEpoch: 0 })
    expect(await latest(name, 1)).toBe(3)
  })

  it('cannot be ended by markers that a client produces', async () => {
    const name = await topic()
    const marker = { producerId: 5, producerEpoch: 0, committed: true, coordinatorEpoch: 0 }
    const records = buildMarker(marker, Date.now())
    const draft = {
      transactionalId: 'x',
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name, partitionData: [{ index: 0, records }] }],
    }
    const { responses } = await client.send('Produce', 9, draft)
    expect(responses[0]!.partitionResponses[0]!.errorCode).not.toBe(ErrorCode.NONE)
    expect(await latest(name, 0)).toBe(0)
  })
})

it('lists transactions among as many producer ids as a partition keeps', async () => {
  const { producerId } = await init('listed')
  const producerIdFilters = Array.from({ length: 100_000 }, (_, index) => producerId + index)
  const listed = await client.send('ListTransactions', 0, { stateFilters: [], producerIdFilters })
  expect(listed.transactionStates).toMatchObject([{ transactionalId: 'listed' }])
})

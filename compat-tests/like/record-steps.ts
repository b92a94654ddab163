// Steps that write and read records, also in transactions.
import { crc32 } from 'node:zlib'
import { HEADER_BYTES, stampCrc } from '../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../src/records/build.ts'
import { compressedAs } from '../../src/records/decompress.ts'
import type { Session } from './session.ts'

export type Step = (session: Session) => Promise<unknown>

const HOUR_MS = 3_600_000
const UNKNOWN_ID = 'NoSuchTopicHasThisIdAA'
const text = (value: string) => Buffer.from(value)

/** The topic of the session, or one that does not exist. */
export function topicOf(session: Session) {
  const { name, topicId } = session
  const topic = session.random.oneIn(20) ? { name: `${name}-missing`, topicId: UNKNOWN_ID } : {}
  return { name, topicId, ...topic }
}

export const partitionOf = (session: Session) =>
  session.random.oneIn(20) ? session.random.pick([-1, 99]) : session.random.below(2)

export function batchOf(batch: Partial<BatchToBuild>, codec = 0): Buffer {
  const records = [0, 1].map((index) => ({ key: text(`key ${index}`), value: text('value') }))
  const plain = buildBatch({ records, timestampMs: Date.now(), ...batch })
  return compressedAs(codec, plain.subarray(HEADER_BYTES), plain, 1)
}

function patched(batch: Buffer, write: (batch: Buffer) => void): Buffer {
  write(batch)
  stampCrc(batch)
  return batch
}

/** One message of the formats before Kafka 0.11. */
function oldMessage(magic: 0 | 1): Buffer {
  const time = Buffer.alloc(8 * magic)
  if (magic === 1) time.writeBigInt64BE(BigInt(Date.now()))
  const body = Buffer.from([magic, 0, ...time, 0, 0, 0, 1, 107, 0, 0, 0, 1, 118])
  const head = Buffer.alloc(16)
  head.writeInt32BE(body.length + 4, 8)
  head.writeUInt32BE(crc32(body), 12)
  return Buffer.concat([head, body])
}

const ODD_BATCHES: Readonly<Record<string, (codec: number) => Buffer>> = {
  'no key': (codec) => batchOf({ records: [{ key: null, value: text('a') }] }, codec),
  'a tombstone': (codec) => batchOf({ records: [{ key: text('a'), value: null }] }, codec),
  'too large': () => batchOf({ records: [{ key: text('a'), value: Buffer.alloc(1_100_000) }] }),
  '3 kB': () => batchOf({ records: [{ key: text('a'), value: Buffer.alloc(3_000) }] }),
  'in two hours': (codec) => batchOf({ timestampMs: Date.now() + 2 * HOUR_MS }, codec),
  'two hours ago': (codec) => batchOf({ timestampMs: Date.now() - 2 * HOUR_MS }, codec),
  'no timestamp': (codec) => batchOf({ timestampMs: -1 }, codec),
  'no records': (codec) => batchOf({ records: [] }, codec),
  'no bytes': () => Buffer.alloc(0),
  'two batches': (codec) => Buffer.concat([batchOf({}, codec), batchOf({}, codec)]),
  'cut off': (codec) => batchOf({}, codec).subarray(0, -3),
  'bytes behind': (codec) => Buffer.concat([batchOf({}, codec), Buffer.alloc(5)]),
  'a control batch': (codec) => batchOf({ control: true }, codec),
  'a base offset': (codec) => batchOf({ baseOffset: 7 }, codec),
  'a leader epoch': (codec) => batchOf({ leaderEpoch: 7 }, codec),
  'transactional without producer': (codec) => batchOf({ transactional: true }, codec),
  'no sequence': (codec) => batchOf({ producerId: 900_000, producerEpoch: 0 }, codec),
  'no epoch': (codec) => batchOf({ producerId: 900_001, baseSequence: 0 }, codec),
  'unknown producer': (codec) =>
    batchOf({ producerId: 900_002, producerEpoch: 0, baseSequence: 5 }, codec),
  'wrong checksum': (codec) => batchOf({}, codec).fill(1, 17, 21),
  'wrong count': (codec) => patched(batchOf({}, codec), (batch) => batch.writeInt32BE(3, 57)),
  'wrong last offset': (codec) => patched(batchOf({}, codec), (batch) => batch.writeInt32BE(5, 23)),
  'wrong highest time': (codec) => patched(batchOf({}, codec), (batch) => batch.fill(0, 35, 43)),
  'append time': (codec) =>
    patched(batchOf({}, codec), (batch) => batch.writeInt16BE(8 | codec, 21)),
  'unknown codec': () => patched(batchOf({}), (batch) => batch.writeInt16BE(6, 21)),
  'format 0': () => oldMessage(0),
  'format 1': () => oldMessage(1),
  'format 3': (codec) => batchOf({}, codec).fill(3, 16, 17),
}

function produce(
  session: Session,
  { index = partitionOf(session), records = batchOf({}), note = '', isTransactional = false },
  version = session.version('Produce', 3),
) {
  const request = {
    transactionalId: isTransactional ? session.mostly(session.name, null) : null,
    acks: session.random.oneIn(30) && note === '' ? 2 : session.random.pick([1, -1]),
    timeoutMs: 10_000,
    topicData: [{ ...topicOf(session), partitionData: [{ index, records }] }],
  }
  return session.ask('Produce', request, { version, note })
}

export const producePlain: Step = (session) =>
  produce(session, { records: batchOf({}, session.random.below(5)) })

export const produceOdd: Step = (session) => {
  const [note, make] = session.random.pick(Object.entries(ODD_BATCHES))
  const records = make(session.random.pick([0, 0, 1, 3]))
  const isOld = /format [01]/.test(note) && !session.random.oneIn(3)
  const version = isOld ? session.random.below(3) : session.version('Produce', 3)
  return produce(session, { records, note }, version)
}

/** The id and epoch of the session's producer, or wrong ones. */
function producerOf(session: Session) {
  const { producerId } = session.producer
  const producerEpoch = Math.max(0, session.producer.producerEpoch)
  return {
    producerId: session.random.oneIn(30) || producerId < 0 ? 900_003 : producerId,
    producerEpoch: session.mostly(producerEpoch, Math.max(0, producerEpoch - 1), producerEpoch + 1),
  }
}

export const produceInSequence =
  (isTransactional: boolean, upTo = Infinity, from = 3): Step =>
  async (session) => {
    const index = session.random.below(2)
    const next = session.sequences[index] ?? 0
    const baseSequence = session.random.oneIn(4)
      ? session.random.pick([0, Math.max(0, next - 2), next + 1, next + 10])
      : next
    const producer = producerOf(session)
    const epoch = producer.producerEpoch - Math.max(0, session.producer.producerEpoch)
    // A later epoch outside a transaction is stored, which would fence the transaction's markers.
    const isSwapped = session.random.oneIn(15) && epoch <= 0
    const transactional = isSwapped ? !isTransactional : isTransactional
    const records = batchOf({ ...producer, baseSequence, transactional })
    const note = [
      transactional ? 'transactional' : 'idempotent',
      ...(baseSequence === next ? [] : [baseSequence < next ? 'earlier sequence' : 'gap']),
      ...(epoch === 0 ? [] : [epoch < 0 ? 'earlier epoch' : 'later epoch']),
    ].join(', ')
    const version = session.version('Produce', from, upTo)
    const stored = await produce(session, { index, records, note, isTransactional }, version)
    if (stored !== undefined) session.sequences[index] = Math.max(next, baseSequence + 2)
  }

export const initProducer =
  (isTransactional: boolean): Step =>
  async (session) => {
    const isFirst = session.producer.producerId < 0
    const given = await session.ask('InitProducerId', {
      transactionalId: isTransactional ? session.mostly(session.name, session.name, '') : null,
      transactionTimeoutMs: session.mostly(600_000, 600_000, 0, 2 * HOUR_MS),
      ...(isFirst || session.random.oneIn(2) ? {} : producerOf(session)),
    })
    await session.markersWritten()
    if (given === undefined) return
    session.producer = { producerId: given.producerId, producerEpoch: given.producerEpoch }
    session.sequences = [0, 0]
  }

const transactionOf = (session: Session) => ({
  transactionalId: session.random.oneIn(25) ? `${session.name}-missing` : session.name,
  ...producerOf(session),
})

export const addPartitions: Step = (session) => {
  const { transactionalId, producerId, producerEpoch } = transactionOf(session)
  const partitions = session.mostly([0, 1], [0], [0, 99], [])
  const request = {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: topicOf(session).name, partitions }],
  }
  return session.ask('AddPartitionsToTxn', request, { version: session.random.below(4) })
}

export const addOffsets: Step = (session) =>
  session.ask('AddOffsetsToTxn', { ...transactionOf(session), groupId: session.name })

export const commitInTransaction =
  (from: number, upTo: number): Step =>
  (session) => {
    const partition = { partitionIndex: partitionOf(session), committedMetadata: '' }
    const partitions = [{ ...partition, committedOffset: session.random.below(9) }]
    const transaction = transactionOf(session)
    const request = {
      ...transaction,
      // Kafka 3 stores a commit with a later epoch, and can then never write the markers.
      producerEpoch: Math.min(
        transaction.producerEpoch,
        Math.max(0, session.producer.producerEpoch),
      ),
      ...session.mostly({}, { memberId: 'nobody', generationIdOrMemberEpoch: 3 }),
      groupId: session.name,
      topics: [{ ...topicOf(session), partitions }],
    }
    const version = session.version('TxnOffsetCommit', from, upTo)
    return session.ask('TxnOffsetCommit', request, { version })
  }

export const endTransaction =
  (from: number, upTo: number): Step =>
  async (session) => {
    const request = { ...transactionOf(session), committed: session.random.oneIn(2) }
    const version = session.version('EndTxn', from, upTo)
    const ended = await session.ask('EndTxn', request, { version })
    await session.markersWritten()
    if (ended === undefined || ended.producerId < 0) return
    session.producer = { producerId: ended.producerId, producerEpoch: ended.producerEpoch }
    session.sequences = [0, 0]
  }

export const describeTransaction: Step = (session) =>
  session.ask('DescribeTransactions', { transactionalIds: [session.mostly(session.name, '')] })

export const describeProducers: Step = (session) => {
  const topics = [{ name: topicOf(session).name, partitionIndexes: [partitionOf(session)] }]
  return session.ask('DescribeProducers', { topics })
}

export const fetch: Step = (session) => {
  const { name: topic, topicId } = topicOf(session)
  const partition = {
    partition: partitionOf(session),
    currentLeaderEpoch: session.mostly(-1, 0, 5),
    fetchOffset: session.mostly(0, -1, 1, 3, 1_000),
    partitionMaxBytes: session.mostly(1 << 20, 1 << 20, 0, -1),
  }
  return session.ask('Fetch', {
    maxWaitMs: 0,
    minBytes: session.mostly(0, -1, 1),
    maxBytes: session.mostly(1 << 20, 0),
    isolationLevel: session.random.below(2),
    ...session.mostly({}, { sessionId: 77, sessionEpoch: 1 }, { sessionEpoch: 3 }),
    topics: [{ topic, topicId, partitions: [partition] }],
  })
}

export const listOffsets: Step = (session) => {
  const partition = {
    partitionIndex: partitionOf(session),
    currentLeaderEpoch: session.mostly(-1, 0, 5),
    timestamp: session.random.pick([-1, -1, -2, -3, -4, -5, -6, -7, 0, Date.now() + 9 * HOUR_MS]),
  }
  const partitions = session.random.oneIn(15) ? [partition, partition] : [partition]
  const request = {
    replicaId: -1,
    isolationLevel: session.random.below(2),
    topics: [{ name: topicOf(session).name, partitions }],
    timeoutMs: 10_000,
  }
  const note = partition.timestamp < -2 ? `timestamp ${partition.timestamp}` : ''
  return session.ask('ListOffsets', request, { version: session.version('ListOffsets', 1), note })
}

export const endOfEpoch: Step = (session) => {
  const epochs = { currentLeaderEpoch: session.mostly(-1, 0, 5), leaderEpoch: session.mostly(0, 5) }
  const partitions = [{ partition: partitionOf(session), ...epochs }]
  const request = { replicaId: -1, topics: [{ topic: topicOf(session).name, partitions }] }
  const version = session.version('OffsetForLeaderEpoch', 2)
  return session.ask('OffsetForLeaderEpoch', request, { version })
}

export const deleteRecords: Step = (session) => {
  const offset = session.random.pick([-2, -1, 0, 1, 1_000])
  const partitions = [{ partitionIndex: partitionOf(session), offset }]
  const topics = [{ name: topicOf(session).name, partitions }]
  return session.ask('DeleteRecords', { topics, timeoutMs: 10_000 })
}

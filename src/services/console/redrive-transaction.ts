import { ErrorCode } from '#protocol'
import { errorText } from '../../base/error-text.ts'
import { BrokerError, hasCode } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { INVALID_CONTENT, Producer, type RecordToSend } from '../../client/producer.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { TransactionSession } from '../../client/transaction-session.ts'
import { isFencing } from '../../client/transactional-producer.ts'
import { describeTransaction } from '../../client/transactions.ts'
import { pause } from '../../env/pause.ts'
import { HttpError } from '../../http/http-error.ts'
import { recordBytes } from '../../records/build.ts'
import { ifAllowed, ifAnswered } from '../refusals.ts'
import { correctSettings, ensureTopic } from '../state/topics.ts'
import { MARKS_PARTITION, MARKS_TOPIC } from './redrive-marks.ts'

/** After a kill, readers of committed records wait this long, unless a redrive goes on earlier. */
const TRANSACTION_TIMEOUT_MS = 30_000
/** How long an open transaction of another redrive gets, before it counts as left behind. */
const COURTESY_MS = 2_000
const LOOK_MS = 50
const BATCH_BYTES = 512 * 1024

export type PlacedRecord = RecordToSend & TopicPartition

/** Resolves to why each record was not stored, or to undefined for one that was. */
export type Send = (records: readonly PlacedRecord[]) => Promise<(Error | undefined)[]>

/**
 * Runs one step of a redrive as a transaction, with an id that all redrives of this topic share. So
 * an earlier step has ended before `run` begins, and this one fails if a later one begins.
 *
 * A `TransactionalProducer` would abort for one record that its topic refuses. Consumers that read
 * uncommitted records, as Java's do by default, would then get all others twice.
 */
export async function inTransaction<Result>(
  client: KafkaClient,
  topic: string,
  run: (send: Send) => Promise<Result>,
): Promise<Result> {
  const transactionalId = transactionalIdOf(topic)
  try {
    await ensureTopic(client, { name: MARKS_TOPIC })
    await ifAllowed(correctSettings(client, MARKS_TOPIC))
    await awaitOpenStep(client, transactionalId)
    const settings = { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS }
    const session = await TransactionSession.open(client, settings)
    const options = { createsTopics: false, splitsBatches: false, batchBytes: BATCH_BYTES }
    const producer = new Producer(client, options, session)
    const send: Send = async (records) => {
      if (records.length === 0) return []
      // A missing ACL shows here, before anything is written that would have to be aborted.
      const places = new Map(
        [MARKS_PARTITION, ...records].map((each) => [partitionKey(each), each]),
      )
      await client.withRetries(() => session.addPartitions([...places.values()]))
      return sendEach(producer, records)
    }
    const result = await run(send).catch(async (error: unknown) => {
      // The next step, or else the timeout, ends a transaction that cannot be aborted now.
      await ifAnswered(session.end('abort'))
      throw error
    })
    await session.end('commit')
    return result
  } catch (error) {
    throw explained(error, topic)
  }
}

/** Lets another redrive commit its step, which would otherwise be aborted and written again. */
async function awaitOpenStep(client: KafkaClient, transactionalId: string): Promise<void> {
  const { clock } = client.world
  const endMs = clock.monotonicMs() + COURTESY_MS
  while ((await describeTransaction(client, transactionalId))?.state === 'Ongoing') {
    if (clock.monotonicMs() > endMs) return
    await pause(clock, LOOK_MS)
  }
}

/** Sends to all partitions at once. Rejects unless it is certain of each record if it was stored. */
async function sendEach(producer: Producer, records: readonly PlacedRecord[]) {
  const errors = new Map<PlacedRecord, Error>()
  const byPartition = [...Map.groupBy(records, partitionKey).values()]
  const ends = await Promise.allSettled(
    byPartition.map((own) => sendInOrder(producer, own, errors)),
  )
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  return records.map((record) => errors.get(record))
}

/**
 * Sends the records of one partition, a batch at a time. A batch is refused as a whole, so it is
 * halved until the records that are at fault stand alone. Those are added to `errors`.
 */
async function sendInOrder(
  producer: Producer,
  records: readonly PlacedRecord[],
  errors: Map<PlacedRecord, Error>,
): Promise<void> {
  const [first, second] = records
  const bytes = records.reduce((sum, record) => sum + recordBytes(record, 0, 0), 0)
  if (second === undefined || bytes <= BATCH_BYTES) {
    try {
      return await (await producer.sendAll(records)).delivery
    } catch (error) {
      if (!(error instanceof BrokerError) || !INVALID_CONTENT.has(error.code)) throw error
      if (first !== undefined && second === undefined) return void errors.set(first, error)
    }
  }
  const half = Math.ceil(records.length / 2)
  await sendInOrder(producer, records.slice(0, half), errors)
  await sendInOrder(producer, records.slice(half), errors)
}

function transactionalIdOf(topic: string): string {
  return `ottla-redrive-${topic}`
}

/** Returns the error with what it means for a redrive of this topic, if that is known. */
export function explained(error: unknown, topic: string): unknown {
  if (isFencing(error) || hasCode(error, ErrorCode.INVALID_TXN_STATE)) {
    const reason = `another redrive of ${topic} has taken over, or this one was too slow`
    return new HttpError(409, `${reason}; the next goes on with the letters that are left`)
  }
  const denials = [
    ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ]
  if (!hasCode(error, ...denials)) return error
  const needs = [
    `WRITE on the transactional id ${transactionalIdOf(topic)} and on the original topics`,
    `READ and WRITE on the topic ${MARKS_TOPIC}`,
    'and CREATE on that the first time',
  ]
  return new HttpError(403, `a redrive needs ${needs.join(', ')}: ${errorText(error)}`)
}

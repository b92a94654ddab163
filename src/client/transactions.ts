import { ErrorCode } from '#protocol'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import type { TopicPartition } from './topic-partition.ts'

export interface TransactionListing {
  readonly transactionalId: string
  readonly coordinatorId: number
  readonly producerId: number
  /** The transaction's state, such as 'Ongoing' or 'CompleteCommit'. */
  readonly state: string
}

export interface TransactionFilter {
  readonly producerIds?: readonly number[]
  /** Selects transactions that have run for longer than this. A negative value selects all. */
  readonly durationMs?: number | undefined
  /** A regular expression that matches the whole transactional id. */
  readonly idPattern?: string | undefined
}

export async function listTransactions(
  client: KafkaClient,
  { producerIds = [], durationMs = -1, idPattern }: TransactionFilter = {},
): Promise<TransactionListing[]> {
  const request = {
    stateFilters: [],
    producerIdFilters: producerIds,
    durationFilter: durationMs,
    transactionalIdPattern: idPattern || null,
  }
  return client.withRetries(async () => {
    const nodes = await client.nodes()
    const responses = await Promise.all(
      nodes.map(async ({ id: coordinatorId }) => {
        const response = await client.sendToBroker(coordinatorId, 'ListTransactions', request)
        throwIfError(response)
        return response.transactionStates.map(
          ({ transactionalId, producerId, transactionState: state }) => ({
            transactionalId,
            coordinatorId,
            producerId,
            state,
          }),
        )
      }),
    )
    return responses
      .flat()
      .sort((left, right) => (left.transactionalId < right.transactionalId ? -1 : 1))
  })
}

export interface TransactionDescription extends TransactionListing {
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** Undefined before the first transaction. */
  readonly startMs: number | undefined
  /** Partitions that are part of the transaction and do not have its marker yet. */
  readonly partitions: readonly TopicPartition[]
}

/** Returns undefined if there is no such transactional id. */
export function describeTransaction(
  client: KafkaClient,
  transactionalId: string,
): Promise<TransactionDescription | undefined> {
  return client.withRetries(async () => {
    const connection = await client.transactionCoordinator(transactionalId)
    const request = { transactionalIds: [transactionalId] }
    const [found] = (await connection.request('DescribeTransactions', request)).transactionStates
    if (found === undefined || found.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) {
      return undefined
    }
    throwIfError(found)
    return {
      transactionalId,
      coordinatorId: (await client.nodeAt(connection.endpoint)).id,
      producerId: found.producerId,
      producerEpoch: found.producerEpoch,
      state: found.transactionState,
      timeoutMs: found.transactionTimeoutMs,
      startMs: found.transactionStartTimeMs < 0 ? undefined : found.transactionStartTimeMs,
      partitions: found.topics.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    }
  })
}

/** Fences the producer of a transactional id. Resolves when its open transaction is aborted. */
export async function terminateTransaction(
  client: KafkaClient,
  transactionalId: string,
): Promise<void> {
  const request = { transactionalId, transactionTimeoutMs: client.settings.requestTimeoutMs }
  // The coordinator returns CONCURRENT_TRANSACTIONS until all markers are written.
  await client.withRetries(async () => {
    const connection = await client.transactionCoordinator(transactionalId)
    throwIfError(await connection.request('InitProducerId', request))
  })
}

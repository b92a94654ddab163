import { type ApiName, ErrorCode, KafkaError, type Requests, type ResponseDrafts } from '#protocol'
import { NetworkError } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { isSentByNode, type OtherBroker } from '../../replica/partition-leaders.ts'
import { addOffsetsToTxn } from '../handlers/add-offsets-to-txn.ts'
import { addPartitionsToTxn } from '../handlers/add-partitions-to-txn.ts'
import { endTxn } from '../handlers/end-txn.ts'
import { txnOffsetCommit } from '../handlers/txn-offset-commit.ts'
import type { Answer, Call, Handler, Rooms } from '../request-context.ts'
import { isKafkajsInCluster } from './is-kafkajs.ts'
import { CONCERNS_NODES } from './moved-batches.ts'

/** The version of all these requests that kafkajs 2 sends. */
const VERSION = 1
const RETRY_MS = 20
/** Less than the 30 seconds for which kafkajs waits for an answer. */
const PATIENCE_MS = 20_000

/** Errors that pass once the transaction has a coordinator again, and the previous transaction is completed. */
const PASSING: ReadonlySet<number | undefined> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
])

interface TransactionApi<Name extends ApiName> {
  readonly handle: Handler<Name>
  readonly coordinatorOf: (rooms: Rooms, request: Requests[Name]) => Promise<number>
  readonly errorOf: (answer: ResponseDrafts[Name]) => number | undefined
  readonly ask: (
    coordinator: OtherBroker,
    request: Requests[Name],
    timeoutMs: number,
  ) => Promise<ResponseDrafts[Name]>
}

export const followingAddPartitionsToTxn = following<'AddPartitionsToTxn'>({
  handle: addPartitionsToTxn,
  coordinatorOf: ({ transactions }, { v3AndBelowTransactionalId: id }) =>
    transactions.coordinatorOf(id),
  errorOf: ({ resultsByTopicV3AndBelow: topics }) =>
    topics?.[0]?.resultsByPartition?.[0]?.partitionErrorCode,
  ask: (peer, request, timeoutMs) =>
    peer.request('AddPartitionsToTxn', VERSION, request, timeoutMs),
})

export const followingAddOffsetsToTxn = following<'AddOffsetsToTxn'>({
  handle: addOffsetsToTxn,
  coordinatorOf: ({ transactions }, { transactionalId }) =>
    transactions.coordinatorOf(transactionalId),
  errorOf: ({ errorCode }) => errorCode,
  ask: (peer, request, timeoutMs) => peer.request('AddOffsetsToTxn', VERSION, request, timeoutMs),
})

export const followingEndTxn = following<'EndTxn'>({
  handle: endTxn,
  coordinatorOf: ({ transactions }, { transactionalId }) =>
    transactions.coordinatorOf(transactionalId),
  errorOf: ({ errorCode }) => errorCode,
  ask: (peer, request, timeoutMs) => peer.request('EndTxn', VERSION, request, timeoutMs),
})

export const followingTxnOffsetCommit = following<'TxnOffsetCommit'>({
  handle: txnOffsetCommit,
  coordinatorOf: ({ groups }, { groupId }) => groups.coordinatorOf(groupId),
  errorOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode,
  ask: (peer, request, timeoutMs) => peer.request('TxnOffsetCommit', VERSION, request, timeoutMs),
})

/**
 * Repeats requests of kafkajs that the coordinator of their transaction cannot carry out yet, and passes them on if it has
 * moved. kafkajs 2.2 can neither repeat nor abort a transaction whose EndTxn was refused. After a refused AddPartitionsToTxn it
 * repeats a part of the `send`, and loses or doubles the records of partitions that have got another leader since.
 */
function following<Name extends ApiName>(api: TransactionApi<Name>): Handler<Name> {
  return async (call, request) => {
    if (!isOfKafkajs(call)) return api.handle(call, request)
    const { caller, rooms } = call
    caller.endsBetweenRequests = true
    const endMs = rooms.clock.monotonicMs() + PATIENCE_MS
    let answer = await api.handle(call, request)
    while (PASSING.has(errorOf(api, answer))) {
      await pause(rooms.clock, RETRY_MS)
      const leftMs = endMs - rooms.clock.monotonicMs()
      if (caller.closed || leftMs <= 0) return answer
      try {
        const next = await repeated(api, call, request, leftMs)
        if (CONCERNS_NODES.has(errorOf(api, next))) return answer
        answer = next
      } catch (error) {
        if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
        // The request may still be on its way. If it arrived after its repetition, it could end the next transaction.
        if (error.code === 'ETIMEDOUT') return answer
      }
      if (caller.isEnding) return answer
    }
    return answer
  }
}

function isOfKafkajs(call: Call): boolean {
  return call.apiVersion === VERSION && isKafkajsInCluster(call) && !isSentByNode(call.clientId)
}

function errorOf<Name extends ApiName>(api: TransactionApi<Name>, answer: Answer<Name>) {
  return typeof answer === 'symbol' ? undefined : api.errorOf(answer)
}

/** Sends the request to the coordinator, or lets this broker carry it out if it is the coordinator or knows none. */
async function repeated<Name extends ApiName>(
  { handle, coordinatorOf, ask }: TransactionApi<Name>,
  call: Call,
  request: Requests[Name],
  timeoutMs: number,
): Promise<Answer<Name>> {
  const { brokerId, coordinatorAt } = call.rooms
  const coordinatorId = await coordinatorOf(call.rooms, request)
  return coordinatorId === brokerId || coordinatorId === -1
    ? handle(call, request)
    : ask(coordinatorAt(coordinatorId), request, timeoutMs)
}

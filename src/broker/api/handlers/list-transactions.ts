import { ErrorCode, KafkaError } from '#protocol'
import {
  type LinearPattern,
  linearPattern,
  prepareLinearPatterns,
} from '../../../base/linear-pattern.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { STATE_NAMES } from '../../txn/transaction.ts'
import type { TransactionListing } from '../../txn/transaction-coordinator-shard.ts'
import type { Handler, RequestContext } from '../request-context.ts'

// ListTransactions v0–2
// Lists the transactions that this broker coordinates (KIP-664). Unknown state filters are
// returned.
// v1: filter by minimum duration in ms (KIP-994). v2: filter by a regular expression on the
// transactional id, in RE2 syntax (KIP-1152).
export const listTransactions: Handler<'ListTransactions'> = async (context, request) => {
  const { stateFilters, producerIdFilters, durationFilter } = request
  const unknownStateFilters = stateFilters.filter((name) => !STATE_NAMES.has(name))
  const states = new Set(stateFilters)
  const producerIds = new Set(producerIdFilters)
  const listed = await list(
    context,
    request.transactionalIdPattern,
    ({ state, producerId, durationMs }) =>
      (states.size === 0 || states.has(state)) &&
      (producerIds.size === 0 || producerIds.has(producerId)) &&
      (durationFilter < 0 || durationMs > durationFilter),
  )
  if (listed instanceof KafkaError) {
    return {
      throttleTimeMs: 0,
      errorCode: listed.code,
      unknownStateFilters: [],
      transactionStates: [],
    }
  }
  return {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    unknownStateFilters,
    transactionStates: listed.map(({ transactionalId, producerId, state }) => ({
      transactionalId,
      producerId,
      transactionState: state,
    })),
  }
}

async function list(
  { broker }: RequestContext,
  pattern: string | null,
  isWanted: (listing: TransactionListing) => boolean,
): Promise<readonly TransactionListing[] | KafkaError> {
  try {
    const ids = pattern === null || pattern === '' ? undefined : await compiled(pattern)
    // A broker that is cut off has given up its transactions, and an empty list would pass for all.
    if (broker.replicas.isCutOff) throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const listed = await broker.transactions.list(isWanted)
    if (ids === undefined) return listed
    const matching: TransactionListing[] = []
    const budget = new TimeBudget(broker.clock)
    for (const listing of listed) {
      if (ids.matches(listing.transactionalId)) matching.push(listing)
      if (budget.isOver(true)) await budget.pause()
    }
    return matching
  } catch (error) {
    if (error instanceof KafkaError) return error
    throw error
  }
}

async function compiled(text: string): Promise<LinearPattern> {
  await prepareLinearPatterns()
  const pattern = linearPattern(text)
  if (pattern === undefined) throw new KafkaError(ErrorCode.INVALID_REGULAR_EXPRESSION)
  return pattern
}

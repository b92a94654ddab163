import { ErrorCode, type FindCoordinatorResponseCoordinatorDraft, KafkaError } from '#protocol'
import { endpointOf } from '../broker-endpoints.ts'
import { departsFor } from '../departs-for.ts'
import { eachAtOnce } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const GROUP = 0
const TRANSACTION = 1
const SHARE = 2

/** The most keys in one request. Clients look up only their own groups, and send far fewer. */
const MAX_KEYS = 10_000

/** The key of a share partition, "group:topic id:partition". The group id may contain colons. */
const SHARE_KEY = /^.+:[\w-]{22}:\d{1,10}$/s

type Coordinator = Required<FindCoordinatorResponseCoordinatorDraft>

// FindCoordinator v0–6
// Returns the coordinator of a group, of a transactional id, or of a partition in a share group
// ("group:topic id:partition"). It is the leader of the corresponding partition of
// __consumer_offsets, __transaction_state or __share_group_state, which the first such request
// creates.
// v1: key type, error message. v3: flexible (KIP-482). v4: several keys (KIP-699). v6: key type 2,
// share groups (KIP-932).
export const findCoordinator: Handler<'FindCoordinator'> = async (context, request) => {
  const isSingle = context.apiVersion < 4
  const keys = isSingle ? [request.key] : request.coordinatorKeys
  const coordinators = await eachAtOnce(
    context,
    keys,
    async (key) => {
      if (keys.length > MAX_KEYS) throw invalid('too many keys in one request')
      return found(context, key, await coordinatorOf(context, request.keyType, key))
    },
    (key, errorCode, errorMessage): Coordinator => {
      return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage }
    },
  )
  return { throttleTimeMs: 0, ...(isSingle ? coordinators[0] : { coordinators }) }
}

async function coordinatorOf(
  context: RequestContext,
  keyType: number,
  key: string,
): Promise<number> {
  const { groups, transactions, shareCoordinator } = context.broker
  const waits = departsFor(context, 'coordinator look-up waits')
  switch (keyType) {
    case GROUP:
      return groups.coordinatorOf(key, waits)
    case TRANSACTION:
      return transactions.coordinatorOf(key, waits)
    case SHARE:
      if (context.apiVersion < 6 && !departsFor(context, 'share coordinators in any version')) {
        throw invalid('share groups need version 6')
      }
      if (SHARE_KEY.test(key)) return shareCoordinator.coordinatorOf(key, waits)
      throw invalid('the key is not group:topic id:partition')
    default:
      throw invalid(`there is no coordinator of type ${keyType}`)
  }
}

function invalid(reason: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, reason)
}

function found(context: RequestContext, key: string, nodeId: number): Coordinator {
  const { brokerId, metadata, replicas } = context.broker
  const isGone =
    nodeId === brokerId ? replicas.isCutOff : metadata.current.brokers.get(nodeId)?.fenced !== false
  const endpoint = isGone ? undefined : endpointOf(context, nodeId)
  if (endpoint === undefined) {
    const reason = isGone
      ? 'the coordinator has no leader'
      : 'the coordinator has no listener of this name'
    throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, reason)
  }
  const { host, port } = endpoint
  return { key, nodeId, host, port, errorCode: ErrorCode.NONE, errorMessage: null }
}

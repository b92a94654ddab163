import { type controlWire, ErrorCode, KafkaError, toNumber } from '#protocol'
import type { StateAction } from './share-coordinator-shard.ts'
import { ownFields, type ShareKey, type ShareState, stateBatchOf } from './state-records.ts'

// Converts the share group messages of control.proto from and to the types of this module. Absent
// fields have proto3's defaults.

type WireRequest = controlWire.control.ShareStateRequest.$Properties
type WireState = controlWire.control.ShareState.$Properties

export function requestToWire(key: ShareKey, action: StateAction): WireRequest {
  const names = {
    groupId: key.groupId,
    topicId: Buffer.from(key.topicId, 'base64url'),
    partitionIndex: key.partition,
  }
  switch (action.do) {
    case 'initialize': {
      const { stateEpoch, startOffset } = action
      return { ...names, initialize: { stateEpoch, startOffset } }
    }
    case 'read':
      return { ...names, read: { leaderEpoch: action.leaderEpoch } }
    case 'write':
      return { ...names, write: stateToWire(action.state) }
    case 'delete':
      return { ...names, delete: {} }
  }
}

/** Throws INVALID_REQUEST for unknown actions, which a newer node may send. */
export function requestFromWire(wire: WireRequest): [ShareKey, StateAction] {
  const { groupId = '', topicId = new Uint8Array(), partitionIndex = 0 } = wire
  const key = {
    groupId: groupId ?? '',
    topicId: Buffer.from(topicId ?? []).toString('base64url'),
    partition: partitionIndex ?? 0,
  }
  return [key, actionFromWire(wire)]
}

function actionFromWire({ initialize, read, write, delete: deletion }: WireRequest): StateAction {
  if (initialize) {
    const { stateEpoch, startOffset } = initialize
    return {
      do: 'initialize',
      stateEpoch: stateEpoch ?? 0,
      startOffset: toNumber(startOffset ?? 0),
    }
  }
  if (read) return { do: 'read', leaderEpoch: read.leaderEpoch ?? 0 }
  if (write) return { do: 'write', state: stateFromWire(write) }
  if (deletion) return { do: 'delete' }
  throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the request contains no operation')
}

export function stateToWire(state: ShareState): WireState {
  const { stateEpoch, leaderEpoch, snapshotEpoch, startOffset, completeCount, batches } = state
  const epochs = { stateEpoch, leaderEpoch, snapshotEpoch }
  const own = { lostCount: state.lostCount ?? 0, parkedKeys: [...(state.parkedKeys ?? [])] }
  return {
    ...epochs,
    ...own,
    startOffset,
    completeCount,
    batches: batches.map((batch) => ({ ...batch })),
  }
}

export function stateFromWire(wire: WireState): ShareState {
  const parkedKeys = (wire.parkedKeys ?? []).map((parked) => ({
    key: Buffer.from(parked.key ?? []),
    firstOffset: parked.firstOffset ?? 0,
    lastOffset: parked.lastOffset ?? 0,
    count: parked.count ?? 0,
  }))
  return {
    stateEpoch: wire.stateEpoch ?? 0,
    leaderEpoch: wire.leaderEpoch ?? 0,
    snapshotEpoch: wire.snapshotEpoch ?? 0,
    startOffset: toNumber(wire.startOffset ?? 0),
    completeCount: wire.completeCount ?? 0,
    batches: (wire.batches ?? []).map((batch) =>
      stateBatchOf({
        firstOffset: toNumber(batch.firstOffset ?? 0),
        lastOffset: toNumber(batch.lastOffset ?? 0),
        deliveryState: batch.deliveryState ?? 0,
        deliveryCount: batch.deliveryCount ?? 0,
        notBeforeMs: toNumber(batch.notBeforeMs ?? 0),
      }),
    ),
    ...ownFields(wire.lostCount ?? 0, parkedKeys),
  }
}

import {
  asBuffer,
  type ControlRequest,
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  type controlWire,
  errorCodeOf,
  ProtocolError,
  requireAccepted,
  toNumber,
} from '#protocol'
import { epochIdOf, votersOf } from './control-records.ts'
import type { OffsetAndEpoch } from './log-shape.ts'
import { MetadataLogError } from './metadata-log-error.ts'
import type { BatchShape, LeaderHint, RaftRequest, RaftResponse } from './raft-messages.ts'
import { metadataBatches } from './record-batches.ts'
import type { NodeEndpoint, ReplicaKey, Voter } from './voter-set.ts'

// Converts between Raft's messages and those of control.proto.

type WireVoter = controlWire.control.Voter.$Properties
type WireKey = controlWire.control.ReplicaKey.$Properties
type WireLeader = controlWire.control.QuorumLeader.$Properties
type WireEndpoint = controlWire.control.Endpoint.$Properties
type WireOffset = controlWire.control.OffsetAndEpoch.$Properties
type Maybe<T> = T | null | undefined

export interface FetchLimits {
  readonly maxBytes: number
  readonly maxWaitMs: number
}

export function requestToWire(request: RaftRequest, limits: FetchLimits): ControlRequestBody {
  switch (request.type) {
    case 'vote':
      return {
        vote: {
          candidateEpoch: request.epoch,
          candidate: keyToWire(request.candidate),
          voter: keyToWire(request.voter),
          lastEpoch: request.lastEpoch,
          lastEpochEndOffset: request.endOffset,
          preVote: request.preVote,
          epochs: (request.epochs ?? []).map(({ id = 0, ...start }) => ({ id, ...start })),
        },
      }
    case 'beginEpoch':
      return {
        beginQuorumEpoch: {
          leaderEpoch: request.epoch,
          leaderId: request.leaderId,
          leaderEndpoint: request.endpoint,
          voter: keyToWire(request.voter),
        },
      }
    case 'endEpoch':
      return {
        endQuorumEpoch: {
          leaderEpoch: request.epoch,
          leaderId: request.leaderId,
          preferredCandidates: request.preferred.map(keyToWire),
        },
      }
    case 'fetch':
      return {
        quorumFetch: {
          replica: keyToWire(request.replica),
          currentLeaderEpoch: request.epoch,
          fetchOffset: request.offset,
          lastFetchedEpoch: request.lastEpoch,
          lastFetchedEpochId: request.lastEpochId ?? 0,
          highWatermark: request.highWatermark,
          endpoint: request.endpoint ?? null,
          followedAtMs: request.followedAtMs ?? null,
          ...limits,
        },
      }
    case 'receiving': {
      const { replica, epoch: currentLeaderEpoch, followedAtMs } = request
      return { quorumReceiving: { replica: keyToWire(replica), currentLeaderEpoch, followedAtMs } }
    }
  }
}

/** Decodes a Raft request; undefined for other messages. Throws `ProtocolError` if invalid. */
export function requestFromWire(
  message: ControlRequest,
): { request: RaftRequest; limits: FetchLimits } | undefined {
  const limits = { maxBytes: 0, maxWaitMs: 0 }
  switch (message.request) {
    case 'vote': {
      const { vote } = message
      const request: RaftRequest = {
        type: 'vote',
        epoch: natural(vote.candidateEpoch),
        candidate: keyFromWire(vote.candidate),
        voter: keyFromWire(vote.voter),
        lastEpoch: natural(vote.lastEpoch),
        endOffset: natural(vote.lastEpochEndOffset),
        preVote: vote.preVote ?? false,
        epochs: (vote.epochs ?? []).map(({ epoch, startOffset, id }) => ({
          epoch: natural(epoch),
          startOffset: natural(startOffset),
          id: natural(id),
        })),
      }
      return { request, limits }
    }
    case 'beginQuorumEpoch': {
      const { leaderEpoch, leaderId, leaderEndpoint, voter } = message.beginQuorumEpoch
      const request: RaftRequest = {
        type: 'beginEpoch',
        epoch: natural(leaderEpoch),
        leaderId: natural(leaderId),
        endpoint: required(endpointFromWire(leaderEndpoint)),
        voter: keyFromWire(voter),
      }
      return { request, limits }
    }
    case 'endQuorumEpoch': {
      const { leaderEpoch, leaderId, preferredCandidates } = message.endQuorumEpoch
      const request: RaftRequest = {
        type: 'endEpoch',
        epoch: natural(leaderEpoch),
        leaderId: natural(leaderId),
        preferred: (preferredCandidates ?? []).map(keyFromWire),
      }
      return { request, limits }
    }
    case 'quorumFetch': {
      const fetch = message.quorumFetch
      const request: RaftRequest = {
        type: 'fetch',
        replica: keyFromWire(fetch.replica),
        epoch: natural(fetch.currentLeaderEpoch),
        offset: natural(fetch.fetchOffset),
        lastEpoch: natural(fetch.lastFetchedEpoch),
        lastEpochId: natural(fetch.lastFetchedEpochId),
        highWatermark: toNumber(fetch.highWatermark ?? 0),
        endpoint: endpointFromWire(fetch.endpoint),
        followedAtMs: fetch.followedAtMs ?? 0,
      }
      const maxBytes = natural(fetch.maxBytes)
      return { request, limits: { maxBytes, maxWaitMs: natural(fetch.maxWaitMs) } }
    }
    case 'quorumReceiving': {
      const { replica, currentLeaderEpoch, followedAtMs } = message.quorumReceiving
      const sender = { replica: keyFromWire(replica), epoch: natural(currentLeaderEpoch) }
      return { request: { type: 'receiving', followedAtMs: followedAtMs ?? 0, ...sender }, limits }
    }
    default:
      return undefined
  }
}

/** Encodes a Raft response. `records` are the batches of a fetch response. */
export function responseToWire(response: RaftResponse, records?: Buffer): ControlResponseBody {
  const errorCode = response.error
  const leader = leaderToWire(response.leader)
  switch (response.type) {
    case 'vote':
      return {
        vote: { errorCode, leader, voteGranted: response.granted, waitMs: response.waitMs ?? 0 },
      }
    case 'beginEpoch':
      return { beginQuorumEpoch: { errorCode, leader } }
    case 'endEpoch':
      return { endQuorumEpoch: { errorCode, leader } }
    case 'fetch': {
      const { highWatermark, diverging, snapshot } = response
      return {
        quorumFetch: {
          errorCode,
          leader,
          highWatermark,
          divergingEpoch: diverging ?? null,
          snapshotId: snapshot ?? null,
          records: records ?? null,
        },
      }
    }
  }
}

/**
 * Decodes the response to a Raft request. Throws `KafkaError` if the request was refused as a
 * whole, and `ProtocolError` if the response does not match it.
 */
export function responseFromWire(request: RaftRequest, message: ControlResponse): RaftResponse {
  requireAccepted(message)
  const { type } = request
  if (type === 'vote' && message.vote) {
    const { voteGranted, waitMs } = message.vote
    return { type, ...headOf(message.vote), granted: voteGranted ?? false, waitMs: waitMs ?? 0 }
  }
  if (type === 'beginEpoch' && message.beginQuorumEpoch) {
    return { type, ...headOf(message.beginQuorumEpoch) }
  }
  if (type === 'endEpoch' && message.endQuorumEpoch) {
    return { type, ...headOf(message.endQuorumEpoch) }
  }
  if ((type === 'fetch' || type === 'receiving') && message.quorumFetch) {
    const { highWatermark, divergingEpoch, snapshotId, records, sentAtMs } = message.quorumFetch
    return {
      type: 'fetch',
      ...headOf(message.quorumFetch),
      highWatermark: toNumber(highWatermark ?? 0),
      diverging: offsetFromWire(divergingEpoch),
      snapshot: offsetFromWire(snapshotId),
      batches: batchShapes(records),
      sentAtMs: sentAtMs || undefined,
    }
  }
  throw new ProtocolError(`no answer to a request of type ${type}`)
}

export function leaderToWire({ epoch, leaderId, endpoint }: LeaderHint): WireLeader {
  return { leaderEpoch: epoch, leaderId, endpoint: endpoint ?? null }
}

function leaderFromWire(leader: Maybe<WireLeader>): LeaderHint {
  return {
    epoch: natural(leader?.leaderEpoch),
    leaderId: leader?.leaderId ?? 0,
    endpoint: endpointFromWire(leader?.endpoint),
  }
}

export function keyToWire({ id, directoryId }: ReplicaKey): WireKey {
  return { nodeId: id, directoryId: Buffer.from(directoryId, 'base64url') }
}

export function keyFromWire(key: Maybe<WireKey>): ReplicaKey {
  const { nodeId, directoryId } = required(key)
  const bytes = Buffer.from(directoryId ?? [])
  if (bytes.length !== 0 && bytes.length !== 16) throw new ProtocolError('a broken directory id')
  return { id: natural(nodeId), directoryId: bytes.toString('base64url') }
}

/** Decodes a voter. Throws `ProtocolError` if its key or endpoint is missing or invalid. */
export function voterFromWire(voter: Maybe<WireVoter>): Voter {
  const { key, endpoint } = required(voter)
  return { ...keyFromWire(key), endpoint: required(endpointFromWire(endpoint)) }
}

export function offsetFromWire(offset: Maybe<WireOffset>): OffsetAndEpoch | undefined {
  if (offset === null || offset === undefined) return undefined
  return { endOffset: natural(offset.endOffset), epoch: natural(offset.epoch) }
}

/**
 * Converts an offset, epoch, id or size. Throws `ProtocolError` if it is negative or too large for
 * a number.
 */
export function natural(value: Maybe<number>): number {
  const number = toNumber(value ?? 0)
  if (!Number.isSafeInteger(number) || number < 0) {
    throw new ProtocolError(`${number} where only natural numbers are allowed`)
  }
  return number
}

function endpointFromWire(endpoint: Maybe<WireEndpoint>): NodeEndpoint | undefined {
  if (endpoint === null || endpoint === undefined) return undefined
  const { name, host, port } = endpoint
  return { name: name ?? '', host: host ?? '', port: port ?? 0 }
}

function headOf({ errorCode, leader }: { errorCode?: Maybe<number>; leader?: Maybe<WireLeader> }) {
  return { error: errorCodeOf(errorCode ?? 0), leader: leaderFromWire(leader) }
}

function batchShapes(records: Maybe<Uint8Array>): BatchShape[] {
  if (records === null || records === undefined || records.length === 0) return []
  try {
    return [...metadataBatches(asBuffer(records), 'a fetch from the leader')].map((batch) => {
      const named = batch.control.map((record) => ({
        offset: record.offset,
        set: votersOf(record)?.voters,
      }))
      const last = named.findLast(({ set }) => set !== undefined)
      const voters = last?.set && { offset: last.offset, set: last.set }
      const { baseOffset, endOffset, epoch } = batch
      return { baseOffset, endOffset, epoch, epochId: epochIdOf(batch), voters, bytes: batch.bytes }
    })
  } catch (error) {
    if (!(error instanceof MetadataLogError)) throw error
    throw new ProtocolError(error.message, { cause: error })
  }
}

function required<T>(value: Maybe<T>): T {
  if (value === null || value === undefined) throw new ProtocolError('a field is missing')
  return value
}

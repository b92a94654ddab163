import {
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  type controlWire,
  ErrorCode,
  errorCodeOf,
  KafkaError,
  ProtocolError,
  requireAccepted,
} from '#protocol'
import { MAX_FETCH_BYTES } from './inbound-requests.ts'
import type { SnapshotId } from './log-shape.ts'
import type { Raft } from './raft.ts'
import { keyFromWire, keyToWire, leaderToWire, natural, offsetFromWire } from './raft-wire.ts'
import type { SnapshotFiles } from './snapshot-files.ts'
import type { ReplicaKey } from './voter-set.ts'

/** Limit on the size of a snapshot, which is loaded into memory as a whole. */
const MAX_SNAPSHOT_BYTES = 1 << 30

export interface SnapshotTransfer {
  readonly id: SnapshotId
  readonly replica: ReplicaKey
  readonly epoch: number
  readonly send: (request: ControlRequestBody) => Promise<ControlResponse>
  readonly partBytes: number
  /** Called when a part has arrived, with the end of it and the size of the snapshot. */
  readonly progressed: (position: number, sizeBytes: number) => void
}

/** Loads a snapshot from the leader, part by part. Rejects if that fails. */
export async function fetchSnapshot(transfer: SnapshotTransfer): Promise<Buffer> {
  const { id, replica, epoch, send, partBytes, progressed } = transfer
  const parts: Buffer[] = []
  let position = 0
  for (;;) {
    const response = await send({
      fetchSnapshot: {
        replica: keyToWire(replica),
        currentLeaderEpoch: epoch,
        snapshotId: id,
        position,
        maxBytes: partBytes,
      },
    })
    requireAccepted(response)
    const part = response.fetchSnapshot
    if (part === null || part === undefined) throw new ProtocolError('no part of a snapshot')
    if (part.errorCode) throw new KafkaError(errorCodeOf(part.errorCode))
    const sizeBytes = natural(part.sizeBytes)
    const bytes = Buffer.from(part.bytes ?? [])
    const isInPlace = natural(part.position) === position && bytes.length > 0
    if (!isInPlace || sizeBytes > MAX_SNAPSHOT_BYTES || position + bytes.length > sizeBytes) {
      throw new ProtocolError('a part of a snapshot that was not asked for')
    }
    parts.push(bytes)
    position += bytes.length
    progressed(position, sizeBytes)
    if (position === sizeBytes) return Buffer.concat(parts)
  }
}

/** Returns one part of a snapshot for a replica that has to load it. */
export function serveSnapshot(
  raft: Raft,
  snapshots: SnapshotFiles,
  request: controlWire.control.FetchSnapshotRequest.$Properties,
  nowMs: number,
): ControlResponseBody {
  const epoch = natural(request.currentLeaderEpoch)
  const replica = keyFromWire(request.replica)
  const id = offsetFromWire(request.snapshotId)
  const position = natural(request.position)
  const maxBytes = Math.min(natural(request.maxBytes), MAX_FETCH_BYTES)
  const leader = leaderToWire(raft.leader)
  const refusal = (errorCode: ErrorCode) => ({ fetchSnapshot: { errorCode, leader } })
  if (epoch < raft.epoch) return refusal(ErrorCode.FENCED_LEADER_EPOCH)
  if (epoch > raft.epoch) return refusal(ErrorCode.UNKNOWN_LEADER_EPOCH)
  if (raft.leaderState === undefined) return refusal(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const part = id && snapshots.readPart(id, position, maxBytes)
  if (id === undefined || part === undefined) return refusal(ErrorCode.SNAPSHOT_NOT_FOUND)
  if (position > part.sizeBytes) return refusal(ErrorCode.POSITION_OUT_OF_RANGE)
  raft.snapshotFetched(replica, epoch, nowMs)
  const { bytes, sizeBytes } = part
  return { fetchSnapshot: { errorCode: 0, leader, snapshotId: id, position, sizeBytes, bytes } }
}

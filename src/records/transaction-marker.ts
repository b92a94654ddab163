import { HEADER_BYTES, recordCountOf, sizeOf } from './batch.ts'
import { buildBatch } from './build.ts'
import { RecordCursor } from './record-cursor.ts'

const MARKER_VERSION = 0
const ABORT = 0
const COMMIT = 1

export interface MarkerToBuild {
  readonly producerId: number
  readonly producerEpoch: number
  readonly committed: boolean
  readonly coordinatorEpoch: number
}

/** Builds the control batch that ends a transaction in one partition (KIP-98). */
export function buildMarker(marker: MarkerToBuild, timestampMs: number): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(MARKER_VERSION, 0)
  key.writeInt16BE(marker.committed ? COMMIT : ABORT, 2)
  const value = Buffer.alloc(6)
  value.writeInt16BE(MARKER_VERSION, 0)
  value.writeInt32BE(marker.coordinatorEpoch, 2)
  return buildBatch({
    records: [{ key, value }],
    timestampMs,
    control: true,
    transactional: true,
    producerId: marker.producerId,
    producerEpoch: marker.producerEpoch,
  })
}

export interface EndTransactionMarker {
  readonly committed: boolean
  readonly coordinatorEpoch: number
}

/**
 * Parses the control batch at `position`. Returns undefined for other control records (leader
 * changes, snapshots).
 */
export function readMarker(bytes: Buffer, position: number): EndTransactionMarker | undefined {
  const end = position + sizeOf(bytes, position)
  const count = recordCountOf(bytes, position)
  const cursor = new RecordCursor(bytes, position + HEADER_BYTES, end, count)
  if (!cursor.next()) return undefined
  const key = cursor.key()
  const value = cursor.value()
  // Key: int16 version, int16 type. Value: int16 version, int32 coordinator epoch.
  if (key === null || value === null || key.length < 4 || value.length < 6) return undefined
  const type = key.readInt16BE(2)
  if (type !== ABORT && type !== COMMIT) return undefined
  return { committed: type === COMMIT, coordinatorEpoch: value.readInt32BE(2) }
}

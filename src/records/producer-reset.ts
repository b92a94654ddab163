import { HEADER_BYTES, isControl, recordCountOf, sizeOf } from './batch.ts'
import { buildBatch } from './build.ts'
import { RecordCursor } from './record-cursor.ts'

/** The type of the control record, far above Kafka's. Clients skip types that they do not know. */
const PRODUCER_RESET = 1_000
/** The version of the record's key and value. librdkafka logs an error for other key versions. */
const VERSION = 0

/**
 * Builds the control batch after which a partition knows no producer. A mirror writes it, since
 * the ids in the batches that it has copied were given out by another cluster.
 */
export function buildProducerReset(timestampMs: number): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(VERSION, 0)
  key.writeInt16BE(PRODUCER_RESET, 2)
  const value = Buffer.alloc(2)
  value.writeInt16BE(VERSION, 0)
  return buildBatch({ records: [{ key, value }], timestampMs, control: true })
}

/** Detects a producer reset. Unless it is a control batch, `bytes` need contain only the header. */
export function isProducerReset(bytes: Buffer, position: number): boolean {
  if (!isControl(bytes, position)) return false
  const end = position + sizeOf(bytes, position)
  const count = recordCountOf(bytes, position)
  const cursor = new RecordCursor(bytes, position + HEADER_BYTES, end, count)
  const key = cursor.next() ? cursor.key() : null
  return key !== null && key.length >= 4 && key.readInt16BE(2) === PRODUCER_RESET
}

import { int64At, putInt64 } from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'
import { ProducerState } from './producer-state.ts'

/**
 * `<offset>.snapshot`: the producer state after all batches below the offset, in Kafka's format:
 *
 *     int16 version (1), uint32 CRC-32C of what follows, int32 count, then per entry:
 *     int64 producer id, int16 epoch, int32 last sequence, int64 last offset, int32 offset delta,
 *     int64 timestamp, int32 coordinator epoch, int64 first offset of the open transaction or -1
 *
 * Kafka stores the last batch of each producer. This broker stores all remembered batches, as
 * entries of the same producer, oldest first: Kafka uses the last entry, while this broker uses all
 * and so recognises retries after a restart too. The last timestamp, by which producers expire, is
 * that of the records in Kafka; here it is the time of arrival if that is later.
 */
const VERSION = 1
const HEADER_BYTES = 10
const CHECKSUMMED = 6
const ENTRY_BYTES = 46

export function encodeProducers(state: ProducerState): Buffer {
  let count = 0
  for (const entry of state.entries()) count += Math.max(1, entry.batches.length)
  const bytes = Buffer.alloc(HEADER_BYTES + count * ENTRY_BYTES)
  bytes.writeInt16BE(VERSION, 0)
  bytes.writeInt32BE(count, CHECKSUMMED)
  let at = HEADER_BYTES
  for (const entry of state.entries()) {
    const { batches } = entry
    for (let index = 0; index < Math.max(1, batches.length); index++) {
      const trace = batches[index]
      const isLast = index >= batches.length - 1
      putInt64(bytes, at, entry.producerId)
      bytes.writeInt16BE(entry.epoch, at + 8)
      bytes.writeInt32BE(trace?.lastSequence ?? -1, at + 10)
      putInt64(bytes, at + 14, trace?.lastOffset ?? -1)
      bytes.writeInt32BE(trace?.offsetDelta ?? 0, at + 22)
      const timestampMs = isLast ? entry.lastHeardMs : trace?.timestampMs
      putInt64(bytes, at + 26, timestampMs ?? -1)
      bytes.writeInt32BE(entry.coordinatorEpoch, at + 34)
      putInt64(bytes, at + 38, entry.transactionStart)
      at += ENTRY_BYTES
    }
  }
  bytes.writeUInt32BE(crc32c(bytes, CHECKSUMMED, bytes.length), 2)
  return bytes
}

/** Decodes a snapshot. Returns undefined if it is damaged or has an unknown version. */
export function decodeProducers(bytes: Buffer): ProducerState | undefined {
  if (bytes.length < HEADER_BYTES || bytes.readInt16BE(0) !== VERSION) return undefined
  if (bytes.readUInt32BE(2) !== crc32c(bytes, CHECKSUMMED, bytes.length)) return undefined
  const count = bytes.readInt32BE(CHECKSUMMED)
  if (bytes.length !== HEADER_BYTES + count * ENTRY_BYTES) return undefined
  const state = new ProducerState()
  for (let at = HEADER_BYTES; at < bytes.length; at += ENTRY_BYTES) {
    const entry = state.load(int64At(bytes, at), bytes.readInt16BE(at + 8))
    const lastSequence = bytes.readInt32BE(at + 10)
    const lastOffset = int64At(bytes, at + 14)
    entry.lastTimestampMs = int64At(bytes, at + 26)
    entry.seenMs = entry.lastTimestampMs
    entry.coordinatorEpoch = bytes.readInt32BE(at + 34)
    if (lastOffset >= 0) {
      entry.remember(lastSequence, bytes.readInt32BE(at + 22), lastOffset, entry.lastTimestampMs)
    }
    entry.transactionStart = int64At(bytes, at + 38)
  }
  state.loadOpenTransactions()
  return state
}

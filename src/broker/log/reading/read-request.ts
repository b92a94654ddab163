import { ErrorCode, KafkaError } from '#protocol'
import { storageError } from '../disk-errors.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import type { ReadRequest } from './batch-walk.ts'

/** Limits a read to what the log can serve at this moment. Throws as `Log.read` does. */
export function readRequest(
  log: LogState,
  { writer, damaged, epochs, changes }: LogParts,
  offset: number,
  maxBytes: number,
  upperOffset: number,
  oversizeFirst: boolean,
): ReadRequest {
  if (log.isAbandoned) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  if (log.failed !== undefined) throw storageError()
  if (offset < log.localLogStartOffset || offset > writer.endOffset) {
    throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
  }
  const endOffset = writer.writtenOffset
  let upper = Math.min(upperOffset, endOffset)
  if (!damaged.isEmpty) {
    const damagedFrom = damaged.nextFrom(offset)
    if (damagedFrom === offset) {
      throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, `the batch at offset ${offset} is damaged`)
    }
    upper = Math.min(upper, damagedFrom)
  }
  const { cutCount } = changes
  return { offset, maxBytes, upperOffset: upper, endOffset, epochs, cutCount, oversizeFirst }
}

import { ErrorCode } from '#protocol'
import { refuseAppend } from './append-result.ts'

// The results of an append to a log that cannot take any batch at present.

export const isClosed = refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the log is closed')
export const hasFailed = refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, 'the log directory has failed')
export const isPaused = refuseAppend(
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  'the log is being truncated or moved',
)
export const noSpace = refuseAppend(
  ErrorCode.KAFKA_STORAGE_ERROR,
  'there is no space left for the log',
)
export const isReserved = refuseAppend(
  ErrorCode.KAFKA_STORAGE_ERROR,
  'the free space is reserved for the broker itself; free some space, delete records, or lower ottla.log.reserve.bytes and ottla.log.reserve.percent',
)

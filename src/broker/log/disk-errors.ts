import { ErrorCode, KafkaError } from '#protocol'
import { lacksDescriptor } from '../../base/descriptors.ts'
import { DiskError } from '../../env/env.ts'

/** Time between attempts when there is no space or no file descriptor. */
export const RETRY_MS = 1_000

const NO_SPACE = ['ENOSPC', 'EDQUOT']

/**
 * Reports a lack of space, quota or file descriptors: it may end at any time, and does not mean
 * that the device has failed.
 */
export function isRetriable(error: unknown): boolean {
  return lacksSpace(error) || lacksDescriptor(error)
}

export function lacksSpace(error: unknown): boolean {
  return error instanceof DiskError && NO_SPACE.includes(error.code)
}

/** The error for clients when the disk cannot serve a request. */
export function storageError(): KafkaError {
  return new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'the log directory has failed')
}

import { ErrorCode } from '#protocol'
import { BrokerError, hasCode } from '../client/broker-error.ts'
import { UnknownOutcome } from '../client/publisher.ts'
import { ConflictError } from '../client/refused-records.ts'
import { NetworkError } from '../env/env.ts'
import { HttpError } from '../http/http-error.ts'
import { TooManyLogins } from '../security/sasl/exchange.ts'
import { RegistryError } from './schemas/registry-error.ts'

const CODES_BY_STATUS: readonly (readonly [number, readonly number[]])[] = [
  [
    400,
    [
      ErrorCode.INVALID_CONFIG,
      ErrorCode.INVALID_PARTITIONS,
      ErrorCode.INVALID_RECORD,
      ErrorCode.INVALID_REPLICATION_FACTOR,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.OFFSET_OUT_OF_RANGE,
      ErrorCode.POLICY_VIOLATION,
    ],
  ],
  [
    403,
    [
      ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
      ErrorCode.GROUP_AUTHORIZATION_FAILED,
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      ErrorCode.TOPIC_DELETION_DISABLED,
    ],
  ],
  [
    404,
    [
      ErrorCode.GROUP_ID_NOT_FOUND,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ],
  ],
  [409, [ErrorCode.NON_EMPTY_GROUP, ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.UNKNOWN_MEMBER_ID]],
  [413, [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE]],
  [429, [ErrorCode.THROTTLING_QUOTA_EXCEEDED]],
]

/** Returns what to tell the visitor of an error; undefined for a bug. */
export function refusalFor(error: unknown): HttpError | undefined {
  if (error instanceof HttpError) return error
  if (error instanceof TooManyLogins) return new HttpError(503, error.message)
  if (error instanceof RegistryError) return new HttpError(error.status, error.message)
  if (error instanceof NetworkError || error instanceof UnknownOutcome) {
    return new HttpError(503, error.message)
  }
  if (error instanceof ConflictError) return new HttpError(409, error.message)
  if (!(error instanceof BrokerError)) return undefined
  const [status = 503] = CODES_BY_STATUS.find(([, codes]) => codes.includes(error.code)) ?? []
  return new HttpError(status, error.message)
}

/**
 * Resolves to undefined if the user lacks the permission, the thing does not exist, or the cluster
 * does not support the request. Any other error is passed on, since it says nothing of the thing.
 */
export async function ifAllowed<Value>(requested: Promise<Value>): Promise<Value | undefined> {
  try {
    return await requested
  } catch (error) {
    const status = error instanceof BrokerError ? refusalFor(error)?.status : undefined
    if (status === 403 || status === 404) return undefined
    if (hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) return undefined
    throw error
  }
}

/** Resolves to undefined after any error of a broker. It suits figures that may be unknown. */
export async function ifAnswered<Value>(requested: Promise<Value>): Promise<Value | undefined> {
  try {
    return await requested
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
}

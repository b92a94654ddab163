import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import { asHttpError, CodedError } from '../../errors.ts'

/** Gives an error the code that it has in v3, where 40403 is an unknown topic. */
export function asV3Error(error: unknown): unknown {
  if (error instanceof CodedError && error.code === 40401)
    return new CodedError(40403, error.message)
  if (!(error instanceof BrokerError) || error.isRetriable) return asHttpError(error)
  if (error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return new CodedError(40403, error.message)
  return new CodedError(error.code === ErrorCode.GROUP_ID_NOT_FOUND ? 404 : 40002, error.message)
}

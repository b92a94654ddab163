import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { isRetriable } from '../../client/kafka-client.ts'
import { UnknownOutcome } from '../../client/publisher.ts'
import { ConflictError } from '../../client/refused-records.ts'
import { type HttpResponse, NetworkError } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import { jsonResponse } from '../../http/responses.ts'

/** An error with one of the REST Proxy's codes, whose first three digits are the status. */
export class CodedError extends HttpError {
  readonly code: number

  constructor(code: number, message: string, headers?: HttpError['headers']) {
    super(Number(String(code).slice(0, 3)), message, headers)
    this.code = code
  }
}

/** The error for a conditional append whose key does not have the expected offset. */
class Conflict extends HttpError {
  readonly currentOffset: number | undefined

  constructor({ message, currentOffset }: ConflictError) {
    super(409, message, currentOffset === undefined ? {} : entityTag(currentOffset))
    this.currentOffset = currentOffset
  }
}

/** Returns the header with the offset that a conditional append has to expect. */
export function entityTag(offset: number): HttpError['headers'] {
  return { etag: `"${offset}"` }
}

/** Encodes an error in the format of the REST Proxy, which all routes use. */
export function errorResponse(error: HttpError): HttpResponse {
  return jsonResponse(error.status, errorBody(error))
}

export function errorBody(error: HttpError): {
  error_code: number
  message: string
  currentOffset?: number
} {
  const code = error instanceof CodedError ? error.code : error.status
  const body = { error_code: code, message: error.message }
  const currentOffset = error instanceof Conflict ? error.currentOffset : undefined
  return currentOffset === undefined ? body : { ...body, currentOffset }
}

const STATUSES: ReadonlyMap<number, number> = new Map([
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 404],
  [ErrorCode.INVALID_TOPIC_EXCEPTION, 400],
  [ErrorCode.MESSAGE_TOO_LARGE, 413],
  [ErrorCode.RECORD_LIST_TOO_LARGE, 413],
  [ErrorCode.INVALID_RECORD, 422],
  [ErrorCode.INVALID_TIMESTAMP, 422],
  [ErrorCode.TOPIC_ALREADY_EXISTS, 409],
  [ErrorCode.UNKNOWN_SERVER_ERROR, 500],
])

export function isClusterError(error: unknown): error is BrokerError | NetworkError {
  return error instanceof BrokerError || error instanceof NetworkError
}

/** Converts an error of the cluster to an `HttpError`. Returns other errors as they are. */
export function asHttpError(error: unknown): unknown {
  if (error instanceof UnknownOutcome) return new HttpError(504, error.message)
  if (error instanceof ConflictError) return new Conflict(error)
  if (!isClusterError(error)) return error
  const known = error instanceof BrokerError ? STATUSES.get(error.code) : undefined
  if (known !== undefined) return new HttpError(known, error.message)
  if (error instanceof BrokerError && !isRetriable(error)) return new HttpError(400, error.message)
  return new HttpError(503, error.message, { 'retry-after': '1' })
}

import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { isRetriable } from '../../client/kafka-client.ts'
import { UnknownOutcome } from '../../client/publisher.ts'
import { NetworkError } from '../../env/env.ts'

/** The codes of gRPC that are errors, each with its number and its status in REST. */
export const CODES = {
  CANCELLED: { number: 1, httpStatus: 499 },
  UNKNOWN: { number: 2, httpStatus: 500 },
  INVALID_ARGUMENT: { number: 3, httpStatus: 400 },
  DEADLINE_EXCEEDED: { number: 4, httpStatus: 504 },
  NOT_FOUND: { number: 5, httpStatus: 404 },
  ALREADY_EXISTS: { number: 6, httpStatus: 409 },
  PERMISSION_DENIED: { number: 7, httpStatus: 403 },
  RESOURCE_EXHAUSTED: { number: 8, httpStatus: 429 },
  FAILED_PRECONDITION: { number: 9, httpStatus: 400 },
  ABORTED: { number: 10, httpStatus: 409 },
  OUT_OF_RANGE: { number: 11, httpStatus: 400 },
  UNIMPLEMENTED: { number: 12, httpStatus: 501 },
  INTERNAL: { number: 13, httpStatus: 500 },
  UNAVAILABLE: { number: 14, httpStatus: 503 },
  DATA_LOSS: { number: 15, httpStatus: 500 },
  UNAUTHENTICATED: { number: 16, httpStatus: 401 },
} as const

export type Code = keyof typeof CODES

export const ERROR_INFO = 'type.googleapis.com/google.rpc.ErrorInfo'

/** A `google.rpc.ErrorInfo`, the only detail that clients of Pub/Sub read. */
export interface ErrorInfo {
  readonly reason: string
  readonly domain: string
  readonly metadata: ReadonlyMap<string, string>
}

/** The error with which a call fails: a gRPC code, a message and details. */
export class StatusError extends Error {
  override readonly name = 'StatusError'
  readonly code: Code
  readonly details: readonly ErrorInfo[]

  constructor(code: Code, message: string, details: readonly ErrorInfo[] = []) {
    super(message)
    this.code = code
    this.details = details
  }
}

export function invalid(message: string): StatusError {
  return new StatusError('INVALID_ARGUMENT', message)
}

/** Programs match the texts of this error and of `alreadyExists`, so they are Google's. */
export function notFound(name: string): StatusError {
  return new StatusError('NOT_FOUND', `Resource not found (resource=${lastPartOf(name)}).`)
}

export function alreadyExists(name: string): StatusError {
  const message = `Resource already exists in the project (resource=${lastPartOf(name)}).`
  return new StatusError('ALREADY_EXISTS', message)
}

/** Returns the error for a feature of Pub/Sub that the gateway lacks. */
export function notServed(feature: string): StatusError {
  return new StatusError('UNIMPLEMENTED', `Ottla does not support ${feature}.`)
}

/** Returns the error for a limit on the number of resources. */
export function tooMany(limit: string): StatusError {
  return new StatusError('RESOURCE_EXHAUSTED', `The limit of ${limit} is reached.`)
}

function lastPartOf(name: string): string {
  return name.slice(name.lastIndexOf('/') + 1)
}

const OF_BROKER: ReadonlyMap<number, Code> = new Map([
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'NOT_FOUND'],
  [ErrorCode.UNKNOWN_TOPIC_ID, 'NOT_FOUND'],
  [ErrorCode.TOPIC_ALREADY_EXISTS, 'ALREADY_EXISTS'],
  [ErrorCode.INVALID_TOPIC_EXCEPTION, 'INVALID_ARGUMENT'],
  [ErrorCode.INVALID_RECORD, 'INVALID_ARGUMENT'],
  [ErrorCode.MESSAGE_TOO_LARGE, 'INVALID_ARGUMENT'],
  [ErrorCode.RECORD_LIST_TOO_LARGE, 'INVALID_ARGUMENT'],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'PERMISSION_DENIED'],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, 'PERMISSION_DENIED'],
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'PERMISSION_DENIED'],
  [ErrorCode.THROTTLING_QUOTA_EXCEEDED, 'RESOURCE_EXHAUSTED'],
])

/** Converts an error to a status, or returns undefined for a bug. Clients retry UNAVAILABLE. */
export function statusOf(error: unknown): StatusError | undefined {
  if (error instanceof StatusError) return error
  if (error instanceof NetworkError || error instanceof UnknownOutcome) {
    return new StatusError('UNAVAILABLE', error.message)
  }
  if (!(error instanceof BrokerError)) return undefined
  const otherwise = isRetriable(error) ? 'UNAVAILABLE' : 'FAILED_PRECONDITION'
  return new StatusError(OF_BROKER.get(error.code) ?? otherwise, error.message)
}

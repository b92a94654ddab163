import { HttpError } from '../../../http/http-error.ts'
import { refusalFor } from '../../../services/refusals.ts'
import { ACCOUNT } from './arns.ts'

/** An error of the Kinesis API. SDKs choose their exception, and whether to retry, by `type`. */
export class KinesisError extends HttpError {
  readonly type: string

  constructor(type: string, message: string, status = 400) {
    super(status, message)
    this.type = type
  }
}

const ofType = (type: string) => (message: string) => new KinesisError(type, message)

export const accessDenied = ofType('AccessDeniedException')
export const invalidArgument = ofType('InvalidArgumentException')
export const limitExceeded = ofType('LimitExceededException')
export const notFound = ofType('ResourceNotFoundException')
export const inUse = ofType('ResourceInUseException')
export const serializationError = ofType('SerializationException')
export const throughputExceeded = ofType('ProvisionedThroughputExceededException')
export const unknownOperation = ofType('UnknownOperationException')
export const validationError = ofType('ValidationException')

/** Returns a stream's name in the form that AWS's error messages use. */
export function inAccount(stream: string): string {
  return `${stream} under account ${ACCOUNT}`
}

export function streamNotFound(stream: string): KinesisError {
  return notFound(`Stream ${inAccount(stream)} not found.`)
}

/** Throws the success error of a dry run if `DryRun` is set. Call it after all other checks. */
export function endDryRun({ DryRun }: { readonly DryRun?: boolean | undefined }): void {
  if (DryRun !== true) return
  const message = 'The request would have succeeded, but the DryRun parameter was specified.'
  throw new KinesisError('DryRunOperationException', message)
}

const TYPES: ReadonlyMap<number, string> = new Map([
  [403, 'AccessDeniedException'],
  [404, 'ResourceNotFoundException'],
  [409, 'ResourceInUseException'],
  [429, 'LimitExceededException'],
])

/** Converts an error of the cluster or of the port. Returns undefined for a bug. */
export function asKinesisError(error: unknown): KinesisError | undefined {
  if (error instanceof KinesisError) return error
  const refusal = refusalFor(error)
  if (refusal === undefined) return undefined
  const { status, message } = refusal
  if (status === 500) return new KinesisError('InternalFailure', message, status)
  if (status > 500) return new KinesisError('ServiceUnavailable', message, 503)
  return new KinesisError(TYPES.get(status) ?? 'InvalidArgumentException', message)
}

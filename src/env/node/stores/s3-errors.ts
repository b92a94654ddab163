import { errorText } from '../../../base/error-text.ts'
import {
  ObjectStoreError,
  type ObjectStoreFailure,
  type ObjectStoreSettings,
} from '../../object-store.ts'

export interface S3Call {
  /** What the call does, in words that complete the error message "cannot …". */
  readonly action: string
  /** The size of the body that the call sends. */
  readonly sizeBytes?: number
  readonly isConditional?: boolean
}

const WRONG_REGION = 'the bucket is in another region'
/** Explanations by error code. A store's own text may quote the key or the signed request. */
const MISTAKES: Readonly<Record<string, string>> = {
  NoSuchBucket: 'the bucket does not exist',
  InvalidBucketName: 'the name of the bucket is invalid',
  InvalidAccessKeyId: 'the access key is unknown',
  SignatureDoesNotMatch: 'the secret key is wrong',
  InvalidToken: 'the session token is invalid',
  AccessDenied: 'access is denied; objects must be listed, read, written and deleted',
  RequestTimeTooSkewed: 'the clock of this machine is wrong',
  PermanentRedirect: WRONG_REGION,
  AuthorizationHeaderMalformed: WRONG_REGION,
  IllegalLocationConstraintException: WRONG_REGION,
  InvalidObjectState: 'a lifecycle rule of the bucket has archived the object',
  CredentialsProviderError:
    'no credentials are found, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
}
/** Retriable failures with a status below 500. */
const RETRIABLE = /^(RequestTimeout|ExpiredToken|BadDigest|IncompleteBody|NoSuchUpload|SlowDown)$/

/** Returns the code of an SDK error, and its HTTP status if the store has responded. */
export function answerOf(error: unknown): { code: string; status: number | undefined } {
  if (typeof error !== 'object' || error === null) return { code: '', status: undefined }
  const { name, $metadata }: { name?: string; $metadata?: { httpStatusCode?: number } } = error
  return { code: name ?? '', status: $metadata?.httpStatusCode }
}

export function storeErrorOf(
  error: unknown,
  call: S3Call,
  { url, endpoint }: ObjectStoreSettings,
): ObjectStoreError {
  if (error instanceof ObjectStoreError) return error
  const [failure, reason] = diagnose(error, call)
  const place = endpoint === undefined ? url : `${url} at ${endpoint}`
  return new ObjectStoreError(failure, `cannot ${call.action} in ${place}: ${reason}`)
}

function diagnose(error: unknown, { isConditional }: S3Call): [ObjectStoreFailure, string] {
  const { code, status } = answerOf(error)
  if (isConditional === true) {
    if (status === 412 || code === 'NoSuchKey') return ['condition', 'it has another writer']
    if (status === 501 || code === 'NotImplemented') {
      return ['settings', 'the store has no conditional writes (If-Match, If-None-Match)']
    }
  }
  if (Object.hasOwn(MISTAKES, code)) return ['settings', `${MISTAKES[code]} (${code})`]
  if (status === undefined) {
    const [text = ''] = errorText(error).split('\n')
    const isOfTls = /certificate|SSL routines|wrong version number/i.test(text)
    return [isOfTls ? 'settings' : 'unavailable', text || code]
  }
  const isFromS3 = !/^(Error|Unknown|UnknownError|SyntaxError|\d+)$/.test(code)
  const reason = isFromS3 ? `${code} (status ${status})` : `status ${status}, not in the form of S3`
  const isRetriable = status >= 500 || [408, 409, 429].includes(status) || RETRIABLE.test(code)
  return [isRetriable ? 'unavailable' : 'settings', reason]
}

import type { HttpRequest } from '../../../env/env.ts'
import { dateAt, parseDate } from '../../../env/node/date-at.ts'
import { KinesisError } from '../api/errors.ts'

export const ALGORITHM = 'AWS4-HMAC-SHA256'
const MAX_SKEW_MINUTES = 5
/** A region's length is limited, because signing keys are cached by their scope. */
const MAX_REGION_LENGTH = 64

/** What the headers of a signed request claim. */
export interface Authorization {
  readonly keyId: string
  readonly scope: string
  /** The time of signing, such as 20260102T030405Z. */
  readonly time: string
  readonly signedHeaders: readonly string[]
  readonly signature: Buffer
}

/** Checks all that needs neither the secret nor the body. Throws `KinesisError`. */
export function authorizationOf(request: HttpRequest, nowMs: number): Authorization {
  const header = request.header('authorization')
  if (!header) {
    throw new KinesisError('MissingAuthenticationTokenException', 'Missing Authentication Token')
  }
  if (!header.startsWith(`${ALGORITHM} `)) {
    throw incomplete(`Authorization header requires the algorithm '${ALGORITHM}'.`)
  }
  const parameters = header.slice(ALGORITHM.length).split(/,(?= *(?:Credential|Sign\w{1,9})=)/)
  const parameter = (name: string) => {
    const found = parameters.map((each) => each.trim()).find((each) => each.startsWith(`${name}=`))
    if (found !== undefined) return found.slice(name.length + 1)
    throw incomplete(`Authorization header requires '${name}' parameter.`)
  }
  const credential = parameter('Credential').split('/')
  const signature = parameter('Signature')
  const signedHeaders = parameter('SignedHeaders').split(';')
  const signedAtMs = signingTimeMs(request)
  const time = basicFormat(signedAtMs)
  // The scope is taken from the end, since the name of a user may have slashes.
  const scope = credential.splice(-4)
  checkScope(credential.length > 0 ? scope : [], time)
  checkSignedHeaders(signedHeaders)
  checkTime(signedAtMs, nowMs)
  return {
    keyId: Buffer.from(credential.join('/'), 'latin1').toString(),
    scope: scope.join('/'),
    time,
    signedHeaders,
    signature: Buffer.from(/^[0-9a-f]{64}$/.test(signature) ? signature : '', 'hex'),
  }
}

function signingTimeMs(request: HttpRequest): number {
  const text = request.header('x-amz-date') ?? request.header('date')
  if (text === undefined) {
    throw incomplete(
      "Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.",
    )
  }
  const extended = text.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z')
  const timeMs = extended !== text || text.endsWith(' GMT') ? parseDate(extended) : Number.NaN
  if (Number.isNaN(timeMs)) throw incomplete("Date must be in ISO-8601 'basic format'.")
  return timeMs
}

function checkScope([day, region, service, terminator]: readonly string[], time: string): void {
  if (region === undefined) {
    throw incomplete(
      'Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term.',
    )
  }
  if (terminator !== 'aws4_request') {
    throw invalidSignature("Credential should be scoped with a valid terminator: 'aws4_request'.")
  }
  if (service !== 'kinesis') {
    throw invalidSignature("Credential should be scoped to correct service: 'kinesis'.")
  }
  if (region === '' || region.length > MAX_REGION_LENGTH) {
    throw invalidSignature('Credential should be scoped to a valid region.')
  }
  if (day !== time.slice(0, 8)) {
    throw invalidSignature(
      'Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP.',
    )
  }
}

function checkSignedHeaders(names: readonly string[]): void {
  if (!names.includes('host') && !names.includes(':authority')) {
    throw invalidSignature("'Host' or ':authority' must be a 'SignedHeader'.")
  }
  // Otherwise a captured DescribeStream could be replayed as DeleteStream, whose body is the same.
  if (!names.includes('x-amz-target')) {
    throw invalidSignature("'X-Amz-Target' must be a 'SignedHeader'.")
  }
  // Otherwise a small request could have a long header hashed thousands of times.
  if (new Set(names).size < names.length) throw incomplete("'SignedHeaders' repeats a header.")
}

/** Refuses a skewed time. Some SDKs correct their clock only if the message starts as AWS's. */
function checkTime(signedAtMs: number, nowMs: number): void {
  const skewMs = MAX_SKEW_MINUTES * 60_000
  if (Math.abs(signedAtMs - nowMs) <= skewMs) return
  const [time, now] = [basicFormat(signedAtMs), basicFormat(nowMs)]
  throw invalidSignature(
    signedAtMs < nowMs
      ? `Signature expired: ${time} is now earlier than ${basicFormat(nowMs - skewMs)} (${now} - ${MAX_SKEW_MINUTES} min.)`
      : `Signature not yet current: ${time} is still later than ${basicFormat(nowMs + skewMs)} (${now} + ${MAX_SKEW_MINUTES} min.)`,
  )
}

function basicFormat(timeMs: number): string {
  return dateAt(timeMs)
    .toISOString()
    .replace(/[-:]|\.\d+/g, '')
}

function incomplete(message: string): KinesisError {
  return new KinesisError('IncompleteSignatureException', message)
}

export function invalidSignature(message: string): KinesisError {
  return new KinesisError('InvalidSignatureException', message)
}

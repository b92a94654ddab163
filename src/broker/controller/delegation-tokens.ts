import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import { tokenWithHmac } from '../../security/delegation-tokens.ts'
import type { DelegationTokenImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision } from './decision.ts'

export interface TokenRules {
  readonly secret: string
  readonly nowMs: number
  readonly maxLifetimeMs: number
  /** Time until a token expires unless it is renewed. */
  readonly renewalMs: number
  readonly maxTokens: number
}

export interface TokenRequest {
  readonly tokenId: string
  readonly owner: string
  readonly requester: string
  readonly renewers: readonly string[]
  /** The requested lifetime of the token. 0 or a negative value means the configured maximum. */
  readonly lifetimeMs: number
}

export interface TokenChange {
  /** The principal that sends the request. */
  readonly principal: string
  readonly hmac: Buffer
  /**
   * New remaining lifetime. If negative, a renewal uses the default, and an expiry takes effect at
   * once.
   */
  readonly periodMs: number
}

const MAX_TEXT_LENGTH = 4_096
const MAX_RENEWERS = 100

export function decideCreateToken(
  image: MetadataImage,
  { lifetimeMs, ...token }: TokenRequest,
  { nowMs, maxLifetimeMs, renewalMs, maxTokens }: TokenRules,
): Decision<DelegationTokenImage> {
  const { owner, requester, renewers } = token
  if ([owner, requester, ...renewers].some((text) => text.length > MAX_TEXT_LENGTH)) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'a principal is too long')
  }
  if (renewers.length > MAX_RENEWERS) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, `a token has at most ${MAX_RENEWERS} renewers`)
  }
  const records = withoutExpired(image, nowMs)
  if (image.delegationTokens.size - records.length >= maxTokens) {
    throw new KafkaError(ErrorCode.POLICY_VIOLATION, `there are at most ${maxTokens} tokens`)
  }
  const maxTimestamp =
    nowMs + (lifetimeMs > 0 ? Math.min(lifetimeMs, maxLifetimeMs) : maxLifetimeMs)
  const expirationTimestamp = Math.min(maxTimestamp, nowMs + renewalMs)
  const response = { ...token, issueTimestamp: nowMs, maxTimestamp, expirationTimestamp }
  records.push({ type: 'DelegationTokenRecord', ...response })
  return { records, response }
}

/** Extends the lifetime of a token. Responds with its new expiry time. */
export function decideRenewToken(
  image: MetadataImage,
  change: TokenChange,
  rules: TokenRules,
): Decision<number> {
  const token = changeableToken(image, change, rules)
  const periodMs = change.periodMs <= 0 ? rules.renewalMs : change.periodMs
  return movedTo(token, Math.min(token.maxTimestamp, rules.nowMs + periodMs))
}

export function decideExpireToken(
  image: MetadataImage,
  change: TokenChange,
  rules: TokenRules,
): Decision<number> {
  const { nowMs } = rules
  const token = changeableToken(image, change, rules)
  if (change.periodMs >= 0) {
    return movedTo(token, Math.min(token.maxTimestamp, nowMs + change.periodMs))
  }
  const { tokenId } = token
  return { records: [{ type: 'RemoveDelegationTokenRecord', tokenId }], response: nowMs }
}

/** Returns the principals that may see and renew the token. */
export function usersOf({ owner, requester, renewers }: DelegationTokenImage): readonly string[] {
  return [owner, requester, ...renewers]
}

function changeableToken(
  image: MetadataImage,
  { principal, hmac }: TokenChange,
  { secret, nowMs }: TokenRules,
): DelegationTokenImage {
  const token = tokenWithHmac(image.delegationTokens.values(), secret, hmac)
  if (token === undefined) {
    throw new KafkaError(ErrorCode.DELEGATION_TOKEN_NOT_FOUND, 'there is no such token')
  }
  if (!usersOf(token).includes(principal)) {
    const reason = 'the user neither owns the token nor may renew it'
    throw new KafkaError(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, reason)
  }
  if (token.expirationTimestamp < nowMs) {
    throw new KafkaError(ErrorCode.DELEGATION_TOKEN_EXPIRED, 'the token has expired')
  }
  return token
}

function movedTo(token: DelegationTokenImage, expirationTimestamp: number): Decision<number> {
  const record = { type: 'DelegationTokenRecord', ...token, expirationTimestamp } as const
  return { records: [record], response: expirationTimestamp }
}

/** Returns records that remove expired tokens. They are written when the next token is created. */
function withoutExpired(image: MetadataImage, nowMs: number): MetadataRecord[] {
  return [...image.delegationTokens.values()]
    .filter(({ expirationTimestamp }) => expirationTimestamp < nowMs)
    .map(({ tokenId }) => ({ type: 'RemoveDelegationTokenRecord', tokenId }))
}

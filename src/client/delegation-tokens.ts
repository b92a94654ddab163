import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

export interface DelegationToken {
  readonly tokenId: string
  readonly hmac: Buffer
  readonly owner: string
  readonly requester: string
  readonly renewers: readonly string[]
  readonly issuedAtMs: number
  readonly expiresAtMs: number
  readonly lastsUntilMs: number
}

/**
 * Creates a token for the given owner, or else for the user of this connection. A lifetime of -1 is
 * the longest possible.
 */
export async function createToken(
  client: KafkaClient,
  renewers: readonly string[],
  maxLifetimeMs: number,
  owner: string | undefined,
): Promise<DelegationToken> {
  const { principalType = null, principalName = null } = owner === undefined ? {} : partsOf(owner)
  const request = {
    ownerPrincipalType: principalType,
    ownerPrincipalName: principalName,
    renewers: renewers.map(partsOf),
    maxLifetimeMs,
  }
  const token = await client.send('CreateDelegationToken', request)
  throwIfError(token)
  return {
    tokenId: token.tokenId,
    hmac: token.hmac,
    owner: nameOf(token),
    requester: `${token.tokenRequesterPrincipalType}:${token.tokenRequesterPrincipalName}`,
    renewers,
    issuedAtMs: token.issueTimestampMs,
    expiresAtMs: token.expiryTimestampMs,
    lastsUntilMs: token.maxTimestampMs,
  }
}

/** Returns the tokens of these owners, or all, as far as the connection's user may see them. */
export async function describeTokens(
  client: KafkaClient,
  owners: readonly string[],
): Promise<DelegationToken[]> {
  const request = { owners: owners.length === 0 ? null : owners.map(partsOf) }
  const response = await client.withRetries(() => client.send('DescribeDelegationToken', request))
  throwIfError(response)
  return response.tokens.map((token) => ({
    tokenId: token.tokenId,
    hmac: token.hmac,
    owner: nameOf(token),
    requester: `${token.tokenRequesterPrincipalType}:${token.tokenRequesterPrincipalName}`,
    renewers: token.renewers.map(nameOf),
    issuedAtMs: token.issueTimestamp,
    expiresAtMs: token.expiryTimestamp,
    lastsUntilMs: token.maxTimestamp,
  }))
}

/** Returns the new time of expiry. A period of -1 is the longest possible. */
export async function renewToken(client: KafkaClient, hmac: Buffer, periodMs: number) {
  const response = await client.send('RenewDelegationToken', { hmac, renewPeriodMs: periodMs })
  throwIfError(response)
  return response.expiryTimestampMs
}

/** Returns the new time of expiry. A period of -1 ends the token at once. */
export async function expireToken(client: KafkaClient, hmac: Buffer, periodMs: number) {
  const response = await client.send('ExpireDelegationToken', {
    hmac,
    expiryTimePeriodMs: periodMs,
  })
  throwIfError(response)
  return response.expiryTimestampMs
}

interface Principal {
  readonly principalType: string
  readonly principalName: string
}

function partsOf(principal: string): Principal {
  const colon = principal.indexOf(':')
  return { principalType: principal.slice(0, colon), principalName: principal.slice(colon + 1) }
}

function nameOf({ principalType, principalName }: Principal): string {
  return `${principalType}:${principalName}`
}

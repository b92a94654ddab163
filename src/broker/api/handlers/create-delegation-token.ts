import { type CreateDelegationTokenResponseDraft, ErrorCode, KafkaError } from '#protocol'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import { tokenHmac } from '../../../security/delegation-tokens.ts'
import { printPrincipal } from '../../../security/principal.ts'
import { accessOf } from '../authorization/authorization.ts'
import { principalFields, refuseTokenRequest } from '../delegation-tokens.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { orKafkaError } from '../responses.ts'

// CreateDelegationToken v1–3
// Creates a token with which a client can authenticate as the token's owner until it expires
// (KIP-48), using SCRAM.
// v2: flexible. v3: for another owner (KIP-373).
export const createDelegationToken: Handler<'CreateDelegationToken'> = async (context, request) => {
  const requester = printPrincipal(context.caller.principal)
  const { ownerPrincipalType, ownerPrincipalName } = request
  const owner = ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : requester
  const refuse = (errorCode: number): CreateDelegationTokenResponseDraft => {
    const noTimes = { issueTimestampMs: -1, expiryTimestampMs: -1, maxTimestampMs: -1 }
    const nothing = { tokenId: '', hmac: Buffer.alloc(0), throttleTimeMs: 0, ...noTimes }
    return { errorCode, ...nothing, ...whose(owner, requester) }
  }
  const refusal = refuseTokenRequest(context)
  if (refusal !== ErrorCode.NONE) return refuse(refusal)
  const renewers = request.renewers.map(
    ({ principalType, principalName }) => `${principalType}:${principalName}`,
  )
  if ([owner, ...renewers].some((principal) => !principal.startsWith('User:'))) {
    return refuse(ErrorCode.INVALID_PRINCIPAL_TYPE)
  }
  if (owner !== requester && !mayActFor(context, owner)) {
    return refuse(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
  }
  const token = await orKafkaError(
    context.broker.controller.createDelegationToken({
      ...{ owner, requester, renewers },
      lifetimeMs: request.maxLifetimeMs,
    }),
  )
  if (token instanceof KafkaError) return refuse(token.code)
  return {
    errorCode: ErrorCode.NONE,
    ...whose(owner, requester),
    issueTimestampMs: token.issueTimestamp,
    expiryTimestampMs: token.expirationTimestamp,
    maxTimestampMs: token.maxTimestamp,
    tokenId: token.tokenId,
    hmac: tokenHmac(context.broker.config.get('delegation.token.secret.key') ?? '', token.tokenId),
    throttleTimeMs: 0,
  }
}

function whose(owner: string, requester: string) {
  const { principalType, principalName } = principalFields(requester)
  return {
    ...principalFields(owner),
    tokenRequesterPrincipalType: principalType,
    tokenRequesterPrincipalName: principalName,
  }
}

function mayActFor(context: RequestContext, owner: string): boolean {
  return accessOf(context)?.may(Operation.CREATE_TOKENS, ResourceType.USER, owner) ?? true
}

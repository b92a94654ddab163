import { ErrorCode } from '#protocol'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import { tokenHmac } from '../../../security/delegation-tokens.ts'
import { printPrincipal } from '../../../security/principal.ts'
import { usersOf } from '../../controller/delegation-tokens.ts'
import type { DelegationTokenImage } from '../../metadata/image.ts'
import { accessOf } from '../authorization/authorization.ts'
import { principalFields, refuseTokenRequest } from '../delegation-tokens.ts'
import type { Handler, RequestContext } from '../request-context.ts'

// DescribeDelegationToken v1–3
// Returns the tokens that the given principals own or may renew, limited to those that the caller
// may see: its own, and those permitted by ACLs. Null for `owners` means all, an empty list none.
// v2: flexible. v3: requester of the token.
export const describeDelegationToken: Handler<'DescribeDelegationToken'> = (
  context,
  { owners },
) => {
  const errorCode = refuseTokenRequest(context)
  if (errorCode !== ErrorCode.NONE) return { errorCode, tokens: [], throttleTimeMs: 0 }
  const named =
    owners &&
    new Set(owners.map(({ principalType, principalName }) => `${principalType}:${principalName}`))
  const secret = context.broker.config.get('delegation.token.secret.key') ?? ''
  const tokens = [...context.broker.metadata.current.delegationTokens.values()]
    .filter((token) => named === null || usersOf(token).some((user) => named.has(user)))
    .filter((token) => maySee(context, token))
  return {
    errorCode,
    throttleTimeMs: 0,
    tokens: tokens.map((token) => {
      const requester = principalFields(token.requester)
      return {
        ...principalFields(token.owner),
        tokenRequesterPrincipalType: requester.principalType,
        tokenRequesterPrincipalName: requester.principalName,
        issueTimestamp: token.issueTimestamp,
        expiryTimestamp: token.expirationTimestamp,
        maxTimestamp: token.maxTimestamp,
        tokenId: token.tokenId,
        hmac: tokenHmac(secret, token.tokenId),
        renewers: token.renewers.map(principalFields),
      }
    }),
  }
}

function maySee(context: RequestContext, token: DelegationTokenImage): boolean {
  if (usersOf(token).includes(printPrincipal(context.caller.principal))) return true
  const access = accessOf(context)
  return (
    access === undefined ||
    access.may(Operation.DESCRIBE, ResourceType.DELEGATION_TOKEN, token.tokenId) ||
    access.may(Operation.DESCRIBE_TOKENS, ResourceType.USER, token.owner)
  )
}

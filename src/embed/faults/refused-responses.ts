// Builds error responses from the broker's authorizations, which know the shape of each refusal.
import { type ApiName, ErrorCode, type Requests, type ResponseDrafts } from '#protocol'
import type { Authorization } from '../../broker/api/authorization/authorization.ts'
import { authorizations } from '../../broker/api/authorization/table.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { Authorizer } from '../../security/acls/authorizer.ts'
import { ANONYMOUS } from '../../security/principal.ts'

const REFUSALS: ReadonlySet<unknown> = new Set([
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
])

/** What any handler answers once the authorization has taken every item out of the request. */
const NO_ITEMS = {
  throttleTimeMs: 0,
  groups: [],
  responses: [],
  results: [],
  topics: [],
  transactionStates: [],
}

/**
 * Returns the response for a caller without any permission, with `errorCode` in place of each
 * refusal. Returns undefined for an API that has no authorization of its own.
 */
export function refusedResponse<Name extends ApiName>(
  name: Name,
  request: Requests[Name],
  errorCode: ErrorCode,
  context: RequestContext,
): ResponseDrafts[Name] | undefined {
  const authorization: Authorization<Name> | string = authorizations[name]
  if (typeof authorization === 'string') return undefined
  const authorizer = new Authorizer({ superUsers: '', allowWithoutAcls: false })
  const nothing = authorizer.accessOf({ principal: ANONYMOUS, remoteAddress: '' }, new Map())
  // The casts are safe: NO_ITEMS has the list of each such response, and `withCode` keeps shapes.
  const refused = authorization(nothing, context, request, () => NO_ITEMS as never)
  return withCode(refused, errorCode) as ResponseDrafts[Name]
}

function withCode(value: unknown, errorCode: ErrorCode): unknown {
  if (Array.isArray(value)) return value.map((each) => withCode(each, errorCode))
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value
  const fields = Object.entries(value).map(([name, field]) => {
    if (name === 'errorMessage') return [name, null]
    const isRefusal = /^(errorCode|partitionErrorCode)$/.test(name) && REFUSALS.has(field)
    return [name, isRefusal ? errorCode : withCode(field, errorCode)]
  })
  return Object.fromEntries(fields)
}

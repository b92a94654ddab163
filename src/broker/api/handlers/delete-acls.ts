import { ErrorCode } from '#protocol'
import type { AclsDeleted } from '../../controller/acls.ts'
import type { Outcome } from '../../controller/decision.ts'
import { aclFilter } from '../acl-filter.ts'
import { inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields, NO_AUTHORIZER } from '../responses.ts'

// DeleteAcls v0–3
// Deletes all ACLs that match a filter, and returns them. Without an authorizer, each filter fails
// with SECURITY_DISABLED.
// v1: pattern types (KIP-290). v2: flexible. v3: resource type user.
export const deleteAcls: Handler<'DeleteAcls'> = async ({ broker }, { filters }) => {
  const { authorizer, clock, controller } = broker
  if (authorizer === undefined) {
    const refusal = { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: NO_AUTHORIZER }
    return {
      throttleTimeMs: 0,
      filterResults: filters.map(() => ({ ...refusal, matchingAcls: [] })),
    }
  }
  const changes = filters.map((filter, index) => ({
    // The key is the index, because a filter may appear twice, even in different chunks.
    key: String(index),
    size: 1,
    filter: aclFilter(filter),
  }))
  const outcomes = await inChunks(
    { clock, controller },
    changes,
    (chunk) => controller.deleteAcls(chunk.map(({ filter }) => filter)),
    (_change, error): Outcome<AclsDeleted> => ({ error }),
  )
  return {
    throttleTimeMs: 0,
    filterResults: outcomes.map(({ error, value = [] }) => ({
      ...errorFields(error),
      matchingAcls: value.map((acl) => ({ ...errorFields(undefined), ...acl })),
    })),
  }
}

import { type DescribeAclsResponseDraft, ErrorCode, KafkaError } from '#protocol'
import { type AclFilter, passes } from '../../../security/acls/acl.ts'
import { requireKnown } from '../../controller/acls.ts'
import type { AclImage } from '../../metadata/image.ts'
import { aclFilter } from '../acl-filter.ts'
import type { Handler } from '../request-context.ts'
import { errorFields, NO_AUTHORIZER } from '../responses.ts'

type Resource = DescribeAclsResponseDraft['resources'][number]

// DescribeAcls v0–3
// Returns the ACLs that match the filter, by resource pattern. Without an authorizer it returns
// SECURITY_DISABLED, on which user interfaces hide their ACL page.
// v1: pattern types (KIP-290). v2: flexible. v3: resource type user.
export const describeAcls: Handler<'DescribeAcls'> = ({ broker }, request) => {
  if (broker.authorizer === undefined) {
    const errorCode = ErrorCode.SECURITY_DISABLED
    return { throttleTimeMs: 0, errorCode, errorMessage: NO_AUTHORIZER, resources: [] }
  }
  const filter = aclFilter(request)
  try {
    requireKnown(filter)
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { throttleTimeMs: 0, ...errorFields(error), resources: [] }
  }
  const resources = byResource(broker.metadata.current.acls.values(), filter)
  return { throttleTimeMs: 0, ...errorFields(undefined), resources }
}

function byResource(acls: Iterable<AclImage>, filter: AclFilter): Resource[] {
  const resources = new Map<string, Resource & { acls: Resource['acls'][number][] }>()
  for (const acl of acls) {
    if (!passes(acl, filter)) continue
    const { resourceType, resourceName, patternType } = acl
    const { principal, host, operation, permissionType } = acl
    const key = `${resourceType}/${patternType}/${resourceName}`
    const create = () => ({ resourceType, resourceName, patternType, acls: [] })
    const { acls: ofResource } = resources.getOrInsertComputed(key, create)
    ofResource.push({ principal, host, operation, permissionType })
  }
  return [...resources.values()]
}

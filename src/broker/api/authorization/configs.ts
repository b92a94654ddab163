import type { ResponseDrafts } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import {
  type Authorization,
  type AuthorizationFor,
  clusterRefused,
  GROUP,
  groupRefused,
  mapResponse,
  splitByAccess,
  TOPIC,
  topicRefused,
} from './authorization.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

/**
 * Reports whether the caller may access the configs of a resource. Topics and groups have their own
 * ACLs; all other resources belong to the cluster.
 */
function mayTouch(
  access: Access,
  operation: Operation,
  { resourceType, resourceName }: Resource,
): boolean {
  if (resourceType === ConfigResourceType.TOPIC) return access.may(operation, TOPIC, resourceName)
  if (resourceType === ConfigResourceType.GROUP) return access.may(operation, GROUP, resourceName)
  return access.mayOnCluster(operation)
}

function refusal({ resourceType, resourceName }: Resource) {
  return { ...refusalOf(resourceType), resourceType, resourceName }
}

function refusalOf(resourceType: number) {
  if (resourceType === ConfigResourceType.TOPIC) return topicRefused
  return resourceType === ConfigResourceType.GROUP ? groupRefused : clusterRefused
}

export const describeConfigsAuthorization: Authorization<'DescribeConfigs'> = (
  access,
  context,
  request,
  handle,
) => {
  const { allowed, refused } = splitByAccess(request.resources, (resource) =>
    mayTouch(access, Operation.DESCRIBE_CONFIGS, resource),
  )
  const reply = handle(context, { ...request, resources: allowed })
  return mapResponse(reply, (response) => ({
    ...response,
    results: [
      ...response.results,
      ...refused.map((resource) => ({ ...refusal(resource), configs: [] })),
    ],
  }))
}

/** The authorization of AlterConfigs and IncrementalAlterConfigs. */
export const alterConfigsAuthorization: AuthorizationFor<
  { readonly resources: readonly Resource[] },
  ResponseDrafts['AlterConfigs']
> = (access, context, request, handle) => {
  const { allowed, refused } = splitByAccess(request.resources, (resource) =>
    mayTouch(access, Operation.ALTER_CONFIGS, resource),
  )
  return mapResponse(handle(context, { ...request, resources: allowed }), (response) => ({
    ...response,
    responses: [...response.responses, ...refused.map(refusal)],
  }))
}

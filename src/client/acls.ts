import {
  type Acl,
  type AclFilter,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../security/acls/acl.ts'
import { accepted } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'

/** Matches every ACL. */
export const ANY_ACL: AclFilter = {
  resourceType: ResourceType.ANY,
  resourceName: null,
  patternType: PatternType.ANY,
  principal: null,
  host: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}

/** Returns the filter as requests contain it. */
function filterFields(filter: AclFilter) {
  return {
    resourceTypeFilter: filter.resourceType,
    resourceNameFilter: filter.resourceName,
    patternTypeFilter: filter.patternType,
    principalFilter: filter.principal,
    hostFilter: filter.host,
    operation: filter.operation,
    permissionType: filter.permissionType,
  }
}

export async function listAcls(cluster: Cluster, filter: AclFilter): Promise<Acl[]> {
  return cluster.patiently(async () => {
    const response = await cluster.ask('DescribeAcls', filterFields(filter))
    accepted(response)
    return response.resources.flatMap(({ acls, resourceType, resourceName, patternType }) =>
      acls.map((acl) => ({ resourceType, resourceName, patternType, ...acl })),
    )
  })
}

export async function createAcls(cluster: Cluster, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(({ patternType: resourcePatternType, ...acl }) => ({
    ...acl,
    resourcePatternType,
  }))
  await cluster.patiently(async () => {
    const { results } = await cluster.ask('CreateAcls', { creations })
    for (const result of results) accepted(result)
  })
}

/** Resolves to the deleted ACLs. */
export async function deleteAcls(cluster: Cluster, filters: readonly AclFilter[]): Promise<Acl[]> {
  return cluster.patiently(async () => {
    const { filterResults } = await cluster.ask('DeleteAcls', {
      filters: filters.map(filterFields),
    })
    for (const result of filterResults) accepted(result)
    return filterResults.flatMap(({ matchingAcls }) => matchingAcls)
  })
}

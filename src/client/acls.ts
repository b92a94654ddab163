import {
  type Acl,
  type AclFilter,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../security/acls/acl.ts'
import { accepted } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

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

export async function listAcls(cluster: KafkaClient, filter: AclFilter): Promise<Acl[]> {
  return cluster.withRetries(async () => {
    const response = await cluster.send('DescribeAcls', filterFields(filter))
    accepted(response)
    return response.resources.flatMap(({ acls, resourceType, resourceName, patternType }) =>
      acls.map((acl) => ({ resourceType, resourceName, patternType, ...acl })),
    )
  })
}

export async function createAcls(cluster: KafkaClient, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(({ patternType: resourcePatternType, ...acl }) => ({
    ...acl,
    resourcePatternType,
  }))
  await cluster.withRetries(async () => {
    const { results } = await cluster.send('CreateAcls', { creations })
    for (const result of results) accepted(result)
  })
}

/** Resolves to the deleted ACLs. */
export async function deleteAcls(
  cluster: KafkaClient,
  filters: readonly AclFilter[],
): Promise<Acl[]> {
  return cluster.withRetries(async () => {
    const { filterResults } = await cluster.send('DeleteAcls', {
      filters: filters.map(filterFields),
    })
    for (const result of filterResults) accepted(result)
    return filterResults.flatMap(({ matchingAcls }) => matchingAcls)
  })
}

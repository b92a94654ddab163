import {
  type Acl,
  type AclFilter,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../security/acls/acl.ts'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

export const ANY_ACL: AclFilter = {
  resourceType: ResourceType.ANY,
  resourceName: null,
  patternType: PatternType.ANY,
  principal: null,
  host: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}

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

export async function listAcls(client: KafkaClient, filter: AclFilter): Promise<Acl[]> {
  return client.withRetries(async () => {
    const response = await client.send('DescribeAcls', filterFields(filter))
    throwIfError(response)
    return response.resources.flatMap(({ acls, resourceType, resourceName, patternType }) =>
      acls.map((acl) => ({ resourceType, resourceName, patternType, ...acl })),
    )
  })
}

export async function createAcls(client: KafkaClient, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(({ patternType: resourcePatternType, ...acl }) => ({
    ...acl,
    resourcePatternType,
  }))
  await client.withRetries(async () => {
    const { results } = await client.send('CreateAcls', { creations })
    for (const result of results) throwIfError(result)
  })
}

export async function deleteAcls(
  client: KafkaClient,
  filters: readonly AclFilter[],
): Promise<Acl[]> {
  return client.withRetries(async () => {
    const { filterResults } = await client.send('DeleteAcls', {
      filters: filters.map(filterFields),
    })
    for (const result of filterResults) throwIfError(result)
    return filterResults.flatMap(({ matchingAcls }) => matchingAcls)
  })
}

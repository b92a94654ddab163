import { ErrorCode } from '#protocol'
import { ANY_ACL, listAcls } from '../../client/acls.ts'
import { BrokerError } from '../../client/broker-error.ts'
import { HttpError } from '../../http/http-error.ts'
import {
  type Acl,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../security/acls/acl.ts'
import type { AclData, AclsData } from './data.ts'
import type { ConsoleRequest } from './request.ts'

export async function aclsData({ client, user }: ConsoleRequest): Promise<AclsData> {
  if (!user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)) {
    throw new HttpError(403, 'you may not describe the cluster, which ACLs are a part of')
  }
  try {
    const acls = (await listAcls(client, ANY_ACL)).map(aclData)
    const keyOf = (acl: AclData) => `${acl.principal} ${acl.resourceType} ${acl.resourceName}`
    return {
      isEnabled: true,
      acls: acls.sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1)),
    }
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== ErrorCode.SECURITY_DISABLED) throw error
    return { isEnabled: false, acls: [] }
  }
}

function aclData(acl: Acl): AclData {
  return {
    principal: acl.principal,
    host: acl.host,
    isAllowed: acl.permissionType === Permission.ALLOW,
    operation: wordsFor(Operation, acl.operation),
    resourceType: wordsFor(ResourceType, acl.resourceType),
    resourceName: acl.resourceName,
    isPrefix: acl.patternType === PatternType.PREFIXED,
  }
}

function wordsFor(codes: Readonly<Record<string, number>>, code: number): string {
  const name = Object.keys(codes).find((each) => codes[each] === code)
  return name?.toLowerCase().replaceAll('_', ' ') ?? String(code)
}

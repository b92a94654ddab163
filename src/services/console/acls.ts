import { ErrorCode } from '#protocol'
import { ANY_ACL, createAcls, deleteAcls, listAcls } from '../../client/acls.ts'
import { hasCode } from '../../client/broker-error.ts'
import { HttpError } from '../../http/http-error.ts'
import {
  type Acl,
  CLUSTER_NAME,
  OPERATIONS_ON,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../security/acls/acl.ts'
import { mistakeInAcl } from '../../security/acls/acl-mistakes.ts'
import type { AclData, AclsData } from './data.ts'
import { type ActionRequest, type ConsoleRequest, forLog } from './request.ts'

const OPERATIONS = Object.fromEntries(
  Object.entries(OPERATIONS_ON).map(([type, codes]) => [
    wordsFor(ResourceType, Number(type)),
    [...codes, Operation.ALL].map((code) => wordsFor(Operation, code)),
  ]),
)

export async function aclsData({ client, user }: ConsoleRequest): Promise<AclsData> {
  if (!user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)) {
    throw new HttpError(403, 'you may not describe the cluster, which ACLs are a part of')
  }
  try {
    const acls = (await listAcls(client, ANY_ACL)).map(aclData)
    const keyOf = (acl: AclData) => `${acl.principal} ${acl.resourceType} ${acl.resourceName}`
    return {
      isEnabled: true,
      operations: OPERATIONS,
      acls: acls.sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1)),
    }
  } catch (error) {
    if (!hasCode(error, ErrorCode.SECURITY_DISABLED)) throw error
    return { isEnabled: false, acls: [] }
  }
}

export async function addAcl(request: ActionRequest): Promise<void> {
  const acl = aclIn(request)
  const mistake = mistakeInAcl(acl)
  if (mistake !== undefined) throw new HttpError(400, mistake)
  await createAcls(request.client, [acl])
}

export async function removeAcl(request: ActionRequest): Promise<void> {
  const removed = await deleteAcls(request.client, [aclIn(request)])
  if (removed.length === 0) throw new HttpError(404, 'there is no such ACL')
}

/** Reads an `AclData`, if the visitor may change ACLs. */
function aclIn({ user, body, note }: ActionRequest): Acl {
  if (!user.may(Operation.ALTER, ResourceType.CLUSTER, CLUSTER_NAME)) {
    throw new HttpError(403, 'you may not alter the cluster, which ACLs are a part of')
  }
  // ANY is not accepted, because with it a deletion would remove more than one ACL.
  const codeIn = ({ ANY: _, ...codes }: Readonly<Record<string, number>>, field: string) => {
    const code = Object.values(codes).find((each) => wordsFor(codes, each) === body.text(field))
    if (code !== undefined) return code
    const known = Object.values(codes).map((each) => wordsFor(codes, each))
    throw new HttpError(400, `${field} must be one of ${known.join(', ')}`)
  }
  const acl = {
    principal: body.text('principal'),
    host: body.text('host'),
    permissionType: body.flag('isAllowed') ? Permission.ALLOW : Permission.DENY,
    operation: codeIn(Operation, 'operation'),
    resourceType: codeIn(ResourceType, 'resourceType'),
    resourceName: body.text('resourceName'),
    patternType: body.flag('isPrefix') ? PatternType.PREFIXED : PatternType.LITERAL,
  }
  const [principal, host, resourceName] = [acl.principal, acl.host, acl.resourceName].map(forLog)
  note({ acl: { ...aclData(acl), principal, host, resourceName } })
  return acl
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

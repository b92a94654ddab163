export const ResourceType = {
  ANY: 1,
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const
export type ResourceType = (typeof ResourceType)[keyof typeof ResourceType]

export const Operation = {
  ANY: 1,
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const
export type Operation = (typeof Operation)[keyof typeof Operation]

/** The operations that ACLs of each resource type can name besides ALL. */
export const OPERATIONS_ON: Readonly<
  Record<Exclude<ResourceType, typeof ResourceType.ANY>, readonly Operation[]>
> = {
  [ResourceType.TOPIC]: [
    ...[Operation.READ, Operation.WRITE, Operation.CREATE, Operation.DELETE, Operation.ALTER],
    ...[Operation.DESCRIBE, Operation.DESCRIBE_CONFIGS, Operation.ALTER_CONFIGS],
  ],
  [ResourceType.GROUP]: [
    ...[Operation.READ, Operation.DELETE, Operation.DESCRIBE],
    ...[Operation.DESCRIBE_CONFIGS, Operation.ALTER_CONFIGS],
  ],
  [ResourceType.CLUSTER]: [
    ...[Operation.CREATE, Operation.ALTER, Operation.DESCRIBE, Operation.CLUSTER_ACTION],
    ...[Operation.DESCRIBE_CONFIGS, Operation.ALTER_CONFIGS, Operation.IDEMPOTENT_WRITE],
  ],
  [ResourceType.TRANSACTIONAL_ID]: [
    ...[Operation.DESCRIBE, Operation.WRITE, Operation.TWO_PHASE_COMMIT],
  ],
  [ResourceType.DELEGATION_TOKEN]: [Operation.DESCRIBE],
  [ResourceType.USER]: [Operation.CREATE_TOKENS, Operation.DESCRIBE_TOKENS],
}

/**
 * Kafka's PatternType (KIP-290). `MATCH` is only used in filters, and selects every pattern that
 * matches the name.
 */
export const PatternType = { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const

/** The codes of Kafka's AclPermissionType. */
export const Permission = { ANY: 1, DENY: 2, ALLOW: 3 } as const

/** Name of the only resource of type CLUSTER. */
export const CLUSTER_NAME = 'kafka-cluster'
/** Matches any name, principal or host. */
export const WILDCARD = '*'
export const ANY_USER = 'User:*'

export interface Acl {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

/** A filter for ACLs. Null and the ANY codes match everything. */
export interface AclFilter {
  readonly resourceType: number
  readonly resourceName: string | null
  readonly patternType: number
  readonly principal: string | null
  readonly host: string | null
  readonly operation: number
  readonly permissionType: number
}

export function passes(acl: Acl, filter: AclFilter): boolean {
  const { resourceType, principal, host, operation, permissionType } = filter
  return (
    (resourceType === ResourceType.ANY || resourceType === acl.resourceType) &&
    passesPattern(acl, filter) &&
    (principal === null || principal === acl.principal) &&
    (host === null || host === acl.host) &&
    (operation === Operation.ANY || operation === acl.operation) &&
    (permissionType === Permission.ANY || permissionType === acl.permissionType)
  )
}

function passesPattern(acl: Acl, { resourceName, patternType }: AclFilter): boolean {
  switch (patternType) {
    case PatternType.ANY:
      return resourceName === null || resourceName === acl.resourceName
    case PatternType.MATCH:
      return resourceName === null || covers(acl, resourceName)
    default:
      return (
        patternType === acl.patternType &&
        (resourceName === null || resourceName === acl.resourceName)
      )
  }
}

/** Reports whether the resource pattern of the ACL matches a name. */
export function covers({ patternType, resourceName }: Acl, name: string): boolean {
  if (patternType === PatternType.PREFIXED) return name.startsWith(resourceName)
  return resourceName === name || resourceName === WILDCARD
}

/** Reports whether the resource pattern of the ACL matches every name. */
export function isWildcard({ patternType, resourceName }: Acl): boolean {
  return patternType === PatternType.LITERAL && resourceName === WILDCARD
}

const IMPLY_DESCRIBE: ReadonlySet<number> = new Set([
  Operation.READ,
  Operation.WRITE,
  Operation.DELETE,
  Operation.ALTER,
])

/**
 * Reports whether the ACL applies to an operation. Allowed operations imply others, denied ones do
 * not.
 */
export function speaksOf(acl: Acl, operation: Operation): boolean {
  if (acl.operation === operation || acl.operation === Operation.ALL) return true
  if (acl.permissionType !== Permission.ALLOW) return false
  if (operation === Operation.DESCRIBE) return IMPLY_DESCRIBE.has(acl.operation)
  return operation === Operation.DESCRIBE_CONFIGS && acl.operation === Operation.ALTER_CONFIGS
}

export function aclKey(acl: Acl): string {
  const { resourceType, resourceName, patternType, principal, host } = acl
  const { operation, permissionType } = acl
  const codes = [resourceType, patternType, operation, permissionType]
  return JSON.stringify([...codes, resourceName, principal, host])
}

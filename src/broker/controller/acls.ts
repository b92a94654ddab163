import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import {
  type Acl,
  type AclFilter,
  aclKey,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  passes,
  ResourceType,
} from '../../security/acls/acl.ts'
import { parsePrincipal } from '../../security/principal.ts'
import type { AclImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { type Decision, type Outcome, outcomeOf } from './decision.ts'
import { MAX_CHANGES_PER_REQUEST, requireFewChanges } from './limits.ts'

export interface AclCreationRules {
  readonly maxAcls: number
  readonly newId: () => string
}

export type AclsDeleted = readonly Acl[]

/** Maximum length of names, principals and hosts. Kafka has no limit. */
const MAX_TEXT_LENGTH = 4_096

/** Limit on the text that a response repeats because several filters match the same ACLs. */
const MAX_REPEATED_CHARS = 1024 * 1024

/** Creates ACLs. Creating one that exists succeeds without a change. */
export function decideCreateAcls(
  image: MetadataImage,
  acls: readonly Acl[],
  { maxAcls, newId }: AclCreationRules,
): Decision<readonly Outcome<undefined>[]> {
  requireFewChanges(acls.length, 'ACLs')
  // Only ACLs of the same resources are compared: there may be thousands, created one by one.
  const names = new Set(acls.map(({ resourceName }) => resourceName))
  const keys = new Set<string>()
  for (const acl of image.acls.values()) if (names.has(acl.resourceName)) keys.add(aclKey(acl))
  const records: MetadataRecord[] = []
  const response = acls.map((acl) =>
    outcomeOf(() => {
      refuse(acl)
      const key = aclKey(acl)
      if (keys.has(key)) return undefined
      if (image.acls.size + records.length >= maxAcls) {
        throw new KafkaError(ErrorCode.POLICY_VIOLATION, `there are ${maxAcls} ACLs at most`)
      }
      keys.add(key)
      records.push({ type: 'AccessControlEntryRecord', id: newId(), ...acl })
      return undefined
    }),
  )
  return { records, response }
}

/** Deletes the ACLs that match the filters. Each filter's result lists all that it matches. */
export function decideDeleteAcls(
  image: MetadataImage,
  filters: readonly AclFilter[],
): Decision<readonly Outcome<AclsDeleted>[]> {
  requireFewChanges(filters.length, 'filters')
  const deleted = new Set<string>()
  let returned = 0
  let repeatedChars = 0
  const response = filters.map((filter) =>
    outcomeOf((): AclsDeleted => {
      requireKnown(filter)
      const matching = matchingAcls(image.acls.values(), filter)
      // Counts ACLs once for each filter, because that is how often they are returned.
      if (returned + matching.length > MAX_CHANGES_PER_REQUEST) throw tooMany()
      for (const { id, resourceName, principal, host } of matching) {
        if (deleted.has(id)) repeatedChars += resourceName.length + principal.length + host.length
      }
      if (repeatedChars > MAX_REPEATED_CHARS) throw invalid('the filters overlap too much')
      returned += matching.length
      for (const { id } of matching) deleted.add(id)
      return matching
    }),
  )
  const records = [...deleted].map(
    (id): MetadataRecord => ({ type: 'RemoveAccessControlEntryRecord', id }),
  )
  return { records, response }
}

function matchingAcls(acls: Iterable<AclImage>, filter: AclFilter): AclImage[] {
  const matching: AclImage[] = []
  for (const acl of acls) if (passes(acl, filter)) matching.push(acl)
  return matching
}

/** Throws if a filter has an unknown code, because it would silently match nothing. */
export function requireKnown(filter: AclFilter): void {
  const { resourceType, patternType, operation, permissionType } = filter
  const known =
    isOneOf(ResourceType, resourceType) &&
    isOneOf(PatternType, patternType) &&
    isOneOf(Operation, operation) &&
    isOneOf(Permission, permissionType)
  if (!known) throw invalid('the filter contains an unknown code')
}

function refuse(acl: Acl): void {
  const { resourceType, resourceName, patternType, principal, host } = acl
  const { operation, permissionType } = acl
  if (resourceType === ResourceType.ANY || !isOneOf(ResourceType, resourceType)) {
    throw invalid(`there are no ACLs of resource type ${resourceType}`)
  }
  if (patternType !== PatternType.LITERAL && patternType !== PatternType.PREFIXED) {
    throw invalid(`there are no ACLs of pattern type ${patternType}`)
  }
  if (operation === Operation.ANY || !isOneOf(Operation, operation)) {
    throw invalid(`there are no ACLs of operation ${operation}`)
  }
  if (permissionType !== Permission.ALLOW && permissionType !== Permission.DENY) {
    throw invalid(`there are no ACLs of permission type ${permissionType}`)
  }
  if (resourceName === '') throw invalid('the resource name is empty')
  if (resourceType === ResourceType.CLUSTER && resourceName !== CLUSTER_NAME) {
    throw invalid(`the only resource of the type cluster is ${CLUSTER_NAME}`)
  }
  if (parsePrincipal(principal) === undefined) {
    throw invalid('the principal is not of the form Type:name')
  }
  if (host === '') throw invalid('the host is empty')
  const isTooLong = [resourceName, principal, host].some((text) => text.length > MAX_TEXT_LENGTH)
  if (isTooLong) throw invalid(`a value has more than ${MAX_TEXT_LENGTH} characters`)
}

function isOneOf(codes: Readonly<Record<string, number>>, code: number): boolean {
  return Object.values(codes).includes(code)
}

function tooMany(): KafkaError {
  const reason = `one request changes at most ${MAX_CHANGES_PER_REQUEST} ACLs`
  return new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
}

function invalid(why: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, why)
}

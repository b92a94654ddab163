import { canonicalAddress } from '../../base/ip-address.ts'
import { type Acl, OPERATIONS_ON, Operation, PatternType, ResourceType, WILDCARD } from './acl.ts'

const USER = 'User:'

/**
 * Returns why an ACL cannot match, with the right spelling, or undefined if it can. Only the given
 * fields are checked. Ottla's own forms refuse such an ACL, while Kafka's API stores it.
 */
export function mistakeInAcl(acl: Partial<Acl>): string | undefined {
  return (
    mistakeInPrincipal(acl) ?? mistakeInHost(acl) ?? mistakeInName(acl) ?? mistakeInOperation(acl)
  )
}

function mistakeInPrincipal({ principal }: Partial<Acl>): string | undefined {
  if (principal === undefined) return undefined
  const name = principal.replace(/^\s*user\s*:/i, '').trim()
  if (name === '') return `${principal} has no name`
  if (name.endsWith(WILDCARD) && name !== WILDCARD) {
    return `${principal}: users have no prefixes; name each user, or all with ${USER}*`
  }
  if (name.includes(',') && !name.includes('=')) return `${principal}: name each user on its own`
  // All clients have principals of one type, and a certificate's name has no blanks after commas.
  const right = USER + (/^\w+=/.test(name) ? name.replaceAll(/(?<!\\), +(?=\w+=)/g, ',') : name)
  return principal === right ? undefined : `${principal} is no user; did you mean ${right}?`
}

function mistakeInHost({ host = WILDCARD }: Partial<Acl>): string | undefined {
  if (host === WILDCARD) return undefined
  const rule = `the host ${host} must be one IP address, or '*'`
  if (host.toLowerCase() === 'localhost') return `${rule}; did you mean 127.0.0.1 or ::1?`
  const address = canonicalAddress(host)
  if (address === undefined) return rule
  if (address === '0.0.0.0' || address === '::') {
    return `no client has the address ${host}; did you mean '*'?`
  }
  if (address.startsWith('::ffff:')) return `the host ${host} must be written as in IPv4`
  return address === host || host.includes(':') ? undefined : `${rule}; did you mean ${address}?`
}

function mistakeInName({ resourceType, resourceName, patternType }: Partial<Acl>) {
  if (resourceName === undefined) return undefined
  if (resourceName === WILDCARD && patternType === PatternType.LITERAL) return undefined
  const star = resourceName.indexOf(WILDCARD)
  if (star !== -1) {
    const advice =
      star === 0
        ? 'no ACL can match the end of a name'
        : `did you mean the prefix ${resourceName.slice(0, star)}?`
    return `${resourceName}: a * within a name or a prefix is no wildcard; ${advice}`
  }
  // Subjects have the ACLs of topics of their names, so only what looks like a list is refused.
  const isList = resourceType === ResourceType.TOPIC && /[,\s]/.test(resourceName)
  return isList
    ? `${resourceName}: a topic's name has no commas or blanks; name each topic on its own`
    : undefined
}

function mistakeInOperation({ resourceType, operation = Operation.ALL }: Partial<Acl>) {
  const [, own] =
    Object.entries(OPERATIONS_ON).find(([type]) => Number(type) === resourceType) ?? []
  if (own === undefined || [Operation.ALL, ...own].some((each) => each === operation))
    return undefined
  const names = own.map((each) => wordFor(Operation, each)).join(', ')
  return `a ${wordFor(ResourceType, resourceType)} has no operation ${wordFor(Operation, operation)}, only ${names}`
}

function wordFor(codes: Readonly<Record<string, number>>, code: number | undefined): string {
  const name = Object.keys(codes).find((each) => codes[each] === code)
  return name?.toLowerCase().replaceAll('_', '-') ?? String(code)
}

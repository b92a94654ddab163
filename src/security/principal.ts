/** An authenticated identity, written `User:ann` in ACLs. */
export interface Principal {
  readonly type: string
  readonly name: string
  /**
   * True if the client authenticated with a delegation token, which may not be used to create
   * further tokens.
   */
  readonly byToken?: boolean
  /**
   * Whether the cluster had a password of this user at a login to a service. Only then can it tell
   * later that the user is deleted: of OAuth and certificates it keeps no list.
   */
  readonly hasPassword?: boolean | undefined
}

/** The principal of clients without authentication. */
export const ANONYMOUS: Principal = { type: 'User', name: 'ANONYMOUS' }

/**
 * The principal of a node's own services, which may do everything. No client can log in as it:
 * all others have the type `User`.
 */
export const NODE: Principal = { type: 'Node', name: 'ottla' }

/**
 * How the name of a service's software begins on other nodes, where it has the login of its own
 * node. Like `NODE` it has no quotas, since it charges those of its users. The rest of the name is
 * the incarnation id of its node, which clients are not told.
 */
export const SOFTWARE_OF_SERVICES = 'ottla-service-'

export function user(name: string): Principal {
  return { type: 'User', name }
}

export function printPrincipal({ type, name }: Principal): string {
  return `${type}:${name}`
}

/** Parses `Type:name`; undefined if the text is malformed. Names may contain colons. */
export function parsePrincipal(text: string): Principal | undefined {
  const colon = text.indexOf(':')
  if (colon < 1 || colon === text.length - 1) return undefined
  return { type: text.slice(0, colon), name: text.slice(colon + 1) }
}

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
   * Whether the user had a password in the cluster when logging in to a service. Only such a user
   * can be found deleted later, since the cluster lists no OAuth or certificate users.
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
 * The prefix of the client software name with which a service connects to other nodes, using its
 * own node's login. Like `NODE`, it then has no quotas, since it charges those of its users. The
 * rest of the name is its node's incarnation id, which clients are not told.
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

import { createHash, timingSafeEqual } from 'node:crypto'
import type { HttpRequest, Listener, Timer, TlsServerSettings } from '../env/env.ts'
import type { Signed } from '../security/access-keys.ts'
import type { Operation, ResourceType } from '../security/acls/acl.ts'
import { ANONYMOUS, type Principal, user } from '../security/principal.ts'
import { credentialsIn, type HttpClient } from '../security/sasl/http-login.ts'
import { HttpError } from './http-error.ts'

/** Gives another port the address, the TLS settings and the users of a Kafka listener. */
export interface ListenerSecurity {
  readonly host: string
  /**
   * Calls `listen` with the listener's TLS settings, if it has any, and renews them when they
   * change. Rejects with `ConfigError`, `TlsError`, or the error of `listen`.
   */
  open<Opened extends Listener>(
    listen: (tls: TlsServerSettings | undefined) => Promise<Opened>,
  ): Promise<Opened>
  /** Resolves to undefined if the listener would not accept these credentials. */
  logIn(credentials: Credentials): Promise<EndUser | undefined>
  /** Logins by access key. Only a listener with SASL has them. */
  readonly accessKeys?: ListenerAccessKeys | undefined
}

/** Users and delegation tokens as keys of AWS or Azure. Their secrets stay with the broker. */
export interface ListenerAccessKeys {
  has(keyId: string): Promise<boolean>
  /** Resolves to undefined unless the signature was made with the secret of this key. */
  logIn(keyId: string, signed: Signed, remoteAddress: string): Promise<EndUser | undefined>
}

export interface Credentials extends HttpClient {
  /** The client's verified certificate, in DER. */
  readonly certificate: Buffer | undefined
}

/** The user for whom a service acts. The service's own client may do anything, so it asks here. */
export interface EndUser {
  readonly principal: Principal
  /** After how long a connection would have to log in again. Absent or 0: never. */
  readonly lifetimeMs?: number
  /** True if each subject of the Schema Registry has the ACLs of a topic of its name. */
  readonly hasSubjectAcls?: boolean
  /** Reports whether the current ACLs allow an operation. A deleted user may do nothing. */
  may(operation: Operation, resourceType: ResourceType, name: string): boolean
  /** Reports whether the user's password was deleted. Never true for a certificate or a token. */
  isDeleted(): boolean
  /**
   * Calls `ended` once, never synchronously, when the user is deleted or `lifetimeMs` has passed. A
   * connection or stream that ends for another reason must cancel the returned timer.
   */
  watch(ended: (why: LoginEnd) => void): Timer
  /** Returns the quotas for one request; undefined if none apply. */
  quota(clientId: string): Quota | undefined
}

export type LoginEnd = 'the user is deleted' | 'the login has expired'

export interface Quota {
  produced(bytes: number): void
  /** Returns false, and charges nothing, if the response must not be sent now. */
  fetched(bytes: number): boolean
  /** A response larger than this passes the quota only while the user reads nothing else. */
  readonly maxFetchedBytes: number
  /** Charges partitions that are created on demand. Returns false if the quota is used up. */
  mayCreate(partitions: number): boolean
  /** How long the user should pause. */
  readonly throttleMs: number
}

/** An anonymous user who may do everything. */
export const ANYBODY: EndUser = {
  principal: ANONYMOUS,
  may: () => true,
  isDeleted: () => false,
  watch: () => ({ cancel: () => undefined }),
  quota: () => undefined,
}

/** Returns the security of a port without TLS, on which everybody may do everything. */
export function withoutSecurity(host: string): ListenerSecurity {
  return { host, open: (listen) => listen(undefined), logIn: async () => ANYBODY }
}

/** Basic authentication with these passwords. No ACLs apply to their users. */
export function loginAmong(passwords: ReadonlyMap<string, string>): ListenerSecurity['logIn'] {
  const digest = (text: string) => createHash('sha256').update(text).digest()
  return async ({ authorization }) => {
    const [given] = credentialsIn(authorization ?? '')
    if (given === undefined || given.mechanism === 'OAUTHBEARER') return undefined
    const expected = passwords.get(given.username)
    const isRight = timingSafeEqual(digest(given.password), digest(expected ?? ''))
    return isRight && expected ? { ...ANYBODY, principal: user(given.username) } : undefined
  }
}

/** Watches the login for as long as the request lasts. `ended` gets the error for the client. */
export function whenLoginEnds(
  user: EndUser,
  request: HttpRequest,
  ended: (error: HttpError, why: LoginEnd) => void,
): void {
  const watch = user.watch((why) => ended(new HttpError(401, why), why))
  request.onClose(() => watch.cancel())
}

/** Returns a key for a client's user and address, by which limits are shared out fairly. */
export function clientName({ principal }: EndUser, { remoteAddress }: HttpRequest): string {
  return JSON.stringify([principal, remoteAddress])
}

/** Resolves to the user of a request. Rejects with `HttpError`, which asks for a password. */
export async function logIn(
  security: ListenerSecurity,
  request: HttpRequest,
  realm: string,
): Promise<EndUser> {
  const { certificate, remoteAddress } = request
  const authorization = request.header('authorization')
  const user = await security.logIn({ authorization, certificate, remoteAddress })
  if (user !== undefined) return user
  throw loginRequired(realm)
}

/** Returns the refusal at which a browser asks for a password. */
export function loginRequired(realm: string): HttpError {
  return new HttpError(401, 'Unauthorized', { 'www-authenticate': `Basic realm="${realm}"` })
}

import type { Broker } from '../broker/broker.ts'
import type { AclImage } from '../broker/metadata/image.ts'
import type { Clock, Listener, Random, Socket, TlsServerSettings } from '../env/env.ts'
import type { Quota } from '../http/listener-security.ts'
import { AccessKeys, type Signed } from '../security/access-keys.ts'
import type { Principal } from '../security/principal.ts'
import type { Authenticated } from '../security/sasl/exchange.ts'
import { type HttpClient, HttpLogin } from '../security/sasl/http-login.ts'
import { type PasswordUsers, passwordUsersOf } from './password-users.ts'

export interface Login extends Authenticated {
  /** The time after which the listener's connections must log in again, or 0 for never. */
  readonly maxSessionMs: number
}

/** Checks credentials against the users of a listener with SASL. The secrets stay in the broker. */
export interface ListenerUsers {
  authenticate(listener: string, client: HttpClient): Promise<Login | undefined>
  hasAccessKey(listener: string, keyId: string): Promise<boolean>
  signerOf(listener: string, keyId: string, signed: Signed): Promise<Principal | undefined>
}

/** All that services need of the broker of their node, in its process or in another. */
export interface LocalBroker extends ListenerUsers {
  /** Returns the host of the broker's first listener. */
  host(): string
  /** Returns a connection that needs no login. Fails with `NetworkError`. */
  connect(): Socket | Promise<Socket>
  /** Returns the broker's incarnation id, or undefined until the node is registered. */
  incarnationId(): string | undefined
  whyNotReady(): readonly string[]
  /** Returns an object that is replaced whenever the topic changes, if the topic exists. */
  topicVersion(name: string): object | undefined
  /** Returns the current ACLs. After each change, the result is a new map. */
  acls(): ReadonlyMap<string, AclImage>
  /** Returns the users that have a password. After each change, the result is a new map. */
  users(): PasswordUsers
  /** Returns objects of which one is replaced whenever a password or a token may have changed. */
  usersVersion(listener: string): readonly object[]
  quotaOf(user: string, clientId: string): Quota | undefined
  /** Calls `open` with a listener's TLS settings, and renews them on the port when they change. */
  openWithTlsOf<Opened extends Listener>(
    listener: string,
    open: (settings: TlsServerSettings) => Promise<Opened>,
  ): Promise<Opened>
  /**
   * Resolves when `acls`, `users` and `usersVersion` have every change that the broker has
   * confirmed to a client. Absent where they never lag.
   */
  readonly caughtUp?: () => Promise<void>
}

/** Wraps a broker of this process. `broker` is a function, since a test may replace the broker. */
export function brokerInProcess(broker: () => Broker, clock: Clock, random: Random): LocalBroker {
  const image = () => broker().context.metadata.current
  const login = new HttpLogin(clock, random)
  const accessKeys = new Map<string, AccessKeys>()
  const keysOf = (listener: string) =>
    accessKeys.getOrInsertComputed(
      listener,
      () => new AccessKeys(clock, () => broker().saslOf(listener)),
    )
  return {
    host: () => broker().listeners[0]?.host ?? '127.0.0.1',
    connect: () => broker().connect(),
    incarnationId: () => image().brokers.get(broker().context.brokerId)?.incarnationId,
    whyNotReady: () => broker().whyNotReady(),
    topicVersion: (name) => image().topicsByName.get(name),
    acls: () => image().acls,
    users: passwordUsersOf(broker),
    // Passwords and delegation tokens are in the metadata.
    usersVersion: (listener) => [broker().saslOf(listener) ?? {}, image()],
    quotaOf: (user, clientId) => broker().quotas.usageOf(user, clientId),
    openWithTlsOf: (listener, open) => broker().openWithTlsOf(listener, open),
    authenticate: async (listener, client) => {
      const mechanisms = broker().saslOf(listener)
      return mechanisms && login.authenticate(client, mechanisms)
    },
    hasAccessKey: (listener, keyId) => keysOf(listener).has(keyId),
    signerOf: (listener, keyId, signed) => keysOf(listener).signerOf(keyId, signed),
  }
}

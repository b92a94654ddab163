import type { BrokerConfig } from '../config/broker-config.ts'
import { type ListenerConfig, usesSasl, usesTls } from '../config/listeners.ts'
import { servedListeners } from '../config/node-roles.ts'
import type { Clock } from '../env/env.ts'
import {
  type EndUser,
  type ListenerAccessKeys,
  type ListenerSecurity,
  withoutSecurity,
} from '../http/listener-security.ts'
import type { Authorizer } from '../security/acls/authorizer.ts'
import { configuredAuthorizer } from '../security/acls/configured-authorizer.ts'
import { CertificatePrincipals } from '../security/certificate-principals.ts'
import { ANONYMOUS, type Principal, user } from '../security/principal.ts'
import { RecentLogins } from '../security/sasl/recent-logins.ts'
import { lifetimeOf } from '../security/sasl/session.ts'
import type { LocalBroker, Login } from './local-broker.ts'
import { LoginWatch } from './login-watch.ts'

/** Lends the security of a broker's listeners to its services. */
export class BrokerSecurity {
  readonly #broker: LocalBroker
  readonly #config: BrokerConfig
  readonly #clock: Clock
  readonly #authorizer: Authorizer | undefined
  readonly #watch: LoginWatch
  /** Whether no listener takes OAuth or certificates, so that every user has a password. */
  readonly #hasOnlyPasswords: boolean

  constructor(broker: LocalBroker, config: BrokerConfig, clock: Clock, { isForMqtt = false } = {}) {
    this.#broker = broker
    this.#config = config
    this.#clock = clock
    this.#authorizer = configuredAuthorizer(config, { isForMqtt })
    this.#watch = new LoginWatch(clock, broker.users)
    this.#hasOnlyPasswords = servedListeners(config).ofClients.every(
      ({ name, securityProtocol }) =>
        usesSasl(securityProtocol)
          ? !/oauthbearer/i.test(config.getFor(name, 'sasl.enabled.mechanisms').join())
          : !usesTls(securityProtocol) || config.getFor(name, 'ssl.client.auth') === 'none',
    )
  }

  /** Implements `ServiceContext.security`. */
  of(listener: ListenerConfig | undefined): ListenerSecurity {
    if (listener === undefined) return withoutSecurity(this.#broker.host())
    return {
      host: listener.host,
      open: (listen) =>
        usesTls(listener.securityProtocol)
          ? this.#broker.openWithTlsOf(listener.name, listen)
          : listen(undefined),
      logIn: this.#afterChanges(listener, this.#loginOf(listener)),
      accessKeys: usesSasl(listener.securityProtocol) ? this.#accessKeysOf(listener) : undefined,
    }
  }

  /** Delays each login, and so each HTTP request, until earlier user and ACL changes arrive. */
  #afterChanges(
    { securityProtocol }: ListenerConfig,
    logIn: ListenerSecurity['logIn'],
  ): ListenerSecurity['logIn'] {
    const { caughtUp } = this.#broker
    const isGuarded = this.#authorizer !== undefined || usesSasl(securityProtocol)
    if (caughtUp === undefined || !isGuarded) return logIn
    return (credentials) => caughtUp().then(() => logIn(credentials))
  }

  #accessKeysOf({ name }: ListenerConfig): ListenerAccessKeys {
    return {
      has: (keyId) => this.#broker.hasAccessKey(name, keyId),
      logIn: async (keyId, signed, remoteAddress) => {
        const principal = await this.#broker.signerOf(name, keyId, signed)
        if (principal === undefined) return undefined
        const hasPassword = this.#hasPassword(principal)
        return this.userOf({ hasPassword, ...principal }, remoteAddress)
      },
    }
  }

  #loginOf({ name, securityProtocol }: ListenerConfig): ListenerSecurity['logIn'] {
    if (securityProtocol === 'PLAINTEXT') {
      return async ({ remoteAddress }) => this.userOf(ANONYMOUS, remoteAddress)
    }
    if (securityProtocol === 'SSL') {
      const principals = new CertificatePrincipals(this.#config, name)
      return async ({ certificate, remoteAddress }) => {
        const principal = principals.principalOf(certificate)
        return principal && this.userOf({ hasPassword: false, ...principal }, remoteAddress)
      }
    }
    const logins = new RecentLogins<Login>(this.#clock)
    return async (credentials) => {
      const { authorization, login, remoteAddress } = credentials
      const found = await logins.userOf(credentials, this.#broker.usersVersion(name), () =>
        this.#broker.authenticate(name, { authorization, login, remoteAddress }),
      )
      if (found === undefined) return undefined
      const lifetimeMs = lifetimeOf(found.expiresAtMs, found, this.#clock)
      const isOauth = login === undefined && /^bearer /i.test(authorization ?? '')
      const hasPassword = !isOauth && this.#hasPassword(found)
      return this.userOf({ hasPassword, ...user(found.name) }, remoteAddress, lifetimeMs)
    }
  }

  /** Reports whether a user has a password. The owner of a delegation token need not have one. */
  #hasPassword({ name, byToken }: Pick<Principal, 'name' | 'byToken'>): boolean {
    return byToken !== true || this.#broker.users()?.has(name) === true
  }

  /** Implements `ServiceContext.userOf`. */
  userOf(principal: Principal, remoteAddress: string, lifetimeMs = 0): EndUser {
    const requester = { principal, remoteAddress }
    // The stored principal of a job may lack `hasPassword`, so a default is derived here.
    const { name, hasPassword = this.#hasOnlyPasswords && name !== ANONYMOUS.name } = principal
    const isDeleted = () => hasPassword && this.#broker.users()?.has(name) === false
    return {
      principal,
      lifetimeMs,
      hasSubjectAcls: this.#config.get('ottla.schema.registry.acls.enable'),
      isDeleted,
      watch: (ended) => this.#watch.add({ isDeleted, lifetimeMs }, ended),
      // Each call reads the current ACLs, since a request may stream for hours.
      may: (operation, resourceType, name) => {
        if (isDeleted()) return false
        const access = this.#authorizer?.accessOf(requester, this.#broker.acls())
        return access?.may(operation, resourceType, name) ?? true
      },
      quota: (clientId) => this.#broker.quotaOf(principal.name, clientId),
    }
  }
}

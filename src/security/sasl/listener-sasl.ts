import { createHmac } from 'node:crypto'
import { assert } from '../../base/assert.ts'
import { once } from '../../base/once.ts'
import type { BrokerConfig, BrokerKey } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { type SaslRules, saslRulesOf } from '../../config/like/rules/sasl.ts'
import { type UserPassword, usersOf } from '../../config/users.ts'
import type { Clock, Http, Logger, Random } from '../../env/env.ts'
import { logLimit } from '../../env/log-limit.ts'
import { tokenHmac } from '../delegation-tokens.ts'
import type { ReadFile } from '../listener-tls.ts'
import { parsePrincipal } from '../principal.ts'
import { jaasLogin, jaasPasswords } from './configured-jaas.ts'
import { DerivedCredentials } from './derived-credentials.ts'
import type { SaslExchange } from './exchange.ts'
import type { KeySet } from './key-set.ts'
import { ListenerTokens } from './listener-tokens.ts'
import { OauthBearerExchange } from './oauth-bearer.ts'
import { PlainExchange } from './plain.ts'
import {
  type ScramCredential,
  ScramExchange,
  type ScramMechanism,
  type ScramToken,
  type ScramUsers,
  spellingsOf,
  textSalt,
} from './scram.ts'
import type { KnownPassword, SaslMechanisms } from './session.ts'

/** Credentials stored in the cluster metadata. */
export interface ScramCredentials {
  credentialOf(mechanism: ScramMechanism, user: string): ScramCredential | undefined
  /**
   * Returns a text that all nodes know, but no client that may not list the users. Undefined before
   * a broker has registered.
   */
  saltSecret(): string | undefined
  tokenOf(
    tokenId: string,
  ): { readonly owner: string; readonly expirationTimestamp: number } | undefined
}

/** What a controller knows of the users while it has no quorum that could confirm them. */
export interface UsersOnDisk extends Pick<ScramCredentials, 'credentialOf'> {
  /** True from the moment at which the node has the cluster's current users. */
  readonly isReplaced: boolean
}

export interface ListenerSaslOptions {
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly readFile: ReadFile
  /** Fetches the keys that verify tokens. Omitted if HTTP is unavailable. */
  readonly http: Pick<Http, 'client'>
  /** The key sets that the node has so far, by listener. A new one is added. */
  readonly keySets?: Map<string, KeySet> | undefined
  readonly credentials: ScramCredentials
  /** Only a controller's listener gets these. */
  readonly onDisk?: UsersOnDisk | undefined
  readonly listener: string
}

const OFFERABLE = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
type Mechanism = (typeof OFFERABLE)[number]

/**
 * The SASL mechanisms of one listener, from its `sasl.…` keys. The constructor throws `ConfigError`
 * if no client could authenticate.
 */
export class ListenerSasl implements SaslMechanisms {
  readonly names: readonly Mechanism[]
  /** Configured mechanisms that are not supported. */
  readonly unsupported: readonly string[]
  readonly #options: ListenerSaslOptions
  readonly #rules: SaslRules
  /** Passwords from `ottla.sasl.users` by user name, valid for every mechanism. */
  readonly #ownUsers: ReadonlyMap<string, string>
  /** Passwords for PLAIN: `#ownUsers` and the users of the JAAS configuration. */
  readonly #passwords: ReadonlyMap<string, string>
  /** The node's own login for each mechanism, on a controller's listener. */
  readonly #ownLogins: ReadonlyMap<string, UserPassword | undefined>
  readonly #derived = new DerivedCredentials()
  readonly #saltSecret: Buffer
  readonly #tokens: ListenerTokens | undefined
  readonly #mayLog: () => boolean

  constructor(options: ListenerSaslOptions) {
    this.#options = options
    this.#rules = saslRulesOf(options.config)
    this.#mayLog = logLimit(options.clock)
    this.#saltSecret = options.random.bytes(32)
    const requested = this.#get('sasl.enabled.mechanisms').map((name) => name.toUpperCase())
    this.names = OFFERABLE.filter((name) => requested.includes(name))
    this.unsupported = requested.filter((name) => !OFFERABLE.some((offered) => offered === name))
    if (this.names.length === 0) {
      const kerberos = requested.includes('GSSAPI') ? ': GSSAPI (Kerberos) is not supported' : ''
      throw this.#refusal(
        'sasl.enabled.mechanisms',
        requested.join(','),
        `names none of ${OFFERABLE.join(', ')}${kerberos}`,
      )
    }
    this.#ownUsers = usersOf(this.#get('ottla.sasl.users'))
    const early = options.onDisk ? this.names.filter((name) => name.startsWith('SCRAM')) : []
    this.#ownLogins = new Map(early.map((name) => [name, jaasLogin(options, name)]))
    this.#passwords = this.#configuredPasswords()
    if (this.names.length === 1 && this.names[0] === 'PLAIN' && this.#passwords.size === 0) {
      throw this.#refusal(
        'sasl.jaas.config',
        '',
        'has no users for PLAIN: add user_NAME="password", or set ottla.sasl.users',
      )
    }
    this.#tokens = this.names.includes('OAUTHBEARER') ? new ListenerTokens(options) : undefined
  }

  get configuredUsers(): readonly string[] {
    if (this.names.includes('PLAIN')) return [...this.#passwords.keys()]
    return this.names.some((name) => name !== 'OAUTHBEARER') ? [...this.#ownUsers.keys()] : []
  }

  maxSessionMsOf(mechanism: string): number {
    const { config, listener } = this.#options
    return config.getFor(listener, 'connections.max.reauth.ms', `${mechanism.toLowerCase()}.`)
  }

  get failureDelayMs(): number {
    return this.#get('connection.failed.authentication.delay.ms')
  }

  begin(mechanism: string): SaslExchange | undefined {
    const offered = this.names.find((name) => name === mechanism)
    if (offered === undefined) return undefined
    if (offered === 'PLAIN') return new PlainExchange((user) => this.#passwords.get(user))
    if (offered === 'OAUTHBEARER') return this.#oauthBearer()
    const { onDisk } = this.#options
    const isEarly = onDisk !== undefined && !onDisk.isReplaced
    const users = isEarly ? this.#earlyUsersOf(offered, onDisk) : this.#usersOf(offered)
    return new ScramExchange(offered, users)
  }

  /** Reports whether this is the current password of a user. */
  accepts(mechanism: ScramMechanism, { username, password }: UserPassword): boolean {
    const current = this.#usersOf(mechanism).credentialOf(username)
    if (current === undefined) return false
    const { salt, iterations, storedKey } = current
    return spellingsOf(password).some((each) =>
      this.#derived.of(mechanism, each, salt, iterations).storedKey.equals(storedKey),
    )
  }

  /**
   * The users are in the metadata, which needs a quorum, which needs logins. So a starting
   * controller accepts the users on its disk, and its own login in case the disk is empty or old.
   * Such a session ends if the current users turn out not to have its password.
   */
  #earlyUsersOf(mechanism: ScramMechanism, onDisk: UsersOnDisk): ScramUsers {
    const usual = this.#usersOf(mechanism)
    const own = this.#ownLogins.get(mechanism)
    const until = (credential: ScramCredential, isCurrent: () => boolean) => {
      const wasConfirmed = once(isCurrent)
      return { ...credential, isRevoked: () => onDisk.isReplaced && !wasConfirmed() }
    }
    return {
      ...usual,
      credentialOf: (user) => {
        const stored = onDisk.credentialOf(mechanism, user)
        if (stored === undefined) return this.#configuredCredential(mechanism, user)
        return until(
          stored,
          () => usual.credentialOf(user)?.storedKey.equals(stored.storedKey) === true,
        )
      },
      otherCredentialsOf: (user, { salt, iterations }) => {
        if (user !== own?.username) {
          return onDisk.credentialOf(mechanism, user) ? [] : this.#normalized(mechanism, user)
        }
        return spellingsOf(own.password)
          .map((password) => this.#derived.of(mechanism, password, salt, iterations))
          .map((derived) => until(derived, () => this.accepts(mechanism, own)))
      },
    }
  }

  passwordOf(login: string): KnownPassword | undefined {
    const { credentials } = this.#options
    const scram = this.names.filter((name) => name !== 'PLAIN' && name !== 'OAUTHBEARER')
    // A stored credential replaces the configured password for its mechanism.
    const isReplaced = scram.every((name) => credentials.credentialOf(name, login) !== undefined)
    const ofScram = isReplaced ? undefined : this.#ownUsers.get(login)
    const password = this.names.includes('PLAIN') ? this.#passwords.get(login) : ofScram
    if (password) return { name: login, password }
    return scram.length > 0 ? this.#validToken(login) : undefined
  }

  #oauthBearer(): SaslExchange {
    const { logger, listener } = this.#options
    const tokens = this.#tokens
    assert(tokens !== undefined, 'they were made because the mechanism is offered')
    return new OauthBearerExchange(
      (token) => tokens.check(token),
      (reason) =>
        logger[this.#mayLog() ? 'warn' : 'debug']({ listener, reason }, 'a token was rejected'),
    )
  }

  #usersOf(mechanism: ScramMechanism): ScramUsers {
    return {
      credentialOf: (user) =>
        this.#options.credentials.credentialOf(mechanism, user) ??
        this.#configuredCredential(mechanism, user),
      otherCredentialsOf: (user) =>
        this.#options.credentials.credentialOf(mechanism, user)
          ? []
          : this.#normalized(mechanism, user),
      tokenOf: (tokenId) => this.#tokenOf(mechanism, tokenId),
      saltFor: (user) => this.#saltFor(user),
      nonce: () => this.#options.random.bytes(24).toString('base64url'),
      needsExactNonce: this.#rules.needsExactNonce,
    }
  }

  #tokenOf(mechanism: ScramMechanism, tokenId: string): ScramToken | undefined {
    const token = this.#validToken(tokenId)
    if (token === undefined) return undefined
    const credential = this.#derived.of(mechanism, token.password, this.#saltFor(tokenId))
    return { credential, owner: token.name, expiresAtMs: token.expiresAtMs }
  }

  #validToken(tokenId: string): (KnownPassword & { readonly expiresAtMs: number }) | undefined {
    const { config, clock, credentials } = this.#options
    const secret = config.get('delegation.token.secret.key')
    const token = credentials.tokenOf(tokenId)
    if (secret === null || token === undefined) return undefined
    const { owner, expirationTimestamp: expiresAtMs } = token
    if (expiresAtMs <= clock.now()) return undefined
    const password = tokenHmac(secret, tokenId).toString('base64')
    return { name: parsePrincipal(owner)?.name ?? owner, password, expiresAtMs, byToken: true }
  }

  /**
   * Derives a user's salt. It is the same on all nodes and after a restart, as those of stored
   * users are, so that it does not reveal that a user is unknown.
   */
  #saltFor(user: string): Buffer {
    const secret = this.#options.credentials.saltSecret() ?? this.#saltSecret
    return textSalt(createHmac('sha256', secret).update(user).digest())
  }

  /**
   * Returns the credential of a user whose password is in the configuration. Computed at the first
   * login.
   */
  #configuredCredential(mechanism: ScramMechanism, user: string): ScramCredential | undefined {
    const password = this.#ownUsers.get(user)
    if (password === undefined) return undefined
    return this.#derived.of(mechanism, password, this.#saltFor(user))
  }

  /** Returns the credential of a configured password in NFKC, with which older nodes log in. */
  #normalized(mechanism: ScramMechanism, user: string): ScramCredential[] {
    const [, ...others] = spellingsOf(this.#ownUsers.get(user) ?? '')
    return others.map((password) => this.#derived.of(mechanism, password, this.#saltFor(user)))
  }

  #configuredPasswords(): ReadonlyMap<string, string> {
    return new Map([...this.#ownUsers, ...jaasPasswords(this.#options)])
  }

  #get<K extends BrokerKey>(key: K) {
    return this.#options.config.getFor(this.#options.listener, key)
  }

  #refusal(key: BrokerKey, value: string, reason: string): ConfigError {
    return new ConfigError(key, value, reason, `listener ${this.#options.listener}`)
  }
}

import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { type Principal, user } from '../principal.ts'
import { type Authenticated, type SaslExchange, SaslFailure } from './exchange.ts'

export interface KnownPassword extends Authenticated {
  readonly password: string
}

export interface SaslMechanisms {
  readonly names: readonly string[]
  /** The users who can log in with a password from the configuration of this listener. */
  readonly configuredUsers?: readonly string[]
  /** Starts an authentication. Returns undefined if the mechanism is not enabled. */
  begin(mechanism: string): SaslExchange | undefined
  /**
   * Finds the password with which a user or a delegation token can log in now. Undefined also if
   * the listener has only its hash.
   */
  passwordOf(login: string): KnownPassword | undefined
  /** Time in ms after which a connection must reauthenticate (KIP-368); 0 for never. */
  maxSessionMsOf(mechanism: string): number
  /** Delay in ms before a failure is reported. */
  readonly failureDelayMs: number
}

/** For how many ms a login that begins now is valid on a connection; 0 for no limit. */
export function lifetimeOf(
  expiresAtMs: number | undefined,
  { maxSessionMs: most }: { readonly maxSessionMs: number },
  clock: Clock,
): number {
  if (expiresAtMs === undefined) return most
  const left = Math.max(1, Math.floor(expiresAtMs - clock.now()))
  return most === 0 ? left : Math.min(most, left)
}

/**
 * The authentication state of one connection.
 *
 * | state | SaslHandshake | token | other requests |
 * | --- | --- | --- | --- |
 * | new | to mechanism chosen | refused | refused |
 * | mechanism chosen | refused | to itself, authenticated or failed | refused |
 * | authenticated | to mechanism chosen, as the same principal | refused | served until expiry |
 * | failed | refused | refused | refused |
 */
export class SaslSession {
  readonly #mechanisms: SaslMechanisms
  readonly #clock: Clock
  #state: 'new' | 'mechanism chosen' | 'authenticated' | 'failed' = 'new'
  #exchange: SaslExchange | undefined
  #mechanism = ''
  #firstMechanism: string | undefined
  #principal: Principal | undefined
  #expiresAtMs = Number.POSITIVE_INFINITY
  #isRevoked: Authenticated['isRevoked']
  #raw = false
  #reauthenticatedMs = Number.NEGATIVE_INFINITY

  constructor(mechanisms: SaslMechanisms, clock: Clock) {
    this.#mechanisms = mechanisms
    this.#clock = clock
  }

  /** The authenticated principal; undefined before. It is kept during reauthentication. */
  get principal(): Principal | undefined {
    return this.#principal
  }

  /** True if the client may send other requests. */
  get isOpen(): boolean {
    return this.#state === 'authenticated' && !this.isExpired
  }

  get hasFailed(): boolean {
    return this.#state === 'failed'
  }

  get isExpired(): boolean {
    return this.#clock.monotonicMs() >= this.#expiresAtMs || this.#isRevoked?.() === true
  }

  /** True if Kafka would reauthenticate: only sessions that expire, and at most once a second. */
  get isRenewable(): boolean {
    const sinceMs = this.#clock.monotonicMs() - this.#reauthenticatedMs
    return Number.isFinite(this.#expiresAtMs) && sinceMs >= 1_000
  }

  /** True if the client has chosen a mechanism, and its next request must be a token. */
  get expectsToken(): boolean {
    return this.#state === 'mechanism chosen'
  }

  /**
   * True if the next frame is a bare token, not a request: the client has used SaslHandshake v0
   * (before KIP-152).
   */
  get expectsRawToken(): boolean {
    return this.#raw && this.expectsToken
  }

  /**
   * Chooses a mechanism, and returns the names of all enabled ones. If it throws `KafkaError`, the
   * connection must close.
   */
  handshake(mechanism: string, raw: boolean): readonly string[] {
    if (this.#state === 'mechanism chosen' || this.#state === 'failed') throw this.#outOfOrder()
    const exchange = this.#mechanisms.begin(mechanism)
    if (exchange === undefined) {
      this.#state = 'failed'
      const offered = this.#mechanisms.names.join(', ')
      throw new KafkaError(
        ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        mechanism === 'GSSAPI'
          ? `GSSAPI (Kerberos) is not supported by this broker; it offers ${offered}`
          : `the mechanism is not offered; this listener offers ${offered}`,
      )
    }
    if (this.#principal !== undefined) this.#reauthenticatedMs = this.#clock.monotonicMs()
    this.#exchange = exchange
    this.#mechanism = mechanism
    this.#raw = raw
    this.#state = 'mechanism chosen'
    return this.#mechanisms.names
  }

  get mechanismNames(): readonly string[] {
    return this.#mechanisms.names
  }

  /**
   * Processes a token from the client. `lifetimeMs` is the session lifetime after a successful
   * authentication; 0 means unlimited. Rejects with `KafkaError` after the delay for failures; then
   * the connection must close, unless the session is still open.
   */
  async authenticate(token: Buffer): Promise<{ token: Buffer; lifetimeMs: number }> {
    const exchange = this.#exchange
    if (this.#state !== 'mechanism chosen' || exchange === undefined) {
      if (this.#state !== 'authenticated') this.#state = 'failed'
      throw this.#outOfOrder()
    }
    try {
      const { token: response, authenticated } = await exchange.step(token)
      if (authenticated === undefined) return { token: response, lifetimeMs: 0 }
      return { token: response, lifetimeMs: this.#succeed(authenticated) }
    } catch (error) {
      this.#state = 'failed'
      this.#exchange = undefined
      if (!(error instanceof SaslFailure)) throw error
      await this.#delay()
      throw new KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, error.message)
    }
  }

  #succeed({ name, expiresAtMs, byToken, isRevoked }: Authenticated): number {
    // Neither principal nor mechanism may change when a client reauthenticates (KIP-368).
    if (this.#firstMechanism !== undefined && this.#firstMechanism !== this.#mechanism) {
      throw new SaslFailure('the mechanism cannot change during re-authentication')
    }
    if (this.#principal !== undefined && this.#principal.name !== name) {
      throw new SaslFailure('the principal cannot change during re-authentication')
    }
    this.#principal ??= byToken ? { ...user(name), byToken } : user(name)
    this.#isRevoked = isRevoked
    this.#firstMechanism ??= this.#mechanism
    this.#exchange = undefined
    this.#state = 'authenticated'
    const maxSessionMs = this.#mechanisms.maxSessionMsOf(this.#mechanism)
    const lifetimeMs = lifetimeOf(expiresAtMs, { maxSessionMs }, this.#clock)
    this.#expiresAtMs =
      lifetimeMs === 0 ? Number.POSITIVE_INFINITY : this.#clock.monotonicMs() + lifetimeMs
    return lifetimeMs
  }

  #delay(): Promise<void> {
    const { failureDelayMs } = this.#mechanisms
    if (failureDelayMs === 0) return Promise.resolve()
    return pause(this.#clock, failureDelayMs)
  }

  #outOfOrder(): KafkaError {
    return new KafkaError(ErrorCode.ILLEGAL_SASL_STATE, 'unexpected SASL request')
  }
}

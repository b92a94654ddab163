import { ErrorCode, KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { errorText } from '../../base/error-text.ts'
import { fileText } from '../../config/file-text.ts'
import { NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { authenticate, type SaslRequests } from '../../security/sasl/sasl-client.ts'
import { BrokerError } from '../broker-error.ts'
import { jwtMaker, type MakeJwt } from './own-jwt.ts'
import { extensionsOf, TokenKey, type TokenProperties, tokenFileOf } from './token-properties.ts'
import { requestToken, type TokenWorld } from './token-request.ts'

/** The share of a token's lifetime after which it is renewed, as in Java and librdkafka. */
const RENEWAL_SHARE = 0.8
/** How long a login waits for a new token while the old one is still valid. */
const RENEWAL_WAIT_MS = 1_000
/** The longest pause between failed requests, and the least time between refused tokens. */
const LONGEST_PAUSE_MS = 10_000

interface Issued {
  readonly token: string
  readonly atMs: number
  endMs: number
  renewAtMs: number
  wasAccepted?: true
}

/** Logs in with OAUTHBEARER. All connections of a client share one token, which is renewed. */
export class TokenLogin {
  readonly mechanism = 'OAUTHBEARER'
  readonly properties: TokenProperties
  /**
   * While this is set, an outage of the provider after the first token uses up no time for retries.
   * It is called for each login that the outage fails, and without an error for each new token.
   */
  onOutage: ((outage: NetworkError | undefined) => void) | undefined
  /** When `onOutage` was last called. */
  awaitedAtMs = Number.NEGATIVE_INFINITY
  readonly #readFile: (path: string) => Buffer
  readonly #makeJwt: MakeJwt
  readonly #backoff = new Backoff({ firstMs: 100, longestMs: LONGEST_PAUSE_MS })
  #issued: Issued | undefined
  /** The last request to the provider. Until `#notBeforeMs` no other follows, even if it fails. */
  #request: Promise<string> | undefined
  #notBeforeMs = 0

  /** Throws `TokenPropertyError`. */
  constructor(properties: TokenProperties, readFile: (path: string) => Buffer) {
    this.properties = properties
    this.#readFile = readFile
    this.#makeJwt = jwtMaker(properties)
  }

  /** Resolves to the lifetime of the session. Rejects with `KafkaError` or `NetworkError`. */
  async authenticate(world: TokenWorld, send: SaslRequests): Promise<number> {
    const token = await this.current(world).catch((error: unknown) => {
      // Only settings that have got a token are known to have no mistake.
      if (this.#issued && error instanceof NetworkError) this.#tell(world, error)
      throw error
    })
    const issued = token === this.#issued?.token ? this.#issued : undefined
    try {
      const extensions = extensionsOf(this.properties)
      const credentials = { mechanism: this.mechanism, token, extensions } as const
      const sessionMs = await authenticate(credentials, send, world.random)
      if (issued) issued.wasAccepted = true
      return sessionMs
    } catch (error) {
      if (!(error instanceof KafkaError) || issued === undefined) throw error
      // A token may become invalid before its end, as when the provider withdraws a key.
      issued.renewAtMs = Math.min(issued.renewAtMs, issued.atMs + LONGEST_PAUSE_MS)
      if (!issued.wasAccepted) throw error
      issued.renewAtMs = issued.endMs = issued.atMs
      throw new NetworkError('ELOGIN', error.message)
    }
  }

  #tell({ clock }: TokenWorld, outage: NetworkError | undefined): void {
    if (this.onOutage === undefined) return
    this.awaitedAtMs = clock.monotonicMs()
    this.onOutage(outage)
  }

  /** Resolves to a token. Rejects with `BrokerError` or `NetworkError`. */
  async current(world: TokenWorld): Promise<string> {
    const { clock } = world
    if (!this.properties.has(TokenKey.url)) return this.#makeJwt(world)
    const file = tokenFileOf(this.properties)
    if (file !== undefined) return this.#textIn(file)
    const [old, nowMs] = [this.#issued, clock.monotonicMs()]
    if (old !== undefined && nowMs < old.renewAtMs) return old.token
    if (!this.#request || nowMs >= this.#notBeforeMs) this.#request = this.#renew(world)
    if (old === undefined || nowMs + RENEWAL_WAIT_MS >= old.endMs) return this.#request
    const newest = this.#request.catch(() => old.token)
    return within(clock, RENEWAL_WAIT_MS, newest, () => old.token)
  }

  async #renew(world: TokenWorld): Promise<string> {
    const { properties } = this
    const atMs = world.clock.monotonicMs()
    this.#notBeforeMs = Number.POSITIVE_INFINITY
    try {
      const file = properties.get(TokenKey.assertionFile)
      const own = properties.has(TokenKey.privateKey) ? this.#makeJwt(world) : undefined
      const assertion = file === undefined ? own : this.#textIn(file)
      const { token, lifetimeMs } = await requestToken(world, properties, assertion)
      const renewAtMs = atMs + RENEWAL_SHARE * lifetimeMs
      this.#issued = { token, atMs, endMs: atMs + lifetimeMs, renewAtMs }
      this.#notBeforeMs = atMs
      this.#backoff.reset()
      this.#tell(world, undefined)
      return token
    } catch (error) {
      this.#notBeforeMs = world.clock.monotonicMs() + this.#backoff.next()
      throw error
    }
  }

  /** Reads a file each time, since another program renews it. */
  #textIn(path: string): string {
    try {
      return fileText(this.#readFile(path)).trim()
    } catch (error) {
      const reason = `cannot read ${path}: ${errorText(error)}`
      throw new BrokerError(ErrorCode.SASL_AUTHENTICATION_FAILED, reason)
    }
  }
}

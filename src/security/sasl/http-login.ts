import { ErrorCode } from '#protocol'
import type { Clock, Random } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { type Authenticated, SaslFailure } from './exchange.ts'
import { PasswordSalting } from './password-salting.ts'
import { authenticate, type SaltPassword, type SaslCredentials } from './sasl-client.ts'
import { spellingsOf } from './scram.ts'
import type { SaslMechanisms } from './session.ts'

const SCRAM_MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const
const PASSWORD_MECHANISMS = ['PLAIN', ...SCRAM_MECHANISMS] as const

export interface HttpClient {
  /** The value of the Authorization header. */
  readonly authorization: string | undefined
  /** Replaces `authorization` for a protocol whose user names may contain a colon. */
  readonly login?: { readonly username: string; readonly password: string } | undefined
  readonly remoteAddress: string
}

/**
 * Logs clients of an HTTP port in as users of a listener: with basic authentication (RFC 7617), or
 * with a bearer token if the listener accepts OAUTHBEARER. To the listener's mechanisms, it is a
 * client that has this password or token.
 */
export class HttpLogin {
  readonly #clock: Clock
  readonly #random: Random
  readonly #salting: PasswordSalting

  constructor(clock: Clock, random: Random) {
    this.#clock = clock
    this.#random = random
    this.#salting = new PasswordSalting(random)
  }

  /**
   * Resolves to the name of the user, or to undefined without valid credentials. Wrong ones are
   * refused only after the listener's delay for failures. Rejects with `TooManyLogins`.
   */
  async userOf(client: HttpClient, mechanisms: SaslMechanisms): Promise<string | undefined> {
    return (await this.authenticate(client, mechanisms))?.name
  }

  /** Like `userOf`, with the expiry of the credentials and the limit on their session. */
  async authenticate(
    { authorization, login, remoteAddress }: HttpClient,
    mechanisms: SaslMechanisms,
  ): Promise<(Authenticated & { readonly maxSessionMs: number }) | undefined> {
    if (authorization === undefined && login === undefined) return undefined
    const attempts = login ? withEachMechanism(login) : credentialsIn(authorization ?? '')
    const [first] = attempts
    const username = first !== undefined && 'username' in first ? first.username : ''
    const salting = this.#salting.for(remoteAddress, username)
    for (const credentials of attempts) {
      const user = await this.#attempt(credentials, salting.salt, mechanisms)
      if (user === undefined) continue
      // The salted passwords of failed mechanisms are cached too, as each login tries them first.
      salting.keep()
      return { maxSessionMs: mechanisms.maxSessionMsOf(credentials.mechanism), ...user }
    }
    if (mechanisms.failureDelayMs > 0) await pause(this.#clock, mechanisms.failureDelayMs)
    return undefined
  }

  async #attempt(
    credentials: SaslCredentials,
    salt: SaltPassword,
    mechanisms: SaslMechanisms,
  ): Promise<Authenticated | undefined> {
    const exchange = mechanisms.begin(credentials.mechanism)
    if (exchange === undefined) return undefined
    let user: Authenticated | undefined
    const listener = {
      handshake: async () => ({ errorCode: ErrorCode.NONE, mechanisms: [...mechanisms.names] }),
      authenticate: async (token: Buffer) => {
        const { token: authBytes, authenticated } = await exchange.step(token)
        user = authenticated
        return { errorCode: ErrorCode.NONE, errorMessage: null, authBytes, sessionLifetimeMs: 0 }
      },
    }
    try {
      await authenticate(credentials, listener, this.#random, salt)
      return user
    } catch (error) {
      if (error instanceof SaslFailure) return undefined
      throw error
    }
  }
}

/** Returns what the header `Authorization` may stand for, with each mechanism. */
export function credentialsIn(authorization: string): readonly SaslCredentials[] {
  const [, scheme = '', value = ''] = /^(\S+) +(\S+) *$/.exec(authorization) ?? []
  if (scheme.toLowerCase() === 'bearer') return [{ mechanism: 'OAUTHBEARER', token: value }]
  const text = Buffer.from(value, 'base64').toString('utf8')
  const colon = text.indexOf(':')
  if (scheme.toLowerCase() !== 'basic' || colon < 1) return []
  return withEachMechanism({ username: text.slice(0, colon), password: text.slice(colon + 1) })
}

function withEachMechanism(login: NonNullable<HttpClient['login']>): SaslCredentials[] {
  const { username } = login
  const [, ...normalized] = spellingsOf(login.password)
  return [
    ...PASSWORD_MECHANISMS.map((mechanism) => ({ mechanism, ...login })),
    ...normalized.flatMap((password) =>
      SCRAM_MECHANISMS.map((mechanism) => ({ mechanism, username, password })),
    ),
  ]
}

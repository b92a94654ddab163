import { ErrorCode, KafkaError } from '#protocol'
import { EMULATOR_LOGIN } from '../../config/event-hubs.ts'
import type { Clock, Random } from '../../env/env.ts'
import { ANONYMOUS } from '../principal.ts'
import { type SaslExchange, SaslFailure, type SaslStep, TooManyLogins } from './exchange.ts'
import { HttpLogin } from './http-login.ts'
import type { SaslMechanisms } from './session.ts'

const USER = '$ConnectionString'
const FAILED = 'Authentication failed'

/**
 * The login of Azure Event Hubs: PLAIN, with a connection string as the password. Its
 * SharedAccessKeyName and SharedAccessKey are a user and a password of another listener. If that
 * has no users, they must be those of Microsoft's emulator, and the client is anonymous.
 */
export class ConnectionStringSasl implements SaslMechanisms {
  readonly names: readonly string[]
  readonly #users: SaslMechanisms | undefined
  readonly #login: HttpLogin

  constructor(users: SaslMechanisms | undefined, clock: Clock, random: Random) {
    this.names = [...new Set(['PLAIN', ...(users?.names ?? [])])]
    this.#users = users
    this.#login = new HttpLogin(clock, random)
  }

  maxSessionMsOf(mechanism: string): number {
    return this.#users?.maxSessionMsOf(mechanism) ?? 0
  }

  get failureDelayMs(): number {
    return this.#users?.failureDelayMs ?? 0
  }

  passwordOf(login: string): ReturnType<SaslMechanisms['passwordOf']> {
    return this.#users?.passwordOf(login)
  }

  begin(mechanism: string): SaslExchange | undefined {
    if (mechanism !== 'PLAIN') return this.#users?.begin(mechanism)
    return { step: (token) => this.#step(token) }
  }

  async #step(token: Buffer): Promise<SaslStep> {
    const [, user, password = ''] = token.toString('utf8').split('\0')
    if (user !== USER) {
      // An empty name usually means that a shell or a properties file expanded `$ConnectionString`.
      const plain = user ? this.#users?.begin('PLAIN') : undefined
      if (plain !== undefined) return plain.step(token)
      throw new SaslFailure(`${FAILED}: the username must be the text ${USER}`)
    }
    const fields = fieldsOf(password)
    const [keyName, key] = [fields.get('sharedaccesskeyname'), fields.get('sharedaccesskey')]
    if (!fields.has('endpoint') || !keyName || !key) {
      throw new SaslFailure(
        `${FAILED}: the password must be a connection string with Endpoint, SharedAccessKeyName and SharedAccessKey`,
      )
    }
    const name = await this.#userOf(keyName, key)
    if (name === undefined) {
      throw new SaslFailure(`${FAILED}: Invalid SharedAccessKeyName or SharedAccessKey`)
    }
    return { token: Buffer.alloc(0), authenticated: { name } }
  }

  async #userOf(keyName: string, key: string): Promise<string | undefined> {
    if (this.#users === undefined) {
      const isRight = keyName === EMULATOR_LOGIN.username && key === EMULATOR_LOGIN.password
      return isRight ? ANONYMOUS.name : undefined
    }
    if (keyName.includes(':')) return undefined
    const authorization = `Basic ${Buffer.from(`${keyName}:${key}`).toString('base64')}`
    try {
      // The client's address is unknown here, so all such logins queue under one placeholder.
      return await this.#login.userOf({ authorization, remoteAddress: USER }, this.#users)
    } catch (error) {
      if (!(error instanceof TooManyLogins)) throw error
      // A retriable code is used, because clients give up after SASL_AUTHENTICATION_FAILED.
      throw new KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED, error.message)
    }
  }
}

/** Returns a connection string's fields by their lower-case names. Values may contain `=`. */
function fieldsOf(connectionString: string): ReadonlyMap<string, string> {
  return new Map(
    connectionString.split(';').map((field) => {
      const [name = '', ...value] = field.split('=')
      return [name.trim().toLowerCase(), value.join('=').trim()]
    }),
  )
}

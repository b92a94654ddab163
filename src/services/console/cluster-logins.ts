import { createHash } from 'node:crypto'
import { ErrorCode } from '#protocol'
import { isObject, parsedJson } from '../../base/json/json.ts'
import { BrokerError } from '../../client/broker-error.ts'
import { KafkaClient } from '../../client/kafka-client.ts'
import { Publisher } from '../../client/publisher.ts'
import type { HttpRequest, Timer } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import { loginRequired } from '../../http/listener-security.ts'
import { Operation } from '../../security/acls/acl.ts'
import { type Principal, user } from '../../security/principal.ts'
import { credentialsIn } from '../../security/sasl/http-login.ts'
import type { SaslCredentials } from '../../security/sasl/sasl-client.ts'

export interface ClusterLogin {
  readonly principal: Principal
  readonly client: KafkaClient
  readonly publisher: Publisher
}

/** The connections for one password or token, which its requests share. */
interface Session {
  /** Resolves to undefined if the cluster has refused the credentials. */
  readonly login: Promise<ClusterLogin | undefined>
  /** The number of requests in progress, plus one until the session has expired. */
  holders: number
  readonly expiry: Timer
}

const MAX_SESSIONS = 100
/**
 * After this time the login is repeated, since a cluster keeps connections if a password changes.
 */
const SESSION_MS = 60_000
const REFUSALS: ReadonlySet<number> = new Set([
  ErrorCode.SASL_AUTHENTICATION_FAILED,
  ErrorCode.UNSUPPORTED_SASL_MECHANISM,
])

/** Connects to the cluster of a client with the credentials of HTTP requests. */
export class ClusterLogins {
  readonly #own: KafkaClient
  readonly #sessions = new Map<string, Session>()

  constructor(own: KafkaClient) {
    this.#own = own
  }

  /**
   * Resolves to a login that lasts as long as the request. Rejects with `HttpError`, or the errors
   * of a client.
   */
  async of(request: HttpRequest, realm: string): Promise<ClusterLogin> {
    const authorization = request.header('authorization') ?? ''
    const key = createHash('sha256').update(authorization).digest('base64')
    const session = this.#sessions.getOrInsertComputed(key, () => this.#open(key, authorization))
    session.holders++
    request.onClose(() => release(session))
    let login: ClusterLogin | undefined
    try {
      login = await session.login
    } finally {
      if (login === undefined && this.#sessions.get(key) === session) this.#end(key)
    }
    if (login !== undefined) return login
    throw loginRequired(realm)
  }

  close(): void {
    for (const key of this.#sessions.keys()) this.#end(key)
  }

  #open(key: string, authorization: string): Session {
    if (this.#sessions.size >= MAX_SESSIONS) {
      throw new HttpError(429, `${MAX_SESSIONS} users are logged in; try again in a minute`)
    }
    const expiry = this.#own.world.clock.after(SESSION_MS, () => this.#end(key))
    return { login: this.#logIn(authorization), holders: 1, expiry }
  }

  #end(key: string): void {
    const session = this.#sessions.get(key)
    if (session === undefined) return
    this.#sessions.delete(key)
    session.expiry.cancel()
    release(session)
  }

  async #logIn(authorization: string): Promise<ClusterLogin | undefined> {
    const { world, settings } = this.#own
    const isUsual = ({ mechanism }: SaslCredentials) =>
      Number(mechanism === settings.sasl?.mechanism)
    const usualFirst = credentialsIn(authorization).toSorted(
      (one, other) => isUsual(other) - isUsual(one),
    )
    for (const sasl of usualFirst) {
      const client = new KafkaClient({ world, settings: { ...settings, sasl } })
      try {
        await client.anyBroker()
        return { principal: user(nameIn(sasl)), client, publisher: new Publisher(client) }
      } catch (error) {
        client.close()
        if (!(error instanceof BrokerError && REFUSALS.has(error.code))) throw error
      }
    }
    return undefined
  }
}

function release(session: Session): void {
  if (--session.holders > 0) return
  session.login.then(
    (login) => login?.client.close(),
    // A failed login has been reported to the requests that waited for it.
    () => undefined,
  )
}

/**
 * Returns the user's name for the log. The cluster verifies a token, but does not say whose it is.
 */
function nameIn(sasl: SaslCredentials): string {
  if (sasl.mechanism !== 'OAUTHBEARER') return sasl.username
  const claims = parsedJson(Buffer.from(sasl.token.split('.')[1] ?? '', 'base64url').toString())
  return isObject(claims) && typeof claims['sub'] === 'string' ? claims['sub'] : 'bearer of a token'
}

/** Asks the cluster whether the client may read a topic. A missing topic counts as readable. */
export async function mayRead(client: KafkaClient, name: string): Promise<boolean> {
  const { topics } = await client.send('Metadata', {
    topics: [{ name }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  })
  return topics.some(
    ({ errorCode, topicAuthorizedOperations: operations }) =>
      errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
      (errorCode === ErrorCode.NONE && (operations & (1 << Operation.READ)) !== 0),
  )
}

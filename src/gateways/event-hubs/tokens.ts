import { unescape as percentDecoded } from 'node:querystring'
import { EMULATOR_LOGIN } from '../../config/event-hubs.ts'
import type { Clock } from '../../env/env.ts'
import type { Credentials, EndUser, ListenerSecurity } from '../../http/listener-security.ts'
import { isSignedWithKey } from '../../security/access-keys.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { printPrincipal } from '../../security/principal.ts'
import { type Entity, pathOf } from './addresses.ts'
import { AmqpError } from './amqp/amqp-error.ts'
import type { Hubs } from './hubs.ts'

const SIGNATURE_PREFIX = 'SharedAccessSignature '
/** The limit is high because the SDKs send a token for each link. */
const MAX_TOKENS = 10_000
const MAX_AUDIENCE_LENGTH = 1_024

interface Token {
  readonly user: EndUser
  readonly expiresAtMs: number
  /** For the signature of one hub: the name that was signed, and the topic that it opens. */
  readonly hub?: { readonly signed: string; readonly opened: string }
}

/** The tokens of one connection. Each logs the client in for one path and all below it. */
export class Tokens {
  /** The principal of the first token. */
  firstUser: string | undefined
  readonly #security: ListenerSecurity
  readonly #hubs: Hubs
  readonly #clock: Clock
  readonly #remoteAddress: string
  /** The key is the path in lower case, except for the name of the hub that a signature opens. */
  readonly #tokens = new Map<string, Token>()

  /** `clock` must follow the machine's time, since clients sign by that. */
  constructor(security: ListenerSecurity, hubs: Hubs, clock: Clock, remoteAddress: string) {
    this.#hubs = hubs
    this.#security = security
    this.#clock = clock
    this.#remoteAddress = remoteAddress
  }

  get isEmpty(): boolean {
    return this.#tokens.size === 0
  }

  /** Logs in with SASL PLAIN. The password counts as a token for all paths. */
  async logIn(username: string, password: string): Promise<boolean> {
    const isOfEmulator =
      username === EMULATOR_LOGIN.username && password === EMULATOR_LOGIN.password
    if (this.#security.accessKeys === undefined && !isOfEmulator) return false
    const token = await this.#ofLogin({ login: { username, password } })
    if (token !== undefined) this.#keep('', token)
    return token !== undefined
  }

  /** Checks a signature or a JSON Web Token, and keeps it in place of the audience's last token. */
  async put(audience: string, text: string): Promise<void> {
    if (audience.length > MAX_AUDIENCE_LENGTH) throw unauthorized('The audience is too long.')
    const path = scopeOf(audience)
    const token = text.startsWith(SIGNATURE_PREFIX)
      ? await this.#ofSignature(path, text.slice(SIGNATURE_PREFIX.length))
      : await this.#ofLogin({ authorization: `Bearer ${text}` })
    if (token === undefined) throw unauthorized('The listener does not accept the token.')
    this.#keep(keyOf(path, token.hub?.opened), token)
  }

  /** Returns the user whose token covers the entity. Throws `AmqpError` if it lacks the right. */
  authorize(operation: 'READ' | 'WRITE' | 'DESCRIBE', { path, hub, group }: Entity): EndUser {
    const user = this.#userFor(path, hub)
    const refusal = (resource: string) =>
      unauthorized(`${printPrincipal(user.principal)} has no ACL to ${operation} the ${resource}.`)
    if (!user.may(Operation[operation], ResourceType.TOPIC, hub)) throw refusal(`topic ${hub}`)
    if (group === undefined || user.may(Operation[operation], ResourceType.GROUP, group))
      return user
    throw refusal(`group ${group}`)
  }

  /** Forgets the tokens that have expired. Throws `AmqpError` if a user was deleted. */
  check(): void {
    const nowMs = this.#clock.now()
    for (const [path, { user, expiresAtMs }] of this.#tokens) {
      if (expiresAtMs <= nowMs) this.#tokens.delete(path)
      else if (user.isDeleted()) throw unauthorized('The user is deleted.')
    }
  }

  #userFor(path: string, hub: string): EndUser {
    for (let scope = path; ;) {
      for (const key of [keyOf(scope, scope && hub), keyOf(scope)]) {
        const token = this.#tokens.get(key)
        if (token !== undefined && this.#opens(token, hub)) return token.user
      }
      if (scope === '') throw unauthorized(`The token for '${path}' is missing or has expired.`)
      scope = scope.slice(0, Math.max(0, scope.lastIndexOf('/')))
    }
  }

  #opens({ expiresAtMs, hub }: Token, name: string): boolean {
    if (expiresAtMs <= this.#clock.now()) return false
    if (hub === undefined) return true
    return name === hub.opened && (name === hub.signed || !this.#hubs.has(hub.signed))
  }

  #keep(path: string, token: Token): void {
    if (this.#tokens.size >= MAX_TOKENS && !this.#tokens.has(path)) {
      const reason = `A connection has at most ${MAX_TOKENS} tokens.`
      throw new AmqpError('amqp:resource-limit-exceeded', reason)
    }
    this.firstUser ??= printPrincipal(token.user.principal)
    this.#tokens.set(path, token)
  }

  async #ofLogin(proof: Partial<Credentials>): Promise<Token | undefined> {
    const remoteAddress = this.#remoteAddress
    const nobody = { authorization: undefined, certificate: undefined, remoteAddress }
    const user = await this.#security.logIn({ ...nobody, ...proof })
    return user && { user, expiresAtMs: this.#clock.now() + (user.lifetimeMs || Infinity) }
  }

  async #ofSignature(path: string, query: string): Promise<Token> {
    const fields = query.split('&')
    const [resource, signature, expiry, keyName] = ['sr=', 'sig=', 'se=', 'skn='].map((name) =>
      fields.find((field) => field.startsWith(name))?.slice(name.length),
    )
    if (!resource || !signature || !keyName || !/^\d{1,19}$/.test(expiry ?? '')) {
      throw unauthorized('A signature needs the fields sr, sig, se and skn.')
    }
    const expiresAtMs = Number(expiry) * 1_000
    if (expiresAtMs <= this.#clock.now()) throw unauthorized('The signature has expired.')
    const scope = scopeOf(percentDecoded(resource))
    if (scope !== '' && !`${keyOf(path)}/`.startsWith(`${keyOf(scope)}/`)) {
      throw unauthorized(`The signature is for '${scope}', and not for '${path}'.`)
    }
    const user = await this.#signerOf(percentDecoded(keyName), {
      stringToSign: `${resource}\n${expiry}`,
      signature: Buffer.from(percentDecoded(signature), 'base64'),
    })
    if (scope === '') return { user, expiresAtMs }
    // Some SDKs sign in lower case, while the names of two topics may differ only in case.
    const [signed = '', asked = ''] = [scope, path].map((each) => each.split('/')[0])
    const [opened = asked, other] = await this.#hubs.namesLike(signed)
    if (other === undefined) return { user, expiresAtMs, hub: { signed, opened } }
    throw unauthorized(`The signature is for '${signed}', which may mean several topics.`)
  }

  async #signerOf(
    keyName: string,
    signed: { readonly stringToSign: string; readonly signature: Buffer },
  ): Promise<EndUser> {
    const { accessKeys } = this.#security
    if (accessKeys !== undefined) {
      const user = await accessKeys.logIn(keyName, signed, this.#remoteAddress)
      if (user !== undefined) return user
      throw unauthorized(
        'The signature is invalid. The name of the key and the key must be a user and its password in the configuration, or a delegation token.',
      )
    }
    const { username, password } = EMULATOR_LOGIN
    const isRight = keyName === username && isSignedWithKey(Buffer.from(password), signed)
    const token = isRight ? await this.#ofLogin({}) : undefined
    if (token !== undefined) return token.user
    throw unauthorized(`The signature is invalid. The key of ${username} is ${password}.`)
  }
}

/** Returns the path of a resource. Its host is ignored, because a node has many names. */
function scopeOf(resource: string): string {
  return pathOf(resource.includes('://') ? resource : `sb://${resource}`)
}

/** Returns the path in lower case, with `hub` in place of its first segment if that is given. */
function keyOf(path: string, hub?: string): string {
  const [first, ...rest] = path.toLowerCase().split('/')
  return [hub ?? first, ...rest].join('/')
}

function unauthorized(reason: string): AmqpError {
  return new AmqpError('amqp:unauthorized-access', reason)
}

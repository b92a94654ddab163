import { createHash, timingSafeEqual } from 'node:crypto'
import { Phrase } from '#protocol'
import { type SaslExchange, SaslFailure, type SaslStep } from './exchange.ts'

/**
 * The server side of PLAIN (RFC 4616): one token, `authzid NUL user NUL password`. `passwordOf`
 * returns undefined for unknown users.
 */
export class PlainExchange implements SaslExchange {
  readonly #passwordOf: (user: string) => string | undefined

  constructor(passwordOf: (user: string) => string | undefined) {
    this.#passwordOf = passwordOf
  }

  step(token: Buffer): SaslStep {
    const parts = token.toString('utf8').split('\0')
    const [authorizationId, user, password] = parts
    if (parts.length !== 3 || authorizationId === undefined || !user || !password) {
      throw new SaslFailure('Authentication failed: malformed PLAIN token')
    }
    const known = this.#passwordOf(user)
    // Unknown users are compared too, so that the response time does not reveal which users exist.
    const isRight = isSame(password, known ?? `${password}.`)
    if (!isRight || known === undefined) throw new SaslFailure(Phrase.wrongPassword)
    if (authorizationId !== '' && authorizationId !== user) {
      throw new SaslFailure(
        'Authentication failed: Client requested an authorization id that is different from username',
      )
    }
    return { token: Buffer.alloc(0), authenticated: { name: user } }
  }
}

/**
 * Compares digests, which have the same length, so that the time does not reveal the length of the
 * secret.
 */
function isSame(given: string, expected: string): boolean {
  return timingSafeEqual(digest(given), digest(expected))
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}

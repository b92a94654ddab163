import { type Authenticated, type SaslExchange, SaslFailure, type SaslStep } from './exchange.ts'
import { unescapeName } from './scram.ts'

/** Verifies a token. Rejects with `TokenRefused`. */
export type CheckToken = (token: string) => Promise<Authenticated>

/**
 * The token is invalid. The message is for the broker's log; the client only learns that the token
 * is invalid.
 */
export class TokenRefused extends Error {
  override readonly name = 'TokenRefused'
}

const MALFORMED = 'Authentication failed: malformed OAUTHBEARER token'
const INVALID_TOKEN = '{"status":"invalid_token"}'
const CONTROL_A = 0x01
/** Twice the default of `sasl.server.max.receive.size`, which does not limit a repeated login. */
const MAX_RESPONSE_BYTES = 1024 * 1024
const SEPARATOR = '\x01'
/** The GS2 header, without channel binding. A comma or equals sign in the user name is escaped. */
const GS2_HEADER = /^n,(?:a=((?:[^=,]|=2C|=3D)+))?,$/
const PAIR = /^[A-Za-z]+=[\x21-\x7e \t\r\n]*$/
const AUTHORIZATION = /^bearer +([-\w.~+/]+=*)$/i

/**
 * The server side of OAUTHBEARER (RFC 7628, KIP-255). If a token is refused, the client gets an
 * error message and acknowledges it with ^A; then the exchange fails.
 */
export class OauthBearerExchange implements SaslExchange {
  readonly #check: CheckToken
  readonly #refused: (reason: string) => void
  #state: 'new' | 'checking' | 'refused' = 'new'

  constructor(check: CheckToken, refused: (reason: string) => void) {
    this.#check = check
    this.#refused = refused
  }

  async step(response: Buffer): Promise<SaslStep> {
    if (this.#state === 'refused' && response.length === 1 && response[0] === CONTROL_A) {
      throw new SaslFailure(INVALID_TOKEN)
    }
    if (this.#state !== 'new') throw new SaslFailure(MALFORMED)
    this.#state = 'checking'
    const { authorizationId, token } = parseResponse(response)
    let authenticated: Authenticated
    try {
      authenticated = await this.#check(token)
    } catch (error) {
      if (!(error instanceof TokenRefused)) throw error
      this.#refused(error.message)
      this.#state = 'refused'
      return { token: Buffer.from(INVALID_TOKEN) }
    }
    if (authorizationId !== undefined && authorizationId !== authenticated.name) {
      throw new SaslFailure(
        "Authentication failed: Client requested an authorization id that is different from the token's principal name",
      )
    }
    return { token: Buffer.alloc(0), authenticated }
  }
}

/** Parses a GS2 header, key-value pairs and an empty part, each terminated by ^A. */
function parseResponse(response: Buffer): { authorizationId: string | undefined; token: string } {
  if (response.length > MAX_RESPONSE_BYTES) throw new SaslFailure(MALFORMED)
  const [gs2, ...pairs] = response.toString('utf8').split(SEPARATOR)
  const ends = [pairs.pop(), pairs.pop()]
  const header = GS2_HEADER.exec(gs2 ?? '')
  const isWhole = ends.every((end) => end === '') && pairs.every((pair) => PAIR.test(pair))
  if (header === null || !isWhole) throw new SaslFailure(MALFORMED)
  const [authorization = '', ...others] = pairs.filter((pair) => pair.startsWith('auth='))
  const token = AUTHORIZATION.exec(authorization.slice('auth='.length))?.[1]
  if (token === undefined || others.length > 0) throw new SaslFailure(MALFORMED)
  return { authorizationId: header[1] && unescapeName(header[1]), token }
}

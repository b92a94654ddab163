import { createHash, createHmac, pbkdf2Sync, timingSafeEqual } from 'node:crypto'
import { normalizeUnicode } from '../../base/normalized.ts'
import type { Random } from '../../env/env.ts'
import { type SaslExchange, SaslFailure, type SaslStep } from './exchange.ts'

export type ScramMechanism = 'SCRAM-SHA-256' | 'SCRAM-SHA-512'

export interface ScramCredential {
  readonly salt: Buffer
  readonly iterations: number
  readonly storedKey: Buffer
  readonly serverKey: Buffer
}

/** A credential that is accepted until the node knows better. */
export interface EarlyCredential extends ScramCredential {
  readonly isRevoked?: () => boolean
}

export const MIN_ITERATIONS = 4096
export const MAX_ITERATIONS = 16_384
const MAX_NONCE_LENGTH = 256

/** Mechanism codes in Kafka's protocol. */
export const SCRAM_CODES = { 'SCRAM-SHA-256': 1, 'SCRAM-SHA-512': 2 } as const

export function mechanismOf(code: number): ScramMechanism | undefined {
  if (code === 1) return 'SCRAM-SHA-256'
  return code === 2 ? 'SCRAM-SHA-512' : undefined
}

const SALT_LENGTH = 24

/**
 * Returns a salt of letters and digits, like Kafka's. RFC 5802 allows any bytes, but kafka-ts 1.5
 * decodes a salt as UTF-8, and could not log in with others.
 */
export function textSalt(bytes: Buffer): Buffer {
  return Buffer.from(bytes.toString('base64url').slice(0, SALT_LENGTH))
}

export function newSalt(random: Random): Buffer {
  return textSalt(random.bytes(SALT_LENGTH))
}

/** The hash function of a mechanism, and how many bytes its results have. */
export function hashOf(mechanism: ScramMechanism) {
  return mechanism === 'SCRAM-SHA-256'
    ? ({ name: 'sha256', length: 32 } as const)
    : ({ name: 'sha512', length: 64 } as const)
}

/** SaltedPassword of RFC 5802, section 3. Like Kafka and its clients, it skips SASLprep. */
export function saltedPassword(
  mechanism: ScramMechanism,
  password: string,
  salt: Buffer,
  iterations: number,
): Buffer {
  const { name, length } = hashOf(mechanism)
  return pbkdf2Sync(password, salt, iterations, length, name)
}

/**
 * Returns a password, and its form in NFKC if that differs, as `m2` does from `m²`. Releases up to
 * 0.8.0 hash that form, when they store a credential and when they log in.
 */
export function spellingsOf(password: string): string[] {
  return [...new Set([password, normalizeUnicode(password, 'NFKC')])]
}

export function credentialFrom(
  mechanism: ScramMechanism,
  salted: Buffer,
  salt: Buffer,
  iterations: number,
): ScramCredential {
  const hash = hashOf(mechanism).name
  const clientKey = createHmac(hash, salted).update('Client Key').digest()
  return {
    salt,
    iterations,
    storedKey: createHash(hash).update(clientKey).digest(),
    serverKey: createHmac(hash, salted).update('Server Key').digest(),
  }
}

/** A delegation token (KIP-48). A client that knows its HMAC is authenticated as the owner. */
export interface ScramToken {
  readonly credential: ScramCredential
  readonly owner: string
  readonly expiresAtMs: number
}

export interface ScramUsers {
  credentialOf(user: string): EarlyCredential | undefined
  /** Returns the credentials of further passwords, with the salt and the iterations of `first`. */
  otherCredentialsOf?(user: string, first: ScramCredential): readonly EarlyCredential[]
  /** Finds a delegation token by its id. Undefined if tokens are not supported. */
  tokenOf?(tokenId: string): ScramToken | undefined
  /**
   * Returns the salt for an unknown user name. It is always the same for the same name, so that
   * repeated attempts do not reveal that the user is unknown.
   */
  saltFor(user: string): Buffer
  nonce(): string
  /** True if a client that repeats its nonce is refused. */
  readonly needsExactNonce?: boolean
}

interface FirstMessages {
  readonly user: string
  readonly credential: EarlyCredential
  readonly others: readonly EarlyCredential[]
  readonly token: ScramToken | undefined
  readonly known: boolean
  readonly clientNonce: string
  /** The client nonce followed by the server nonce. */
  readonly nonce: string
  /** The start of the signed AuthMessage: client-first-message-bare "," server-first-message. */
  readonly text: string
  readonly header: string
}

/** The server side of SCRAM (RFC 5802, 7677), without channel binding. */
export class ScramExchange implements SaslExchange {
  readonly #mechanism: ScramMechanism
  readonly #users: ScramUsers
  #first: FirstMessages | undefined

  constructor(mechanism: ScramMechanism, users: ScramUsers) {
    this.#mechanism = mechanism
    this.#users = users
  }

  step(token: Buffer): SaslStep {
    const text = token.toString('utf8')
    return this.#first === undefined ? this.#begin(text) : this.#finish(text, this.#first)
  }

  #begin(text: string): SaslStep {
    const match =
      /^(n,(?:a=((?:[^,=]|=2C|=3D)*))?,)(n=((?:[^,=]|=2C|=3D)+),r=([\x21-\x2b\x2d-\x7e]+)(,.*)?)$/.exec(
        text,
      )
    if (match === null) throw this.#malformed()
    const [, header = '', authorizationId = '', bare = '', name = '', clientNonce = ''] = match
    const isToken = match[6]?.split(',').includes('tokenauth=true') ?? false
    const user = unescapeName(name)
    if (clientNonce.length > MAX_NONCE_LENGTH) throw this.#malformed()
    if (authorizationId !== '' && unescapeName(authorizationId) !== user) throw this.#refusal()
    const delegation = isToken ? this.#users.tokenOf?.(user) : undefined
    const stored = isToken ? delegation?.credential : this.#users.credentialOf(user)
    const credential = stored ?? this.#nobody(user)
    const nonce = clientNonce + this.#users.nonce()
    const serverFirst = `r=${nonce},s=${credential.salt.toString('base64')},i=${credential.iterations}`
    this.#first = {
      user,
      credential,
      others: isToken ? [] : (this.#users.otherCredentialsOf?.(user, credential) ?? []),
      token: delegation,
      known: stored !== undefined,
      clientNonce,
      nonce,
      text: `${bare},${serverFirst}`,
      header,
    }
    return { token: Buffer.from(serverFirst) }
  }

  #finish(text: string, first: FirstMessages): SaslStep {
    const match = /^(c=([A-Za-z0-9+/=]+),r=([^,]+)(?:,[^p][^,]*)*),p=([A-Za-z0-9+/=]+)$/.exec(text)
    if (match === null) throw this.#malformed()
    const [, withoutProof = '', binding = '', nonce = '', proofText = ''] = match
    // librdkafka before 2.6.1 repeats its own nonce in front (its issue 4895). This allows no
    // replay, since the nonce still contains the server's part and is signed. Kafka 3.8 and 3.9
    // accept it, Kafka 4 does not.
    const isDoubled = nonce === first.clientNonce + first.nonce && !this.#users.needsExactNonce
    if (nonce !== first.nonce && !isDoubled) throw this.#refusal()
    if (Buffer.from(binding, 'base64').toString('utf8') !== first.header) throw this.#refusal()
    const { name: hash, length } = hashOf(this.#mechanism)
    const signed = `${first.text},${withoutProof}`
    const proof = Buffer.from(proofText, 'base64')
    if (proof.length !== length) throw this.#refusal()
    const isProven = ({ storedKey }: ScramCredential) => {
      const signature = createHmac(hash, storedKey).update(signed).digest()
      const clientKey = signature.map((byte, index) => byte ^ proof[index]!)
      return timingSafeEqual(createHash(hash).update(clientKey).digest(), storedKey)
    }
    const { user: name, credential, others, known } = first
    const proven = others.find(isProven) ?? (isProven(credential) && known && credential)
    if (!proven) throw this.#refusal()
    const { serverKey, isRevoked } = proven
    const verifier = createHmac(hash, serverKey).update(signed).digest('base64')
    const response = Buffer.from(`v=${verifier}`)
    if (first.token === undefined) return { token: response, authenticated: { name, isRevoked } }
    const { owner, expiresAtMs } = first.token
    return { token: response, authenticated: { name: owner, expiresAtMs, byToken: true } }
  }

  /**
   * Returns a credential for an unknown user that looks like a real one, but that no proof matches.
   */
  #nobody(user: string): ScramCredential {
    const { length } = hashOf(this.#mechanism)
    return {
      salt: this.#users.saltFor(user),
      iterations: MIN_ITERATIONS,
      storedKey: Buffer.alloc(length, 1),
      serverKey: Buffer.alloc(length, 2),
    }
  }

  #refusal(): SaslFailure {
    return new SaslFailure(
      `Authentication failed during authentication due to invalid credentials with SASL mechanism ${this.#mechanism}`,
    )
  }

  #malformed(): SaslFailure {
    return new SaslFailure(`Authentication failed: malformed ${this.#mechanism} message`)
  }
}

/**
 * Decodes a user name of a SASL message, in which a comma is written as =2C and an equals sign as
 * =3D.
 */
export function unescapeName(name: string): string {
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

import { createHash, createHmac, timingSafeEqual } from 'node:crypto'
import {
  ErrorCode,
  KafkaError,
  type SaslAuthenticateResponse,
  type SaslHandshakeResponse,
} from '#protocol'
import type { Random } from '../../env/env.ts'
import { hashOf, type ScramMechanism, saltedPassword, spellingsOf } from './scram.ts'

export type SaslCredentials =
  | {
      readonly mechanism: 'PLAIN' | ScramMechanism
      readonly username: string
      readonly password: string
      /** True if the name and password are the id and the HMAC of a delegation token, for SCRAM. */
      readonly isToken?: boolean
    }
  | {
      readonly mechanism: 'OAUTHBEARER'
      readonly token: string
      /** Pairs of NAME=VALUE (KIP-342). */
      readonly extensions?: readonly string[]
    }

export interface SaslRequests {
  handshake(mechanism: string): Promise<SaslHandshakeResponse>
  authenticate(token: Buffer): Promise<SaslAuthenticateResponse>
}

/** Like `saltedPassword`, which blocks the event loop for some ms. */
export type SaltPassword = (...given: Parameters<typeof saltedPassword>) => Buffer | Promise<Buffer>

/**
 * A refused SCRAM password whose credential an earlier release may have hashed in NFKC. A broker
 * closes the connection after a refusal, so `retry` needs a new one.
 */
export class RefusedSpelling extends KafkaError {
  readonly retry: (send: SaslRequests) => Promise<number>

  constructor({ code, message }: KafkaError, retry: RefusedSpelling['retry']) {
    super(code, message)
    this.retry = retry
  }
}

/**
 * Authenticates with a broker. Resolves to the session lifetime in ms, or 0 if it is unlimited.
 * Rejects with `KafkaError` if the broker refuses the credentials, or cannot prove its own
 * identity.
 */
export async function authenticate(
  sasl: SaslCredentials,
  send: SaslRequests,
  random: Random,
  salt: SaltPassword = saltedPassword,
): Promise<number> {
  const { errorCode, mechanisms } = await send.handshake(sasl.mechanism)
  if (errorCode !== ErrorCode.NONE) {
    const reason = `the broker does not offer ${sasl.mechanism}, only ${mechanisms.join(', ')}`
    throw new KafkaError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, reason)
  }
  let sessionMs = 0
  const step = async (text: string, preface = ''): Promise<string> => {
    const response = await send.authenticate(Buffer.from(text))
    if (response.errorCode !== ErrorCode.NONE) {
      const reason = response.errorMessage || 'the broker rejected the username, password or token'
      throw new KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, preface + reason)
    }
    sessionMs = response.sessionLifetimeMs
    return response.authBytes.toString('utf8')
  }
  if (sasl.mechanism === 'PLAIN') {
    await step(`\0${sasl.username}\0${sasl.password}`)
  } else if (sasl.mechanism === 'OAUTHBEARER') {
    const pairs = [`auth=Bearer ${sasl.token}`, ...(sasl.extensions ?? [])]
    const refusal = await step(`n,,\u0001${pairs.join('\u0001')}\u0001\u0001`)
    if (refusal !== '')
      await step('\u0001', 'the broker rejected the token, and its log says why: ')
  } else {
    const clientNonce = random.bytes(18).toString('base64')
    try {
      await scram(sasl.mechanism, sasl, clientNonce, step, salt)
    } catch (error) {
      const [, password] = spellingsOf(sasl.password)
      if (password === undefined || !(error instanceof KafkaError)) throw error
      const normalized = { ...sasl, password }
      throw new RefusedSpelling(error, (again) => authenticate(normalized, again, random, salt))
    }
  }
  return sessionMs
}

/** The client side of SCRAM (RFC 5802), without channel binding. */
async function scram(
  mechanism: ScramMechanism,
  { username, password, isToken = false }: Exclude<SaslCredentials, { mechanism: 'OAUTHBEARER' }>,
  clientNonce: string,
  step: (text: string) => Promise<string>,
  saltPassword: SaltPassword,
): Promise<void> {
  const { name: hash } = hashOf(mechanism)
  const hmac = (key: Buffer, text: string) => createHmac(hash, key).update(text).digest()
  const name = username.replaceAll('=', '=3D').replaceAll(',', '=2C')
  const first = `n=${name},r=${clientNonce}${isToken ? ',tokenauth=true' : ''}`
  const serverFirst = await step(`n,,${first}`)
  const match = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(serverFirst)
  const [, nonce = '', salt = '', iterations = ''] = match ?? []
  if (!nonce.startsWith(clientNonce)) throw impostor(mechanism)
  const salted = await saltPassword(
    mechanism,
    password,
    Buffer.from(salt, 'base64'),
    Number(iterations),
  )
  const clientKey = hmac(salted, 'Client Key')
  const withoutProof = `c=${Buffer.from('n,,').toString('base64')},r=${nonce}`
  const signed = `${first},${serverFirst},${withoutProof}`
  const signature = hmac(createHash(hash).update(clientKey).digest(), signed)
  const proof = Buffer.from(clientKey.map((byte, index) => byte ^ (signature[index] ?? 0)))
  const serverLast = await step(`${withoutProof},p=${proof.toString('base64')}`)
  const verifier = Buffer.from(/^v=([^,]+)/.exec(serverLast)?.[1] ?? '', 'base64')
  const expected = hmac(hmac(salted, 'Server Key'), signed)
  if (verifier.length !== expected.length || !timingSafeEqual(verifier, expected)) {
    throw impostor(mechanism)
  }
}

function impostor(mechanism: string): KafkaError {
  const reason = `the broker cannot prove that it knows the ${mechanism} credentials`
  return new KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, reason)
}

import { ErrorCode } from '#protocol'
import { isObject, type Json, type JsonObject, parsedJson } from '../../base/json/json.ts'
import { loggable } from '../../base/loggable.ts'
import { type Env, type IncomingResponse, NetworkError } from '../../env/env.ts'
import { BrokerError } from '../broker-error.ts'
import { isTrue, JWT_BEARER, TokenKey, type TokenProperties } from './token-properties.ts'

export interface TokenWorld extends Pick<Env, 'clock' | 'random'> {
  /** Reaches the identity provider, if the settings name one. */
  readonly http?: Pick<Env['http'], 'client'>
}

export interface IssuedToken {
  readonly token: string
  readonly lifetimeMs: number
}

const TIMEOUT_MS = 10_000
const MAX_RESPONSE_BYTES = 1024 * 1024
/** The lifetime of a token for which neither the provider nor its claims tell one. */
const ASSUMED_LIFETIME_MS = 60_000
const CLIENT_ASSERTION = 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer'

/**
 * Asks the identity provider for a token (RFC 6749, 4.4, or RFC 7523). Rejects with `BrokerError`
 * if it refuses, and with `NetworkError` if a later attempt may succeed.
 */
export async function requestToken(
  { http, clock }: TokenWorld,
  properties: TokenProperties,
  assertion: string | undefined,
): Promise<IssuedToken> {
  const url = new URL(properties.get(TokenKey.url) ?? '')
  const provider = `the identity provider at ${url.origin}${url.pathname}`
  const failure = (why: string) => new NetworkError('ELOGIN', `${provider} gives no token: ${why}`)
  if (http === undefined) throw failure('this client has no HTTP')
  const client = await http.client({ trusted: properties.get(TokenKey.trusted) })
  let response: IncomingResponse
  try {
    const limits = { timeoutMs: TIMEOUT_MS, allowsSlowBody: true, maxBytes: MAX_RESPONSE_BYTES }
    response = await client.request({ url, ...limits, ...formOf(properties, assertion) })
  } catch (error) {
    throw error instanceof NetworkError ? failure(error.message) : error
  } finally {
    client.close()
  }
  const { status, body } = response
  if (status >= 500 || status === 408 || status === 429) throw failure(`its status is ${status}`)
  if (body === undefined) throw failure('its answer is incomplete, or too large')
  const answer = objectIn(body)
  const token = answer['access_token'] ?? answer['id_token']
  if (status === 200 && typeof token === 'string') {
    return { token, lifetimeMs: lifetimeOf(token, answer['expires_in'], clock.now()) }
  }
  // Only these two fields are shown, since the rest of an answer may repeat a secret.
  const words = [answer['error'], answer['error_description']].filter(
    (it) => typeof it === 'string',
  )
  const reason = [`status ${status}`, ...words.map(loggable)].join(', ')
  throw new BrokerError(
    ErrorCode.SASL_AUTHENTICATION_FAILED,
    `${provider} gives no token: ${reason}`,
  )
}

function formOf(properties: TokenProperties, assertion: string | undefined) {
  const [clientId, scope] = [properties.get(TokenKey.clientId), properties.get(TokenKey.scope)]
  const form = new URLSearchParams({ grant_type: 'client_credentials', ...(scope && { scope }) })
  const headers: Record<string, string> = {
    accept: 'application/json',
    'content-type': 'application/x-www-form-urlencoded',
  }
  if (assertion === undefined) {
    // RFC 6749 wants both parts encoded, but Java and librdkafka send them as they are.
    const encode = isTrue(properties, TokenKey.encodesHeader) ? encodeURIComponent : String
    const login = [clientId, properties.get(TokenKey.clientSecret)].map((it) => encode(it ?? ''))
    headers['authorization'] = `Basic ${Buffer.from(login.join(':')).toString('base64')}`
  } else if (properties.get(TokenKey.grantType) === JWT_BEARER) {
    form.set('grant_type', JWT_BEARER)
    form.set('assertion', assertion)
  } else {
    form.set('client_assertion_type', CLIENT_ASSERTION)
    form.set('client_assertion', assertion)
    if (clientId !== undefined) form.set('client_id', clientId)
  }
  return { method: 'POST', headers, body: Buffer.from(form.toString()) }
}

function lifetimeOf(token: string, expiresIn: Json | undefined, nowMs: number): number {
  const { exp } = objectIn(Buffer.from(token.split('.', 2)[1] ?? '', 'base64url'))
  const times = [Number(expiresIn) * 1000, Number(exp) * 1000 - nowMs].filter((ms) => ms > 0)
  return times.length === 0 ? ASSUMED_LIFETIME_MS : Math.min(...times)
}

function objectIn(bytes: Buffer): JsonObject {
  const json = parsedJson(bytes.toString())
  return isObject(json) ? json : {}
}

import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { exportJWK, importSPKI } from 'jose'
import { onTestFinished } from 'vitest'

export const LIFETIME_MS = 100_000
export const { publicKey, privateKey } = generateKeyPairSync('rsa', {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
})
const keys = [await exportJWK(await importSPKI(publicKey, 'RS256', { extractable: true }))]

/** Stands in for an identity provider until the end of the test. It gives anybody a token. */
export async function identityProvider(clock: { now(): number } = Date) {
  const server = createServer(async (request, response) => {
    const form = Object.fromEntries(new URLSearchParams(await text(request)))
    const basic = Buffer.from(request.headers.authorization?.slice(6) ?? '', 'base64').toString()
    if (request.method === 'POST') provider.requests.push({ ...form, ...(basic && { basic }) })
    if (provider.answer === 'none') return
    const usual = request.method === 'POST' ? { access_token: provider.token() } : { keys }
    const [status, body] = provider.answer ?? [200, usual]
    response.writeHead(status).end(JSON.stringify(body))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const provider = {
    url,
    /** The forms that have asked for a token, with their basic authentication. */
    requests: [] as Record<string, string>[],
    /** Replaces the usual answers. */
    answer: undefined as [status: number, body: object] | 'none' | undefined,
    audience: 'kafka',
    brokerSettings: {
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': url,
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.expected.issuer': url,
      'connection.failed.authentication.delay.ms': '0',
    },
    token(): string {
      const iat = Math.floor(clock.now() / 1000)
      const exp = iat + LIFETIME_MS / 1000
      const signed = [{ alg: 'RS256' }, { sub: 'shop', aud: provider.audience, iss: url, iat, exp }]
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.')
      return `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`
    },
  }
  return provider
}

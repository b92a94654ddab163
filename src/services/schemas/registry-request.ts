import type { JsonObject } from '../../base/json/json.ts'
import type { OutgoingHttp } from '../../env/env.ts'

export const MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json'
const TIMEOUT_MS = 30_000

/** A server with the REST API of Confluent's Schema Registry. */
export interface RegistryServer {
  readonly http: OutgoingHttp
  /** The result of `baseOf`. */
  readonly base: string
  readonly headers: Readonly<Record<string, string>>
  readonly maxBytes: number
}

/** Returns a registry's URL without the user, the password and trailing slashes. */
export function baseOf(url: URL): string {
  return url.origin + url.pathname.replace(/(?<!\/)\/+$/, '')
}

/** Returns the header that logs in with `USER:PASSWORD`, or no header without them. */
export function basicLogin(userInfo: string | undefined): { authorization?: string } {
  if (userInfo === undefined) return {}
  return { authorization: `Basic ${Buffer.from(userInfo).toString('base64')}` }
}

/** Sends one request, and leaves its status to the caller. Rejects with `NetworkError`. */
export async function askRegistry(
  server: RegistryServer,
  method: string,
  path: string,
  body?: JsonObject,
) {
  return server.http.request({
    method,
    url: new URL(server.base + path),
    headers: { accept: MEDIA_TYPE, 'content-type': MEDIA_TYPE, ...server.headers },
    body: Buffer.from(body === undefined ? '' : JSON.stringify(body)),
    timeoutMs: TIMEOUT_MS,
    allowsSlowBody: true,
    maxBytes: server.maxBytes,
  })
}

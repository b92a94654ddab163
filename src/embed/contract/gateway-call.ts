import { unescape as decoded } from 'node:querystring'
import { nodeHttp } from '../../env/node/http/http.ts'
import { ThreadedHttp } from '../../env/node/http/threaded-http.ts'

/** How to reach a gateway that has TLS or users. All certificates and keys are PEM. */
export interface GatewayAccess {
  readonly ca?: string | undefined
  readonly identity?: { readonly privateKey: string; readonly certificateChain: string } | undefined
  readonly verifiesHostName?: boolean | undefined
  readonly user?:
    | { readonly username: string; readonly password: string }
    | { readonly token: string }
    | undefined
  /** Gets a token for each call that has no `user`. */
  readonly currentToken?: () => Promise<string>
  /** True in the process of a test, where msw or nock would intercept the call. */
  readonly evadesMocks?: boolean
}

export class GatewayRefusal extends Error {
  override readonly name = 'GatewayRefusal'
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** This timeout is longer than the gateway's own wait for the cluster. */
const TIMEOUT_MS = 60_000
const MAX_BYTES = 256 * 1024 * 1024

/**
 * Sends JSON, or bytes as they are, and resolves to the JSON of the response. Rejects with
 * `GatewayRefusal` or `NetworkError`.
 */
export async function callGateway(
  httpUrl: string,
  { ca, identity, verifiesHostName, user, currentToken, evadesMocks }: GatewayAccess,
  method: string,
  path: string,
  json: object | undefined,
  timeoutMs = TIMEOUT_MS,
): Promise<unknown> {
  const login = loginOf(user ?? (currentToken && { token: await currentToken() }))
  const options = { trusted: ca, identity, verifiesHostName }
  const http = evadesMocks ? new ThreadedHttp(options) : await nodeHttp.client(options)
  try {
    const { status, body, header } = await http.request({
      method,
      url: new URL(httpUrl.replace(/(?<!\/)\/+$/, '') + path),
      headers: { 'content-type': 'application/json', ...login },
      body: Buffer.isBuffer(json) ? json : Buffer.from(JSON.stringify(json) ?? ''),
      timeoutMs,
      maxBytes: MAX_BYTES,
    })
    if (status === 204) return undefined
    const answer = header('content-type') === 'application/json' ? parsed(body) : undefined
    if (answer !== undefined && status < 300) return answer
    const hasCode = answer !== undefined && ('error_code' in answer || 'errorCode' in answer)
    if (hasCode && 'message' in answer) throw new GatewayRefusal(status, String(answer.message))
    throw new GatewayRefusal(status, `${httpUrl} does not answer as a gateway (status ${status})`)
  } finally {
    http.close()
  }
}

export function loginOf(user: GatewayAccess['user']): Record<string, string> {
  if (user === undefined) return {}
  if ('token' in user) return { authorization: `Bearer ${user.token}` }
  const credentials = Buffer.from(`${user.username}:${user.password}`).toString('base64')
  return { authorization: `Basic ${credentials}` }
}

/** Returns the `USER:PASSWORD@` of a URL. */
export function loginIn({ username, password }: URL): GatewayAccess['user'] {
  if (username === '') return undefined
  return { username: decoded(username), password: decoded(password) }
}

function parsed(body: Buffer | undefined): object | undefined {
  try {
    const json: unknown = JSON.parse(body?.toString() ?? '')
    return typeof json === 'object' && json !== null ? json : undefined
  } catch {
    return undefined
  }
}

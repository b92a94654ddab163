import { unescape as percentDecoded } from 'node:querystring'
import { parseHttpUrl } from '../base/http-url.ts'
import { type Http, NetworkError, type OutgoingRequest } from './env.ts'

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])
const MAX_REDIRECTS = 5

/**
 * Resolves to the body of the response to a GET, after any redirects. A user in the URL logs in.
 * Rejects with `NetworkError` for a last status other than 200, and beyond the limits.
 */
export async function download(
  http: Pick<Http, 'client'>,
  first: URL,
  limits: Pick<OutgoingRequest, 'timeoutMs' | 'maxBytes'>,
): Promise<Buffer> {
  const client = await http.client({})
  try {
    for (let url = first, redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const login = Buffer.from(percentDecoded(`${url.username}:${url.password}`))
      const headers = login.length > 1 ? { authorization: `Basic ${login.toString('base64')}` } : {}
      const request = { method: 'GET', url, headers, body: Buffer.alloc(0), allowsSlowBody: true }
      const { status, header, body } = await client.request({ ...request, ...limits })
      const location = REDIRECTS.has(status) ? header('location') : undefined
      if (location !== undefined) url = redirected(url, location)
      else if (status !== 200) throw refusal(`answered with status ${status}`)
      else if (body !== undefined) return body
      else throw refusal(`has sent an incomplete answer, or more than ${limits.maxBytes} bytes`)
    }
    throw refusal(`redirects more than ${MAX_REDIRECTS} times`)
  } finally {
    client.close()
  }
}

/** Returns where a redirect leads. Throws unless that is HTTPS, or HTTP after HTTP. */
export function redirected(from: URL, location: string): URL {
  const to = parseHttpUrl(URL.parse(location, from.href)?.href ?? '')
  if (to?.protocol === 'https:' || (to && from.protocol === 'http:')) return to
  throw refusal(`redirects ${to ? 'from HTTPS to HTTP' : 'to something other than HTTP or HTTPS'}`)
}

function refusal(what: string): NetworkError {
  return new NetworkError('EPROTO', `the server ${what}`)
}

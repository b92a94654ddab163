import { get as httpGetOf } from 'node:http'
import { get as httpsGetOf } from 'node:https'
import { parseHttpUrl } from '../../base/http-url.ts'
import { NetworkError } from '../env.ts'

interface Limits {
  readonly timeoutMs: number
  readonly maxBytes: number
}

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])
const MAX_REDIRECTS = 5
/** A response whose bytes still arrive gets this many times `timeoutMs`. */
const SLOW_FACTOR = 6

/**
 * Sends a GET request and returns the body of the response. Rejects with `NetworkError` for a last
 * status other than 200, for a body larger than `maxBytes`, and after a silence of `timeoutMs`.
 */
export async function httpGet(first: URL, limits: Limits): Promise<Buffer> {
  let url = first
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const answer = await getOnce(url, limits)
    if (typeof answer !== 'string') return answer
    url = redirected(url, answer)
  }
  throw new NetworkError('EPROTO', `the server redirects more than ${MAX_REDIRECTS} times`)
}

/** Returns where a redirect leads. Throws unless that is HTTPS, or HTTP after HTTP. */
export function redirected(from: URL, location: string): URL {
  const to = parseHttpUrl(URL.parse(location, from.href)?.href ?? '')
  if (to?.protocol === 'https:' || (to && from.protocol === 'http:')) return to
  const reason = to ? 'from HTTPS to HTTP' : 'to something other than HTTP or HTTPS'
  throw new NetworkError('EPROTO', `the server redirects ${reason}`)
}

/** Resolves to the body, or to the location of a redirect. */
function getOnce(url: URL, { timeoutMs, maxBytes }: Limits): Promise<Buffer | string> {
  const get = url.protocol === 'https:' ? httpsGetOf : httpGetOf
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(SLOW_FACTOR * timeoutMs)
    const fail = (code: string, message: string) => {
      request.destroy()
      reject(new NetworkError(code, message))
    }
    const failed = (error: NodeJS.ErrnoException) => {
      if (signal.aborted) fail('ETIMEDOUT', `no whole answer within ${SLOW_FACTOR * timeoutMs} ms`)
      else fail(error.code ?? 'EIO', error.message)
    }
    const request = get(url, { signal, agent: false, timeout: timeoutMs }, (response) => {
      const { statusCode = 0, headers } = response
      if (REDIRECTS.has(statusCode) && headers.location !== undefined) {
        resolve(headers.location)
        request.destroy()
        return
      }
      if (statusCode !== 200) {
        fail('EPROTO', `the server answered with status ${statusCode}`)
        return
      }
      const chunks: Buffer[] = []
      let length = 0
      response.on('data', (chunk: Buffer) => {
        length += chunk.length
        chunks.push(chunk)
        if (length > maxBytes) fail('EMSGSIZE', `the answer has more than ${maxBytes} bytes`)
      })
      response.on('end', () => resolve(Buffer.concat(chunks)))
      response.on('error', failed)
    })
    request.on('timeout', () => fail('ETIMEDOUT', `no answer within ${timeoutMs} ms`))
    request.on('error', failed)
  })
}

import { get as httpGetOf } from 'node:http'
import { get as httpsGetOf } from 'node:https'
import { NetworkError } from '../env.ts'

/**
 * Sends a GET request and returns the body of the response. Redirects are not followed. Rejects
 * with `NetworkError` for any status but 200, for a body larger than `maxBytes`, and when the
 * response is not complete within `timeoutMs`.
 */
export function httpGet(
  url: URL,
  { timeoutMs, maxBytes }: { readonly timeoutMs: number; readonly maxBytes: number },
): Promise<Buffer> {
  const get = url.protocol === 'https:' ? httpsGetOf : httpGetOf
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(timeoutMs)
    const fail = (code: string, message: string) => {
      request.destroy()
      reject(new NetworkError(code, message))
    }
    const failed = (error: NodeJS.ErrnoException) => {
      if (signal.aborted) fail('ETIMEDOUT', `no answer within ${timeoutMs} ms`)
      else fail(error.code ?? 'EIO', error.message)
    }
    const request = get(url, { signal, agent: false }, (response) => {
      if (response.statusCode !== 200) {
        fail('EPROTO', `the server answered with status ${response.statusCode}`)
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
    request.on('error', failed)
  })
}

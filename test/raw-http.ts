import { type RequestOptions, request } from 'node:http'

/** Unlike `fetch`, sends any header as it is given, `Host` and `Origin` among them. */
export function httpRequest(url: string, options: RequestOptions = {}, body?: string | Buffer) {
  return new Promise<{ status: number; headers: Record<string, unknown>; text: string }>(
    (resolve, reject) => {
      const sending = request(url, { agent: false, ...options }, async (response) => {
        const text = Buffer.concat(await response.toArray()).toString()
        resolve({ status: response.statusCode!, headers: response.headers, text })
      })
      sending.on('error', reject).end(body)
    },
  )
}

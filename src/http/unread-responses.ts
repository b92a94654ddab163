import type { HttpRequest, HttpResponse } from '../env/env.ts'
import { HttpError } from './http-error.ts'
import { Shares } from './shares.ts'

const MAX_BYTES = 1024 * 1024 * 1024
/** Responses up to this size are never refused, or clients would repeat writes that succeeded. */
const SMALL_BYTES = 512 * 1024

/** Limits the memory of large responses that clients have not read. One address may have half. */
export class UnreadResponses {
  readonly #shares = new Shares(MAX_BYTES)

  /** Counts the response until it is sent, or its client has left. Throws `HttpError`. */
  hold(request: HttpRequest, { body }: HttpResponse): void {
    const bytes = typeof body === 'string' || Buffer.isBuffer(body) ? body.length : 0
    if (bytes <= SMALL_BYTES) return
    const { remoteAddress } = request
    if (!this.#shares.take(remoteAddress, bytes)) {
      const reason = 'too many large responses are waiting to be read; try again later'
      throw new HttpError(503, reason, { 'retry-after': '1' })
    }
    request.onClose(() => this.#shares.release(remoteAddress, bytes))
  }
}

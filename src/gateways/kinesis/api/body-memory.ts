import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { readBody } from '../../../http/request-body.ts'
import { Shares } from '../../../http/shares.ts'
import { KinesisError } from './errors.ts'

/** This size fits 10 MiB in base64, with 500 keys whose characters are all escaped. */
const MAX_BODY_BYTES = 16 * 1024 * 1024
/** A body up to this size takes no more than the buffers of its connection, and is not counted. */
const SMALL_BODY_BYTES = 64 * 1024
const MAX_TOTAL_BYTES = 256 * 1024 * 1024

/** Reserves memory for a body that has grown to `bytes`. Returns false if there is no room. */
export type MayGrow = (bytes: number) => boolean

/** Limits the memory of request or response bodies. One address may use half of it. */
export class BodyMemory {
  readonly #shares = new Shares(MAX_TOTAL_BYTES)

  /** Counts a body until the response to the request is complete. */
  add(request: HttpRequest): MayGrow {
    let heldBytes = 0
    let isClosed = false
    return (bytes) => {
      if (bytes <= SMALL_BODY_BYTES || bytes <= heldBytes) return true
      const { remoteAddress } = request
      const isFirst = heldBytes === 0
      const added = bytes + SMALL_BODY_BYTES - heldBytes
      if (isClosed || !this.#shares.take(remoteAddress, added)) return false
      heldBytes += added
      if (isFirst) {
        request.onClose(() => {
          isClosed = true
          this.#shares.release(remoteAddress, heldBytes)
        })
      }
      return true
    }
  }

  async read(request: HttpRequest): Promise<Buffer> {
    const mayGrow = this.add(request)
    try {
      return await readBody(request, MAX_BODY_BYTES, (bytes) => {
        if (mayGrow(bytes)) return
        const message = 'Too many large requests are in progress. Try again later.'
        throw new KinesisError('ServiceUnavailable', message, 503)
      })
    } catch (error) {
      if (!(error instanceof HttpError && error.status === 413)) throw error
      const message = `The body of a request has at most ${MAX_BODY_BYTES} bytes.`
      throw new KinesisError('ValidationException', message, 413)
    }
  }
}

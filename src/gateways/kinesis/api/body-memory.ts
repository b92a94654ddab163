import { MEMORY_KEY } from '../../../config/memory-budgets.ts'
import type { HttpRequest } from '../../../env/env.ts'
import { type BodyRoom, SMALL_BODY_BYTES } from '../../../http/body-room.ts'
import { HttpError } from '../../../http/http-error.ts'
import { readBody } from '../../../http/request-body.ts'
import { Shares } from '../../../http/shares.ts'
import { KinesisError } from './errors.ts'

/** This size fits 10 MiB in base64, with 500 keys whose characters are all escaped. */
const MAX_BODY_BYTES = 16 * 1024 * 1024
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

  /** Reads a body, which counts in `room` until the response is complete. */
  async read(request: HttpRequest, room: BodyRoom): Promise<Buffer> {
    const mayGrow = this.add(request)
    const claim = room.claimFor(request.remoteAddress)
    request.onClose(claim.release)
    const hold = (bytes: number) => {
      if (mayGrow(bytes)) return claim.grow(bytes)
      const message = 'Too many large requests are in progress. Try again later.'
      throw new KinesisError('ServiceUnavailable', message, 503)
    }
    try {
      room.mustEverFit(Math.min(Number(request.header('content-length')), MAX_BODY_BYTES))
      const body = await readBody(request, MAX_BODY_BYTES, hold)
      await claim.use(body.length)
      return body
    } catch (error) {
      if (!(error instanceof HttpError)) throw error
      if (error.status === 503) throw new KinesisError('ServiceUnavailable', error.message, 503)
      if (error.status !== 413) throw error
      const usual = `The body of a request has at most ${MAX_BODY_BYTES} bytes.`
      const message = error.message.includes(MEMORY_KEY) ? error.message : usual
      throw new KinesisError('ValidationException', message, 413)
    }
  }
}

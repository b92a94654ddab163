import type { HttpRequest } from '../env/env.ts'
import { type BodyRoom, SMALL_BODY_BYTES } from './body-room.ts'
import { Gunzip } from './gunzip.ts'
import { HttpError } from './http-error.ts'
import { clientName, type EndUser } from './listener-security.ts'
import { readBody } from './request-body.ts'
import { Shares } from './shares.ts'

const MIN_TOTAL_BYTES = 256 * 1024 * 1024

/** Reads bodies, with limits on each and on all that are in memory. One client may have half. */
export class RequestBodies {
  readonly #maxBytes: number
  readonly #room: BodyRoom
  readonly #shares: Shares
  readonly #gunzip: Gunzip

  constructor(
    room: BodyRoom,
    maxBytes: number,
    maxTotalBytes = Math.max(MIN_TOTAL_BYTES, 4 * maxBytes),
  ) {
    this.#room = room
    this.#maxBytes = maxBytes
    this.#shares = new Shares(maxTotalBytes)
    this.#gunzip = new Gunzip(maxBytes)
  }

  /** Reads a body for `use`, and counts its memory meanwhile. Rejects with `HttpError`. */
  async with<Value>(
    request: HttpRequest,
    user: EndUser,
    use: (body: Buffer) => Value | Promise<Value>,
  ): Promise<Value> {
    const isZipped = isGzip(request.header('content-encoding'))
    const claim = this.#room.claimFor(request.remoteAddress)
    let client: string | undefined
    let heldBytes = 0
    const hold = (bytes: number) => {
      if (bytes <= Math.max(SMALL_BODY_BYTES, heldBytes)) return
      client ??= clientName(user, request)
      if (!this.#shares.take(client, bytes - heldBytes)) {
        const reason = 'too many large requests are in progress; try again later'
        throw new HttpError(503, reason, { 'retry-after': '1' })
      }
      heldBytes = bytes
    }
    this.#room.mustEverFit(Math.min(Number(request.header('content-length')), this.#maxBytes))
    try {
      const body = await readBody(request, this.#maxBytes, (bytes) => {
        hold(bytes)
        return claim.grow(bytes)
      })
      // A packed body waits for its room before it is unpacked.
      await claim.use(isZipped ? this.#gunzip.statedBytes(body) : body.length)
      if (!isZipped) return await use(body)
      const unpacked = await this.#gunzip.unpack(body, clientName(user, request))
      hold(body.length + unpacked.length)
      await claim.use(unpacked.length)
      return await use(unpacked)
    } finally {
      if (client !== undefined) this.#shares.release(client, heldBytes)
      claim.release()
    }
  }
}

function isGzip(encoding = 'identity'): boolean {
  if (encoding === 'identity' || encoding === '') return false
  if (/^(x-)?gzip$/i.test(encoding)) return true
  const reason = `the content encoding ${encoding} is not supported, only gzip`
  throw new HttpError(415, reason, { 'accept-encoding': 'gzip' })
}

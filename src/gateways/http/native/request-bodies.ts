import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { clientName, type EndUser } from '../../../http/listener-security.ts'
import { readBody } from '../../../http/request-body.ts'
import { Gunzip } from './gunzip.ts'

/** Up to this size a body is not counted: its connection has buffers of as much. */
const SMALL_BYTES = 64 * 1024
const MIN_TOTAL_BYTES = 256 * 1024 * 1024

/** Reads bodies, with limits on each and on all that are in memory. One client may have half. */
export class RequestBodies {
  readonly #maxBytes: number
  readonly #maxTotalBytes: number
  readonly #ofClients = new Map<string, number>()
  readonly #gunzip: Gunzip
  #totalBytes = 0

  constructor(maxBytes: number, maxTotalBytes = Math.max(MIN_TOTAL_BYTES, 4 * maxBytes)) {
    this.#maxBytes = maxBytes
    this.#maxTotalBytes = maxTotalBytes
    this.#gunzip = new Gunzip(maxBytes)
  }

  /** The body counts as in memory until `use` has settled. Rejects with `HttpError`. */
  async with<Value>(
    request: HttpRequest,
    user: EndUser,
    use: (body: Buffer) => Value | Promise<Value>,
  ): Promise<Value> {
    const isZipped = isGzip(request.header('content-encoding'))
    let client: string | undefined
    let heldBytes = 0
    const hold = (bytes: number) => {
      if (bytes <= Math.max(SMALL_BYTES, heldBytes)) return
      client ??= clientName(user, request)
      this.#checkRoom(client, bytes - heldBytes)
      this.#change(client, bytes - heldBytes)
      heldBytes = bytes
    }
    try {
      const body = await readBody(request, this.#maxBytes, hold)
      if (!isZipped) return await use(body)
      const unpacked = await this.#gunzip.unpack(body, clientName(user, request))
      hold(body.length + unpacked.length)
      return await use(unpacked)
    } finally {
      if (client !== undefined) this.#change(client, -heldBytes)
    }
  }

  #checkRoom(client: string, bytes: number): void {
    const isFull =
      this.#totalBytes + bytes > this.#maxTotalBytes ||
      (this.#ofClients.get(client) ?? 0) + bytes > this.#maxTotalBytes / 2
    const reason = 'too many large requests are in progress; try again later'
    if (isFull) throw new HttpError(503, reason, { 'retry-after': '1' })
  }

  #change(client: string, bytes: number): void {
    this.#totalBytes += bytes
    const own = (this.#ofClients.get(client) ?? 0) + bytes
    if (own === 0) this.#ofClients.delete(client)
    else this.#ofClients.set(client, own)
  }
}

function isGzip(encoding = 'identity'): boolean {
  if (encoding === 'identity' || encoding === '') return false
  if (/^(x-)?gzip$/i.test(encoding)) return true
  const reason = `the content encoding ${encoding} is not supported, only gzip`
  throw new HttpError(415, reason, { 'accept-encoding': 'gzip' })
}

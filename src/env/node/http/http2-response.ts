import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { HttpLimits, HttpResponse, HttpStream, HttpStreamListener } from '../../env.ts'
import type { Http2Request } from './http2-request.ts'

/**
 * Bodies are written in slices, so that a slow reader shows progress: Node reports only whole
 * writes.
 */
const SLICE_BYTES = 512 * 1024
const FULL_BYTES = 64 * 1024
/** HTTP/2 forbids these connection-specific headers. */
const OF_CONNECTION = new Set(['connection', 'keep-alive', 'transfer-encoding', 'upgrade'])

type Headers = HttpResponse['headers']

export class Http2Response implements HttpStream {
  readonly #stream: ServerHttp2Stream
  readonly #request: Http2Request
  readonly #queue: Buffer[] = []
  /** The number of unsent bytes, including the slice that is being written. */
  #queuedBytes = 0
  #sliceBytes = 0
  #isFull = false
  #isEnded = false
  #trailers: Headers | undefined
  #listener: HttpStreamListener | undefined
  #wake: (() => void) | undefined
  #unreadMs = 0

  constructor(stream: ServerHttp2Stream, request: Http2Request) {
    this.#stream = stream
    this.#request = request
  }

  /** Sends the response. For an iterable body, returns a promise that rejects if the body fails. */
  send(response: HttpResponse): Promise<void> | undefined {
    const { status, body, trailers, stream } = response
    const headers = headersOf(response)
    const isWhole = stream === undefined && (typeof body === 'string' || Buffer.isBuffer(body))
    const bytes = isWhole ? bytesOf(body) : undefined
    const hasNoBody = status === 204 || status === 205 || status === 304
    if (bytes !== undefined && trailers === undefined && !hasNoBody) {
      headers['content-length'] ??= bytes.length
    }
    const isEmpty = bytes?.length === 0 && trailers === undefined
    if (isEmpty || hasNoBody || this.#request.method === 'HEAD') {
      if (this.#isOpen) this.#stream.respond(headers, { endStream: true })
      this.#isEnded = true
      this.#request.close()
      return undefined
    }
    this.#begin(headers, bytes === undefined || trailers !== undefined)
    if (response.receivesStream === true) this.#request.receiveStream()
    if (stream !== undefined) {
      if (this.#isOpen) this.#listener = stream(this)
    } else if (typeof body !== 'string' && !Buffer.isBuffer(body)) {
      return this.#sendChunks(body, trailers)
    } else {
      if (bytes !== undefined) this.#enqueue(bytes)
      this.end(trailers)
    }
    return undefined
  }

  write(chunks: readonly Buffer[]): boolean {
    if (!this.#isOpen || this.#isEnded) return false
    for (const chunk of chunks) this.#enqueue(chunk)
    this.#flush()
    this.#isFull ||= this.#queuedBytes >= FULL_BYTES
    return !this.#isFull
  }

  end(trailers?: Headers): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#trailers = trailers
    this.#flush()
  }

  /** Resets the stream, but not with CANCEL, after which gRPC clients would not try again. */
  abort(): void {
    const stream = this.#stream
    const isSent = this.#isEnded && this.#queuedBytes === 0
    // An unfinished response is destroyed: `close` would end its body as if it were complete.
    if (isSent) stream.close(constants.NGHTTP2_NO_ERROR)
    else stream.destroy(new Error('the response was given up'))
  }

  closed(): void {
    this.#wake?.()
  }

  isUnread(elapsedMs: number, { sendTimeoutMs }: HttpLimits): boolean {
    const isWaiting = this.#queuedBytes > 0 || (this.#isEnded && this.#request.isComplete)
    this.#unreadMs = isWaiting ? this.#unreadMs + elapsedMs : 0
    return this.#unreadMs > sendTimeoutMs
  }

  isStuck({ sendTimeoutMs }: HttpLimits): boolean {
    return this.#unreadMs > 2 * sendTimeoutMs
  }

  get #isOpen(): boolean {
    return !this.#stream.destroyed && !this.#stream.closed
  }

  #begin(headers: OutgoingHttpHeaders, waitForTrailers: boolean): void {
    if (!this.#isOpen) return
    const stream = this.#stream
    stream.respond(headers, { waitForTrailers })
    if (!waitForTrailers) return
    stream.on('wantTrailers', () => {
      if (this.#isOpen) stream.sendTrailers(this.#trailers ?? {})
    })
  }

  async #sendChunks(chunks: AsyncIterable<string | Buffer>, trailers?: Headers): Promise<void> {
    for await (const chunk of chunks) {
      if (!this.write([bytesOf(chunk)]) && this.#isOpen) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
      if (!this.#isOpen) return
    }
    this.end(trailers)
  }

  #enqueue(chunk: Buffer): void {
    this.#queuedBytes += chunk.length
    for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
      this.#queue.push(chunk.length > SLICE_BYTES ? chunk.subarray(at, at + SLICE_BYTES) : chunk)
    }
  }

  #flush(): void {
    const stream = this.#stream
    if (this.#sliceBytes > 0 || !this.#isOpen || stream.writableEnded) return
    let count = 0
    for (const { length } of this.#queue) {
      if (this.#sliceBytes + length > SLICE_BYTES) break
      this.#sliceBytes += length
      count++
    }
    const parts = this.#queue.splice(0, count)
    if (count > 0) stream.write(count === 1 ? parts[0] : Buffer.concat(parts), this.#taken)
    if (!this.#isEnded || this.#queue.length > 0) return
    stream.end()
    if (count === 0) this.#request.close()
  }

  readonly #taken = (error?: Error | null): void => {
    if (error) return
    this.#queuedBytes -= this.#sliceBytes
    this.#sliceBytes = 0
    this.#unreadMs = 0
    this.#flush()
    if (this.#queuedBytes > 0) return
    if (this.#isEnded) this.#request.close()
    else if (this.#isFull) {
      this.#isFull = false
      this.#wake?.()
      this.#listener?.drained()
    }
  }
}

function headersOf({ status, headers }: HttpResponse): OutgoingHttpHeaders {
  const all: OutgoingHttpHeaders = { ':status': status }
  for (const name in headers) if (!OF_CONNECTION.has(name)) all[name] = headers[name]
  return all
}

function bytesOf(body: string | Buffer): Buffer {
  return typeof body === 'string' ? Buffer.from(body) : body
}

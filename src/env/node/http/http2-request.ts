import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import { type HttpLimits, type HttpRequest, NetworkError } from '../../env.ts'
import type { Target } from './http-request.ts'

/** Once this many bytes are unread, the client gets no more window until the handler reads. */
const READ_AHEAD_BYTES = 64 * 1024
const MAX_POLL_BYTES = 1024

export type Peer = Pick<HttpRequest, 'remoteAddress' | 'certificate'>

export class Http2Request implements HttpRequest, AsyncIterableIterator<Buffer> {
  readonly method: string
  readonly path: string
  readonly isHttp2 = true
  readonly rawHeaders: readonly string[]
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
  isComplete: boolean
  readonly #stream: ServerHttp2Stream
  readonly #headers: IncomingHttpHeaders
  readonly search: string
  #query: URLSearchParams | undefined
  #chunks: Buffer[] = []
  #bytes = 0
  #receivedBytes = 0
  #completeChecks = 0
  #wake: (() => void) | undefined
  /** The callbacks of `onClose`, or undefined once the exchange is over. */
  #closeListeners: (() => void)[] | undefined = []
  #isStreamed = false
  /** How long the body has been awaited; for a streamed request, since its latest bytes. */
  #waitedMs = 0

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    rawHeaders: readonly string[],
    target: Target | null,
    peer: Peer,
  ) {
    this.method = headers[':method'] ?? 'GET'
    this.path = target?.pathname ?? ''
    this.rawHeaders = rawHeaders
    this.certificate = peer.certificate
    this.remoteAddress = peer.remoteAddress
    this.isComplete = stream.endAfterHeaders
    this.#stream = stream
    this.#headers = headers
    this.search = target?.search ?? ''
    stream.on('data', (chunk: Buffer) => this.#arrived(chunk))
    stream.on('end', () => {
      // A reset causes 'end' too, but leaves the body incomplete.
      if (!stream.aborted && !stream.destroyed) this.isComplete = true
      this.#wake?.()
    })
  }

  get query(): URLSearchParams {
    this.#query ??= new URLSearchParams(this.search)
    return this.#query
  }

  header(name: string): string | undefined {
    const headers = this.#headers
    const value = name === 'host' ? (headers[':authority'] ?? headers.host) : headers[name]
    return Array.isArray(value) ? value.join(', ') : value
  }

  get acceptedHeaderBytes(): number | undefined {
    return this.#stream.session?.remoteSettings.maxHeaderListSize
  }

  get body(): AsyncIterable<Buffer> {
    return this
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async next(): Promise<IteratorResult<Buffer, undefined>> {
    for (;;) {
      if (this.#closeListeners === undefined) {
        throw new NetworkError('ECONNRESET', 'the request is incomplete')
      }
      const value = this.#chunks.shift()
      if (value !== undefined) {
        this.#bytes -= value.length
        if (this.#bytes === 0) this.#stream.resume()
        return { done: false, value }
      }
      if (this.isComplete) return { done: true, value: undefined }
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }

  onClose(run: () => void): void {
    if (this.#closeListeners === undefined) run()
    else this.#closeListeners.push(run)
  }

  get unreadBytes(): number {
    return this.#bytes + this.#stream.readableLength
  }

  /** Replaces the request's time limit with a limit on its silence, until `close`. */
  receiveStream(): void {
    this.#isStreamed = this.#closeListeners !== undefined
    this.#waitedMs = 0
  }

  isLate(elapsedMs: number, { receiveIdleMs, receiveTimeoutMs }: HttpLimits): boolean {
    // A client whose bytes wait here unread is not late: it is held back by flow control.
    if (this.isComplete || this.#bytes > 0) return false
    this.#waitedMs += elapsedMs
    return this.#waitedMs > (this.#isStreamed ? receiveIdleMs : receiveTimeoutMs)
  }

  /** True if the request is small, and was already complete at the previous periodic check. */
  isLongPoll(): boolean {
    return this.isComplete && this.#receivedBytes <= MAX_POLL_BYTES && this.#completeChecks++ > 0
  }

  /** Called when the response is complete or the client has left. Discards the rest of the body. */
  close(): void {
    const listeners = this.#closeListeners
    if (listeners === undefined) return
    this.#closeListeners = undefined
    this.#chunks = []
    this.#bytes = 0
    this.#isStreamed = false
    this.#waitedMs = 0
    this.#stream.resume()
    this.#wake?.()
    for (const run of listeners) run()
  }

  #arrived(chunk: Buffer): void {
    if (this.#closeListeners === undefined) return
    if (this.#isStreamed) this.#waitedMs = 0
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
    this.#receivedBytes += chunk.length
    if (this.#bytes >= READ_AHEAD_BYTES) this.#stream.pause()
    this.#wake?.()
  }
}

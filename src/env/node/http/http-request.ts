import type { IncomingMessage, ServerResponse } from 'node:http'
import { type HttpRequest, NetworkError } from '../../env.ts'
import { remoteAddressOf } from '../net/localhost.ts'

export class NodeHttpRequest implements HttpRequest {
  readonly method: string
  readonly path: string
  readonly isHttp2 = false
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
  readonly search: string
  #query: URLSearchParams | undefined
  readonly #incoming: IncomingMessage
  readonly #outgoing: ServerResponse

  /** Returns undefined if the target of the request is not a URL. */
  static of(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    certificate: Buffer | undefined,
  ): NodeHttpRequest | undefined {
    const target = targetOf(incoming.url ?? '/')
    return target === null
      ? undefined
      : new NodeHttpRequest(incoming, outgoing, target, certificate)
  }

  private constructor(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    target: Target,
    certificate: Buffer | undefined,
  ) {
    this.method = incoming.method ?? 'GET'
    this.path = target.pathname
    this.search = target.search
    this.certificate = certificate
    this.remoteAddress = remoteAddressOf(incoming.socket)
    this.#incoming = incoming
    this.#outgoing = outgoing
  }

  get query(): URLSearchParams {
    this.#query ??= new URLSearchParams(this.search)
    return this.#query
  }

  header(name: string): string | undefined {
    const { headers } = this.#incoming
    const value = Object.hasOwn(headers, name) ? headers[name] : undefined
    return Array.isArray(value) ? value.join(', ') : value
  }

  get rawHeaders(): readonly string[] {
    return this.#incoming.rawHeaders
  }

  get body(): AsyncIterable<Buffer> {
    return new BodyChunks(this.#incoming, this.#outgoing)
  }

  get isComplete(): boolean {
    return this.#incoming.complete
  }

  onClose(run: () => void): void {
    if (this.#outgoing.destroyed) run()
    else this.#outgoing.once('close', run)
  }
}

const BASE = 'http://localhost'

export type Target = Pick<URL, 'pathname' | 'search'>

/** Matches targets that the far slower `URL.parse` would not change (bench/http-publish.ts). */
const PLAIN_TARGET = /^(\/|(?:\/[\w-][\w.-]*)+)(\?[!$-~]*)?$/

export function targetOf(url: string): Target | null {
  const plain = PLAIN_TARGET.exec(url)
  if (plain !== null) return { pathname: plain[1] ?? '', search: plain[2] ?? '' }
  // The base is prepended because `URL` would take a leading `//` for the start of a host.
  return URL.parse(url.startsWith('/') ? `${BASE}${url}` : url, BASE)
}

/**
 * Iterates over a request's body. Node's own iterator costs as much as the rest of a small request.
 * A reader that gives up leaves the stream open, since it still has a response to send.
 */
class BodyChunks implements AsyncIterableIterator<Buffer> {
  readonly #incoming: IncomingMessage
  readonly #outgoing: ServerResponse

  constructor(incoming: IncomingMessage, outgoing: ServerResponse) {
    this.#incoming = incoming
    this.#outgoing = outgoing
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async next(): Promise<IteratorResult<Buffer, undefined>> {
    const incoming = this.#incoming
    for (;;) {
      // Once the response is sent, the body is discarded, so a reader would get it with gaps.
      if (this.#outgoing.writableEnded) throw new NetworkError('ECANCELED', 'the response is sent')
      const value: Buffer | null = incoming.read()
      if (value !== null) return { done: false, value }
      if (incoming.complete && incoming.readableLength === 0) {
        return { done: true, value: undefined }
      }
      if (incoming.destroyed) throw new NetworkError('ECONNRESET', 'the request is incomplete')
      await new Promise<void>((resolve) => {
        const changed = () => {
          incoming.off('readable', changed).off('close', changed)
          resolve()
        }
        incoming.on('readable', changed).on('close', changed)
      })
    }
  }
}

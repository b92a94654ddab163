import type { IncomingMessage, ServerResponse } from 'node:http'
import { type HttpRequest, NetworkError } from '../env.ts'
import { printedAddress } from './network.ts'

export class NodeHttpRequest implements HttpRequest {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
  readonly #incoming: IncomingMessage
  readonly #outgoing: ServerResponse

  /** Returns undefined if the target of the request is not a URL. */
  static of(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    certificate: Buffer | undefined,
  ): NodeHttpRequest | undefined {
    const { url = '/' } = incoming
    // `//` is a path here, and to URL the beginning of a host.
    const target = URL.parse(url.startsWith('/') ? `${BASE}${url}` : url, BASE)
    return target === null
      ? undefined
      : new NodeHttpRequest(incoming, outgoing, target, certificate)
  }

  private constructor(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    target: URL,
    certificate: Buffer | undefined,
  ) {
    this.method = incoming.method ?? 'GET'
    this.path = target.pathname
    this.query = target.searchParams
    this.certificate = certificate
    this.remoteAddress = printedAddress(incoming.socket.remoteAddress)
    this.#incoming = incoming
    this.#outgoing = outgoing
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
    return chunksOf(this.#incoming)
  }

  onClose(run: () => void): void {
    if (this.#outgoing.destroyed) run()
    else this.#outgoing.once('close', run)
  }
}

const BASE = 'http://localhost'

async function* chunksOf(incoming: IncomingMessage): AsyncGenerator<Buffer> {
  try {
    // A reader that gives up still has a response to send.
    yield* incoming.iterator({ destroyOnReturn: false })
  } catch (error) {
    throw new NetworkError('ECONNRESET', 'the request is incomplete', { cause: error })
  }
}

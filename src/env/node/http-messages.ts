import type { IncomingMessage, ServerResponse } from 'node:http'
import { getOrMake } from '../../base/get-or-make.ts'
import { type HttpRequest, type HttpResponse, NetworkError } from '../env.ts'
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

  get body(): AsyncIterable<Buffer> {
    return chunksOf(this.#incoming)
  }

  onClose(run: () => void): void {
    if (this.#outgoing.destroyed) run()
    else this.#outgoing.once('close', run)
  }
}

const BASE = 'http://localhost'

/** Responses that wait behind another one, by connection. */
const queued = new WeakMap<object, Set<ServerResponse>>()

/** Node tells only the response that it is sending of the end of a pipelining connection. */
export function closeWithConnection(outgoing: ServerResponse): void {
  if (outgoing.socket !== null) return
  const { socket } = outgoing.req
  const waiting = getOrMake(queued, socket, () => {
    const responses = new Set<ServerResponse>()
    socket.once('close', () => {
      for (const response of responses) response.destroy().emit('close')
    })
    return responses
  })
  waiting.add(outgoing)
  outgoing.once('socket', () => waiting.delete(outgoing))
}

async function* chunksOf(incoming: IncomingMessage): AsyncGenerator<Buffer> {
  try {
    // A reader that gives up still has a response to send.
    yield* incoming.iterator({ destroyOnReturn: false })
  } catch (error) {
    throw new NetworkError('ECONNRESET', 'the request is incomplete', { cause: error })
  }
}

/**
 * Closes the connection if the client takes nothing for `timeoutMs`. Rejects if a streamed body
 * does.
 */
export async function sendResponse(
  outgoing: ServerResponse,
  { status, headers, body }: HttpResponse,
  timeoutMs: number,
): Promise<void> {
  outgoing.writeHead(status, headers)
  if (typeof body === 'string' || Buffer.isBuffer(body)) outgoing.end(body)
  else {
    // The first chunk may be long in coming.
    outgoing.flushHeaders()
    if (outgoing.req.method !== 'HEAD') await sendChunks(outgoing, body, timeoutMs)
    outgoing.end()
  }
  // A client that sends its whole body before it reads would wait in vain.
  outgoing.req.resume()
  if (!outgoing.writableFinished) closeIfUnread(outgoing, timeoutMs)
}

async function sendChunks(
  outgoing: ServerResponse,
  chunks: AsyncIterable<string | Buffer>,
  timeoutMs: number,
): Promise<void> {
  for await (const chunk of chunks) {
    if (!outgoing.destroyed && !outgoing.write(chunk)) {
      closeIfUnread(outgoing, timeoutMs)
      await drainedOrClosed(outgoing)
      // A stream may be silent for any time.
      outgoing.setTimeout(0)
    }
    if (outgoing.destroyed) return
  }
}

/** Node destroys a socket whose timeout nobody handles, and counts a partial write as activity. */
function closeIfUnread(outgoing: ServerResponse, timeoutMs: number): void {
  outgoing.setTimeout(timeoutMs)
}

function drainedOrClosed(outgoing: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      outgoing.off('drain', done).off('close', done)
      resolve()
    }
    outgoing.on('drain', done).on('close', done)
  })
}

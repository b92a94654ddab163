import type { ServerResponse } from 'node:http'
import type { HttpResponse } from '../../env.ts'
import { ResponseStream } from './http-stream.ts'

export const FAILURE = plain(500, 'unexpected failure\n')
export const BAD_TARGET = plain(400, 'the target of the request is not a URL\n')

export function plain(status: number, body: string): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain' }, body }
}

/** Responses that wait behind another one, by connection. */
const queued = new WeakMap<object, Set<ServerResponse>>()

/** Closes a queued response when its connection ends. Node closes only the one being sent. */
export function closeWithConnection(outgoing: ServerResponse): void {
  if (outgoing.socket !== null) return
  const { socket } = outgoing.req
  const waiting = queued.getOrInsertComputed(socket, () => {
    const responses = new Set<ServerResponse>()
    socket.once('close', () => {
      for (const response of responses) response.destroy().emit('close')
    })
    return responses
  })
  waiting.add(outgoing)
  outgoing.once('socket', () => waiting.delete(outgoing))
}

/**
 * Sends a response, and closes the connection if the client reads nothing for `timeoutMs`. Rejects
 * if a streamed body fails.
 */
export async function sendResponse(
  outgoing: ServerResponse,
  { status, headers, body, stream }: HttpResponse,
  timeoutMs: number,
): Promise<void> {
  outgoing.writeHead(status, headerList(status, headers, stream === undefined ? body : undefined))
  if (stream !== undefined && outgoing.req.method !== 'HEAD') {
    outgoing.flushHeaders()
    outgoing.req.resume()
    if (!outgoing.destroyed) new ResponseStream(outgoing, timeoutMs).open(stream)
    return
  }
  if (typeof body === 'string' || Buffer.isBuffer(body)) outgoing.end(body)
  else {
    // The headers are sent at once, because the first chunk may take long.
    outgoing.flushHeaders()
    if (outgoing.req.method !== 'HEAD') await sendChunks(outgoing, body, timeoutMs)
    outgoing.end()
  }
  // The unread body is discarded, or a client that sends all of it before reading would hang.
  outgoing.req.resume()
  if (!outgoing.writableFinished) closeIfUnread(outgoing, timeoutMs)
}

/** Returns names and values in turn. Without a length, Node would send a whole body in chunks. */
function headerList(
  status: number,
  headers: HttpResponse['headers'],
  body: HttpResponse['body'] | undefined,
): string[] {
  const list: string[] = []
  for (const name in headers) list.push(name, headers[name] ?? '')
  const isWhole = typeof body === 'string' || Buffer.isBuffer(body)
  if (isWhole && status !== 204 && status !== 304 && headers['content-length'] === undefined) {
    list.push('content-length', String(Buffer.byteLength(body)))
  }
  return list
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
      // The timeout is lifted, since a stream may be silent for any time.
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

/**
 * The WebSocket server for whole messages. The library `ws` joins their fragments, limits their
 * size and checks that text is UTF-8, none of which `web-socket-bytes.ts` does.
 */
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { WebSocket } from 'ws'
import type { HttpWebSocket, WebSocketAcceptor, WebSocketListener } from '../../env.ts'
import { NodeStream } from './http-stream.ts'
import { CLOSE_CODE, headerBytes, MASK_BYTES } from './web-socket-frames.ts'

const MAX_SILENT_PINGS = 4
const TEXT = { binary: false }

/** Resolves to undefined if the handshake is invalid, which `ws` tells the client. */
export async function acceptWebSocket(
  incoming: IncomingMessage,
  acceptor: WebSocketAcceptor,
  sendTimeoutMs: number,
): Promise<NodeWebSocket | undefined> {
  const { WebSocketServer } = await import('ws')
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: acceptor.maxMessageBytes,
    // The automatic pongs of `ws` would pile up for a peer that does not read.
    autoPong: false,
  })
  let accepted: NodeWebSocket | undefined
  // `handleUpgrade` calls back at once, since nothing is left to verify.
  server.handleUpgrade(incoming, incoming.socket, Buffer.alloc(0), (webSocket) => {
    accepted = new NodeWebSocket(webSocket, incoming.socket, sendTimeoutMs)
    accepted.open(acceptor)
  })
  return accepted
}

export class NodeWebSocket extends NodeStream implements HttpWebSocket {
  readonly #webSocket: WebSocket
  readonly #socket: Socket
  #bytesRead = 0
  #silentPings = 0

  constructor(webSocket: WebSocket, socket: Socket, sendTimeoutMs: number) {
    super(socket, sendTimeoutMs)
    this.#webSocket = webSocket
    this.#socket = socket
  }

  open(acceptor: WebSocketAcceptor): void {
    const webSocket = this.#webSocket
    const listener = acceptor.open(this)
    this.listener = listener
    this.#countIncomplete(listener)
    webSocket.on('message', (message: Buffer) => listener.received(message))
    webSocket.on('ping', (data) => {
      if (!this.#socket.writableNeedDrain) webSocket.pong(data, false, this.taken)
    })
    // An error is the peer's fault, and `ws` has already sent it a close frame.
    webSocket.on('error', () => this.closeIfUnread())
  }

  /**
   * Estimates the bytes of the incomplete message, which `ws` does not report. `ws` parses each
   * chunk at once, between our two 'data' listeners.
   */
  #countIncomplete(listener: WebSocketListener): void {
    let bytes = 0
    let chunkBytes = 0
    const ended = ({ length }: Buffer) => {
      bytes = Math.max(0, bytes - length - headerBytes(length) - MASK_BYTES)
    }
    this.#socket.prependListener('data', ({ length }: Buffer) => {
      chunkBytes = length
      bytes += length
    })
    this.#webSocket.on('ping', ended).on('pong', ended)
    this.#webSocket.on('message', (message: Buffer) => {
      ended(message)
      // The message may have had many frame headers, but at most this chunk can be left over.
      bytes = Math.min(bytes, chunkBytes)
    })
    this.#socket.on('data', () => listener.receiving(bytes))
  }

  ping(): void {
    const { bytesRead } = this.#socket
    const isSilent = bytesRead === this.#bytesRead && !this.#webSocket.isPaused
    this.#silentPings = isSilent ? this.#silentPings + 1 : 0
    this.#bytesRead = bytesRead
    if (this.#silentPings >= MAX_SILENT_PINGS) this.abort()
    else if (this.#socket.writableLength === 0) this.#webSocket.ping('', false, this.taken)
  }

  pause(): void {
    this.#webSocket.pause()
  }

  resume(): void {
    this.#webSocket.resume()
  }

  end(): void {
    this.#webSocket.close(CLOSE_CODE.normal)
  }

  goAway(): void {
    this.#webSocket.close(CLOSE_CODE.goingAway, 'the server stops')
  }

  protected send(chunk: Buffer): void {
    this.#webSocket.send(chunk, TEXT, this.taken)
  }
}

import { IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { WebSocketAcceptor } from '../../env.ts'
import type { NodeWebSocket } from './web-socket.ts'

const ASKS = Symbol('asks for an upgrade')

/**
 * A request that counts as an upgrade only for WebSocket and CONNECT. Node takes each request whose
 * `upgrade` is true away from its parser, with the body. That would hit the requests of curl and
 * Java, which merely offer `h2c`.
 */
export class UpgradableMessage extends IncomingMessage {
  declare [ASKS]: boolean | null

  get upgrade(): boolean {
    return this[ASKS] === true && (this.method === 'CONNECT' || isForWebSocket(this))
  }

  set upgrade(asks: boolean | null) {
    this[ASKS] = asks
  }
}

function isForWebSocket({ method, headers }: IncomingMessage): boolean {
  const hasBody = Number(headers['content-length']) > 0 || 'transfer-encoding' in headers
  return method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket' && !hasBody
}

/**
 * The requests for a WebSocket, whose connections Node's server no longer looks after. They are
 * served like all others, with the same guards, until a response accepts one.
 */
export class Upgrades {
  readonly #sendTimeoutMs: number
  readonly #open = new Map<IncomingMessage, NodeWebSocket | undefined>()

  constructor(sendTimeoutMs: number) {
    this.#sendTimeoutMs = sendTimeoutMs
  }

  serveOn(server: Server): void {
    server.on('upgrade', (incoming: IncomingMessage, _socket, head: Buffer) => {
      const outgoing = this.#responseFor(incoming, head)
      if (outgoing !== undefined) server.emit('request', incoming, outgoing)
    })
  }

  has(incoming: IncomingMessage): boolean {
    return this.#open.has(incoming)
  }

  async accept(incoming: IncomingMessage, acceptor: WebSocketAcceptor): Promise<void> {
    const { acceptWebSocket } = await import('./web-socket.ts')
    const socket = await acceptWebSocket(incoming, acceptor, this.#sendTimeoutMs)
    if (this.#open.has(incoming)) this.#open.set(incoming, socket)
  }

  closeAll(): void {
    for (const [incoming, webSocket] of this.#open) {
      webSocket?.goAway()
      incoming.socket.destroy()
    }
  }

  #responseFor(incoming: IncomingMessage, head: Buffer): ServerResponse | undefined {
    const { socket } = incoming
    const destroy = () => socket.destroy()
    socket.on('error', destroy).on('timeout', destroy).on('end', destroy)
    const outgoing = new ServerResponse(incoming)
    outgoing.shouldKeepAlive = false
    try {
      outgoing.assignSocket(socket)
    } catch {
      // The socket is still sending the response to an earlier, pipelined request.
      socket.destroy()
      return undefined
    }
    if (head.length > 0) socket.unshift(head)
    socket.on('drain', () => outgoing.emit('drain'))
    outgoing.on('finish', () => socket.destroySoon())
    this.#open.set(incoming, undefined)
    socket.on('close', () => this.#open.delete(incoming))
    return outgoing
  }
}

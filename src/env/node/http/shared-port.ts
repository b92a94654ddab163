import type { Server as HttpServer } from 'node:http'
import type net from 'node:net'
import timers from 'node:timers'
import {
  type HttpListener,
  type HttpListenOptions,
  TlsError,
  type TlsServerSettings,
} from '../../env.ts'
import { acceptBursts } from '../net/accept-bursts.ts'
import { addressesOf } from '../net/network.ts'
import { NodeSocket } from '../net/network-socket.ts'
import { createServers, LISTEN_BACKLOG } from '../net/tcp-port.ts'
import type { Admission } from './http-admission.ts'
import type { Http2Connections } from './http2-connections.ts'
import type { SharedTls } from './shared-port-tls.ts'

/** The timer functions are captured here, because test frameworks may replace them later. */
const { clearTimeout, setImmediate, setTimeout } = timers
/** No method of HTTP/1.1 begins like the preface of HTTP/2. */
const PREFACE = Buffer.from('PRI ')
const TLS_HANDSHAKE = 0x16
/** Matches the start of an HTTP method, or the empty line that may precede a request. */
const BEGINS_REQUEST = /^(?:[A-Za-z-]+$|[\r\n])/

/** What accepts the connections of a port. */
export interface Entrance {
  readonly server: net.Server
  /** The server for the other address of `localhost`. */
  readonly second: net.Server | undefined
  readonly renewTls: HttpListener['renewTls']
  /** The limit on connections that wait to be accepted. */
  readonly backlog?: number
  closeConnections(): void
}

/** The verified certificates of clients. */
export const certificates = new WeakMap<net.Socket, Buffer>()

/**
 * Creates a port for several protocols, which hands its HTTP/1.1 connections to `http1`. That
 * server must not listen itself. Rejects with `TlsError`.
 */
export async function sharedEntrance(
  options: HttpListenOptions,
  http1: HttpServer,
  admission: Admission,
): Promise<Entrance> {
  const http2 = options.http2 === true ? await import('./http2-connections.ts') : undefined
  const connections = http2 && new http2.Http2Connections(options, admission)
  const port = new SharedPort(options, http1, connections, admission)
  if (options.tls !== undefined) await port.loadTls(options.tls)
  return port
}

/** Gives each connection to the protocol that its first bytes belong to. */
class SharedPort implements Entrance {
  readonly server: net.Server
  readonly second: net.Server
  readonly backlog = LISTEN_BACKLOG
  readonly #options: HttpListenOptions
  readonly #http1: HttpServer
  readonly #http2: Http2Connections | undefined
  readonly #admission: Admission
  readonly #timeoutMs: number
  readonly #sockets = new Set<net.Socket>()
  #tls: SharedTls | undefined
  #loadingTls: Promise<void> | undefined

  constructor(
    options: HttpListenOptions,
    http1: HttpServer,
    http2: Http2Connections | undefined,
    admission: Admission,
  ) {
    const [server, second] = createServers()
    this.server = server
    this.second = second
    this.#options = options
    this.#http1 = http1
    this.#http2 = http2
    this.#admission = admission
    this.#timeoutMs = options.limits.headersTimeoutMs ?? options.limits.receiveTimeoutMs
    const sockets = this.#sockets
    function forget(this: net.Socket): void {
      sockets.delete(this)
    }
    // Node's server starts to watch the time limits of requests on this event.
    this.server.once('listening', () => http1.emit('listening'))
    this.server.on('connection', (socket) => {
      acceptBursts.accepted()
      sockets.add(socket.on('close', forget))
      this.#awaitFirstBytes(socket, false)
    })
  }

  async loadTls(settings: TlsServerSettings): Promise<void> {
    const { SharedTls } = await import('./shared-port-tls.ts')
    this.#tls = new SharedTls(settings, this.#options, (secure, certificate) => {
      if (certificate !== undefined) certificates.set(secure, certificate)
      this.#awaitFirstBytes(secure, true)
    })
  }

  readonly renewTls = (settings: TlsServerSettings): void => {
    if (this.#tls === undefined) throw new TlsError('NO_TLS', 'the port has no TLS')
    this.#tls.renew(settings)
  }

  readonly closeConnections = (): void => {
    this.#http1.close()
    this.#http2?.closeAll()
    for (const socket of this.#sockets) socket.destroy()
  }

  #awaitFirstBytes(socket: net.Socket, isSecure: boolean): void {
    let isWaiting = true
    // The immediate lets waiting bytes be read first, in case only the event loop was late.
    const timer = setTimeout(
      () => setImmediate(() => isWaiting && socket.destroy()),
      this.#timeoutMs,
    )
    const stop = () => {
      isWaiting = false
      clearTimeout(timer)
      socket.off('data', arrived).off('close', stop)
    }
    let head: Buffer | undefined
    const arrived = (chunk: Buffer) => {
      head = head === undefined ? chunk : Buffer.concat([head, chunk])
      if (head.length < PREFACE.length && startsLike(head, PREFACE)) return
      stop()
      this.#dispatch(socket, head, isSecure)
    }
    socket.on('error', ignore).on('data', arrived).on('close', stop).resume()
  }

  #dispatch(socket: net.Socket, head: Buffer, isSecure: boolean): void {
    const { tls, optionalTls, otherProtocol } = this.#options
    const putBack = () => socket.pause().unshift(head)
    if (!isSecure && (tls !== undefined || (optionalTls && head[0] === TLS_HANDSHAKE))) {
      putBack()
      void this.#secure(socket)
    } else if (this.#http2 !== undefined && startsLike(head, PREFACE)) {
      putBack()
      this.#http2.accept(socket, certificates.get(socket))
    } else if (otherProtocol && !BEGINS_REQUEST.test(head.toString('latin1', 0, 2))) {
      putBack()
      const source = { addresses: addressesOf(socket), socket, reading: 'user buffer' } as const
      if (this.#admission.of(socket) === undefined) socket.destroy()
      else otherProtocol(new NodeSocket(source, certificates.get(socket)))
    } else {
      // A client may end its side and still wait for the response.
      socket.allowHalfOpen = true
      this.#http1.emit('connection', socket)
      // Node's parser bypasses the stream, so bytes that were put back would reach it too late.
      socket.emit('data', head)
    }
  }

  async #secure(socket: net.Socket): Promise<void> {
    if (this.#tls === undefined) {
      this.#loadingTls ??= this.#loadOptionalTls()
      await this.#loadingTls
    }
    if (this.#tls === undefined) socket.destroy()
    else this.#tls.handshake(socket)
  }

  #loadOptionalTls(): Promise<void> | undefined {
    return this.#options
      .optionalTls?.()
      .then((settings) => this.loadTls(settings))
      .catch((error: unknown) => {
        this.#loadingTls = undefined
        this.#options.failed(error)
      })
  }
}

/** An 'error' event without a listener would end the process; 'close' follows it. */
function ignore(): void {}

function startsLike(head: Buffer, bytes: Buffer): boolean {
  const length = Math.min(head.length, bytes.length)
  return head.compare(bytes, 0, length, 0, length) === 0
}

import net from 'node:net'
import {
  type Listener,
  type Logger,
  type Network,
  NetworkError,
  type Socket,
  type SocketAddresses,
  type TlsClientSettings,
  TlsError,
  type TlsServerSettings,
} from '../../env.ts'
import { keepFreedMemory } from '../memory/freed-memory.ts'
import { acceptBursts } from './accept-bursts.ts'
import type { EarlyPorts } from './early-ports.ts'
import { HostNames } from './host-names.ts'
import { localAddressOf, remoteAddressOf, warnOfMissed } from './localhost.ts'
import { detachHandle, NodeSocket, type ReadingWay, type SocketSource } from './network-socket.ts'
import { KEEP_ALIVE_DELAY_MS, TcpPort } from './tcp-port.ts'

export interface NodeNetworkOptions {
  /** The logger for errors that have no caller to report to, such as failed accepts. */
  readonly logger: Logger
  /** `data` forces the use of 'data' events, for tests. */
  readonly reading?: ReadingWay
  /** Ports that are open already, for the listeners to come. */
  readonly earlyPorts?: EarlyPorts | undefined
}

export class NodeNetwork implements Network {
  readonly #logger: Logger
  readonly #reading: ReadingWay
  readonly #earlyPorts: EarlyPorts | undefined
  readonly #names = new HostNames()

  constructor(options: NodeNetworkOptions) {
    this.#logger = options.logger
    this.#reading = options.reading ?? 'user buffer'
    this.#earlyPorts = options.earlyPorts
  }

  async listen(
    host: string,
    port: number,
    accept: (socket: Socket) => void,
    tls?: TlsServerSettings,
  ): Promise<Listener> {
    if (tls === undefined) {
      return this.#listen(host, port, (socket) => accept(new NodeSocket(this.#source(socket))))
    }
    // Loaded on demand, so that brokers without TLS start faster.
    const { TlsAcceptor } = await import('./network-tls.ts')
    const acceptor = new TlsAcceptor(tls, this.#reading)
    const accepted = (socket: net.Socket) => accept(acceptor.accept(socket, addressesOf(socket)))
    return this.#listen(host, port, accepted, (settings) => acceptor.renew(settings))
  }

  async #listen(
    host: string,
    port: number,
    accepted: (socket: net.Socket) => void,
    renewTls?: (settings: TlsServerSettings) => void,
  ): Promise<Listener> {
    const early = await this.#earlyPorts?.take(host, port)
    const open = early ?? (await TcpPort.open(host, port))
    if (open.missed !== undefined) warnOfMissed(open.missed, this.#logger)
    keepFreedMemory()
    // A port cannot tell this itself: an early one comes from a bundle with its own copies.
    const inBurst = (socket: net.Socket) => {
      acceptBursts.accepted()
      accepted(socket)
    }
    open.accept(inBurst, (error) => {
      this.#logger.warn({ err: error, host, port }, 'a connection could not be accepted')
    })
    return new NodeListener(open, renewTls)
  }

  async connect(
    host: string,
    port: number,
    tls?: TlsClientSettings,
    refuseAddress?: (address: string) => string | undefined,
  ): Promise<Socket> {
    const lookup = refuseAddress && (await this.#names.allowedLookup(host, refuseAddress))
    const socket = await this.#connect(host, port, lookup)
    if (tls === undefined) return new NodeSocket(this.#source(socket))
    const { secureSocket } = await import('./network-tls.ts')
    return secureSocket(socket, addressesOf(socket), tls, this.#reading)
  }

  #connect(host: string, port: number, lookup = this.#names.lookup): Promise<net.Socket> {
    return new Promise((resolve, reject) => {
      const socket = net.connect({
        host,
        port,
        lookup,
        noDelay: true,
        keepAlive: true,
        keepAliveInitialDelay: KEEP_ALIVE_DELAY_MS,
      })
      const refused = (error: NodeJS.ErrnoException) => {
        const message = `cannot connect to ${host}:${port}: ${error.code ?? error.message}`
        reject(new NetworkError(error.code ?? 'UNKNOWN', message, { cause: error }))
      }
      socket.once('error', refused)
      socket.once('connect', () => {
        socket.off('error', refused)
        // The socket must be paused before node:net starts its first read, right after this event.
        socket.pause()
        resolve(socket)
      })
    })
  }

  #source(socket: net.Socket): SocketSource {
    const addresses = addressesOf(socket)
    const handle = this.#reading === 'data' ? undefined : detachHandle(socket)
    return handle === undefined ? { addresses, socket, reading: 'data' } : { addresses, handle }
  }
}

class NodeListener implements Listener {
  readonly port: number
  readonly #port: TcpPort
  readonly #renewTls: ((settings: TlsServerSettings) => void) | undefined

  constructor(port: TcpPort, renewTls: ((settings: TlsServerSettings) => void) | undefined) {
    this.#port = port
    this.#renewTls = renewTls
    this.port = port.number
  }

  renewTls(settings: TlsServerSettings): void {
    if (this.#renewTls === undefined) throw new TlsError('NO_TLS', 'the listener has no TLS')
    this.#renewTls(settings)
  }

  async close(): Promise<void> {
    this.#port.close()
  }
}

export function addressesOf(socket: net.Socket): SocketAddresses {
  return {
    remoteAddress: remoteAddressOf(socket),
    remotePort: socket.remotePort ?? 0,
    localAddress: localAddressOf(socket),
    localPort: socket.localPort ?? 0,
  }
}

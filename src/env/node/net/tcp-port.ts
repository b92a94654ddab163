import net from 'node:net'
import timers from 'node:timers'
import { PORT_IN_USE } from '../../../base/known-phrases.ts'
import { NetworkError } from '../../env.ts'
import { listenOnBoth, type MissedAddress } from './localhost.ts'

// With this backlog, 4,000 simultaneous connections were accepted eleven times faster than with
// Node's default of 511. The kernel limits the value to net.core.somaxconn. `conns-10k` in
// bench/scenarios.ts measures accepting, in smaller bursts.
export const LISTEN_BACKLOG = 4096
// Keep-alive probes detect peers that vanished. By the system's default they begin after two hours.
export const KEEP_ALIVE_DELAY_MS = 60_000

/**
 * Creates a server whose sockets begin paused, and a second one for `listenOnBoth`. The first emits
 * the connections of both.
 */
export function createServers(): readonly [net.Server, net.Server] {
  const options = {
    pauseOnConnect: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_DELAY_MS,
  }
  const first = net.createServer(options)
  return [first, net.createServer(options, (socket) => first.emit('connection', socket))]
}

/** An open TCP port. Connections wait in it until `accept` is called. */
export class TcpPort {
  /** The other address of `localhost`, if the port could not be opened there. */
  missed: MissedAddress | undefined
  readonly #host: string
  readonly #port: number
  readonly #server: net.Server
  readonly #second: net.Server
  readonly #waiting: net.Socket[] = []
  readonly #wait = (socket: net.Socket) => this.#waiting.push(socket)

  private constructor(host: string, port: number) {
    this.#host = host
    this.#port = port
    const [server, second] = createServers()
    this.#server = server
    this.#second = second
    server.on('connection', this.#wait)
    // Without a listener, an error would end the process.
    for (const each of [server, second]) each.on('error', () => undefined)
  }

  /** Opens a port of `host`, or of all interfaces if that is empty. Rejects with `NetworkError`. */
  static async open(host: string, port: number): Promise<TcpPort> {
    const opened = new TcpPort(host, port)
    await opened.reopen()
    return opened
  }

  get isOpen(): boolean {
    return this.#server.listening
  }

  /** Refuses new connections until `reopen`. Those that wait stay open. */
  refuse(): void {
    // The callback is not used, since it also waits for open sockets.
    this.#server.close()
    this.#second.close()
  }

  /** Listens again, unless the port is open. Rejects with `NetworkError`. */
  async reopen(): Promise<void> {
    if (this.isOpen) return
    const [host, port] = [this.#host, this.#port]
    const opening = listenOnBoth(this.#server, this.#second, {
      host,
      port,
      backlog: LISTEN_BACKLOG,
    })
    this.missed = await opening.catch((error: NodeJS.ErrnoException) => {
      throw new NetworkError(error.code ?? 'UNKNOWN', whyNot(host, port, error), { cause: error })
    })
  }

  /** The port's number, or 0 if it is closed. */
  get number(): number {
    const address = this.#server.address()
    return typeof address === 'object' && address !== null ? address.port : 0
  }

  /**
   * Calls `accepted` for each connection; for those that have been waiting, in the next turn of the
   * event loop. Calls `failed` if a connection cannot be accepted for lack of a file descriptor.
   * The port stays open.
   */
  accept(accepted: (socket: net.Socket) => void, failed: (error: Error) => void): void {
    this.#server.off('connection', this.#wait)
    this.#server.on('connection', accepted)
    this.#server.on('error', failed)
    this.#second.on('error', failed)
    if (this.#waiting.length > 0)
      timers.setImmediate(() => this.#waiting.splice(0).forEach(accepted))
  }

  /** Frees the port at once. Accepted connections stay open, and waiting ones are reset. */
  close(): void {
    this.refuse()
    // Reset the waiting connections. A regular close could mean that the broker expects TLS, and
    // franz-go then gives up records instead of trying again.
    for (const socket of this.#waiting.splice(0)) socket.resetAndDestroy()
  }
}

function whyNot(host: string, port: number, error: NodeJS.ErrnoException): string {
  const place = `${host.includes(':') ? `[${host}]` : host || '*'}:${port}`
  switch (error.code) {
    case 'EADDRINUSE':
      return `cannot listen on ${place}: ${PORT_IN_USE}`
    case 'EACCES':
      return `cannot listen on ${place}: permission denied`
    case 'EADDRNOTAVAIL':
      return `cannot listen on ${place}: not an address of this machine`
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `cannot listen on ${host}: the host name does not resolve`
    default:
      return `cannot listen on ${place}: ${error.code ?? error.message}`
  }
}

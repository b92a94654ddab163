import type { Chunk } from '#protocol'
import {
  type Listener,
  type Network,
  NetworkError,
  type Socket,
  type SocketAddresses,
  type SocketReceiver,
  type TlsServerSettings,
} from '../env.ts'

/**
 * A network from which this node can be cut off and reconnected. While it is cut off, its listeners
 * stay open, but all existing and new connections are dropped.
 */
export class ControllableNetwork implements Network {
  readonly #inner: Network
  readonly #sockets = new Set<Socket>()
  readonly #listeners = new Set<() => void>()
  #isCut = false

  constructor(inner: Network) {
    this.#inner = inner
  }

  get isCut(): boolean {
    return this.#isCut
  }

  cut(): void {
    this.#isCut = true
    for (const socket of this.#sockets) socket.destroy()
    for (const listener of this.#listeners) listener()
  }

  heal(): void {
    this.#isCut = false
    for (const listener of this.#listeners) listener()
  }

  /** Calls `listener` after each `cut` and `heal`. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  listen(
    host: string,
    port: number,
    accept: (socket: Socket) => void,
    tls?: TlsServerSettings,
  ): Promise<Listener> {
    const accepted = (socket: Socket) => {
      if (this.#isCut) socket.destroy()
      else accept(this.#watched(socket))
    }
    return this.#inner.listen(host, port, accepted, tls)
  }

  async connect(...target: Parameters<Network['connect']>): Promise<Socket> {
    const [host, port] = target
    if (!this.#isCut) {
      const socket = await this.#inner.connect(...target)
      if (!this.#isCut) return this.#watched(socket)
      socket.destroy()
    }
    throw new NetworkError('ENETUNREACH', `cannot connect to ${host}:${port}: cut off`)
  }

  #watched(socket: Socket): Socket {
    this.#sockets.add(socket)
    return new WatchedSocket(socket, () => this.#sockets.delete(socket))
  }
}

class WatchedSocket implements Socket {
  readonly #inner: Socket
  readonly #closed: () => void

  constructor(inner: Socket, closed: () => void) {
    this.#inner = inner
    this.#closed = closed
  }

  get addresses(): SocketAddresses {
    return this.#inner.addresses
  }

  get peerCertificate(): Buffer | undefined {
    return this.#inner.peerCertificate
  }

  get queuedBytes(): number {
    return this.#inner.queuedBytes
  }

  get queuedFileBytes(): number {
    return this.#inner.queuedFileBytes
  }

  get writeProgress(): number {
    return this.#inner.writeProgress
  }

  start(receiver: SocketReceiver): void {
    this.#inner.start({
      readTarget: () => receiver.readTarget(),
      received: (length) => receiver.received(length),
      drained: () => receiver.drained(),
      closed: (error) => {
        this.#closed()
        receiver.closed(error)
      },
    })
  }

  pause(): void {
    this.#inner.pause()
  }

  resume(): void {
    this.#inner.resume()
  }

  get sendsFiles(): boolean {
    return this.#inner.sendsFiles
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    this.#inner.write(chunks, taken)
  }

  end(): void {
    this.#inner.end()
  }

  destroy(): void {
    this.#closed()
    this.#inner.destroy()
  }
}

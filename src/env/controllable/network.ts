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
import type { ReceiveBuffer } from '../socket.ts'

/**
 * A network from which this node can be cut off and reconnected. While it is cut off, its listeners
 * stay open, but all existing and new connections are dropped. While it is paused, connections stay
 * open, but nothing passes, as if the node's process were suspended.
 */
export class ControllableNetwork implements Network {
  readonly #inner: Network
  readonly #sockets = new Set<WatchedSocket>()
  readonly #listeners = new Set<() => void>()
  #isCut = false
  /** While the network is paused, the connections that are made once it is resumed. */
  #postponed: (() => void)[] | undefined

  constructor(inner: Network) {
    this.#inner = inner
  }

  get isCut(): boolean {
    return this.#isCut
  }

  get isPaused(): boolean {
    return this.#postponed !== undefined
  }

  pause(): void {
    this.#postponed ??= []
    for (const socket of this.#sockets) socket.suspend()
  }

  resume(): void {
    const postponed = this.#postponed ?? []
    this.#postponed = undefined
    for (const socket of this.#sockets) socket.continue()
    for (const run of postponed) run()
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
      else if (this.#postponed !== undefined) this.#postponed.push(() => accepted(socket))
      else accept(this.#watched(socket))
    }
    return this.#inner.listen(host, port, accepted, tls)
  }

  async connect(...target: Parameters<Network['connect']>): Promise<Socket> {
    const [host, port] = target
    if (this.isPaused) await new Promise<void>((resumed) => this.#postponed?.push(resumed))
    if (!this.#isCut) {
      const socket = await this.#inner.connect(...target)
      if (!this.#isCut) return this.#watched(socket)
      socket.destroy()
    }
    throw new NetworkError('ENETUNREACH', `cannot connect to ${host}:${port}: cut off`)
  }

  #watched(socket: Socket): Socket {
    const watched = new WatchedSocket(socket, () => this.#sockets.delete(watched))
    this.#sockets.add(watched)
    if (this.isPaused) watched.suspend()
    return watched
  }
}

class WatchedSocket implements Socket {
  readonly #inner: Socket
  readonly #closed: () => void
  #isStarted = false
  #isPausedByOwner = false
  #isSuspended = false
  /** Set once a write was dropped. The peer must not get the ones that follow it. */
  #hasGap = false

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

  suspend(): void {
    this.#isSuspended = true
    if (this.#isStarted) this.#inner.pause()
  }

  continue(): void {
    this.#isSuspended = false
    if (this.#hasGap) this.destroy()
    else if (this.#isStarted && !this.#isPausedByOwner) this.#inner.resume()
  }

  start(receiver: SocketReceiver): void {
    this.#isStarted = true
    this.#inner.start({
      ...(receiver.peerEnded && { peerEnded: () => receiver.peerEnded?.() }),
      readTarget: () => receiver.readTarget(),
      received: (length) => receiver.received(length),
      drained: () => receiver.drained(),
      closed: (error) => {
        this.#closed()
        receiver.closed(error)
      },
    })
    if (this.#isSuspended) this.#inner.pause()
  }

  pause(): void {
    this.#isPausedByOwner = true
    this.#inner.pause()
  }

  resume(): void {
    this.#isPausedByOwner = false
    if (!this.#isSuspended) this.#inner.resume()
  }

  get readTurn(): Promise<void> | undefined {
    return this.#inner.readTurn
  }

  acknowledge(): void {
    this.#inner.acknowledge?.()
  }

  limitUnsent(bytes: number): void {
    this.#inner.limitUnsent?.(bytes)
  }

  receiveBuffer(): ReceiveBuffer | undefined {
    return this.#inner.receiveBuffer?.()
  }

  setReceiveBuffer(bytes: number): void {
    this.#inner.setReceiveBuffer?.(bytes)
  }

  get sendsFiles(): boolean {
    return this.#inner.sendsFiles
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    // The chunks cannot wait, since their files may be closed after this call.
    if (this.#isSuspended) this.#hasGap = true
    else this.#inner.write(chunks, taken)
  }

  end(): void {
    this.#inner.end()
  }

  destroy(): void {
    this.#closed()
    this.#inner.destroy()
  }
}

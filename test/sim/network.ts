import { type Chunk, inMemory } from '#protocol'
import {
  DiskError,
  type Listener,
  type Network,
  NetworkError,
  type Socket,
  type SocketAddresses,
  type SocketReceiver,
  TlsError,
} from '../../src/env/env.ts'
import type { Link } from './link.ts'
import type { SeededRandom } from './seeded-random.ts'
import type { World } from './world.ts'

export interface NetworkTraits {
  /** Maximum one-way delay of a chunk, in milliseconds. */
  readonly maxDelayMs: number
  /** One in this many writes resets its connection; 0 disables resets. */
  readonly resetOneIn: number
}

interface Endpoint {
  readonly accept: (socket: Socket) => void
  readonly owner: string
  open: boolean
}

/** Delivery between processes. */
interface Ways {
  readonly traits: NetworkTraits
  /** Runs `arrive` immediately, or when the direction is unblocked. */
  pass(from: string, to: string, arrive: () => void): void
  onArrival(from: string, write: Buffer, delayMs: number): void
  /** Returns undefined if the speed has no limit. */
  linkOf(from: string, to: string): Link | undefined
}

/**
 * A network of TCP-like streams: delayed, split at random positions, in order and without loss
 * while the connection lives. Faults are resets, crashed processes, and blocked directions.
 */
export class SimInternet implements Ways {
  readonly #world: World
  readonly #random: SeededRandom
  readonly #endpoints = new Map<string, Endpoint>()
  readonly #sockets = new Set<SimSocket>()
  /** Deliveries held back per blocked direction, oldest first. */
  readonly #blocked = new Map<string, (() => void)[]>()
  readonly #blockedPorts = new Set<string>()
  readonly #frozen = new Set<string>()
  readonly #links = new Map<string, Link>()
  traits: NetworkTraits = { maxDelayMs: 2, resetOneIn: 0 }
  /** Called when all of a write has reached the other machine. */
  onArrival: Ways['onArrival'] = () => undefined
  #ports = 40_000

  constructor(world: World) {
    this.#world = world
    this.#random = world.random.fork()
  }

  /** Returns the network as one process sees it. */
  networkOf(owner: string): Network {
    return {
      listen: (host, port, accept) => this.#listen(owner, host, port, accept),
      connect: (host, port) => this.#connect(owner, host, port),
    }
  }

  /**
   * Holds back everything sent from `from` to `to`, without an error at either end. The opposite
   * direction is unaffected.
   */
  block(from: string, to: string): void {
    const way = wayOf(from, to)
    if (!this.#blocked.has(way)) this.#blocked.set(way, [])
  }

  /** Sends all from `from` to `to` over that link from now on. Several ways may share one. */
  narrow(from: string, to: string, link: Link): void {
    this.#links.set(wayOf(from, to), link)
  }

  linkOf(from: string, to: string): Link | undefined {
    return this.#links.size === 0 ? undefined : this.#links.get(wayOf(from, to))
  }

  /**
   * Holds back everything sent to a suspended process. Its machine still takes new connections, so
   * it finds requests in their sockets when it continues.
   */
  freeze(to: string): void {
    this.block(ANYBODY, to)
    this.#frozen.add(to)
  }

  /** Breaks the connections of a process to one port, and lets its new ones time out. */
  blockPort(from: string, port: number): void {
    this.#blockedPorts.add(`${from}:${port}`)
    for (const socket of [...this.#sockets]) {
      if (socket.owner === from && socket.addresses.remotePort === port) socket.reset()
    }
  }

  /** Unblocks all directions and delivers what was held back, as TCP retransmission would. */
  unblock(): void {
    const late = [...this.#blocked.values()].flat()
    this.#blocked.clear()
    this.#blockedPorts.clear()
    this.#frozen.clear()
    // Immediately, so that data sent later cannot overtake it.
    for (const arrive of late) arrive()
  }

  /** Unblocks all directions, but delivers nothing that was held back. Such connections then stall. */
  dropBlocked(): void {
    this.#frozen.clear()
    this.#blocked.clear()
  }

  pass(from: string, to: string, arrive: () => void): void {
    const held =
      this.#blocked.size === 0
        ? undefined
        : (this.#blocked.get(wayOf(from, to)) ?? this.#blocked.get(wayOf(ANYBODY, to)))
    if (held === undefined) arrive()
    else held.push(arrive)
  }

  /**
   * Closes the listeners of a crashed process and resets its connections. What it had sent arrives
   * up to `lateMs` later.
   */
  kill(owner: string, lateMs = 0): void {
    for (const [address, endpoint] of this.#endpoints) {
      if (endpoint.owner === owner) {
        endpoint.open = false
        this.#endpoints.delete(address)
      }
    }
    for (const socket of [...this.#sockets]) if (socket.owner === owner) socket.vanish(lateMs)
  }

  /** Number of open connections of a process. */
  connectionsOf(owner: string): number {
    let count = 0
    for (const socket of this.#sockets) if (socket.owner === owner) count++
    return count
  }

  async #listen(
    owner: string,
    host: string,
    wantedPort: number,
    accept: (socket: Socket) => void,
  ): Promise<Listener> {
    const port = wantedPort === 0 ? this.#ports++ : wantedPort
    const address = placeOf(host, port)
    if (this.#endpoints.has(address)) throw new NetworkError('EADDRINUSE', `${address} is in use`)
    const endpoint: Endpoint = { accept, owner, open: true }
    this.#endpoints.set(address, endpoint)
    return {
      port,
      renewTls: () => {
        throw new TlsError('NO_TLS', 'the simulated network has no TLS')
      },
      close: async () => {
        endpoint.open = false
        if (this.#endpoints.get(address) === endpoint) this.#endpoints.delete(address)
      },
    }
  }

  #connect(owner: string, host: string, port: number): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const place = placeOf(host, port)
      if (this.#blockedPorts.has(`${owner}:${port}`)) {
        const timedOut = () => reject(new NetworkError('ETIMEDOUT', `${place} is silent`))
        this.#world.schedule(1_000, `${owner} gives up connecting`, timedOut)
        return
      }
      const there = () => this.#endpoints.get(place)
      const answered = () => {
        const endpoint = there()
        if (endpoint?.open) resolve(this.#join(owner, port, endpoint))
        else reject(new NetworkError('ECONNREFUSED', `${place} refused`))
      }
      this.#world.schedule(this.#delayMs(), `${owner} connects`, () => {
        const other = there()?.owner ?? owner
        const isTaken = this.#frozen.has(other) && !this.#blocked.has(wayOf(owner, other))
        if (isTaken) this.pass(other, owner, answered)
        else this.pass(owner, other, () => this.pass(other, owner, answered))
      })
    })
  }

  /** Returns the connecting side's socket. */
  #join(owner: string, port: number, endpoint: Endpoint): SimSocket {
    const localPort = this.#ports++
    const end = (ofOwner: string, ports: { localPort: number; remotePort: number }) => {
      const addresses = { remoteAddress: '127.0.0.1', localAddress: '127.0.0.1', ...ports }
      return new SimSocket(this.#world, this.#random, this, ofOwner, addresses)
    }
    const here = end(owner, { localPort, remotePort: port })
    const there = end(endpoint.owner, { localPort: port, remotePort: localPort })
    here.join(there, () => this.#forget(here, there))
    there.join(here, () => this.#forget(here, there))
    this.#sockets.add(here).add(there)
    const accept = () => (endpoint.open ? endpoint.accept(there) : there.reset())
    if (this.#frozen.has(endpoint.owner)) this.pass(ANYBODY, endpoint.owner, accept)
    else accept()
    return here
  }

  #forget(...sockets: readonly SimSocket[]): void {
    for (const socket of sockets) if (socket.isClosed) this.#sockets.delete(socket)
  }

  #delayMs(): number {
    return (this.#random.below(1000) / 1000) * this.traits.maxDelayMs
  }
}

class SimSocket implements Socket {
  readonly addresses: SocketAddresses
  readonly peerCertificate = undefined
  readonly sendsFiles = true
  readonly #world: World
  readonly #random: SeededRandom
  readonly #ways: Ways
  #peer: SimSocket | undefined
  #receiver: SocketReceiver | undefined
  #onClosed: () => void = () => undefined
  #arrived: Buffer[] = []
  #arrivedEnd = false
  #paused = false
  #closed = false
  #ending = false
  #queuedBytes = 0
  #carriedBytes = 0
  #lastArrivalMs = 0
  #owned = true
  /** Additional delay of what a crashed process had sent. */
  #lateMs = 0
  readonly #bytesLabel: string

  readonly owner: string

  constructor(
    world: World,
    random: SeededRandom,
    ways: Ways,
    owner: string,
    addresses: SocketAddresses,
  ) {
    this.owner = owner
    this.#bytesLabel = `${owner} sends`
    this.addresses = addresses
    this.#world = world
    this.#random = random
    this.#ways = ways
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  readonly queuedFileBytes = 0

  get writeProgress(): number {
    return this.#carriedBytes
  }

  get isClosed(): boolean {
    return this.#closed
  }

  join(peer: SimSocket, onClosed: () => void): void {
    this.#peer = peer
    this.#onClosed = onClosed
  }

  start(receiver: SocketReceiver): void {
    this.#receiver = receiver
    this.#deliver()
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    this.#world.schedule(0, `${this.owner} resumes`, () => this.#deliver())
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    if (this.#closed || this.#ending) return
    let bytes: Buffer
    try {
      bytes = Buffer.concat(chunks.map(inMemory))
    } catch (error) {
      // The file of a chunk was deleted or truncated.
      if (!(error instanceof DiskError) && !(error instanceof RangeError)) throw error
      this.destroy()
      return
    }
    taken?.()
    if (bytes.length === 0) return
    const { resetOneIn } = this.#ways.traits
    if (resetOneIn > 0 && this.#random.oneIn(resetOneIn)) {
      this.#world.schedule(0, `${this.owner} is reset`, () => this.reset())
    }
    const mostBytes = this.#link?.packetBytes ?? bytes.length
    const sentMs = this.#world.nowMs
    this.#queuedBytes += bytes.length
    let position = 0
    while (position < bytes.length) {
      const size = Math.min(this.#chunkBytes(), mostBytes, bytes.length - position)
      const chunk = bytes.subarray(position, position + size)
      position += size
      const write = position === bytes.length ? bytes : undefined
      this.#inTurn(size, () => this.#carry(chunk, write, sentMs))
    }
  }

  get #link(): Link | undefined {
    return this.#peer && this.#ways.linkOf(this.owner, this.#peer.owner)
  }

  /** Runs `sent` once the link has carried these bytes, and all before them. */
  #inTurn(sizeBytes: number, sent: () => void): void {
    const link = this.#link
    if (link === undefined) sent()
    else link.send(this, sizeBytes, sent)
  }

  end(): void {
    if (this.#closed || this.#ending) return
    this.#ending = true
    this.#inTurn(0, () =>
      this.#world.schedule(this.#arrivalDelayMs(), `${this.owner} ends`, () => {
        this.#tell((peer) => peer.ended())
        this.#close(undefined)
      }),
    )
  }

  destroy(): void {
    if (this.#closed) return
    this.#world.schedule(this.#arrivalDelayMs(), `${this.owner} destroys`, () =>
      this.#tell((peer) => peer.ended()),
    )
    this.#close(undefined)
  }

  /** Resets the connection at both ends; data in flight is lost. */
  reset(): void {
    const error = new NetworkError('ECONNRESET', 'connection reset')
    this.#peer?.break(error)
    this.break(error)
  }

  break(error: Error): void {
    if (!this.#closed) this.#close(error)
  }

  /** Closes the socket of a crashed process, without notifying that process. */
  vanish(lateMs: number): void {
    this.#owned = false
    this.#lateMs = lateMs
    this.#close(undefined)
    this.#world.schedule(0, `${this.owner} vanished`, () => {
      this.#tell((peer) => peer.break(new NetworkError('ECONNRESET', 'the other side died')))
    })
  }

  /** Notifies the peer once the direction to it is open. */
  #tell(what: (peer: SimSocket) => void): void {
    const peer = this.#peer
    if (peer === undefined) return
    const pass = () => this.#ways.pass(this.owner, peer.owner, () => what(peer))
    if (this.#lateMs === 0) pass()
    else this.#world.schedule(this.#lateMs, 'late arrival', pass)
  }

  ended(): void {
    this.#arrivedEnd = true
    this.#deliver()
  }

  /** `write` is given with its last chunk. */
  #carry(chunk: Buffer, write: Buffer | undefined, sentMs: number): void {
    this.#world.schedule(this.#arrivalDelayMs(), this.#bytesLabel, () => {
      this.#queuedBytes -= chunk.length
      this.#carriedBytes += chunk.length
      this.#tell((peer) => {
        if (write) this.#ways.onArrival(this.owner, write, this.#world.nowMs - sentMs)
        peer.arrive(chunk)
      })
      if (this.#queuedBytes === 0 && !this.#closed && this.#owned) this.#receiver?.drained()
    })
  }

  /** Mostly whole writes, sometimes small pieces or a few bytes. */
  #chunkBytes(): number {
    const kind = this.#random.below(8)
    if (kind > 1) return 64 * 1024
    return kind === 1 ? this.#random.between(1, 4096) : this.#random.between(1, 64)
  }

  /** Never earlier than data sent before, so that the stream keeps its order. */
  #arrivalDelayMs(): number {
    const delayMs = (this.#random.below(1000) / 1000) * this.#ways.traits.maxDelayMs
    this.#lastArrivalMs = Math.max(this.#world.nowMs + delayMs, this.#lastArrivalMs)
    return this.#lastArrivalMs - this.#world.nowMs
  }

  arrive(chunk: Buffer): void {
    if (this.#closed) return
    this.#arrived.push(chunk)
    this.#deliver()
  }

  #deliver(): void {
    const receiver = this.#receiver
    if (receiver === undefined) return
    while (this.#arrived.length > 0 && !this.#paused && !this.#closed) {
      const chunk = this.#arrived[0]!
      const target = receiver.readTarget()
      const size = chunk.copy(target, 0, 0, Math.min(chunk.length, target.length))
      if (size === chunk.length) this.#arrived.shift()
      else this.#arrived[0] = chunk.subarray(size)
      receiver.received(size)
    }
    if (this.#arrivedEnd && this.#arrived.length === 0 && !this.#closed) this.#close(undefined)
  }

  #close(error: Error | undefined): void {
    if (this.#closed) return
    this.#closed = true
    this.#arrived = []
    this.#link?.forget(this)
    this.#onClosed()
    if (this.#owned) this.#receiver?.closed(error)
  }
}

const ANYBODY = 'anybody'
/** A second process on a machine is named `MACHINE (PROCESS)`, and is blocked together with it. */
const machineOf = (owner: string) => owner.split(' (')[0]
const wayOf = (from: string, to: string) => `${machineOf(from)} to ${machineOf(to)}`

const NAMES_OF_LOOPBACK = ['', '0.0.0.0', '::', 'localhost']

function placeOf(host: string, port: number): string {
  return `${NAMES_OF_LOOPBACK.includes(host) ? '127.0.0.1' : host}:${port}`
}

import type { Socket } from 'node:net'
import { performance } from 'node:perf_hooks'
import type { HttpLimits, HttpListenOptions, HttpRequest, HttpResponse } from '../../env.ts'
import { remoteAddressOf } from '../net/localhost.ts'
import { plain } from './http-response.ts'

/** The default idle timeout. It exceeds the minute for which load balancers keep a connection. */
export const IDLE_MS = 300_000
/** A connection idle for less is never evicted: its client may be about to send a request. */
const MIN_IDLE_MS = 1_000
/** The most connections beyond the limits that stay open until their first request is refused. */
const MAX_REFUSED = 256

/** The connections of one address, or all of a port. */
interface Pool {
  count: number
  /** The idle connections, starting with the one that has been idle for longest. */
  readonly idle: Set<Admitted>
}

/** A connection within the limits. */
export class Admitted {
  /** Closes the connection when it is evicted to make room for a new one. */
  close: () => void
  idleSinceMs = 0
  #pools: readonly Pool[]
  #requests = 0

  constructor(socket: Socket, pools: readonly Pool[]) {
    this.close = () => socket.destroy()
    this.#pools = pools
    for (const pool of pools) pool.count++
  }

  requestBegan(): void {
    if (this.#requests++ === 0) for (const { idle } of this.#pools) idle.delete(this)
  }

  requestEnded(): void {
    if (--this.#requests === 0) this.markIdle()
  }

  markIdle(): void {
    this.idleSinceMs = performance.now()
    for (const { idle } of this.#pools) idle.add(this)
  }

  release(): void {
    for (const pool of this.#pools) {
      pool.count--
      pool.idle.delete(this)
    }
    this.#pools = []
  }
}

/** Limits the connections of a port. At a limit, an idle connection gives way to a new one. */
export class Admission {
  readonly #limits: HttpLimits
  readonly #refuse: HttpListenOptions['refuse']
  readonly #all: Pool = { count: 0, idle: new Set() }
  readonly #byAddress = new Map<string, Pool>()
  readonly #admitted = new WeakMap<Socket, Admitted>()
  readonly #refused = new Set<Socket>()

  constructor({ limits, refuse }: HttpListenOptions) {
    this.#limits = limits
    this.#refuse = refuse
  }

  add(socket: Socket): void {
    const { maxConnections, maxConnectionsPerAddress } = this.#limits
    const remoteAddress = remoteAddressOf(socket)
    const own = this.#byAddress.get(remoteAddress) ?? { count: 0, idle: new Set() }
    if (!makeRoom(own, maxConnectionsPerAddress) || !makeRoom(this.#all, maxConnections)) {
      this.#keepForRefusal(socket)
      return
    }
    const admitted = new Admitted(socket, [own, this.#all])
    this.#byAddress.set(remoteAddress, own)
    this.#admitted.set(socket, admitted)
    socket.on('close', () => {
      admitted.release()
      if (this.#byAddress.get(remoteAddress)?.count === 0) this.#byAddress.delete(remoteAddress)
    })
  }

  /** Looks up a connection by its TCP or TLS socket. Undefined if it is beyond the limits. */
  of(socket: Socket): Admitted | undefined {
    // Node has no public way from a TLS socket to the one that it wraps.
    return this.#admitted.get(Reflect.get(socket, '_parent') ?? socket)
  }

  /** Returns the response to a request on a connection beyond the limits. */
  refusalOf(request: HttpRequest): HttpResponse {
    const { maxConnections: all, maxConnectionsPerAddress: ofOne } = this.#limits
    const reason = `too many connections: this port takes ${all}, and ${ofOne} from one address`
    return this.#refuse?.(request, reason) ?? plain(503, `${reason}\n`)
  }

  #keepForRefusal(socket: Socket): void {
    const refused = this.#refused
    const [oldest] = refused
    if (oldest !== undefined && refused.size >= MAX_REFUSED) refused.delete(oldest.destroy())
    refused.add(socket.on('close', () => refused.delete(socket)))
  }
}

function makeRoom({ count, idle }: Pool, maxCount: number): boolean {
  if (count < maxCount) return true
  const [oldest] = idle
  if (oldest === undefined || performance.now() - oldest.idleSinceMs < MIN_IDLE_MS) return false
  oldest.release()
  oldest.close()
  return true
}

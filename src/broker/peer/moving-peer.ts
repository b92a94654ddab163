import type { Endpoint } from '../../base/host-port.ts'
import { NetworkError } from '../../env/env.ts'
import type { Peer } from './peer.ts'

/**
 * A peer that follows its node: it looks up the address before each request, and reconnects when
 * the address has changed.
 */
export class MovingPeer {
  readonly #peers: { to(endpoint: Endpoint): Peer }
  readonly #endpoint: () => Endpoint | undefined
  #peer: Peer | undefined
  #closed = false

  constructor(peers: { to(endpoint: Endpoint): Peer }, endpoint: () => Endpoint | undefined) {
    this.#peers = peers
    this.#endpoint = endpoint
  }

  /** The peer at the node's present address. Throws `NetworkError` while that is unknown. */
  get current(): Peer {
    const endpoint = this.#endpoint()
    if (endpoint === undefined || this.#closed) {
      throw new NetworkError('EHOSTUNREACH', 'the address of the node is unknown')
    }
    const { host, port } = this.#peer?.endpoint ?? {}
    if (this.#peer === undefined || host !== endpoint.host || port !== endpoint.port) {
      this.#peer?.close()
      this.#peer = this.#peers.to({ host: endpoint.host, port: endpoint.port })
    }
    return this.#peer
  }

  /** The peer that got the last request. */
  get last(): Peer | undefined {
    return this.#peer
  }

  /** Fails all requests in flight. The next request opens a new connection. */
  interrupt(): void {
    this.#peer?.close()
    this.#peer = undefined
  }

  close(): void {
    this.#closed = true
    this.interrupt()
  }
}

import type { ControlRequestBody, ControlResponse } from '#protocol'
import type { OnBytes } from '../../wire/requests-in-flight.ts'
import type { Peer, PeerTraffic } from '../peer/peer.ts'
import type { Peers } from '../peer/peers.ts'
import type { NodeEndpoint } from './voter-set.ts'

/** Which of two connections a request takes. Fetches wait at the leader, so others go apart. */
export type Lane = 'fetch' | 'urgent'

/**
 * Limit on the open connections, larger than any quorum. Beyond it, the least recently used one is
 * closed.
 */
const MAX_PEERS = 64

/** Connections to the nodes of the quorum, opened on demand. */
export class RaftTransport {
  readonly #peers: Peers
  readonly #traffic: PeerTraffic
  /** The open connections by lane and address, least recently used first. */
  readonly #open = new Map<string, Peer>()

  constructor(peers: Peers, traffic: PeerTraffic) {
    this.#peers = peers
    this.#traffic = traffic
  }

  send(
    { host, port }: NodeEndpoint,
    lane: Lane,
    request: ControlRequestBody,
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<ControlResponse> {
    const name = `${lane} ${host}:${port}`
    const peer = this.#open.get(name) ?? this.#peers.to({ host, port }, this.#traffic)
    this.#open.delete(name)
    this.#open.set(name, peer)
    if (this.#open.size > MAX_PEERS) {
      for (const [oldest, unused] of this.#open) {
        unused.close()
        this.#open.delete(oldest)
        break
      }
    }
    return peer.control(request, timeoutMs, onBytes)
  }

  close(): void {
    for (const peer of this.#open.values()) peer.close()
    this.#open.clear()
  }
}

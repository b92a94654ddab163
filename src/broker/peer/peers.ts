import { CONTROL_VERSION } from '#protocol'
import type { Endpoint } from '../../base/host-port.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { type Clock, type Logger, type Network, NetworkError } from '../../env/env.ts'
import { OlderNode, type Release } from './older-node.ts'
import { type Peer, type PeerLogin, type PeerTraffic, ReconnectingPeer } from './peer.ts'

export interface PeersOptions {
  readonly clock: Clock
  readonly awakeClock?: Clock | undefined
  readonly network: Network
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly clusterId: string
  readonly nodeId: number
  readonly login?: PeerLogin | undefined
}

/** Responses with metadata of the quorum have up to 8 MiB. */
const MAX_CONTROL_BYTES = 16 * 1024 * 1024

/** Creates peers, and closes all of them when the broker stops. */
export class Peers {
  readonly #options: PeersOptions
  readonly #open = new Set<ReconnectingPeer>()
  #closed = false

  constructor(options: PeersOptions) {
    this.#options = options
  }

  /**
   * Returns a new peer with a connection of its own, which opens with the first request. The caller
   * must close the peer.
   */
  to(endpoint: Endpoint, traffic?: PeerTraffic): Peer {
    const { clock, awakeClock, network, logger, config, clusterId, nodeId, login } = this.#options
    const peer: ReconnectingPeer = new ReconnectingPeer({
      clock,
      awakeClock,
      network,
      logger,
      clusterId,
      nodeId,
      endpoint,
      login,
      traffic,
      maxInFlight: config.get('ottla.peer.max.in.flight.requests'),
      maxFrameBytes: largestResponseBytes(config),
      closed: () => this.#open.delete(peer),
    })
    this.#open.add(peer)
    if (this.#closed) peer.close()
    return peer
  }

  /** Asks a node for its release. Resolves to undefined if none of this cluster answers there. */
  async releaseAt(endpoint: Endpoint, timeoutMs: number): Promise<Release | undefined> {
    const peer = this.to(endpoint)
    try {
      const { errorCode, version } = await peer.control({ quorumState: {} }, timeoutMs)
      if (errorCode) return undefined
      return (version ?? 0) < CONTROL_VERSION ? 'previous' : 'current'
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return error instanceof OlderNode ? 'older' : undefined
    } finally {
      peer.close()
    }
  }

  /** Fails the requests to this address, or to any, that have got no byte for `silentMs`. */
  interrupt(to: Endpoint | undefined, silentMs = 0): void {
    for (const peer of this.#open) {
      const { host, port } = to ?? peer.endpoint
      const isThere = peer.endpoint.host === host && peer.endpoint.port === port
      if (isThere && peer.silentMs >= silentMs) peer.interrupt()
    }
  }

  close(): void {
    this.#closed = true
    for (const peer of [...this.#open]) peer.close()
  }
}

/**
 * Returns the size limit of responses, which exceeds that of requests: they contain as much as this
 * node has asked for, or one batch.
 */
function largestResponseBytes(config: BrokerConfig): number {
  const fetchedBytes = config.get('replica.fetch.response.max.bytes')
  return config.get('socket.request.max.bytes') + Math.max(fetchedBytes, MAX_CONTROL_BYTES)
}

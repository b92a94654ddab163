import type { MovingPeer } from './moving-peer.ts'
import type { Peer } from './peer.ts'

/** Keeps one connection per broker, for one purpose. */
export class BrokerPeers {
  readonly #connect: (brokerId: number) => MovingPeer
  readonly #known = new Map<number, MovingPeer>()

  constructor(connect: (brokerId: number) => MovingPeer) {
    this.#connect = connect
  }

  /** Returns the connection to a broker. Throws `NetworkError` while its address is unknown. */
  to(brokerId: number): Peer {
    return this.#known.getOrInsertComputed(brokerId, () => this.#connect(brokerId)).current
  }
}

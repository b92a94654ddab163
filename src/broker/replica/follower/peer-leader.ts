import type { FetchRequestDraft, FetchResponse, OttlaDurableOffsetsRequestDraft } from '#protocol'
import type { MovingPeer } from '../../peer/moving-peer.ts'
import type { LeaderEndpoint } from './leader-endpoint.ts'

const FETCH_VERSION = 18

/** A leader at the address given by the metadata, over a separate connection. */
export class PeerLeader implements LeaderEndpoint {
  readonly #peer: MovingPeer

  constructor(peer: MovingPeer) {
    this.#peer = peer
  }

  async fetch(
    request: FetchRequestDraft,
    timeoutMs: number,
    onBytes?: () => void,
  ): Promise<FetchResponse> {
    return this.#peer.current.request('Fetch', FETCH_VERSION, request, timeoutMs, onBytes)
  }

  report(request: OttlaDurableOffsetsRequestDraft): void {
    this.#peer.last?.notify('OttlaDurableOffsets', 0, request)
  }

  interrupt(): void {
    this.#peer.interrupt()
  }

  close(): void {
    this.#peer.close()
  }
}

import type { FetchRequestDraft, FetchResponse, OttlaDurableOffsetsRequestDraft } from '#protocol'

/** The part of another broker that a follower needs. All rejections are `NetworkError`. */
export interface LeaderEndpoint {
  /**
   * Sends Fetch v18. `timeoutMs` includes the time that the leader may hold the response. `onBytes` is
   * called while a large response is arriving.
   */
  fetch(request: FetchRequestDraft, timeoutMs: number, onBytes?: () => void): Promise<FetchResponse>
  /** Sends durable offsets behind the fetch in flight. They arrive before the next fetch. */
  report(request: OttlaDurableOffsetsRequestDraft): void
  /** Fails the fetch in flight, so that another can be sent at once. */
  interrupt(): void
  close(): void
}

/** Returns the endpoint of a broker. Its fetches fail while the broker's address is unknown. */
export type ConnectToLeader = (brokerId: number) => LeaderEndpoint

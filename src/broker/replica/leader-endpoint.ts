import type { FetchRequestDraft, FetchResponse } from '#protocol'

/** The part of another broker that a follower needs. All rejections are `NetworkError`. */
export interface LeaderEndpoint {
  /** Sends Fetch v18. `timeoutMs` includes the time that the leader may hold the response. */
  fetch(request: FetchRequestDraft, timeoutMs: number): Promise<FetchResponse>
  /** Fails the fetch in flight, so that another can be sent at once. */
  interrupt(): void
  close(): void
}

/** Returns the endpoint of a broker. Its fetches fail while the broker's address is unknown. */
export type ConnectToLeader = (brokerId: number) => LeaderEndpoint

import { type ControlResponseBody, ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock } from '../../env/env.ts'
import type { AdaptiveTimeouts } from './adaptive-timeouts.ts'
import type { LastLeader } from './last-leader.ts'
import type { MetadataStorage } from './metadata-storage.ts'
import { ParkedFetches } from './parked-fetches.ts'
import type { Raft } from './raft.ts'
import type { RaftAction } from './raft-actions.ts'
import { type FetchLimits, responseToWire } from './raft-wire.ts'

/** The parts of this node that add their own fields to the responses. */
interface Senders {
  readonly lastLeader?: LastLeader
  readonly timeouts?: AdaptiveTimeouts | undefined
}

interface InboundRequest {
  readonly respond: (response: ControlResponseBody) => void
  readonly limits: FetchLimits
}

/** Limit on the size of a fetch response. A single larger batch is still sent. */
export const MAX_FETCH_BYTES = 8 << 20
const MAX_FETCH_WAIT_MS = 500

/** Returns the time after which a leader without news answers a fetch. */
export function fetchWaitMs(config: BrokerConfig): number {
  const ofQuorum = config.get('controller.quorum.fetch.timeout.ms') / 4
  // The wait is also short of the session, since fetches renew that of the leader's broker.
  const ofSession = config.get('broker.session.timeout.ms') / 8
  return Math.floor(Math.min(MAX_FETCH_WAIT_MS, ofQuorum, ofSession))
}

/** The requests of other nodes that are not answered yet. Fetches wait here for news. */
export class InboundRequests {
  readonly parked: ParkedFetches
  readonly #clock: Clock
  readonly #storage: MetadataStorage
  readonly #raft: () => Raft
  readonly #senders: Senders
  /** The unanswered requests, by the token that `add` has returned. */
  readonly #inbound = new Map<number, InboundRequest>()
  #lastToken = 0

  constructor(clock: Clock, storage: MetadataStorage, raft: () => Raft, senders: Senders) {
    this.parked = new ParkedFetches(clock)
    this.#clock = clock
    this.#storage = storage
    this.#raft = raft
    this.#senders = senders
  }

  /** Returns the token under which `Raft` answers the request. */
  add(request: InboundRequest): number {
    this.#inbound.set(++this.#lastToken, request)
    return this.#lastToken
  }

  close(): void {
    for (const token of this.#inbound.keys()) this.#refuse(token)
    this.parked.close()
  }

  respond(token: number, response: ControlResponseBody): void {
    const { quorumFetch } = response
    if (quorumFetch) {
      // Followers report their log's origin too: their epoch may be one that the controllers of the
      // true log have not reached.
      quorumFetch.logOrigin = this.#storage.origin.id ?? null
      quorumFetch.sentAtMs = this.#clock.monotonicMs()
    }
    const ofElection = response.vote ?? response.beginQuorumEpoch
    // A leader may not have stored its origin.
    const { id, committedId } = this.#storage.origin
    if (ofElection) ofElection.logOrigin = (this.#raft().isActive ? id : committedId) ?? null
    this.#senders.lastLeader?.sending(response)
    this.#senders.timeouts?.responding(response)
    this.#inbound.get(token)?.respond(response)
    this.#inbound.delete(token)
  }

  #refuse(token: number): void {
    const refusal = this.#raft().emptyFetch(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    this.respond(token, responseToWire(refusal))
  }

  park({ token, request }: Extract<RaftAction, { type: 'serve' }>, longestMs: number): void {
    const inbound = this.#inbound.get(token)
    if (inbound === undefined) return
    const { maxBytes, maxWaitMs } = inbound.limits
    this.parked.add({
      offset: request.offset,
      highWatermark: request.highWatermark,
      maxWaitMs: Math.min(maxWaitMs, longestMs),
      respond: () => void this.#serve(token, request.offset, Math.min(maxBytes, MAX_FETCH_BYTES)),
      refuse: () => this.#refuse(token),
    })
  }

  async #serve(token: number, offset: number, maxBytes: number): Promise<void> {
    const raft = this.#raft()
    const head = raft.emptyFetch(ErrorCode.NONE)
    try {
      const { log } = this.#storage
      const isThere = offset >= log.logStartOffset && offset < log.writtenOffset
      const slice = isThere ? await log.read(offset, maxBytes, log.writtenOffset, true) : undefined
      if (raft.epoch !== head.leader.epoch) this.#refuse(token)
      else this.respond(token, responseToWire(head, Buffer.concat(slice?.chunks ?? [])))
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      // If the log cannot be read, the replica is sent to a snapshot that covers the offset.
      const { snapshot } = raft.log
      const hasBetter = snapshot !== undefined && snapshot.endOffset > offset
      const response = hasBetter
        ? { ...head, snapshot }
        : raft.emptyFetch(ErrorCode.KAFKA_STORAGE_ERROR)
      this.respond(token, responseToWire(response))
    }
  }
}

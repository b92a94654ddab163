import { type ControlResponse, ErrorCode, KafkaError, toNumber } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { type Env, NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { isRetriable } from '../log/disk-errors.ts'
import type { AdaptiveTimeouts } from './adaptive-timeouts.ts'
import type { CatchUpProgress } from './catch-up-progress.ts'
import { fetchWaitMs } from './inbound-requests.ts'
import type { LastLeader } from './last-leader.ts'
import type { MetadataStorage } from './metadata-storage.ts'
import { CANDIDATE_OF_OTHER_HISTORY } from './other-history.ts'
import type { Raft } from './raft.ts'
import type { Destination, RaftAction } from './raft-actions.ts'
import type { RaftRequest } from './raft-messages.ts'
import type { RaftTransport } from './raft-transport.ts'
import { requestToWire, responseFromWire } from './raft-wire.ts'

/** How long a stopping leader waits for the requests that tell the others that it resigns. */
const LAST_REQUESTS_MS = 500
const REPORT_INTERVAL_MS = 60_000
export const OTHER_HISTORY =
  'a node with another history answers at the address of a voter; what clients write to it does not reach this cluster. Restart it with its former data directory, or with a new one and --join. Keep its present one, which alone has those records. See docs/operating/recovery.md'
const BEGUN_ANEW =
  'the controller has begun a new metadata log, which this node does not follow; restart it with its former data directory'

export interface OutboundRequestsOptions {
  readonly env: Env
  readonly config: BrokerConfig
  readonly transport: RaftTransport
  readonly storage: MetadataStorage
  readonly lastLeader: LastLeader | undefined
  readonly timeouts: AdaptiveTimeouts | undefined
  readonly progress: CatchUpProgress
  readonly raft: () => Raft
  /** Carries out the actions that `Raft` returns for a response. */
  readonly run: (actions: readonly RaftAction[]) => void
  readonly isStopped: () => boolean
  readonly failed: (error: unknown) => void
}

/** Sends the requests of `Raft` to other nodes, and tells it what became of them. */
export class OutboundRequests {
  readonly #options: OutboundRequestsOptions
  readonly #underWay = new Set<Promise<void>>()
  /** When a node with another history was last reported. */
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor(options: OutboundRequestsOptions) {
    this.#options = options
  }

  send(to: Destination, request: RaftRequest): void {
    const { env, config, transport, timeouts, progress, raft, run } = this.#options
    const isFetch = request.type === 'fetch'
    const maxBytes = config.get('controller.quorum.fetch.max.bytes')
    const limits = { maxBytes, maxWaitMs: fetchWaitMs(config) }
    const waitMs = isFetch ? limits.maxWaitMs : this.#options.storage.persistMs
    const timeoutMs = config.get('controller.quorum.request.timeout.ms') + waitMs
    const lane = isFetch ? 'fetch' : 'urgent'
    const body = requestToWire(request, limits)
    timeouts?.requesting(body)
    const onBytes = (sizeBytes: number) => {
      progress.received(sizeBytes)
      run(raft().receiving(request, env.clock.monotonicMs()))
    }
    const exchange = transport
      .send(to.endpoint, lane, body, timeoutMs, isFetch ? onBytes : undefined)
      .then((message) => {
        this.#checkOrigin(message, to)
        if (request.epoch === raft().epoch) this.#options.lastLeader?.received(to.id, message)
        timeouts?.responded(body, message)
        return responseFromWire(request, message)
      })
      .then(
        (response) => {
          run(raft().response(to.id, request, response, env.clock.monotonicMs()))
          const hasBounds = isFetch && response.type === 'fetch' && response.highWatermark >= 0
          if (hasBounds) progress.fetched(raft().log.endOffset, response.highWatermark)
        },
        (error: unknown) => {
          env.logger.debug({ ...to.endpoint, type: request.type, err: error }, 'no answer')
          const nobodyListens = error instanceof NetworkError && error.code === 'ECONNREFUSED'
          const isForeign =
            error instanceof KafkaError && error.code === ErrorCode.INCONSISTENT_CLUSTER_ID
          run(raft().failed(request, env.clock.monotonicMs(), nobodyListens || isForeign))
        },
      )
      .catch((error: unknown) => this.#options.failed(error))
      .finally(() => this.#underWay.delete(exchange))
    if (!isFetch) this.#underWay.add(exchange)
  }

  /**
   * Throws if the sender has another log, which would replace the only true metadata. Otherwise
   * learns the origin from a leader.
   */
  #checkOrigin(message: ControlResponse, to: Destination): void {
    const { quorumFetch, vote, beginQuorumEpoch, errorCode, errorMessage } = message
    if (this.#options.isStopped()) return
    const { origin } = this.#options.storage
    const { highWatermark, log } = this.#options.raft()
    if (errorCode === ErrorCode.INCONSISTENT_CLUSTER_ID && to.id !== -1 && log.endOffset > 0) {
      this.#report(to, OTHER_HISTORY, errorMessage)
    }
    const id = (quorumFetch ?? vote ?? beginQuorumEpoch)?.logOrigin
    if (!id) return
    const isCommitted = !quorumFetch || toNumber(quorumFetch.highWatermark ?? 0) > 0
    if (origin.isForeign(id) || (highWatermark > 0 && id !== (origin.id ?? id))) {
      if (isCommitted) this.#report(to, quorumFetch ? BEGUN_ANEW : OTHER_HISTORY)
      throw new KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID, BEGUN_ANEW)
    }
    if (!quorumFetch || !isCommitted) return
    origin.commit(id).catch((error: unknown) => {
      if (!isRetriable(error)) this.#options.failed(error)
    })
  }

  /** Logs that a candidate lacks records which this node has seen committed. */
  reportCandidate(nodeId: number): void {
    const voter = this.#options.raft().voters.byId(nodeId)
    if (voter !== undefined) this.#report(voter, CANDIDATE_OF_OTHER_HISTORY)
  }

  #report({ endpoint }: Destination, message: string, reason?: string | null): void {
    const { clock, logger } = this.#options.env
    if (clock.monotonicMs() < this.#reportedMs + REPORT_INTERVAL_MS) return
    this.#reportedMs = clock.monotonicMs()
    logger.error({ controller: hostPort(endpoint.host, endpoint.port), reason }, message)
  }

  /**
   * Waits briefly for urgent requests in flight, so that the next leader learns that it should
   * stand.
   */
  async urgentRequestsEnded(): Promise<void> {
    if (this.#underWay.size === 0) return
    const { clock } = this.#options.env
    await within(clock, LAST_REQUESTS_MS, Promise.all(this.#underWay), () => undefined)
  }
}

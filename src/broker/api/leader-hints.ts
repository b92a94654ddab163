import { ErrorCode } from '#protocol'
import { endpointOf } from './broker-endpoints.ts'
import type { RequestContext } from './request-context.ts'

export interface LeaderHint {
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** The hint that names no leader, for response fields that cannot be omitted. */
export const NO_HINT: LeaderHint = { leaderId: -1, leaderEpoch: -1 }

export interface LeaderEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

/**
 * Returns the current leader to clients that asked the wrong broker, or with an old epoch, which
 * saves them a Metadata request (KIP-951).
 */
export class LeaderHints {
  readonly #context: RequestContext
  /** One entry per leader returned as a hint that this client can reach. */
  readonly endpoints: LeaderEndpoint[] = []

  constructor(context: RequestContext) {
    this.#context = context
  }

  /**
   * Returns the leader to name with an error, or undefined for other errors or an unknown leader.
   */
  hint(
    errorCode: ErrorCode,
    nameOrId: string,
    byId: boolean,
    index: number,
  ): LeaderHint | undefined {
    if (
      errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER &&
      errorCode !== ErrorCode.FENCED_LEADER_EPOCH
    ) {
      return undefined
    }
    const { brokerId, metadata, replicas } = this.#context.broker
    const { current } = metadata
    const topic = byId ? current.topicsById.get(nameOrId) : current.topicsByName.get(nameOrId)
    const partition = topic?.partitions[index]
    if (partition === undefined || partition.leaderId === -1) return undefined
    // While cut off, this broker does not know its successor.
    if (partition.leaderId === brokerId && replicas.isCutOff) return undefined
    this.#point(partition.leaderId)
    return { leaderId: partition.leaderId, leaderEpoch: partition.leaderEpoch }
  }

  #point(leaderId: number): void {
    if (this.endpoints.some(({ nodeId }) => nodeId === leaderId)) return
    const endpoint = endpointOf(this.#context, leaderId)
    if (endpoint === undefined) return
    const { host, port } = endpoint
    const rack = this.#context.broker.metadata.current.brokers.get(leaderId)?.rack ?? null
    this.endpoints.push({ nodeId: leaderId, host, port, rack })
  }
}

import {
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  requireAccepted,
} from '#protocol'
import type { Raft } from './raft.ts'
import type { RaftTransport } from './raft-transport.ts'
import { keyFromWire, keyToWire, leaderToWire } from './raft-wire.ts'
import { isNoResponse, type QuorumResponse } from './start-watch.ts'
import type { NodeEndpoint, ReplicaKey } from './voter-set.ts'

export type JoinOutcome = 'joined' | 'already a voter' | 'nobody to ask' | 'not wanted'

/** Finds out which nodes run and what they know of the quorum, outside of Raft's own messages. */
export class QuorumDiscovery {
  readonly #transport: RaftTransport
  readonly #timeoutMs: () => number

  constructor(transport: RaftTransport, timeoutMs: () => number) {
    this.#transport = transport
    this.#timeoutMs = timeoutMs
  }

  /** Returns the view of the node at this address. Rejects with `NetworkError` or `KafkaError`. */
  async stateAt(endpoint: NodeEndpoint): Promise<QuorumResponse> {
    return (await this.#request(endpoint, { quorumState: {} })).quorumState ?? {}
  }

  /** Returns the replica that answers at this address; undefined if none of this cluster does. */
  async nodeAt(endpoint: NodeEndpoint): Promise<ReplicaKey | undefined> {
    const state = await this.#stateIfAny(endpoint)
    return state && keyFromWire(state.replica)
  }

  /** Reports whether the node at this address says that it leads. */
  async leadsAt(endpoint: NodeEndpoint): Promise<boolean> {
    const { replica, leader } = (await this.#stateIfAny(endpoint)) ?? {}
    // A former leader still names itself, but without an address.
    return Boolean(leader?.endpoint) && (leader?.leaderId ?? 0) === (replica?.nodeId ?? 0)
  }

  async #stateIfAny(endpoint: NodeEndpoint): Promise<QuorumResponse | undefined> {
    try {
      return await this.stateAt(endpoint)
    } catch (error) {
      if (isNoResponse(error)) return undefined
      throw error
    }
  }

  /** Asks the other voters whether they run. */
  async isMajorityRunning({ self, voters }: Raft): Promise<boolean> {
    const others = voters.others(self)
    const found = await Promise.all(others.map(({ endpoint }) => this.nodeAt(endpoint)))
    const missing = found.filter((replica) => replica === undefined).length
    return voters.size - missing >= voters.majority
  }

  /** Asks the leader to make this replica a voter. */
  async join({ self, endpoint, isVoter, leader }: Raft): Promise<JoinOutcome> {
    if (isVoter) return 'already a voter'
    if (endpoint === undefined || leader.endpoint === undefined) return 'nobody to ask'
    const joinQuorum = { voter: { key: keyToWire(self), endpoint } }
    await this.#request(leader.endpoint, { joinQuorum })
    return 'joined'
  }

  async #request(endpoint: NodeEndpoint, request: ControlRequestBody): Promise<ControlResponse> {
    const response = await this.#transport.send(endpoint, 'urgent', request, this.#timeoutMs())
    requireAccepted(response)
    return response
  }
}

/** Returns what this replica answers to `stateAt` of another node. */
export function quorumStateResponse(
  { self, leader, voters }: Raft,
  clusterId: string,
): ControlResponseBody {
  return {
    quorumState: {
      replica: keyToWire(self),
      leader: leaderToWire(leader),
      voters: voters.voters.map((voter) => ({ key: keyToWire(voter), endpoint: voter.endpoint })),
      clusterId,
    },
  }
}

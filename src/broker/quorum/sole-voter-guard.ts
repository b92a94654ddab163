import { type ControlRequest, ErrorCode, KafkaError } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { LogShape } from './log-shape.ts'
import { notController } from './metadata-log.ts'
import { MetadataLogError } from './metadata-log-error.ts'
import type { RaftRequest } from './raft-messages.ts'
import { requestFromWire } from './raft-wire.ts'
import type { OnWaiting } from './start-watch.ts'
import { fits, type NodeEndpoint, type ReplicaKey, type VoterHistory } from './voter-set.ts'

export interface SoleVoterGuardOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly clusterId: string
  readonly nodeId: number
  readonly directory: string
  /** How long a start without metadata waits for a call. */
  readonly listenMs: number
  /** For how long after that calls are heeded. */
  readonly heedMs: number
  /** The leader that has called during an earlier attempt of this start. */
  readonly knownLeader?: NodeEndpoint | undefined
  readonly onWaiting?: OnWaiting | undefined
  readonly failed: (error: Error) => void
}

/** Thrown if a cluster with another id has this node, whose metadata is empty, as a voter. */
export class VoterOfOtherCluster extends MetadataLogError {
  readonly clusterId: string
  readonly leader: NodeEndpoint

  constructor(clusterId: string, leader: NodeEndpoint) {
    super(
      `this node is a voter of the running cluster ${clusterId} at ${hostPort(leader.host, leader.port)}, so it begins no other. Start it with new data directories and that cluster id, and keep the present ones, whose records that cluster may lack. Or give its controller another port. See docs/operating/recovery.md`,
    )
    this.clusterId = clusterId
    this.leader = leader
  }
}

/** A node, with what its disk knows of the quorum. */
interface StoredState {
  readonly self: ReplicaKey
  readonly epoch: number
  readonly leaderId: number | undefined
  readonly log: LogShape
  readonly voters: VoterHistory
}

interface Call {
  readonly clusterId: string
  readonly senderId: number
  readonly request: RaftRequest
}

/** A start with metadata waits only for a call of `MissingVoters`, and works meanwhile. */
const RESTART_LISTEN_MS = 150
const LOOK_MS = 10
const FIRST_REPORT_MS = 1_000
const REPORT_INTERVAL_MS = 10_000
const NO_LEADER =
  'this node has no metadata, but other nodes know it as a controller of their cluster. It serves nobody until they elect a leader. If they cannot, mount its former disk, or see docs/operating/recovery.md'

/**
 * Keeps a node that takes itself for the only voter from beginning a second history. After a new
 * disk or an old copy, only the calls of the other nodes tell it that its cluster has grown.
 */
export class SoleVoterGuard {
  readonly #options: SoleVoterGuardOptions
  /** The last call of each type from a node that has metadata, while this one starts. */
  readonly #calls = new Map<RaftRequest['type'], Call>()
  #openedMs = 0
  #listenedUntilMs = 0
  /** Set once this node goes on as the only voter. */
  #alone: StoredState | undefined
  #isEnded = false

  constructor(options: SoleVoterGuardOptions) {
    this.#options = options
  }

  /** Called when the controller listener is open. */
  begin(): void {
    this.#openedMs = this.#options.clock.monotonicMs()
    this.#listenedUntilMs = this.#openedMs + this.#options.listenMs
  }

  /** Called when this node knows other voters, or stops. */
  end(): void {
    this.#isEnded = true
  }

  /** Notes a message from any cluster. Throws `KafkaError` if it shows a second history. */
  heard(message: ControlRequest): void {
    const { clock, heedMs } = this.#options
    const isOver = this.#alone !== undefined && clock.monotonicMs() > this.#listenedUntilMs + heedMs
    const request = this.#isEnded || isOver ? undefined : requestFromWire(message)?.request
    if (request === undefined || !isFromMember(request, this.#options.nodeId)) return
    const call = { clusterId: message.clusterId ?? '', senderId: message.senderId ?? 0, request }
    this.#calls.set(request.type, call)
    const error = this.#conflictWith(call)
    // This node may still take over the caller's cluster id, so it does not state its own.
    if (this.#alone === undefined)
      throw new KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, 'this node is starting')
    if (error === undefined) return
    // A start fails only when it has listened to the end, so that the caller gets this answer.
    if (!this.#isListening) this.#options.failed(error)
    throw new KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID, 'it has gone on as the only voter')
  }

  /** The leader of this cluster that has called, if any. */
  get leader(): NodeEndpoint | undefined {
    const { clusterId, request } = this.#calls.get('beginEpoch') ?? {}
    const isOwn = clusterId === this.#options.clusterId && request?.type === 'beginEpoch'
    return isOwn ? request.endpoint : this.#options.knownLeader
  }

  /** True while a call of a leader may still come, or other voters are trying to elect one. */
  get mayHearLeader(): boolean {
    return this.#calls.has('vote') || this.#isListening
  }

  get #isListening(): boolean {
    return this.#options.clock.monotonicMs() < this.#listenedUntilMs
  }

  /**
   * For a node without metadata of its own: resolves to the leader of its cluster, or to undefined
   * if it may begin one. With `wasMember`, it has followed another leader, and never may.
   */
  async findLeader(own: NodeEndpoint, wasMember: boolean): Promise<NodeEndpoint | undefined> {
    const { clock, logger, onWaiting } = this.#options
    let reportMs = this.#listenedUntilMs + FIRST_REPORT_MS
    while (this.leader === undefined && (wasMember || this.#calls.size > 0 || this.#isListening)) {
      const { clusterId = '', request } = this.#calls.get('beginEpoch') ?? {}
      if (request?.type === 'beginEpoch') throw new VoterOfOtherCluster(clusterId, request.endpoint)
      if (clock.monotonicMs() >= reportMs) {
        reportMs += REPORT_INTERVAL_MS
        const callers = new Set([...this.#calls.values()].map(({ senderId }) => senderId))
        logger.error({ nodeIds: [...callers] }, NO_LEADER)
        const controller = hostPort(own.host, own.port)
        onWaiting?.([{ controller, hasAnswered: true, reason: NO_LEADER }])
      }
      await pause(clock, LOOK_MS)
      if (this.#isEnded) throw notController()
    }
    return this.leader
  }

  goOnAlone(stored: StoredState): void {
    this.#alone = stored
    this.#listenedUntilMs = Math.min(this.#listenedUntilMs, this.#openedMs + RESTART_LISTEN_MS)
  }

  /** Resolves when this node may open its partitions. Rejects with `MetadataLogError` otherwise. */
  async cleared(): Promise<void> {
    while (this.#isListening && !this.#isEnded) await pause(this.#options.clock, LOOK_MS)
    for (const call of this.#calls.values()) {
      const error = this.#conflictWith(call)
      if (error !== undefined) throw error
    }
  }

  #conflictWith({ clusterId, senderId, request }: Call): MetadataLogError | undefined {
    if (this.#alone === undefined) return undefined
    const isOther =
      clusterId === this.#options.clusterId ? contradicts(request, this.#alone) : 'voter' in request
    if (!isOther) return undefined
    return new MetadataLogError(
      `node ${senderId} of the cluster ${clusterId} has this node as one of several voters, but ${this.#options.directory} has another history, in which it is alone. To rejoin that cluster, move this node's data directories away, and start it with --join and its node.id. If that cluster is obsolete, stop its nodes`,
    )
  }
}

/** Reports whether the sender is a voter in a history that the only voter's disk lacks. */
function contradicts(request: RaftRequest, { self, log, voters, ...last }: StoredState): boolean {
  if ('voter' in request && !fits(request.voter, self)) return true
  // A voter that was removed may be about to resign, or may not know of its removal.
  if ('leaderId' in request)
    return request.epoch !== last.epoch || request.leaderId !== last.leaderId
  if (request.type === 'receiving') return false
  if (request.type === 'fetch' && request.endpoint === undefined) return false
  const [sender, endOffset] =
    request.type === 'vote'
      ? [request.candidate, request.endOffset]
      : [request.replica, request.offset]
  if (voters.mayCount(0).some((set) => set.has(sender))) return false
  const id = request.type === 'vote' ? request.epochs?.at(-1)?.id : request.lastEpochId
  return log.standingOf(endOffset, request.lastEpoch, id).kind === 'diverging'
}

/** Reports whether the sender has metadata, and takes this node for a voter. */
function isFromMember(request: RaftRequest, nodeId: number): boolean {
  if (request.type === 'endEpoch' || request.type === 'receiving') return false
  if (request.type === 'fetch') return request.offset > 0
  return request.voter.id === nodeId && (request.type === 'beginEpoch' || request.endOffset > 0)
}

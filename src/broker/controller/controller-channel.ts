import {
  asBuffer,
  type ControlPeer,
  type ControlRequestBody,
  type ControlResponse,
  ErrorCode,
  KafkaError,
  requireAccepted,
  toNumber,
} from '#protocol'
import { type Clock, NetworkError } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import type { OwnTopic } from '../coordinator/internal-topics.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { AlterPartitionRequest, PartitionAltered } from '../metadata/partition-alteration.ts'
import type { WantedReplicas } from './add-replicas.ts'
import {
  alteredFromWire,
  alterPartitionToWire,
  heartbeatResponseFromWire,
  registrationToWire,
  topicsToWire,
} from './control-messages.ts'
import type { Controller } from './controller.ts'
import type { RemoteController } from './controller-options.ts'
import {
  type ForwardedRequest,
  type ForwardedResponse,
  forwardToWire,
} from './forwarded-request.ts'
import type { BrokerHeartbeat, BrokerHeartbeatReply } from './heartbeat.ts'
import type { TopicSize } from './internal-topic-settings.ts'
import type { Registration } from './registration.ts'

export interface ControllerEndpoint {
  readonly host: string
  readonly port: number
}

interface ControllerPeer extends ControlPeer {
  readonly endpoint: ControllerEndpoint
  close(): void
}

export interface ControllerChannelOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly metadata: MetadataView
  /**
   * The controller of this node, which is called directly while it is
   * active. Undefined if the node does not have the controller role.
   */
  readonly controller: () => Controller | undefined
  /** Address of the quorum's leader; undefined while it is unknown. */
  readonly leaderEndpoint: () => ControllerEndpoint | undefined
  readonly peers: { to(endpoint: ControllerEndpoint): ControllerPeer }
  /** `controller.quorum.request.timeout.ms`, the time limit for one response. */
  readonly requestTimeoutMs: () => number
}

/** Maximum time that a request of a client waits for a new controller. */
const RETRY_FOR_MS = 15_000
const RETRY_PAUSE_MS = 50
/**
 * Time limit for the controller to carry out a client's request. After it, the connection is
 * closed. The limit is long because that also fails all other requests on the connection, and
 * because the client can stop waiting earlier.
 */
const FORWARD_ATTEMPT_MS = 10_000
/**
 * Maximum number of connections for client requests. Each one is answered in
 * order, so a slow request, such as adding a voter, delays those after it.
 */
const MAX_FORWARDING_CONNECTIONS = 4
/** Maximum time that this broker waits to see the result of its own request in the metadata. */
const FOLLOW_FOR_MS = 5_000

/**
 * Sends requests to the active controller, on this node or another one. Heartbeats have their own
 * connection, so that slow commits cannot delay them and make this broker look dead. Methods reject
 * with `KafkaError` if the controller refuses, and with `NetworkError` if the outcome is unknown.
 */
export class ControllerChannel implements RemoteController {
  readonly #options: ControllerChannelOptions
  readonly #session: LeaderPeer
  readonly #work: LeaderPeer
  /** The connections for forwarded client requests, which must not delay the cluster's own. */
  readonly #forwards: LeaderPeer[] = []

  constructor(options: ControllerChannelOptions) {
    this.#options = options
    this.#session = new LeaderPeer(options)
    this.#work = new LeaderPeer(options)
  }

  /** Fails this broker's requests to a controller that has been replaced, since it may hang. */
  leaveFormerLeader(): void {
    for (const peer of [this.#session, this.#work, ...this.#forwards]) peer.leaveFormerLeader()
  }

  /** Registers this broker, and resolves to its broker epoch. The caller has to retry. */
  async registerBroker(registration: Registration): Promise<number> {
    const active = this.#activeHere()
    if (active !== undefined) return active.brokers.register(registration)
    const body = { registerBroker: registrationToWire(registration) }
    const response = await this.#session.send(body, (message) => message.registerBroker)
    return toNumber(response.brokerEpoch ?? 0)
  }

  async heartbeat(heartbeat: BrokerHeartbeat): Promise<BrokerHeartbeatReply> {
    const active = this.#activeHere()
    if (active !== undefined) return active.brokers.heartbeat(heartbeat)
    const response = await this.#session.send(
      { brokerHeartbeat: { acceptsShortSession: true, ...heartbeat } },
      (message) => message.brokerHeartbeat,
    )
    return heartbeatResponseFromWire(response)
  }

  async alterPartition(
    request: Omit<AlterPartitionRequest, 'brokerId'>,
  ): Promise<readonly PartitionAltered[]> {
    const own = { ...request, brokerId: this.#options.brokerId }
    const active = this.#activeHere()
    if (active !== undefined) return active.alterPartition(own)
    const body = { alterPartition: alterPartitionToWire(own) }
    return alteredFromWire(await this.#work.send(body, (message) => message.alterPartition))
  }

  /** Allocates a block of producer ids. A block whose response is lost is never used. */
  allocateProducerIds(): Promise<number> {
    return this.#retried(async () => {
      const { brokerId, metadata } = this.#options
      const brokerEpoch = metadata.current.brokers.get(brokerId)?.brokerEpoch ?? -1
      const owner = { brokerId, brokerEpoch }
      const active = this.#activeHere()
      if (active !== undefined) return active.allocateProducerIds(owner)
      const response = await this.#work.send(
        { allocateProducerIds: owner },
        (message) => message.allocateProducerIds,
      )
      return toNumber(response.firstProducerId ?? 0)
    })
  }

  createTopicsOnDemand(names: readonly string[], size: TopicSize): Promise<void> {
    return this.#retried(async () => {
      const active = this.#activeHere()
      if (active !== undefined) return active.topics.createWithDefaults(names)
      const body = { createTopicsOnDemand: { names: [...names], ...size } }
      const response = await this.#work.send(body, (message) => message.createTopicsOnDemand)
      await this.#seen(toNumber(response.metadataOffset ?? 0), this.#after(FOLLOW_FOR_MS))
    })
  }

  createOwnTopics(topics: readonly OwnTopic[]): Promise<ReadonlyMap<string, string>> {
    return this.#retried(async () => {
      const active = this.#activeHere()
      if (active !== undefined) return active.topics.createOwnTopics(topics)
      const body = { createTopics: topicsToWire(topics) }
      const response = await this.#work.send(body, (message) => message.createTopics)
      await this.#seen(toNumber(response.metadataOffset ?? 0), this.#after(FOLLOW_FOR_MS))
      return new Map(response.failures?.map(({ name, reason }) => [name ?? '', reason ?? '']))
    })
  }

  /** Asks for more replicas of internal topics. The caller has to retry. */
  async addReplicas(topics: readonly WantedReplicas[]): Promise<void> {
    const active = this.#activeHere()
    if (active !== undefined) return active.topics.addReplicas(topics)
    const body = { addReplicas: { topics: [...topics] } }
    const response = await this.#work.send(body, (message) => message.addReplicas)
    await this.#seen(toNumber(response.metadataOffset ?? 0), this.#after(FOLLOW_FOR_MS))
  }

  /**
   * Forwards a client's request to the active controller. Resolves to the encoded response when
   * this broker has applied the metadata that it is based on, or when `timeout` ends; resolves to
   * undefined if this node is the active controller. Retries while there is no controller, so a
   * request whose response was lost is carried out twice. Rejects if there is no response in time.
   */
  async forward(
    request: ForwardedRequest,
    timeout: { readonly ms: number; readonly isOver: () => boolean },
  ): Promise<ForwardedResponse | undefined> {
    const { clock } = this.#options
    const body = { forward: forwardToWire(request) }
    const untilMs = clock.monotonicMs() + timeout.ms
    const isOver = () => timeout.isOver() || clock.monotonicMs() >= untilMs
    const response = await this.#retriedUntil(isOver, async () => {
      if (this.#activeHere() !== undefined) return undefined
      const peer = this.#leastBusy()
      const responding = peer.send(body, (message) => message.forward, FORWARD_ATTEMPT_MS)
      const leftMs = untilMs - clock.monotonicMs()
      return within(clock, leftMs, responding, () => {
        const reason = `no controller has answered within ${leftMs} ms`
        return Promise.reject(new NetworkError('ETIMEDOUT', reason))
      })
    })
    if (response === undefined) return undefined
    await this.#seen(toNumber(response.metadataOffset ?? 0), isOver)
    const { throttleMs } = response
    return { body: asBuffer(response.body ?? new Uint8Array()), throttleMs: throttleMs ?? 0 }
  }

  #leastBusy(): LeaderPeer {
    const peers = this.#forwards
    if (peers.length < MAX_FORWARDING_CONNECTIONS && peers.every(({ underWay }) => underWay > 0)) {
      peers.push(new LeaderPeer(this.#options))
    }
    return peers.reduce((one, other) => (other.underWay < one.underWay ? other : one))
  }

  #activeHere(): Controller | undefined {
    const controller = this.#options.controller()
    return controller?.isActive ? controller : undefined
  }

  #retried<Value>(send: () => Promise<Value>): Promise<Value> {
    return this.#retriedUntil(this.#after(RETRY_FOR_MS), send)
  }

  /** Retries while there is no controller, or a different one than expected. */
  async #retriedUntil<Value>(isOver: () => boolean, send: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await send()
      } catch (error) {
        if (!isLeaderless(error) || isOver()) throw error
      }
      await pause(this.#options.clock, RETRY_PAUSE_MS)
    }
  }

  /** Waits until this broker has applied the metadata up to `offset`, for read-your-writes. */
  async #seen(offset: number, isOver: () => boolean): Promise<void> {
    const { clock, metadata } = this.#options
    while (metadata.current.offset < offset && !isOver()) {
      await pause(clock, RETRY_PAUSE_MS / 10)
    }
  }

  #after(ms: number): () => boolean {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + ms
    return () => clock.monotonicMs() >= deadlineMs
  }
}

/** Reports whether no controller has decided on the request, or the outcome is unknown. */
export function isLeaderless(error: unknown): boolean {
  if (error instanceof NetworkError) return true
  return error instanceof KafkaError && error.code === ErrorCode.NOT_CONTROLLER
}

/** A connection to the current leader of the quorum, on whichever node that is. */
class LeaderPeer {
  readonly #options: ControllerChannelOptions
  #peer: ControllerPeer | undefined
  /** Number of requests without a response. */
  underWay = 0

  constructor(options: ControllerChannelOptions) {
    this.#options = options
  }

  /** Sends a request. Returns the part of the response that `responseOf` selects. */
  async send<Response>(
    body: ControlRequestBody,
    responseOf: (response: ControlResponse) => Response | null | undefined,
    timeoutMs = this.#options.requestTimeoutMs(),
  ): Promise<Response> {
    const response = await this.#exchange(body, timeoutMs)
    requireAccepted(response)
    const reply = responseOf(response)
    if (reply !== undefined && reply !== null) return reply
    throw new NetworkError('EPROTO', 'unexpected response from the controller')
  }

  async #exchange(body: ControlRequestBody, timeoutMs: number): Promise<ControlResponse> {
    this.underWay++
    try {
      return await this.#leader().control(body, timeoutMs)
    } finally {
      this.underWay--
    }
  }

  #leader(): ControllerPeer {
    const endpoint = this.#options.leaderEndpoint()
    if (endpoint === undefined) {
      throw new KafkaError(ErrorCode.NOT_CONTROLLER, 'the quorum has no leader that is known here')
    }
    this.leaveFormerLeader()
    this.#peer ??= this.#options.peers.to(endpoint)
    return this.#peer
  }

  leaveFormerLeader(): void {
    const [known, endpoint] = [this.#peer, this.#options.leaderEndpoint()]
    if (known === undefined || endpoint === undefined) return
    if (known.endpoint.host === endpoint.host && known.endpoint.port === endpoint.port) return
    this.#peer = undefined
    known.close()
  }
}

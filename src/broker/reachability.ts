import {
  type ControlRequest,
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  requireAccepted,
} from '#protocol'
import { Backoff } from '../base/backoff.ts'
import { type Endpoint, hostPort } from '../base/host-port.ts'
import { NetworkError, type Timer } from '../env/env.ts'
import { BROKER_RESOURCE } from './peer/older-node.ts'
import type { Peer } from './peer/peer.ts'
import type { Peers } from './peer/peers.ts'
import { isNoResponse } from './quorum/start-watch.ts'
import type { SettingsWatchOptions } from './settings-watch.ts'

export type ReachabilityOptions = Omit<SettingsWatchOptions, 'logger' | 'readFile' | 'clocks'> & {
  readonly leaderId: () => number
}

/** A node as a broker or as a voter. The address is undefined while this node does not know it. */
interface Place {
  readonly nodeId: number
  readonly peers: Peers
  readonly endpoint: Endpoint | undefined
}

export interface UnreachableNode {
  readonly nodeId: number
  readonly reason: string
}

/** How long names are commonly cached, as by the DNS of Kubernetes. */
const NAME_CACHE_MS = 30_000

/**
 * Finds out whether the other nodes can connect to this one. A node that returns at a new address
 * catches up over its own connections, even while its name still leads the others to the old one.
 */
export class Reachability {
  readonly #options: ReachabilityOptions
  readonly #backoff = new Backoff({ firstMs: 100, longestMs: 1_000 })
  readonly #reachedBy = new Set<number>()
  #lacking: readonly string[] = ['the other nodes have not been asked yet whether they reach it']
  #trying: Promise<UnreachableNode[]> | undefined
  #startMs: number | undefined
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: ReachabilityOptions) {
    this.#options = options
  }

  /** Asks the other nodes until all have reached this one. Call it once the node is in service. */
  start(): void {
    if (this.#startMs !== undefined) return
    this.#startMs = this.#options.clock.monotonicMs()
    if (this.#others().length === 0) this.#lacking = []
    else void this.#askAll()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** Says which nodes have not reached this one, and why. It stays empty once all have. */
  get lacking(): readonly string[] {
    return this.#lacking
  }

  /** Tries a new connection to each broker in service and each voter. Callers share a trial. */
  unreachableNodes(): Promise<UnreachableNode[]> {
    const { brokerId, voters } = this.#options
    const tryAll = async () => {
      const brokers = this.#others().filter(({ peers }) => peers === this.#options.brokers)
      const places = [...brokers, ...voters().map(({ id }) => this.#voter(id))]
      const trials = places
        .filter(({ nodeId }) => nodeId !== brokerId)
        .map(async (place) => ({ nodeId: place.nodeId, reason: await this.#whyUnreachable(place) }))
      return (await Promise.all(trials)).flatMap(({ nodeId, reason }) =>
        reason === undefined ? [] : { nodeId, reason },
      )
    }
    this.#trying ??= tryAll().finally(() => {
      this.#trying = undefined
    })
    return this.#trying
  }

  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'callBack') return undefined
    const nodeId = request.senderId ?? 0
    const places = [
      ...(request.callBack?.asBroker ? [this.#broker(nodeId)] : []),
      ...(request.callBack?.asVoter ? [this.#voter(nodeId)] : []),
    ]
    return Promise.all(places.map((place) => this.#whyUnreachable(place))).then((reasons) => ({
      callBack: { failures: reasons.flatMap((reason) => reason ?? []) },
    }))
  }

  async #whyUnreachable(place: Place): Promise<string | undefined> {
    try {
      const response = await this.#send(place, { quorumState: {} }, this.#timeoutMs)
      const nodeId = response === undefined ? place.nodeId : response.quorumState?.replica?.nodeId
      return (nodeId ?? 0) === place.nodeId ? undefined : otherNodeAt(place)
    } catch (error) {
      if (!isNoResponse(error)) throw error
      return error.message
    }
  }

  async #askAll(): Promise<void> {
    const unsure = this.#others().filter(({ nodeId }) => !this.#reachedBy.has(nodeId))
    const reasons = await Promise.all(unsure.map((place) => this.#ask(place)))
    if (this.#isStopped) return
    this.#lacking = reasons.flatMap((reason) => reason ?? [])
    if (this.#lacking.length === 0) return
    this.#timer = this.#options.clock.after(this.#backoff.next(), () => void this.#askAll())
  }

  /** Resolves to what speaks against going on, as far as this one node is concerned. */
  async #ask(place: Place): Promise<string | undefined> {
    const { nodeId, peers } = place
    const { brokerId, brokers, leaderId, listenerName, metadata } = this.#options
    const callBack = {
      asBroker: peers === brokers && metadata.current.brokers.has(brokerId),
      asVoter: this.#voter(brokerId).endpoint !== undefined,
    }
    if (!callBack.asBroker && !callBack.asVoter) return undefined
    try {
      // A separate controller has neither a listener nor a login with which to call brokers.
      const canAsk = peers !== brokers || listenerName !== ''
      const response = canAsk && (await this.#send(place, { callBack }, 2 * this.#timeoutMs))
      const failure = response ? response.callBack?.failures?.join('; ') : this.#waitForNames()
      if (failure) return `node ${nodeId} has not reached it: ${failure}`
      // A broker that is not in service yet has only tried the address of the controller.
      if (peers === brokers || !metadata.current.brokers.has(nodeId)) this.#reachedBy.add(nodeId)
      return undefined
    } catch (error) {
      if (!isNoResponse(error)) throw error
      // A voter that is down must not keep the others from getting ready. A broker that is down
      // soon leaves service.
      const mayBeDown = peers !== brokers && leaderId() !== nodeId && leaderId() !== -1
      return mayBeDown
        ? undefined
        : `node ${nodeId} does not say if it reaches it: ${error.message}`
    }
  }

  /** Judges a node whose listener serves only clients, where only time can tell. */
  #waitForNames(): string | undefined {
    const { clock } = this.#options
    const leftMs = (this.#startMs ?? 0) + NAME_CACHE_MS - clock.monotonicMs()
    if (leftMs <= 0) return undefined
    return `it cannot call back, so a cached name gets ${Math.ceil(leftMs / 1000)} s more to expire`
  }

  /** Sends a request over a new connection. Resolves to undefined if the node does not take it. */
  #send(place: Place, request: ControlRequestBody, timeoutMs: number) {
    return over(place, async (peer): Promise<ControlResponse | undefined> => {
      try {
        const response = await peer.control(request, timeoutMs)
        requireAccepted(response)
        return response
      } catch (error) {
        if (!(error instanceof NetworkError && error.code === 'ECONNRESET')) throw error
      }
      // While `inter.broker.listener.name` changes node by node, a listener may serve only clients.
      const own = { resourceName: String(place.nodeId), configurationKeys: ['node.id'] }
      const resources = [{ resourceType: BROKER_RESOURCE, ...own }]
      const { results } = await peer.request('DescribeConfigs', 4, { resources }, timeoutMs)
      if (results[0]?.errorCode !== ErrorCode.INVALID_REQUEST) return undefined
      throw new KafkaError(ErrorCode.INVALID_REQUEST, otherNodeAt(place))
    })
  }

  /** Returns the brokers that are in service, and the other voters. */
  #others(): Place[] {
    const { brokerId, metadata, voters } = this.#options
    const { brokers } = metadata.current
    const isInService = (id: number) => brokers.get(id)?.fenced === false
    return [
      ...new Set([...[...brokers.keys()].filter(isInService), ...voters().map(({ id }) => id)]),
    ]
      .filter((id) => id !== brokerId)
      .map((id) => (isInService(id) ? this.#broker(id) : this.#voter(id)))
  }

  #broker(nodeId: number): Place {
    const { metadata, listenerName, brokers: peers } = this.#options
    const endpoint = metadata.current.brokers.get(nodeId)?.endpoints.get(listenerName)
    return { nodeId, peers, endpoint }
  }

  #voter(nodeId: number): Place {
    const { voters, controllers: peers } = this.#options
    return { nodeId, peers, endpoint: voters().find(({ id }) => id === nodeId)?.endpoint }
  }

  get #timeoutMs(): number {
    return this.#options.config.get('controller.quorum.request.timeout.ms')
  }
}

async function over<Value>(
  { nodeId, peers, endpoint }: Place,
  use: (peer: Peer) => Promise<Value>,
): Promise<Value> {
  if (endpoint === undefined) {
    throw new NetworkError('EHOSTUNREACH', `node ${nodeId} has no known address on that listener`)
  }
  const peer = peers.to(endpoint)
  return use(peer).finally(() => peer.close())
}

function otherNodeAt({ endpoint }: Place): string {
  return `another node answers at ${endpoint && hostPort(endpoint.host, endpoint.port)}`
}

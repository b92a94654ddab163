import { type ApiName, ErrorCode, type RequestDrafts, type Responses } from '#protocol'
import { Backoff } from '../base/backoff.ts'
import type { Endpoint } from '../base/host-port.ts'
import { NetworkError, TlsError } from '../env/env.ts'
import { pause } from '../env/pause.ts'
import { BrokerConnection } from './broker-connection.ts'
import { BrokerError, throwIfError } from './broker-error.ts'
import type { ClientSettings } from './client-settings.ts'
import type { ClientWorld, Destination, Dial } from './dial.ts'
import { firstOrNeighbour } from './neighbours.ts'

export interface KafkaClientOptions {
  readonly world: ClientWorld
  readonly settings: ClientSettings
  /** Called for every retry, and when a response takes long. */
  readonly waiting?: (error: Error) => void
  /** Called before a connection is opened. */
  readonly connecting?: () => void
  /** Opens a connection. By default, it goes to the node's address, as the settings say. */
  readonly dial?: Dial
}

export interface Node extends Endpoint {
  readonly id: number
  readonly rack: string | null
}

/** Key types of FindCoordinator. */
const GROUP = 0
const TRANSACTION = 1

/**
 * A client's view of a cluster. Connects to brokers on demand, and finds the right broker for each
 * request. Temporary errors, such as a broker that starts or a leader that moves, are retried until
 * the timeout in the settings; then the last `BrokerError` or `NetworkError` is thrown.
 */
export class KafkaClient {
  readonly settings: ClientSettings
  readonly world: ClientWorld
  readonly #options: KafkaClientOptions
  /** Connections are keyed by host and port, since a bootstrap broker is also in the metadata. */
  readonly #connections = new Map<string, Promise<BrokerConnection>>()
  readonly #forks = new Set<KafkaClient>()
  #parent: KafkaClient | undefined
  #nodes = new Map<number, Node>()
  /** The broker that stands in for the bootstrap address; see `seeksNeighbours`. */
  #neighbour: Endpoint | undefined
  #isClosed = false

  constructor(options: KafkaClientOptions) {
    this.#options = options
    this.settings = options.settings
    this.world = options.world
  }

  /**
   * Returns a client of the same cluster with connections of its own. A broker handles the requests
   * of a connection in order, so a long poll would hold up all others. It closes with this client.
   */
  fork(
    clientId = this.settings.clientId,
    requestTimeoutMs = this.settings.requestTimeoutMs,
  ): KafkaClient {
    const settings = { ...this.settings, clientId, requestTimeoutMs }
    const fork = new KafkaClient({ ...this.#options, settings })
    fork.#nodes = this.#nodes
    fork.#neighbour = this.#neighbour
    fork.#parent = this
    if (this.#isClosed) fork.close()
    else this.#forks.add(fork)
    return fork
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Fails the requests in flight and all later ones. Idempotent. */
  close(): void {
    this.#isClosed = true
    if (this.#parent !== undefined) this.#parent.#forks.delete(this)
    for (const fork of this.#forks) fork.close()
    for (const connection of this.#connections.values()) {
      connection.then(
        (open) => open.close(),
        () => undefined,
      )
    }
    this.#connections.clear()
  }

  /** Sends a request to any broker that can be reached. */
  async send<Name extends ApiName>(
    name: Name,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    return (await this.anyBroker()).request(name, request)
  }

  async sendToBroker<Name extends ApiName>(
    nodeId: number,
    name: Name,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    return (await this.broker(nodeId)).request(name, request)
  }

  async sendToCoordinator<Name extends ApiName>(
    groupId: string,
    name: Name,
    request: RequestDrafts[Name],
    timeoutMs?: number,
  ): Promise<Responses[Name]> {
    return (await this.coordinator(groupId)).request(name, request, timeoutMs)
  }

  async nodes(): Promise<readonly Node[]> {
    await this.metadata([])
    return [...this.#nodes.values()].sort((left, right) => left.id - right.id)
  }

  /**
   * Returns the metadata of these topics, or of all. With `creating`, missing topics are created if
   * the cluster allows it.
   */
  async metadata(
    topics: readonly string[] | undefined,
    { creating = false }: { readonly creating?: boolean } = {},
  ): Promise<Responses['Metadata']> {
    const response = await this.send('Metadata', {
      topics: topics?.map((name) => ({ name })) ?? null,
      allowAutoTopicCreation: creating,
    })
    this.#nodes = new Map(
      response.brokers.map(({ nodeId, host, port, rack }) => [
        nodeId,
        { id: nodeId, host, port, rack: rack ?? null },
      ]),
    )
    return response
  }

  /** Returns the broker with this address. Its id is -1 if it is not in the metadata. */
  async nodeAt({ host, port }: Endpoint): Promise<Node> {
    const isThere = (node: Node) => node.host === host && node.port === port
    const known = [...this.#nodes.values()].find(isThere) ?? (await this.nodes()).find(isThere)
    return known ?? { id: -1, host, port, rack: null }
  }

  async anyBroker(): Promise<BrokerConnection> {
    let failure: unknown
    const { bootstrap, seeksNeighbours } = this.settings
    const endpoints = [...bootstrap, ...this.#nodes.values()]
    if (this.#neighbour !== undefined) endpoints.unshift(this.#neighbour)
    // Brokers that are already connected come first, since an unreachable one costs time.
    const known = endpoints.filter((endpoint) => this.#connections.has(placeOf(endpoint)))
    for (const endpoint of new Set([...known, ...endpoints])) {
      try {
        const mayBeReplaced = seeksNeighbours && endpoint === bootstrap[0]
        return await (mayBeReplaced ? this.#connectNear(endpoint) : this.#connect(endpoint))
      } catch (error) {
        if (!(error instanceof NetworkError) || error instanceof TlsError) throw error
        failure = error
      }
    }
    throw failure
  }

  async broker(nodeId: number): Promise<BrokerConnection> {
    if (!this.#nodes.has(nodeId)) await this.metadata([])
    const node = this.#nodes.get(nodeId)
    if (node === undefined) {
      throw new BrokerError(ErrorCode.BROKER_NOT_AVAILABLE, `broker ${nodeId} is not available`)
    }
    return this.connectTo(node)
  }

  /** Connects to a node that need not be in the metadata, such as a controller. */
  connectTo(node: Node): Promise<BrokerConnection> {
    return this.#connect(node)
  }

  coordinator(groupId: string): Promise<BrokerConnection> {
    return this.#coordinator(GROUP, groupId)
  }

  transactionCoordinator(transactionalId: string): Promise<BrokerConnection> {
    return this.#coordinator(TRANSACTION, transactionalId)
  }

  async #coordinator(keyType: number, key: string): Promise<BrokerConnection> {
    const request = { keyType, coordinatorKeys: [key] }
    const { coordinators } = await this.send('FindCoordinator', request)
    const [found] = coordinators
    if (found === undefined) throw new BrokerError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    throwIfError(found)
    const { nodeId: id, host, port } = found
    return this.connectTo({ id, host, port, rack: null })
  }

  /** Repeats `run` while it fails with temporary errors. It must be safe to repeat. */
  async withRetries<Value>(
    run: () => Promise<Value>,
    timeoutMs = this.settings.timeoutMs,
  ): Promise<Value> {
    const { clock } = this.world
    const startMs = clock.monotonicMs()
    const backoff = new Backoff({ firstMs: 50, longestMs: 1_000 })
    for (;;) {
      try {
        return await run()
      } catch (error) {
        const pauseMs = backoff.next()
        const passes = error instanceof Error && isRetriable(error)
        if (!passes || this.#isClosed || this.retriedMs(startMs) + pauseMs > timeoutMs) throw error
        this.#options.waiting?.(error)
        await pause(clock, pauseMs)
      }
    }
  }

  /** Returns the time of the retries that began at `startMs`, or after the provider's outage. */
  retriedMs(startMs: number): number {
    const { sasl } = this.settings
    const awaitedAtMs = sasl && 'awaitedAtMs' in sasl ? sasl.awaitedAtMs : startMs
    return this.world.clock.monotonicMs() - Math.max(startMs, awaitedAtMs)
  }

  async #connectNear(first: Endpoint): Promise<BrokerConnection> {
    const connecting = this.#connect(first)
    const found = await firstOrNeighbour(this.world, this.settings, first, connecting)
    if (found === first) return connecting
    this.#neighbour = found
    return this.#connect(found)
  }

  async #connect(node: Destination): Promise<BrokerConnection> {
    const key = placeOf(node)
    const known = this.#connections.get(key)
    if (known !== undefined && (await known).isOpen) return known
    const newer = this.#connections.get(key)
    // Another request has already replaced the closed connection.
    if (newer !== undefined && newer !== known) return newer
    if (this.#isClosed) throw new NetworkError('ECANCELED', 'the client is closed')
    const { waiting, connecting, dial } = this.#options
    connecting?.()
    const opening = BrokerConnection.open(this.world, node, this.settings, waiting, dial)
    this.#connections.set(key, opening)
    try {
      return await opening
    } catch (error) {
      this.#connections.delete(key)
      throw error
    }
  }
}

function placeOf({ host, port }: Endpoint): string {
  return `${host}:${port}`
}

/** Reports whether a retry may help. It cannot for an unknown host or an invalid certificate. */
export function isRetriable(error: Error): boolean {
  if (error instanceof BrokerError) return error.isRetriable
  return error instanceof NetworkError && !(error instanceof TlsError) && error.code !== 'ENOTFOUND'
}

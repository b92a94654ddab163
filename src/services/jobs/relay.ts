import { clientCodecs } from '#protocol'
import { errorText } from '../../base/error-text.ts'
import type { BrokerConnection } from '../../client/broker-connection.ts'
import { BrokerError } from '../../client/broker-error.ts'
import type { Destination } from '../../client/dial.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { NetworkError } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { EndUser } from '../../http/listener-security.ts'
import type { RelayedToParent, RelayedToWorker } from './messages.ts'

interface RelayedConnection {
  readonly client: KafkaClient
  /** The broker that the connection leads to, or undefined if any broker will do. */
  readonly nodeId: number | undefined
  /** Counts the requests that await a response, plus one while the connection is opening. */
  waiting: number
  readonly open: () => Promise<BrokerConnection>
  connection: Promise<BrokerConnection>
  /** Chains the responses, so that they keep their order although a quota delays some. */
  turn: Promise<void>
}

/** The relay needs no deadline: the worker has its own, and disconnects when one has passed. */
const NO_DEADLINE_MS = 3_600_000
/** A quota delays a response by at most this, which is less than the worker's deadlines. */
const MAX_PAUSE_MS = 10_000
/**
 * The share of the quota's window that one response may take. A larger one would seldom pass while
 * the same user also reads elsewhere.
 */
const FETCH_SHARE = 0.25

/**
 * Gives a worker connections of the parent's client, which are logged in already. So the worker
 * needs no address, certificate or password, and is cut off when its node is.
 */
export class Relay {
  readonly #client: KafkaClient
  readonly #user: EndUser
  readonly #tell: (message: RelayedToWorker) => void
  readonly #connections = new Map<number, RelayedConnection>()

  /** What is produced and fetched counts against the quotas of `user`. */
  constructor(client: KafkaClient, user: EndUser, tell: (message: RelayedToWorker) => void) {
    this.#client = client.fork()
    this.#user = user
    this.#tell = tell
  }

  heard(message: RelayedToParent): void {
    const { connection: id } = message
    if (message.type === 'disconnect') {
      this.#drop(id)
      return
    }
    const work =
      message.type === 'connect'
        ? this.#connect(id, message.node)
        : this.#forward(id, message.frame)
    work.catch((error: unknown) => {
      if (!this.#connections.has(id)) return
      this.#drop(id)
      // To the worker, a cancellation here is a lost connection like any other.
      const isKnown =
        error instanceof BrokerError ||
        (error instanceof NetworkError && error.code !== 'ECANCELED')
      const cause = { code: isKnown ? error.code : 'ECONNRESET', message: errorText(error) }
      this.#tell({ type: 'lost', connection: id, cause })
    })
  }

  /**
   * Fails the requests to brokers that the cluster has fenced. A suspended or unreachable broker
   * closes no connection, so the worker would otherwise wait for its deadline.
   */
  async dropFenced(): Promise<void> {
    const waiting = [...this.#connections.values()].filter((relayed) => relayed.waiting > 0)
    if (waiting.length === 0) return
    const alive = (await this.#client.nodes()).map(({ id }) => id)
    for (const { nodeId, client } of waiting) {
      if (nodeId !== undefined && !alive.includes(nodeId)) client.close()
    }
  }

  close(): void {
    this.#connections.clear()
    this.#client.close()
  }

  async #connect(id: number, { id: nodeId, host, port }: Destination): Promise<void> {
    const client = this.#client.fork()
    const open = () =>
      nodeId === undefined
        ? client.anyBroker()
        : client.connectTo({ id: nodeId, host, port, rack: null })
    const connection = open()
    const relayed = { client, nodeId, waiting: 1, open, connection, turn: Promise.resolve() }
    this.#connections.set(id, relayed)
    await connection
    relayed.waiting--
    this.#tell({ type: 'connected', connection: id })
  }

  async #forward(id: number, request: Buffer): Promise<void> {
    const relayed = this.#connections.get(id)
    if (relayed === undefined) return
    const apiKey = request.readInt16BE(0)
    if (apiKey === clientCodecs.Fetch.apiKey) {
      const quota = this.#user.quota(this.#client.settings.clientId)
      if (quota !== undefined) limitFetch(request, quota.maxFetchedBytes * FETCH_SHARE)
    }
    relayed.waiting++
    // A connection that the broker has closed as idle is reopened without telling the worker.
    relayed.connection = relayed.connection.then((known) => (known.isOpen ? known : relayed.open()))
    const responding = relayed.connection.then((open) => open.forward(request, NO_DEADLINE_MS))
    relayed.turn = Promise.all([responding, relayed.turn]).then(async ([frame]) => {
      await this.#charge(id, apiKey, request.length, frame.length)
      if (this.#connections.has(id)) this.#tell({ type: 'response', connection: id, frame })
    })
    await relayed.turn
    relayed.waiting--
  }

  async #charge(id: number, apiKey: number, sentBytes: number, receivedBytes: number) {
    const isFetch = apiKey === clientCodecs.Fetch.apiKey
    if (!isFetch && apiKey !== clientCodecs.Produce.apiKey) return
    const { settings, world } = this.#client
    while (this.#connections.has(id)) {
      const quota = this.#user.quota(settings.clientId)
      if (quota === undefined) return
      if (!isFetch) quota.produced(sentBytes)
      const passes = !isFetch || quota.fetched(receivedBytes)
      if (quota.throttleMs > 0 || !passes) {
        await pause(world.clock, Math.min(quota.throttleMs, MAX_PAUSE_MS))
      }
      if (passes) return
    }
  }

  #drop(id: number): void {
    this.#connections.get(id)?.client.close()
    this.#connections.delete(id)
  }
}

/** Lowers `maxBytes` in a Fetch request of this package's client, whose header has no tags. */
function limitFetch(request: Buffer, maxBytes: number): void {
  const version = request.readInt16BE(2)
  const headerBytes = 10 + Math.max(0, request.readInt16BE(8)) + (version >= 12 ? 1 : 0)
  // `maxBytes` follows `replicaId` (up to version 14), `maxWaitMs` and `minBytes`.
  const at = headerBytes + (version <= 14 ? 12 : 8)
  request.writeInt32BE(Math.min(request.readInt32BE(at), Math.ceil(maxBytes)), at)
}

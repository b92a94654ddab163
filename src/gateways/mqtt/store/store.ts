import { errorText } from '../../../base/error-text.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import type { MqttClientRow } from '../../../services/listings.ts'
import type { List } from '../../../services/offers.ts'
import type { ServiceContext } from '../../../services/service.ts'
import { Reason } from '../model/reasons.ts'
import { FOR_EVER, type Link, type OpenRequest, Refusal, type Session } from '../model/sessions.ts'
import { Feed } from '../routing/feed.ts'
import { Partitions } from '../routing/partitions.ts'
import { hasReached } from '../routing/positions.ts'
import type { Routes } from '../routing/routes.ts'
import { Writer } from '../routing/writer.ts'
import type { StoreContext } from './context.ts'
import { Groups } from './groups.ts'
import { Checkpoints } from './key-writer.ts'
import { Lease } from './lease.ts'
import { listSessions } from './listing.ts'
import { Losses } from './losses.ts'
import { memoryLimits } from './memory-limits.ts'
import { MessageWriter, refusalOf } from './message-writer.ts'
import { Nodes } from './nodes.ts'
import { Receipts } from './receipts.ts'
import { Registry } from './registry.ts'
import { Retained } from './retained.ts'
import { RetainedSearch } from './retained-search.ts'
import { SessionTable } from './session-table.ts'
import { StateLog } from './state-log.ts'

/** How often a node without clients looks whether another has created the state topic. */
const LOOK_MS = 2_000
/** How long the first clients wait for the wills that the node's previous start has left. */
const WILLS_MS = 5_000
const CLOSE_MS = 5_000

/** All of a node's MQTT state. It is replaced when the data of the cluster is replaced. */
export class Store {
  readonly context: StoreContext
  readonly #client: KafkaClient
  readonly #registry: Registry
  #loading: Promise<void> | undefined
  #isLoaded = false
  /** True if the last look has found no state to load. */
  #isEmpty = false
  #timer: Timer | undefined
  #isClosed = false

  constructor(service: ServiceContext, client: KafkaClient, routes: Routes, onLoss: () => void) {
    this.#client = client.fork()
    this.context = contextOf(service, this.#client, routes, onLoss)
    const { nodes, checkpoints, groups } = this.context
    const registry = new Registry(this.context)
    this.#registry = registry
    nodes.onChange = () => {
      registry.expiry.nodesChanged()
      groups.nodesChanged()
    }
    checkpoints.onRound = () => {
      registry.tick()
      groups.tick()
      return registry.isWatching
    }
    void this.#look()
  }

  /** False while the sessions and retained messages of the cluster have not been read. */
  get isKnown(): boolean {
    return this.#isLoaded || (this.#isEmpty && this.#loading === undefined)
  }

  async open(request: OpenRequest, link: Link): Promise<Session> {
    const will = request.will?.message
    const refusal =
      will && refusalOf(request.access, will, this.context.messageWriter.kafkaTopicOf(will))
    if (refusal !== undefined) throw refusal
    try {
      if (!this.#isLoaded || this.#loading) await this.#load()
      return await this.#registry.open(request, link)
    } catch (error) {
      if (error instanceof Refusal) throw error
      throw new Refusal(Reason.serverUnavailable, errorText(error))
    }
  }

  /** Lists the sessions, and creates no topic. */
  readonly list: List<MqttClientRow> = async (user, selection) => {
    const { log } = this.context
    if (this.#isLoaded) await log.catchUp()
    else if (await log.exists()) await this.#load()
    return listSessions(this.context, this.#registry, user, selection)
  }

  /** Closes the store after saving the remaining state, as far as the cluster allows. */
  async close(): Promise<void> {
    const { nodes, groups, lease, machineClock } = this.context
    const registry = this.#registry
    registry.expiry.stop()
    this.#timer?.cancel()
    const storing = async () => {
      this.#disconnectAll('the gateway closes')
      await registry.idle()
      await groups.idle()
      lease.close()
      await nodes.unregister()
    }
    if (this.#isLoaded) {
      // What is not stored is left to other nodes, as after a crash.
      await within(machineClock, CLOSE_MS, storing(), () => undefined).catch(
        this.context.log.logFailure,
      )
    }
    this.abandon()
  }

  /** Closes the store at once, and saves nothing. */
  abandon(): void {
    const { nodes, lease, log, feed, checkpoints, groups } = this.context
    this.#isClosed = true
    this.#timer?.cancel()
    this.#registry.expiry.stop()
    this.context.retainedSearch.close()
    for (const part of [groups, checkpoints, nodes, lease, log, feed, this.#client]) part.close()
    for (const session of this.#registry.live.values()) {
      session.fence(Reason.administrativeAction, 'the data of the cluster was replaced')
    }
  }

  #disconnectAll(text: string): void {
    for (const session of this.#registry.live.values()) {
      session.disconnect(Reason.serverUnavailable, text)
    }
  }

  /** Loads the state once there is any, as wills and producers' retained records need no client. */
  async #look(): Promise<void> {
    const { log, feed } = this.context
    const hasRecords = async () => !hasReached([], await feed.partitions.ends())
    try {
      this.#isEmpty = !((await log.exists()) || (await hasRecords()))
      if (!this.#isEmpty) await this.#load()
    } catch (error) {
      this.context.logger.debug({ error: errorText(error) }, 'the state of MQTT cannot be read yet')
    }
    if (this.#isLoaded || this.#isClosed) return
    this.#timer = this.context.machineClock.after(LOOK_MS, () => void this.#look())
  }

  #load(): Promise<void> {
    const { log, nodes, groups, lease, retainedSearch, machineClock } = this.context
    const load = async () => {
      if (this.#isLoaded) return
      await log.open()
      await nodes.register()
      await log.catchUp()
      if (this.#isClosed) return
      this.#isLoaded = true
      retainedSearch.start()
      this.#registry.expiry.start()
      groups.start()
      lease.watch(
        () => this.#registry.live.size > 0,
        () => this.#disconnectAll('this node cannot reach its cluster'),
      )
      await within(machineClock, WILLS_MS, this.#registry.idle(), () => undefined)
    }
    this.#loading ??= load().finally(() => {
      this.#loading = undefined
    })
    return this.#loading
  }
}

function contextOf(
  { env, config }: ServiceContext,
  client: KafkaClient,
  routes: Routes,
  onLoss: () => void,
): StoreContext {
  const { clock, logger } = env
  const machineClock = client.world.clock
  const log = new StateLog(client, env, onLoss)
  const nodes = new Nodes(config.get('node.id'), client, log)
  const table = new SessionTable(log)
  const counts = { deliveries: 0, subscriptions: 0, subscriptionsBytes: 0 }
  const maxBytes = memoryLimits(config, (key) => {
    if (key === 'ottla.mqtt.subscriptions.max.bytes') return counts.subscriptionsBytes
    return (key === 'ottla.mqtt.sessions.max.bytes' ? table : retained).sizeBytes
  })
  const retainedBytes = () => maxBytes('ottla.mqtt.retained.max.bytes')
  const retained: Retained = new Retained(log, nodes.run, clock, machineClock, retainedBytes)
  const partitions = new Partitions(client, routes.kafkaTopics)
  const lease = new Lease(machineClock, log, table, nodes)
  const writer = new Writer(client, partitions, routes.kafkaTopics, lease.beforeRequest)
  const feed = new Feed(client, partitions, logger, (message) => {
    if (routes.retains(message)) retained.seen(message)
  })
  const checkpoints = new Checkpoints(machineClock, feed, nodes)
  const losses = new Losses(machineClock, logger)
  const shared = { clock, losses, log, nodes, table, feed, checkpoints }
  return {
    machineClock,
    logger,
    limits: {
      maxInFlight: config.get('ottla.mqtt.max.in.flight'),
      maxExpirySeconds: config.get('ottla.mqtt.max.session.expiry.seconds') ?? FOR_EVER,
      maxBytes,
    },
    counts,
    routes,
    writer,
    lease,
    retained,
    retainedSearch: new RetainedSearch(client, { logger, routes, partitions, retained, ...shared }),
    messageWriter: new MessageWriter(routes, writer, retained, clock),
    receipts: new Receipts(client, partitions, log.logFailure),
    groups: new Groups(shared),
    ...shared,
  }
}

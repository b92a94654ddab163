import { coalesceCalls } from '../../../base/coalesced.ts'
import { onceResolved } from '../../../base/once-resolved.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Publisher } from '../../../client/publisher.ts'
import { within } from '../../../env/pause.ts'
import { refusalFor } from '../../../services/refusals.ts'
import type { Metric, ServiceContext } from '../../../services/service.ts'
import { ensureTopic } from '../../../services/state/topics.ts'
import { Reason } from '../model/reasons.ts'
import type { Header, Sessions } from '../model/sessions.ts'
import { CommandQueues } from './commands/queues.ts'
import type { ConnectedDevice } from './devices/connected.ts'
import { textHeader } from './devices/properties.ts'
import { asHubError, type HubError } from './hub-error.ts'
import { Methods } from './methods/methods.ts'
import { Nodes } from './methods/nodes.ts'
import { Store } from './state/store.ts'
import type { Holder } from './state/stored.ts'
import { isoTime } from './times.ts'

/** How long closing waits to store disconnections. Others find the rest out by a ping. */
const CLOSE_MS = 2_000
/** Compaction would keep only the last message of each device. */
const TELEMETRY_CONFIGS = new Map([['cleanup.policy', 'delete']])

/** The parts of the hub on one node. It touches no topic until a part is used. */
export class Hub {
  readonly context: ServiceContext
  readonly sessions: Sessions
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly holder: Holder
  readonly telemetryTopic: string
  readonly store: Store
  readonly commands: CommandQueues
  readonly nodes: Nodes
  readonly methods: Methods = new Methods(this)
  /** The devices that are connected to this node, by id. */
  readonly connections = new Map<string, ConnectedDevice>()
  readonly ensureTelemetryTopic = coalesceCalls(() =>
    ensureTopic(this.client, { name: this.telemetryTopic, configs: TELEMETRY_CONFIGS }),
  )
  readonly #listen = onceResolved(() => Promise.all([this.commands.end(), this.nodes.listen()]))
  #connectionCount = 0
  #enqueued: { readonly atMs: number; readonly header: Header } | undefined
  #isClosed = false

  /** The hub closes `client` when it ends. */
  constructor(context: ServiceContext, sessions: Sessions, client: KafkaClient) {
    const { config, env } = context
    const { connections, methods } = this
    this.context = context
    this.sessions = sessions
    this.client = client
    this.publisher = new Publisher(client)
    this.holder = {
      nodeId: config.get('node.id'),
      incarnation: env.random.bytes(12).toString('hex'),
    }
    this.telemetryTopic = config.get('ottla.iot.hub.telemetry.topic')
    this.store = new Store(client, this.publisher, env.logger, {
      deviceChanged: (id) => connections.get(id)?.checkDevice(),
      sessionChanged: (id) => {
        connections.get(id)?.checkSession()
        methods.sessionChanged(id)
        this.commands.first(id)
      },
      twinChanged: (id, read) => {
        const twin = connections.has(id) ? read() : undefined
        if (twin !== undefined) connections.get(id)?.twinChanged(twin)
      },
    })
    this.commands = new CommandQueues(context, client, this.store, (id) =>
      connections.get(id)?.commandArrived(),
    )
    this.nodes = new Nodes(this, env.logger, (message, from) => methods.received(message, from))
  }

  /** Resolves when commands and methods reach this node, and telemetry has its topic. */
  readyForDevices(): Promise<unknown> {
    return Promise.all([this.#listen(), this.ensureTelemetryTopic()])
  }

  nextConnectionId(): number {
    return ++this.#connectionCount
  }

  /** The header with the time at which a message has arrived. */
  enqueuedTime(): Header {
    const atMs = this.context.env.clock.now()
    if (this.#enqueued?.atMs !== atMs) {
      const header = textHeader('iothub-enqueuedtime', isoTime(atMs))
      this.#enqueued = { atMs, header }
    }
    return this.#enqueued.header
  }

  /** Converts an error to the one that a back end or device is told, and logs it if it is a bug. */
  refusalOf(error: unknown): HubError {
    const refusal = refusalFor(error)
    if (refusal === undefined) this.failed(error)
    return asHubError(refusal)
  }

  /** Logs an error that nobody awaits. Cluster errors come by the thousand, so only as debug. */
  failed(error: unknown): void {
    const level = this.#isClosed || refusalFor(error) !== undefined ? 'debug' : 'error'
    this.context.env.logger[level]({ err: error }, 'IoT Hub failed')
  }

  metrics(): Metric[] {
    const metric = (name: string, type: Metric['type'], help: string, value: number) => ({
      name: `ottla_iot_hub_${name}`,
      type,
      help,
      samples: [{ value, labels: {} }],
    })
    const { store, connections, commands } = this
    return [
      metric('devices', 'gauge', 'Devices in the registry.', store.deviceCount),
      metric('connected_devices', 'gauge', 'Devices connected to this node.', connections.size),
      metric('waiting_commands', 'gauge', 'Commands that wait for their device.', commands.count),
      metric('dropped_commands_total', 'counter', 'Undeliverable commands.', commands.dropped),
    ]
  }

  /** Closes the hub, after a short wait for its last changes to be stored. */
  async close(): Promise<void> {
    await within(this.client.world.clock, CLOSE_MS, this.store.settled(), () => {})
    this.abandon()
  }

  /** Closes the hub at once, and stores nothing more. */
  abandon(): void {
    this.#isClosed = true
    for (const part of [this.methods, this.nodes, this.commands, this.store]) part.close()
    this.publisher.close()
    this.client.close()
    for (const connection of this.connections.values()) {
      connection.disconnect(Reason.administrativeAction, 'the hub has stopped')
    }
  }
}

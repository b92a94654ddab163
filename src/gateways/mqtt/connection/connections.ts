import type { Logger, Socket } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { TickQueue } from '../../../env/tick-queue.ts'
import type { Metric } from '../../../services/service.ts'
import { Reason } from '../model/reasons.ts'
import { Refusal } from '../model/sessions.ts'
import { Connection, type ConnectionOwner } from './connection.ts'
import type { ConnectionContext } from './context.ts'
import { Counters } from './counters.ts'
import { Memory } from './memory.ts'
import { Hold } from './reader.ts'

/** The longest time that each step of a shutdown may take. */
const SHUTDOWN_STEP_MS = 2_000
const SHUTDOWN_POLL_MS = 2

export interface ConnectionsOptions
  extends Pick<ConnectionContext, 'clock' | 'brokerClock' | 'random' | 'login' | 'settings'> {
  readonly logger: Logger
  readonly maxConnections: number
  readonly maxConnectionsPerAddress: number
}

/** The MQTT clients of all ports of a node. */
export class Connections implements ConnectionOwner {
  readonly #options: ConnectionsOptions
  readonly #context: ConnectionContext
  readonly #all = new Set<Connection>()
  /** The connections that count against the limits, which are those whose CONNECT found room. */
  readonly #counted = new Set<Connection>()
  readonly #ofAddresses = new Map<string, number>()
  #isClosing = false

  constructor(options: ConnectionsOptions) {
    const { clock, brokerClock, random, logger, login, settings } = options
    this.#options = options
    this.#context = {
      clock,
      brokerClock,
      random,
      settings,
      login,
      memory: new Memory(clock),
      counters: new Counters(clock, logger),
      reads: new TickQueue(clock),
      writes: new TickQueue(clock),
    }
  }

  readonly accept = (socket: Socket): void => {
    const connection = new Connection(socket, this.#context, this)
    this.#all.add(connection)
    socket.start(connection.reader)
  }

  checkRoom(connection: Connection): void {
    if (this.#isClosing) throw new Refusal(Reason.serverUnavailable, 'the node stops')
    const { remoteAddress } = connection.socket.addresses
    const ofAddress = this.#ofAddresses.get(remoteAddress) ?? 0
    if (this.#counted.size >= this.#options.maxConnections) {
      throw new Refusal(Reason.quotaExceeded, 'ottla.mqtt.max.connections is reached')
    }
    if (ofAddress >= this.#options.maxConnectionsPerAddress) {
      throw new Refusal(Reason.quotaExceeded, 'ottla.mqtt.max.connections.per.ip is reached')
    }
    this.#counted.add(connection)
    this.#ofAddresses.set(remoteAddress, ofAddress + 1)
  }

  gone(connection: Connection): void {
    this.#all.delete(connection)
    if (!this.#counted.delete(connection)) return
    const { remoteAddress } = connection.socket.addresses
    const left = this.#ofAddresses.get(remoteAddress)! - 1
    if (left === 0) this.#ofAddresses.delete(remoteAddress)
    else this.#ofAddresses.set(remoteAddress, left)
  }

  metrics(): Metric[] {
    const { memory, counters } = this.#context
    return [
      {
        name: 'ottla_mqtt_connections',
        type: 'gauge',
        help: 'MQTT clients that are connected to this node.',
        samples: [{ value: this.#counted.size, labels: {} }],
      },
      {
        name: 'ottla_mqtt_buffered_bytes',
        type: 'gauge',
        help: 'Memory of MQTT packets that wait for the log, and of large ones that are incomplete.',
        samples: [
          { value: memory.waitingBytes, labels: { state: 'waiting' } },
          { value: memory.incompleteBytes, labels: { state: 'incomplete' } },
        ],
      },
      ...counters.metrics(),
    ]
  }

  /** Answers the packets already read, so that none is sent again, and disconnects all clients. */
  async close(): Promise<void> {
    this.#isClosing = true
    for (const connection of this.#counted) connection.reader.hold(Hold.shutdown)
    await this.#until(() => this.#context.memory.waitingBytes === 0)
    for (const connection of this.#all) {
      connection.disconnect(Reason.serverShuttingDown, 'the node stops')
    }
    await this.#until(() => this.#all.size === 0)
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { clock } = this.#context
    const endMs = clock.monotonicMs() + SHUTDOWN_STEP_MS
    while (!isDone() && clock.monotonicMs() < endMs) await pause(clock, SHUTDOWN_POLL_MS)
  }
}

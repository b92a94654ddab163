import { Broker } from '../../broker/broker.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Disk, Logger } from '../../env/env.ts'
import { keptAlive } from '../../env/node/kept-alive.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { openObjectStore } from '../../env/node/stores/open-store.ts'
import { limitMemory } from '../../launch/memory-limit.ts'
import { startMirroring } from '../../launch/mirroring.ts'
import { startSchemaValidator } from '../../launch/schema-validation.ts'
import type { RunningServices } from '../../launch/service-host.ts'
import { startServices } from '../../launch/services.ts'
import type { EmbeddedNode } from '../contract.ts'
import type { Instruments } from '../instruments.ts'
import { addressesOf } from '../service-options.ts'
import { checkingCalls, NODE } from '../signatures.ts'

const LIFECYCLE_POLL_MS = 4

export interface NodeParts {
  readonly id: number
  readonly bootstrapServers: string
  /** Returns a new config for each start of the node. */
  readonly config: () => BrokerConfig
  readonly disk: Disk
  readonly dataDir: string
  readonly logger: Logger
  readonly instruments: Instruments
  readonly mayFail: (nodeId: number) => boolean
}

export class RunningNode implements EmbeddedNode {
  readonly id: number
  readonly bootstrapServers: string
  readonly #parts: NodeParts
  readonly #network: ControllableNetwork
  /** Serializes starts and stops. */
  #turn: Promise<void> = Promise.resolve()
  #broker: Broker | undefined
  #services: RunningServices | undefined
  #started: ((broker: Broker) => void) | undefined

  constructor(parts: NodeParts) {
    this.id = parts.id
    this.bootstrapServers = parts.bootstrapServers
    this.#parts = parts
    this.#network = new ControllableNetwork(new NodeNetwork({ logger: parts.logger }))
    checkingCalls(this, NODE)
  }

  get broker(): Broker | undefined {
    return this.#broker
  }

  get services(): RunningServices | undefined {
    return this.#services
  }

  get state(): EmbeddedNode['state'] {
    if (this.#broker === undefined) return 'stopped'
    return this.#network.isCut ? 'isolated' : 'running'
  }

  onStarted(listener: (broker: Broker) => void): void {
    this.#started = listener
  }

  start(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#broker !== undefined) return
      const { broker, withServices } = await this.#startBroker()
      await withServices().catch(async (error: unknown) => {
        await broker.stop()
        throw error
      })
      this.#runs(broker)
    })
  }

  /** Starts the broker for the first time. Resolves to a function that starts the services. */
  async startWithoutServices(): Promise<() => Promise<void>> {
    const { broker, withServices } = await this.#startBroker()
    this.#runs(broker)
    return withServices
  }

  async #startBroker(): Promise<{ broker: Broker; withServices: () => Promise<void> }> {
    const { disk, dataDir, logger, instruments, mayFail } = this.#parts
    const { clock, clusterClock, machineClock: connectionClock, apis } = instruments
    const network = this.#network
    network.heal()
    const config = this.#parts.config()
    limitMemory(disk, config)
    const env = { clock, random: new NodeRandom(), disk, network, http: instruments.http, logger }
    const broker = await keptAlive(
      Broker.start({
        openObjectStore,
        startMirroring,
        startSchemaValidator,
        env,
        config,
        dataDirs: [dataDir],
        apis,
        connectionClock,
        clusterClock,
        mayFail,
        lifecyclePollMs: LIFECYCLE_POLL_MS,
      }),
    )
    const withServices = async () => {
      this.#services = await startServices({ env, config, connectionClock, broker: () => broker })
      Object.assign(this, addressesOf(this.#services.urls, config))
    }
    return { broker, withServices }
  }

  #runs(broker: Broker): void {
    this.#broker = broker
    this.#started?.(broker)
  }

  stop(): Promise<void> {
    return this.#end('in order')
  }

  kill(): Promise<void> {
    this.#network.cut()
    return this.#end('alone')
  }

  isolate(): void {
    this.#network.cut()
  }

  heal(): void {
    this.#network.heal()
  }

  #end(how: 'in order' | 'alone'): Promise<void> {
    return this.#inTurn(async () => {
      const [broker, services] = [this.#broker, this.#services]
      this.#broker = undefined
      this.#services = undefined
      if (broker === undefined) return
      this.#parts.instruments.faults.release(broker.context)
      await services?.close()
      await broker.stop(how)
    })
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(run)
    // The caller receives a failure; the next operation runs regardless.
    this.#turn = Promise.allSettled([done]).then(() => undefined)
    return done
  }
}

import { hostPort } from '../base/host-port.ts'
import type { Broker } from '../broker/broker.ts'
import { OFFSETS_TOPIC } from '../config/internal-topics.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { ClusterView, type ViewedNode } from './cluster-view.ts'
import type { EmbeddedBroker } from './contract.ts'
import type { GatewayAccess } from './gateway-call.ts'
import type { Instruments } from './instruments.ts'
import type { Launch } from './launch.ts'
import { type Declared, RunningKafka } from './running-kafka.ts'
import { addressesOf, envOf } from './service-options.ts'
import { BROKER, checkingCalls } from './signatures.ts'

export interface RunningBrokerParts {
  readonly broker: Broker
  /** The launcher that started `broker`, and may be able to restart it with other data. */
  readonly launch: Launch
  readonly instruments: Instruments
  readonly host: string
  readonly access?: GatewayAccess
  readonly services: RunningServices
  readonly declared: Declared
}

export class RunningBroker extends RunningKafka implements EmbeddedBroker {
  readonly bootstrapServers: string
  readonly brokers: string[]
  readonly host: string
  readonly port: number
  readonly #launch: Launch
  readonly #services: RunningServices
  /** The only node. `restore` replaces its `broker`. */
  readonly #node: ViewedNode & { broker: Broker }
  #restored: Promise<void> = Promise.resolve()

  constructor(parts: RunningBrokerParts) {
    const { broker, launch, instruments, host, access, services, declared } = parts
    const node = { id: broker.context.brokerId, state: 'running' as const, broker }
    super(
      new ClusterView('broker', [node], instruments.machineClock),
      instruments,
      declared,
      access,
    )
    this.host = host
    this.port = launch.port
    this.bootstrapServers = hostPort(host, this.port)
    this.brokers = [this.bootstrapServers]
    this.#launch = launch
    this.#services = services
    this.#node = node
    Object.assign(this, addressesOf(services.urls, broker.context.config))
    this.#listenTo(broker)
    checkingCalls(this, BROKER)
  }

  #listenTo(broker: Broker): void {
    broker.context.metadata.subscribe((_image, delta) => {
      for (const { name, partitions } of delta.created) {
        this.events.emit('topicCreated', { topic: name, partitions: partitions.length })
      }
      for (const { name } of delta.deleted) this.events.emit('topicDeleted', { topic: name })
    })
    broker.failed.then((error) => this.events.emit('failed', { error }))
  }

  get env(): Record<string, string> {
    const { config } = this.#node.broker.context
    return envOf(this.bootstrapServers, this.#services.urls, config)
  }

  get clusterId(): string {
    return this.view.image.clusterId
  }

  snapshot(): Buffer {
    return this.#launch.snapshot()
  }

  restore(snapshot: Buffer): Promise<void> {
    // Restores run one after another, and fail once the broker is closed.
    const restored = this.#restored.then(() => this.#restore(snapshot))
    this.#restored = restored.then(goOn, goOn)
    return restored
  }

  async #restore(snapshot: Buffer): Promise<void> {
    this.view.requireOpen()
    await this.servicesDeclared()
    this.#node.broker = await this.#launch.restart(this.#node.broker, snapshot)
    this.#listenTo(this.#node.broker)
    RunningKafka.chaosAndCheckOf(this)?.reset()
    await this.restoreServices({ withWebhooks: false })
  }

  /** Creates the topic of committed offsets, so that the first consumer need not wait for it. */
  async prepareGroups(): Promise<void> {
    await this.view.newest.controller.topics.ensureInternalTopic(OFFSETS_TOPIC)
  }

  protected override gatewayUrl(): string | undefined {
    return this.#services.urls.http
  }

  protected override emptied(): Promise<void> {
    return this.prepareGroups()
  }

  protected override hosts() {
    return [{ services: this.#services, state: this.#node.state }]
  }

  protected override async stopNodes(): Promise<void> {
    await this.#restored
    await this.#services.close()
    const { broker } = this.#node
    this.faults.release(broker.context)
    await broker.stop()
  }
}

/** Ignores the outcome, which the caller of `restore` receives. */
function goOn(): void {}

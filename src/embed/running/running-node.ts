import { hostPort, reachableHostPort } from '../../base/host-port.ts'
import type { Broker } from '../../broker/broker.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { hasRole } from '../../config/node-roles.ts'
import { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Disk, Env } from '../../env/env.ts'
import type { ControlledNode, NodeState } from '../../launch/node-actions.ts'
import type { NodePlan } from '../../launch/plan-cluster.ts'
import { Readiness } from '../../launch/readiness.ts'
import type { RunningServices } from '../../launch/service-host.ts'
import { type NodeHost, type StartedNode, startNode } from '../../launch/start-node.ts'
import type { EmbeddedNode } from '../contract/contract.ts'
import { addressesOf } from '../options/service-options.ts'
import { checkingCalls, NODE } from '../options/signatures.ts'

export interface NodeParts {
  readonly plan: NodePlan
  readonly host: Omit<NodeHost, 'env' | 'readiness' | 'onBroker'>
  /** Only a node with a `ControllableNetwork` can be killed, paused or isolated. */
  readonly env: Omit<Env, 'disk'>
  /** Returns the disk for a start. `last` is that of the start before, if there was one. */
  readonly diskFor: (last: Disk | undefined) => Disk
  /** Is called before a broker stops. */
  readonly onStop: (broker: Broker) => void
  /** Is told of each change, in words that follow "node 1". */
  readonly changed: (what: string) => void
}

/** A node in this process, which can be stopped and started again at the same addresses. */
export class RunningNode implements EmbeddedNode, ControlledNode {
  /** A node that joins a cluster learns its id during the start. */
  id: number
  bootstrapServers: string
  readonly isBroker: boolean
  readonly isVoter: boolean
  // These fields are private, so that a test runner that prints a node omits them.
  readonly #parts: NodeParts
  readonly #readiness = new Readiness()
  readonly #listeners: ((broker: Broker) => void)[] = []
  #plan: NodePlan
  #disk: Disk | undefined
  /** Serializes starts and stops. */
  #turn: Promise<void> = Promise.resolve()
  /** Makes the start fail that is going on, if one is. */
  #abandon: ((error: Error) => void) | undefined
  #broker: Broker | undefined
  #started: StartedNode | undefined

  constructor(parts: NodeParts) {
    const { id, place, settings } = parts.plan
    const config = new BrokerConfig(settings)
    this.id = id
    this.bootstrapServers = place === undefined ? '' : hostPort(place.host, place.port)
    this.isBroker = hasRole(config, 'broker')
    this.isVoter = hasRole(config, 'controller')
    this.#parts = parts
    this.#plan = parts.plan
    checkingCalls(this, NODE)
  }

  get plan(): NodePlan {
    return this.#plan
  }

  get broker(): Broker | undefined {
    return this.#broker
  }

  get started(): StartedNode | undefined {
    return this.#started
  }

  get services(): RunningServices | undefined {
    return this.#started?.services
  }

  get disk(): Disk | undefined {
    return this.#disk
  }

  /** The surroundings of a node that has started. */
  get env(): Env {
    return { ...this.#parts.env, disk: this.#disk! }
  }

  get readiness(): Readiness {
    return this.#readiness
  }

  /** True once the node has been ready. */
  get hasRun(): boolean {
    return this.#plan !== this.#parts.plan
  }

  get status(): NodeState {
    if (this.#started === undefined) return this.#abandon === undefined ? 'stopped' : 'starting'
    if (this.#network?.isPaused) return 'paused'
    return this.#network?.isCut ? 'isolated' : 'running'
  }

  get state(): EmbeddedNode['state'] {
    if (this.#broker === undefined) return 'stopped'
    return this.#network?.isCut || this.#network?.isPaused ? 'isolated' : 'running'
  }

  get #network(): ControllableNetwork | undefined {
    const { network } = this.#parts.env
    return network instanceof ControllableNetwork ? network : undefined
  }

  /** Calls `listener` with the broker that runs, and with each later one. */
  onBroker(listener: (broker: Broker) => void): void {
    this.#listeners.push(listener)
    if (this.#broker !== undefined) listener(this.#broker)
  }

  start(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#started !== undefined) return
      const { changed } = this.#parts
      try {
        changed('starting')
        this.#started = await this.#startNode()
      } catch (error) {
        this.#broker = undefined
        changed(`did not start: ${error instanceof Error ? error.message : error}`)
        throw error
      } finally {
        this.#abandon = undefined
      }
      const { settings, services } = this.#started
      const { listeners, context } = this.#broker!
      // What was declared is not created again, since a test may have deleted it on purpose. A node
      // that has lost its data gets it again.
      const keeps = this.#parts.diskFor(this.#disk) === this.#disk
      this.#plan = {
        ...this.#plan,
        settings,
        ...(keeps && { topics: [], scramUsers: [], rules: undefined }),
      }
      const [first] = listeners
      if (first !== undefined) this.bootstrapServers ||= reachableHostPort(first.host, first.port)
      Object.assign(this, addressesOf(services.urls, context.config))
      changed(context.config.get('ottla.rehearsal') ? READY_TO_REHEARSE : 'ready')
    })
  }

  #startNode(): Promise<StartedNode> {
    const { host, env, diskFor } = this.#parts
    const abandoned = new Promise<Error>((resolve) => {
      this.#abandon = resolve
    })
    const disk = diskFor(this.#disk)
    const init = disk === this.#disk || !this.isBroker ? undefined : host.init
    this.#disk = disk
    this.#network?.heal()
    this.#readiness.starting('opening its ports')
    return startNode(this.#plan, {
      ...host,
      env: { ...env, disk },
      broker: { ...host.broker, abandoned },
      init,
      readiness: this.#readiness,
      onBroker: (broker) => {
        this.id = broker.context.brokerId
        this.#broker = broker
        for (const listener of this.#listeners) listener(broker)
      },
    })
  }

  /** Starts the broker anew on another disk, while its services go on. */
  replaceDisk(disk: Disk): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#started === undefined) throw new Error(`node ${this.id} is not running`)
      this.#parts.onStop(this.#broker!)
      this.#disk = disk
      await this.#started.replaceDisk(disk)
    })
  }

  stop(): Promise<void> {
    return this.end('in order')
  }

  kill(): Promise<void> {
    this.#network?.cut()
    return this.end('alone', 'killed')
  }

  /** Stops the node. `how` is for `Broker.stop`, and `what` for the user. */
  end(how: 'in order' | 'alone', what = 'stopped'): Promise<void> {
    this.#network?.resume()
    // A node that waits for its quorum could wait forever.
    this.#abandon?.(new Error(`node ${this.id} was stopped while it started`))
    return this.#inTurn(async () => {
      const [broker, started] = [this.#broker, this.#started]
      this.#broker = undefined
      this.#started = undefined
      if (broker === undefined) return
      this.#parts.onStop(broker)
      await started?.stop(how)
      this.#parts.changed(what)
    })
  }

  pause(): void {
    this.#network?.pause()
    this.#parts.changed('paused')
  }

  resume(): void {
    this.#network?.resume()
    this.#parts.changed('resumed')
  }

  isolate(): void {
    this.#network?.cut()
    this.#parts.changed('isolated')
  }

  heal(): void {
    this.#network?.heal()
    this.#parts.changed('reconnected')
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(run)
    // The caller receives a failure; the next operation runs regardless.
    this.#turn = Promise.allSettled([done]).then(() => undefined)
    return done
  }
}

const READY_TO_REHEARSE = 'ready for a rehearsal: it only reads the bucket'

import { hostPort } from '../../base/host-port.ts'
import type { Broker } from '../../broker/broker.ts'
import type { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Clock, Timer } from '../../env/env.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { FromNode, NodeView } from './node-process.ts'

const VIEW_INTERVAL_MS = 500

export interface SupervisedOptions {
  readonly clock: Clock
  readonly network: ControllableNetwork
  readonly broker: Broker
  readonly serviceUrls: ServiceUrls
  readonly tell: (message: FromNode) => void
}

/**
 * The node's side of the supervision. Reports this node's view of the cluster, and isolates the
 * node on request.
 */
export class Supervised {
  readonly #options: SupervisedOptions
  #timer: Timer | undefined

  constructor(options: SupervisedOptions) {
    this.#options = options
    // The view precedes `ready`, so that the supervisor knows all services when all are ready.
    this.#tellView()
    const isRehearsal = options.broker.context.config.get('ottla.rehearsal')
    options.tell({ type: 'ready', ...(isRehearsal && { isRehearsal }) })
  }

  hear(message: unknown): void {
    const type = typeof message === 'object' && message !== null ? Reflect.get(message, 'type') : ''
    if (type === 'isolate') this.#options.network.cut()
    if (type === 'heal') this.#options.network.heal()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #tellView(): void {
    const { clock, broker, serviceUrls, tell } = this.#options
    tell({ type: 'view', view: { ...viewOf(broker), serviceUrls } })
    this.#timer = clock.after(VIEW_INTERVAL_MS, () => this.#tellView())
  }
}

/** Summarizes what a node knows of the cluster, and of itself. */
function viewOf(broker: Broker): NodeView {
  const image = broker.context.metadata.current
  const leading: Record<string, number> = {}
  const inSync: Record<string, number> = {}
  let partitions = 0
  for (const topic of image.topicsById.values()) {
    for (const { leaderId, replicas, inSyncReplicas } of topic.partitions) {
      partitions++
      leading[leaderId] = (leading[leaderId] ?? 0) + 1
      if (inSyncReplicas.length < replicas.length) continue
      const ids = replicas.join(',')
      inSync[ids] = (inSync[ids] ?? 0) + 1
    }
  }
  const brokers = [...image.brokers.values()].map(({ brokerId, endpoints, rack, fenced }) => {
    const [first] = endpoints.values()
    const address = first === undefined ? '' : hostPort(first.host, first.port)
    return { id: brokerId, address, rack, isFenced: fenced }
  })
  return {
    controllerId: image.controllerId,
    offset: image.offset,
    voters: broker.voterIds,
    brokers: brokers.sort((one, other) => one.id - other.id),
    topics: image.topicsById.size,
    partitions,
    leading,
    inSync,
    whyNotReady: broker.whyNotReady(),
  }
}

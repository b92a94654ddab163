import type { Broker } from '../../broker/broker.ts'
import type { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Clock, Timer } from '../../env/env.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { FromNode } from './node-process.ts'
import { viewOf } from './node-view.ts'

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

import type { Broker } from '../../broker/broker.ts'
import type { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Clock } from '../../env/env.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import { START_AFTER_SIGNAL_MS } from '../stop-signals.ts'
import type { FromNode, NodeExit, NodeProcess, ToNode } from './node-process.ts'
import { Supervised } from './supervised.ts'

export interface StartedNode {
  readonly broker: Broker
  readonly serviceUrls: ServiceUrls
  close(how: 'in order' | 'alone'): Promise<void>
}

export interface NodeInProcessOptions {
  readonly pid: number
  readonly clock: Clock
  readonly network: ControllableNetwork
  readonly start: () => Promise<StartedNode>
  readonly heard: (message: FromNode) => void
  /** Called if the node fails to start or fails later. */
  readonly failed: (error: unknown) => void
}

/**
 * A node inside the process of its supervisor. Signals are translated to the corresponding actions
 * on the broker.
 */
export class NodeInProcess implements NodeProcess {
  readonly pid: number
  readonly exited: Promise<NodeExit>
  readonly #options: NodeInProcessOptions
  readonly #requested: Promise<'SIGTERM' | 'SIGKILL'>
  #send: (signal: 'SIGTERM' | 'SIGKILL') => void = () => undefined
  #supervised: Supervised | undefined

  constructor(options: NodeInProcessOptions) {
    this.pid = options.pid
    this.#options = options
    this.#requested = new Promise((resolve) => {
      this.#send = resolve
    })
    const life = this.#live().catch((error: unknown): NodeExit => {
      options.failed(error)
      return { code: 1, signal: null }
    })
    this.exited = Promise.race([life, this.#givenUp()])
  }

  tell(message: ToNode): void {
    this.#supervised?.hear(message)
  }

  /** Returns false for SIGSTOP and SIGCONT, since one node of a process cannot be paused. */
  signal(name: 'SIGTERM' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): boolean {
    if (name === 'SIGSTOP' || name === 'SIGCONT') return false
    if (name === 'SIGKILL') this.#options.network.cut()
    this.#send(name)
    return true
  }

  async #live(): Promise<NodeExit> {
    const { clock, network, start, heard, failed } = this.#options
    const { broker, serviceUrls, close } = await start()
    const supervised = new Supervised({
      clock,
      network,
      broker,
      serviceUrls,
      tell: heard,
    })
    this.#supervised = supervised
    const end = await Promise.race([this.#requested, broker.failed])
    supervised.stop()
    if (end instanceof Error) failed(end)
    await close(end === 'SIGKILL' ? 'alone' : 'in order')
    if (end instanceof Error) return { code: 1, signal: null }
    return end === 'SIGKILL' ? { code: null, signal: end } : { code: 0, signal: null }
  }

  async #givenUp(): Promise<NodeExit> {
    const signal = await this.#requested
    // Only a node that is still starting is given up on. Others may take as long as they need.
    await new Promise<void>((resolve) => {
      this.#options.clock.after(START_AFTER_SIGNAL_MS, () => {
        if (this.#supervised === undefined) resolve()
      })
    })
    return { code: null, signal }
  }
}

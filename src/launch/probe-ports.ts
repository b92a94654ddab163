import type { ApiTable } from '../broker/api/api-row.ts'
import type { Broker } from '../broker/broker.ts'
import type { Obstacle } from '../broker/quorum/start-watch.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { acceptsUnknownHosts } from '../config/listeners.ts'
import { type Env, isUnknownName } from '../env/env.ts'
import { NodeClock } from '../env/node/clock.ts'
import { watchProcess } from '../env/node/process-figures.ts'
import { allowedBy } from '../http/origin-guard.ts'
import { firstHost } from './access-rule.ts'
import type { MetricsPort } from './metrics-port.ts'
import type { RunningServices } from './service-host.ts'

type Services = Pick<RunningServices, 'metrics' | 'whyNotReady'>
type ProbePort = Pick<MetricsPort, 'open' | 'close'>

/**
 * The ports for metrics and for tests. Unlike services, they look into the broker, and answer
 * probes from before it starts until it has stopped.
 */
export class ProbePorts {
  adminUrl: string | undefined
  metricsUrl: string | undefined
  readonly #admin: ProbePort | undefined
  readonly #metrics: MetricsPort | undefined
  #step = 'opening its ports'
  #obstacles: readonly Obstacle[] = []
  #broker: Broker | undefined
  #services: Services | undefined
  #isStopping = false

  /** Creates the ports without opening them. The metrics code is loaded only if it is enabled. */
  static async of(config: BrokerConfig, admin: ProbePort | undefined): Promise<ProbePorts> {
    const port = config.get('ottla.metrics.port')
    if (port === null) return new ProbePorts(admin, undefined)
    const { MetricsPort } = await import('./metrics-port.ts')
    return new ProbePorts(admin, new MetricsPort(port, new NodeClock(), watchProcess()))
  }

  private constructor(admin: ProbePort | undefined, metrics: MetricsPort | undefined) {
    this.#admin = admin
    this.#metrics = metrics
  }

  /** Returns the APIs for the broker to serve. Undefined stands for the usual ones. */
  timed(apis: ApiTable | undefined): ApiTable | undefined {
    return this.#metrics?.timed(apis) ?? apis
  }

  /**
   * Listens on the address of the first listener. Rejects with `NetworkError` if a port is not
   * available.
   */
  async open(env: Env, config: BrokerConfig): Promise<void> {
    const host = firstHost(config)
    const allowed = allowedBy(config)
    const open = (port: ProbePort | undefined) =>
      port?.open(env, { host, allowed }, this.#whyNotReady).catch((error: unknown) => {
        // Like the listener, the port falls back to all interfaces if its host name does not
        // resolve.
        if (!isUnknownName(error) || !acceptsUnknownHosts(config)) throw error
        return port.open(env, { host: '0.0.0.0', allowed }, this.#whyNotReady)
      })
    this.adminUrl = await open(this.#admin)
    this.metricsUrl = await open(this.#metrics)
  }

  /** Sets the step that probes report, in words that complete "the node is starting: …". */
  starting(step: string): void {
    this.#step = step
    this.#obstacles = []
  }

  waiting(obstacles: readonly Obstacle[]): void {
    this.#obstacles = obstacles
  }

  started(broker: Broker, services?: Services): void {
    this.#services = services
    this.#broker = broker
    this.#metrics?.serve(broker, async () => services?.metrics() ?? [])
  }

  stopping(): void {
    this.#isStopping = true
    this.#metrics?.serve(undefined)
  }

  async close(): Promise<void> {
    await this.#admin?.close()
    await this.#metrics?.close()
  }

  readonly #whyNotReady = (): readonly string[] => {
    if (this.#isStopping) return ['the node is stopping']
    if (this.#broker !== undefined) {
      return [...this.#broker.whyNotReady(), ...(this.#services?.whyNotReady() ?? [])]
    }
    return [
      `the node is starting: ${this.#step}`,
      ...this.#obstacles.map(({ controller, reason }) => `controller ${controller}: ${reason}`),
    ]
  }
}

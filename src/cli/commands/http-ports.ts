import type { ApiTable } from '../../broker/api/api-row.ts'
import type { Broker } from '../../broker/broker.ts'
import type { MetricsPort } from '../../broker/metrics/metrics-port.ts'
import type { Obstacle } from '../../broker/quorum/start-watch.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { acceptsUnknownHosts } from '../../config/listeners.ts'
import { servedListeners } from '../../config/node-roles.ts'
import type { AdministeredBroker, AdminPort } from '../../embed/admin-port.ts'
import { isUnknownName, type Logger } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'

/**
 * The ports for metrics and for tests. They answer probes from before the broker starts until it
 * has stopped.
 */
export class HttpPorts {
  readonly admin: AdminPort | undefined
  readonly #metrics: MetricsPort | undefined
  adminUrl: string | undefined
  metricsUrl: string | undefined
  #step = 'opening its ports'
  #obstacles: readonly Obstacle[] = []
  #broker: Broker | undefined
  #isStopping = false

  /** Imports each port only if it is enabled. */
  static async of(config: BrokerConfig, adminPort: number | undefined): Promise<HttpPorts> {
    return new HttpPorts(await adminFor(adminPort), await metricsFor(config))
  }

  private constructor(admin: AdminPort | undefined, metrics: MetricsPort | undefined) {
    this.admin = admin
    this.#metrics = metrics
  }

  /** The APIs for the broker to serve; undefined for the usual ones. */
  apis(): ApiTable | undefined {
    const watched = this.admin?.instruments.apis
    return this.#metrics?.timed(watched) ?? watched
  }

  /**
   * Listens on the address of the first listener. Rejects with `NetworkError` if a port is not
   * available.
   */
  async open(config: BrokerConfig, logger: Logger): Promise<void> {
    const { ofClients, ofController } = servedListeners(config)
    const { host } = ofClients[0] ?? ofController[0] ?? { host: '127.0.0.1' }
    const open = (port: AdminPort | MetricsPort | undefined) =>
      port?.open(host, this.#whyNotReady, logger).catch((error: unknown) => {
        // As the listener does.
        if (!isUnknownName(error) || !acceptsUnknownHosts(config)) throw error
        return port.open('0.0.0.0', this.#whyNotReady, logger)
      })
    this.adminUrl = await open(this.admin)
    this.metricsUrl = await open(this.#metrics)
  }

  /** `step` completes "the node is starting: …". */
  starting(step: string): void {
    this.#step = step
    this.#obstacles = []
  }

  waiting(obstacles: readonly Obstacle[]): void {
    this.#obstacles = obstacles
  }

  started(administered: AdministeredBroker): void {
    this.#broker = administered.broker
    this.admin?.serve(administered)
    this.#metrics?.serve(administered.broker)
  }

  async stopping(): Promise<void> {
    this.#isStopping = true
    this.#metrics?.serve(undefined)
    await this.admin?.stopServing()
  }

  async close(): Promise<void> {
    await this.admin?.close()
    await this.#metrics?.close()
  }

  readonly #whyNotReady = (): readonly string[] => {
    if (this.#isStopping) return ['the node is stopping']
    return (
      this.#broker?.whyNotReady() ?? [
        `the node is starting: ${this.#step}`,
        ...this.#obstacles.map(({ controller, reason }) => `controller ${controller}: ${reason}`),
      ]
    )
  }
}

async function adminFor(port: number | undefined): Promise<AdminPort | undefined> {
  if (port === undefined) return undefined
  const { AdminPort } = await import('../../embed/admin-port.ts')
  return new AdminPort(port)
}

async function metricsFor(config: BrokerConfig): Promise<MetricsPort | undefined> {
  const port = config.get('ottla.metrics.port')
  if (port === null) return undefined
  const { MetricsPort } = await import('../../broker/metrics/metrics-port.ts')
  let seen = performance.eventLoopUtilization()
  return new MetricsPort(port, new NodeClock(), () => {
    const { user, system } = process.cpuUsage()
    const { utilization } = performance.eventLoopUtilization(seen)
    seen = performance.eventLoopUtilization()
    return {
      idleShare: 1 - utilization,
      cpuSeconds: (user + system) / 1e6,
      residentBytes: process.memoryUsage.rss(),
      startSeconds: performance.timeOrigin / 1_000,
    }
  })
}

import { reachableHostPort } from '../../base/host-port.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { type HttpServer, serveHttp } from '../../env/node/http-server.ts'
import type { ApiTable } from '../api/api-row.ts'
import type { BrokerContext } from '../api/request-context.ts'
import { apis } from '../api/table.ts'
import { type ProcessFigures, respond } from './monitoring.ts'
import type { WhyNotReady } from './probes.ts'
import { RequestTimes } from './request-times.ts'

/** The part of a broker that metrics need. */
export interface MeasuredBroker {
  readonly context: BrokerContext
  readonly connectionCount: number
}

/** The HTTP port for monitoring systems. */
export class MetricsPort {
  readonly #port: number
  readonly #times: RequestTimes
  readonly #figures: () => ProcessFigures
  #broker: MeasuredBroker | undefined
  #http: HttpServer | undefined

  constructor(port: number, clock: Clock, figures: () => ProcessFigures) {
    this.#port = port
    this.#times = new RequestTimes(clock)
    this.#figures = figures
  }

  /** Returns the APIs for the broker to serve, with requests counted and timed. */
  timed(table: ApiTable = apis): ApiTable {
    return this.#times.around(table)
  }

  /**
   * Resolves to the URL of the metrics. Rejects with `NetworkError` if the port is not available.
   */
  async open(host: string, whyNotReady: WhyNotReady, logger: Logger): Promise<string> {
    const measured = { whyNotReady, times: this.#times, figures: this.#figures }
    this.#http = await serveHttp(
      host,
      this.#port,
      (request) => respond(request, { broker: this.#broker, ...measured }),
      (error) => logger.error({ err: error }, 'the metrics port failed'),
    )
    return `http://${reachableHostPort(host, this.#http.port)}/metrics`
  }

  /** Without a broker, only probes are answered. */
  serve(broker: MeasuredBroker | undefined): void {
    this.#broker = broker
  }

  async close(): Promise<void> {
    await this.#http?.close()
  }
}

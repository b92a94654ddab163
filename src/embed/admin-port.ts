import { reachableHostPort } from '../base/host-port.ts'
import type { Broker } from '../broker/broker.ts'
import { notReadyResponse, respondToProbe, type WhyNotReady } from '../broker/metrics/probes.ts'
import type { Env, Logger } from '../env/env.ts'
import { NodeClock } from '../env/node/clock.ts'
import { type HttpRequest, type HttpServer, serveHttp } from '../env/node/http-server.ts'
import { AdminApi } from './admin-api.ts'
import { Instruments } from './instruments.ts'
import { ForeignLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { startBroker } from './start-broker.ts'

export interface AdministeredBroker {
  readonly broker: Broker
  readonly env: Env
  readonly dataDirs: readonly string[]
}

/** An HTTP port with which tests in other processes control the broker. */
export class AdminPort {
  /** The broker must be started with these instruments. */
  readonly instruments = new Instruments(new NodeClock())
  readonly #port: number
  /** Requests wait for it, so that a test which has found the port open may go ahead. */
  readonly #served: Promise<void>
  #isServed: () => void = () => undefined
  #api: AdminApi | undefined
  #http: HttpServer | undefined

  constructor(port: number) {
    this.#port = port
    this.#served = new Promise((resolve) => {
      this.#isServed = resolve
    })
  }

  /** Resolves to the URL. Rejects with `NetworkError` if the port is not available. */
  async open(host: string, whyNotReady: WhyNotReady, logger: Logger): Promise<string> {
    const respond = async (request: HttpRequest) => {
      const probed = respondToProbe(request, whyNotReady)
      if (probed !== undefined) return probed
      await this.#served
      return this.#api?.respond(request) ?? notReadyResponse(whyNotReady())
    }
    this.#http = await serveHttp(host, this.#port, respond, (error) =>
      logger.error({ err: error }, 'the admin port failed'),
    )
    return `http://${reachableHostPort(host, this.#http.port)}`
  }

  serve({ broker, env, dataDirs }: AdministeredBroker): void {
    const { host = '127.0.0.1', port = 0 } = broker.listeners[0] ?? {}
    const launch = new ForeignLaunch(port, env.disk, dataDirs)
    const { instruments } = this
    this.#api = new AdminApi(new RunningBroker({ broker, launch, instruments, host }), startBroker)
    this.#isServed()
  }

  /** From now on, only probes are answered. */
  async stopServing(): Promise<void> {
    const api = this.#api
    this.#api = undefined
    await api?.close()
  }

  async close(): Promise<void> {
    await this.#http?.close()
  }
}

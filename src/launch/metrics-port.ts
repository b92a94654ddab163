import type { ApiTable } from '../broker/api/api-row.ts'
import { apis } from '../broker/api/table.ts'
import type { Broker } from '../broker/broker.ts'
import { CONTENT_TYPE, exposition, type Family } from '../broker/metrics/exposition.ts'
import { RequestTimes } from '../broker/metrics/request-times.ts'
import { scrape } from '../broker/metrics/scrape.ts'
import type { Clock, Env, HttpRequest, Random } from '../env/env.ts'
import type { ProcessFigures } from '../env/process-figures.ts'
import { notReadyResponse, readinessResponse } from '../http/health.ts'
import { HttpError } from '../http/http-error.ts'
import {
  type HttpApi,
  type HttpPort,
  type HttpPortOptions,
  openHttpPort,
} from '../http/http-port.ts'
import { logIn, withoutSecurity } from '../http/listener-security.ts'
import { response, textResponse } from '../http/responses.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../security/acls/acl.ts'
import { listenerOf } from './access-rule.ts'
import { BrokerSecurity } from './broker-security.ts'
import { CatchUp } from './catch-up.ts'
import { limitMetrics } from './limit-reports.ts'
import { brokerInProcess } from './local-broker.ts'
import { probeRoutes, type WhyNotReady } from './probes.ts'
import { ScrapeQueue } from './scrape-queue.ts'

/** The HTTP port for monitoring systems. It only reads. */
export class MetricsPort {
  readonly #port: number
  readonly #clock: Clock
  readonly #times: RequestTimes
  readonly #figures: () => ProcessFigures
  #broker: Broker | undefined
  #ofServices: () => Promise<readonly Family[]> = async () => []
  #catchUp: CatchUp | undefined
  #security = withoutSecurity('')
  #http: HttpPort | undefined

  constructor(port: number, clock: Clock, figures: () => ProcessFigures) {
    this.#port = port
    this.#clock = clock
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
  async open(
    env: Pick<Env, 'http' | 'logger'>,
    options: Omit<HttpPortOptions, 'port'>,
    whyNotReady: WhyNotReady,
  ): Promise<string> {
    const queue = new ScrapeQueue()
    const metrics = async (request: HttpRequest) => {
      if (this.#broker === undefined) return notReadyResponse(whyNotReady())
      const user = await logIn(this.#security, request, 'metrics')
      if (!user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)) {
        throw new HttpError(403, 'the metrics need DESCRIBE on the cluster')
      }
      return queue.run(request, async () => {
        if (this.#broker === undefined) return notReadyResponse(whyNotReady())
        const limits = limitMetrics(this.#broker.limits())
        const chunks = await scrape(this.#broker, this.#times, this.#figures)
        const more = exposition(this.#clock, merged([...limits, ...(await this.#ofServices())]))
        return response(200, CONTENT_TYPE, inTime(this.#clock, [chunks, more]))
      })
    }
    const whyNotRouted = () => [...whyNotReady(), ...(this.#broker?.whyNoLogins() ?? [])]
    const caughtUp = () => {
      const reasons = whyNotRouted()
      if (reasons.length > 0) return readinessResponse(reasons)
      const unreached = this.#broker?.reachability.lacking ?? []
      return readinessResponse(this.#catchUp?.whyNot(unreached) ?? [])
    }
    const api: HttpApi = {
      name: 'the metrics port',
      routes: [
        ...probeRoutes(whyNotRouted),
        ['GET', '/readyz/caught-up', caughtUp],
        ['GET', '/metrics', metrics],
      ],
      errorResponse: ({ status, message }) =>
        textResponse(status, `${status === 404 ? NOT_FOUND : message}\n`),
    }
    this.#http = await openHttpPort(env, api, { ...options, port: this.#port })
    return `${this.#http.url}/metrics`
  }

  /** Gives the open port the users and the renewed certificates of its listener, if it has one. */
  async secure(broker: () => Broker, random: Random): Promise<void> {
    const { config } = broker().context
    const [listener, http] = [listenerOf(config, 'metrics'), this.#http]
    if (listener === undefined || http === undefined) return
    const local = brokerInProcess(broker, this.#clock, random)
    this.#security = new BrokerSecurity(local, config, this.#clock).of(listener)
    await this.#security.open(async () => http)
  }

  /** Sets the broker whose metrics are served. Without a broker, only probes are answered. */
  serve(broker: Broker | undefined, ofServices = this.#ofServices): void {
    this.#broker = broker
    this.#ofServices = ofServices
    this.#catchUp = broker && new CatchUp(broker.context)
    broker?.reachability.start()
  }

  async close(): Promise<void> {
    await this.#http?.close()
  }
}

/** Joins the families of one name, since the text format allows each name only once. */
function merged(families: readonly Family[]): Family[] {
  return [...Map.groupBy(families, ({ name }) => name).values()].map((parts) => ({
    ...parts[0]!,
    samples: parts.flatMap(({ samples }) => [...samples]),
  }))
}

/** This limit keeps a slow reader from holding its turn for hours. Monitors give up sooner. */
const MAX_SCRAPE_MS = 120_000

async function* inTime(
  clock: Clock,
  parts: readonly AsyncIterable<string>[],
): AsyncGenerator<string> {
  const untilMs = clock.monotonicMs() + MAX_SCRAPE_MS
  for (const chunks of parts) {
    for await (const chunk of chunks) {
      if (clock.monotonicMs() > untilMs) {
        throw new HttpError(408, `a scrape was not read within ${MAX_SCRAPE_MS} ms`)
      }
      yield chunk
    }
  }
}

const NOT_FOUND = 'not found; use /metrics, /livez or /readyz'

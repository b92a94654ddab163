import { CONTENT_TYPE, exposition } from '../broker/metrics/exposition.ts'
import { type HttpApi, type HttpPort, openHttpPort } from '../http/http-port.ts'
import { allowedBy } from '../http/origin-guard.ts'
import { response, textResponse } from '../http/responses.ts'
import type { Metric, ServiceContext } from '../services/service.ts'

/** The metrics port of a service without a broker. Rejects with `NetworkError`. */
export function openMetricsPort(
  { env, config }: Pick<ServiceContext, 'env' | 'config'>,
  place: { readonly host: string; readonly port: number },
  metrics: () => Promise<readonly Metric[]>,
): Promise<HttpPort> {
  const scrape = async () => response(200, CONTENT_TYPE, exposition(env.clock, await metrics()))
  const api: HttpApi = {
    name: 'the metrics port',
    routes: [['GET', '/metrics', scrape]],
    errorResponse: ({ status, message }) => textResponse(status, `${message}\n`),
  }
  return openHttpPort(env, api, { allowed: allowedBy(config), ...place })
}

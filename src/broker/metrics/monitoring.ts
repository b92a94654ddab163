import type { HttpRequest, HttpResponse } from '../../env/node/http-server.ts'
import { clientFamilies } from './client-families.ts'
import { clusterFamilies, partitionFamilies, quorumFamilies } from './cluster-families.ts'
import { CONTENT_TYPE, exposition, type Family, gauge } from './exposition.ts'
import { groupFamilies } from './group-families.ts'
import type { MeasuredBroker } from './metrics-port.ts'
import { notReadyResponse, respondToProbe, textResponse, type WhyNotReady } from './probes.ts'
import type { RequestTimes } from './request-times.ts'

/** Process metrics, with the names and units of Prometheus' client libraries. */
export interface ProcessFigures {
  /**
   * Share of the time since the figures were last read that the event loop had nothing to do, from
   * 0 to 1.
   */
  readonly idleShare: number
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly startSeconds: number
}

export interface Measured {
  /** Undefined while the node starts or stops. */
  readonly broker: MeasuredBroker | undefined
  readonly whyNotReady: WhyNotReady
  readonly times: RequestTimes
  readonly figures: () => ProcessFigures
}

/** Answers an HTTP request of a monitoring system. All of them are read-only. */
export async function respond(
  request: HttpRequest,
  { broker, whyNotReady, times, figures }: Measured,
): Promise<HttpResponse> {
  const { method, path } = request
  if (method !== 'GET' && method !== 'HEAD') return textResponse(405, 'only GET is supported\n')
  const probed = respondToProbe(request, whyNotReady)
  if (probed !== undefined) return probed
  if (path !== '/metrics') return textResponse(404, 'not found; use /metrics, /livez or /readyz\n')
  if (broker === undefined) return notReadyResponse(whyNotReady())
  const { context: brokerContext, connectionCount } = broker
  const families = [
    ...clusterFamilies(brokerContext),
    ...quorumFamilies(brokerContext),
    ...partitionFamilies(brokerContext),
    ...(await groupFamilies(brokerContext)),
    ...clientFamilies(brokerContext),
    gauge('kafka_server_socket_server_metrics_connection_count', 'Connections of clients.', [
      { value: connectionCount },
    ]),
    ...times.families(),
    ...processFamilies(figures()),
  ]
  return {
    status: 200,
    contentType: CONTENT_TYPE,
    body: await exposition(brokerContext.clock, families),
  }
}

function processFamilies(figures: ProcessFigures): readonly Family[] {
  const { idleShare, cpuSeconds, residentBytes, startSeconds } = figures
  const idle = [{ value: idleShare }]
  return [
    // Kafka has threads for each of the two; here one event loop does both.
    ...[
      'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
      'kafka_network_socketserver_networkprocessoravgidle_percent',
    ].map((name) => gauge(name, 'Idle share of the event loop, from 0 to 1.', idle)),
    {
      name: 'process_cpu_seconds_total',
      type: 'counter',
      help: 'Processor time of this process.',
      samples: [{ value: cpuSeconds }],
    },
    gauge('process_resident_memory_bytes', 'Memory of this process.', [{ value: residentBytes }]),
    gauge('process_start_time_seconds', 'When this process started, since 1970.', [
      { value: startSeconds },
    ]),
  ]
}

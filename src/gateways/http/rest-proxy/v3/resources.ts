import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { jsonResponse } from '../../../../http/responses.ts'
import type { Method } from '../../../../http/router.ts'
import { type Call, urlOf } from '../call.ts'

/** A request below the path of this cluster. */
export interface ClusterCall extends Call {
  readonly clusterId: string
}

export type ClusterHandler = (call: ClusterCall) => HttpResponse | Promise<HttpResponse>
/** The path is that below the cluster's. */
export type ClusterRoute = readonly [Method, string, ClusterHandler]

/** Of a path below the cluster's. */
export type Segments = readonly (string | number)[]

/** What the collections of a path are called in the name of a resource. */
const SINGULAR = new Map([
  ['broker-configs', 'broker-config'],
  ['brokers', 'broker'],
  ['configs', 'config'],
  ['consumer-groups', 'consumer-group'],
  ['consumers', 'consumer'],
  ['assignments', 'assignment'],
  ['lags', 'lag'],
  ['partitions', 'partition'],
  ['replicas', 'replica'],
  ['topics', 'topic'],
])

export function link(call: ClusterCall, ...path: Segments): { readonly related: string } {
  return { related: urlOf(call, ['v3', 'clusters', call.clusterId, ...path]) }
}

export function resource<Data>(call: ClusterCall, kind: string, path: Segments, data: Data) {
  const steps = path.map((step, at) =>
    at % 2 === 0 ? `/${SINGULAR.get(`${step}`) ?? step}` : `=${step}`,
  )
  const metadata = {
    self: link(call, ...path).related,
    resource_name: `crn:///kafka=${call.clusterId}${steps.join('')}`,
  }
  return { kind, metadata, cluster_id: call.clusterId, ...data }
}

/** The list at the path of the request. It has one page. */
export function list(call: Call, kind: string, data: readonly unknown[]) {
  const self = urlOf(call, call.request.path.split('/').filter(Boolean).map(decodeURIComponent))
  return { kind: `${kind}List`, metadata: { self, next: null }, data }
}

export function reading(path: string, read: (call: ClusterCall) => Promise<unknown>): ClusterRoute {
  return ['GET', path, async (call) => jsonResponse(200, await read(call))]
}

export function notFound(what: string): never {
  throw new HttpError(404, `there is no ${what}`)
}

/** On connections of its own: a change waits for the controller, and would hold up reads. */
export async function change<Result>(
  { gateway }: Call,
  run: (client: KafkaClient) => Promise<Result>,
): Promise<Result> {
  const client = gateway.client.fork()
  try {
    return await run(client)
  } finally {
    client.close()
  }
}

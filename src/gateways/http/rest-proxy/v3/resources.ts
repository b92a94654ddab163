import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { jsonResponse } from '../../../../http/responses.ts'
import type { Method } from '../../../../http/router.ts'
import { type Call, urlOf } from '../call.ts'

/** A request to a path below `/v3/clusters/ID`. */
export interface ClusterCall extends Call {
  readonly clusterId: string
}

export type ClusterHandler = (call: ClusterCall) => HttpResponse | Promise<HttpResponse>
/** A route whose path is relative to `/v3/clusters/ID`. */
export type ClusterRoute = readonly [Method, string, ClusterHandler]

/** The segments of a path below `/v3/clusters/ID`. */
export type Segments = readonly (string | number)[]

/** The singular that `resource_name` uses for each collection in a path. */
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

/** Returns a v3 list for the path of the request. Lists always have one page. */
export function list(call: Call, kind: string, data: readonly unknown[]) {
  const self = urlOf(call, call.request.path.split('/').filter(Boolean).map(decodeURIComponent))
  return { kind: `${kind}List`, metadata: { self, next: null }, data }
}

export function readRoute(
  path: string,
  read: (call: ClusterCall) => Promise<unknown>,
): ClusterRoute {
  return ['GET', path, async (call) => jsonResponse(200, await read(call))]
}

export function notFound(what: string): never {
  throw new HttpError(404, `there is no ${what}`)
}

/** Runs a change on its own connections, since waiting for the controller would hold up reads. */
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

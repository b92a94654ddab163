import type { HttpRequest, HttpResponse } from '../../env/node/http-server.ts'
import { CLUSTER_ACTIONS } from '../cluster-options.ts'
import { ActionRefused, type ClusterSupervisor } from './supervisor.ts'

/**
 * The file in the data directory of a cluster. While the cluster runs, it tells how to reach the
 * supervisor.
 */
export interface ClusterFile {
  readonly clusterId: string
  /** Absent while the cluster is not running. */
  readonly control?: { readonly port: number; readonly token: string }
}

export const CLUSTER_FILE = 'cluster.json'

/**
 * Handles `POST /nodes/ID/ACTION` and `GET /status`, the requests of `ottla cluster ACTION ID` and
 * `ottla cluster status` in another terminal. The token proves that the client can read the data
 * directory.
 */
export async function respondToControl(
  supervisor: ClusterSupervisor,
  token: string,
  { method, path, query }: HttpRequest,
): Promise<HttpResponse> {
  if (query.get('token') !== token) return respond(403, 'wrong token')
  if (method === 'GET' && path === '/status') return respond(200, supervisor.status)
  const [, id, name] = /^\/nodes\/(\d{1,9})\/([a-z]+)$/.exec(path) ?? []
  const action = CLUSTER_ACTIONS.find((each) => each === name)
  if (method !== 'POST' || action === undefined) return respond(404, `there is nothing at ${path}`)
  try {
    await supervisor.act(action, Number(id))
  } catch (error) {
    if (error instanceof ActionRefused) return respond(409, error.message)
    throw error
  }
  return respond(200, 'done')
}

function respond(status: number, body: unknown): HttpResponse {
  return { status, contentType: 'application/json', body: JSON.stringify(body) }
}
